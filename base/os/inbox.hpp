// SPDX-License-Identifier: MPL-2.0
// inbox: the tasks that other threads leave for a thread that polls descriptors.
#pragma once

#include <functional>
#include <mutex>
#include <utility>
#include <vector>

namespace raftbus {

// One thread, the owner, calls run_tasks(). Any thread may call the other methods.
//
// Invariant: run_tasks() runs each accepted task once, in the order of posting.
class Inbox {
public:
    using Task = std::move_only_function<void()>;

    // `wake` makes the owner's descriptor readable. The owner must call run_tasks() after each
    // reset of that descriptor, because only the first waiting task wakes it.
    explicit Inbox(std::function<void()> wake) : wake_(std::move(wake)) {}

    // Returns false, and drops the task, after close().
    bool post(Task task) {
        const std::scoped_lock lock(mutex_);
        if (closed_) return false;
        if (tasks_.empty()) wake_();
        tasks_.push_back(std::move(task));
        return true;
    }

    void run_tasks() {
        std::unique_lock lock(mutex_);
        std::vector<Task> tasks = std::exchange(tasks_, {});
        lock.unlock();
        for (Task& task : tasks) task();
    }

    void close() {
        const std::scoped_lock lock(mutex_);
        closed_ = true;
        wake_();
    }

    bool closed() const {
        const std::scoped_lock lock(mutex_);
        return closed_;
    }

private:
    const std::function<void()> wake_;
    mutable std::mutex mutex_;  // It guards the remaining members.
    std::vector<Task> tasks_;
    bool closed_ = false;
};

}  // namespace raftbus
