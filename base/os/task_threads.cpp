// SPDX-License-Identifier: MPL-2.0
#include "base/os/task_threads.hpp"

#include <utility>

#include "base/check.hpp"
#include "base/os/thread.hpp"

namespace raftbus {

void TaskThreads::post(Task task, std::uint64_t tag) {
    CHECK(task != nullptr);
    const std::scoped_lock lock(mutex_);
    queue_.push_back({std::move(task), tag});
    changed_.notify_one();
}

void TaskThreads::cancel(std::uint64_t tag) {
    const std::scoped_lock lock(mutex_);
    std::erase_if(queue_, [tag](const Queued& queued) { return queued.tag == tag; });
}

void TaskThreads::set_paused(bool paused) {
    const std::scoped_lock lock(mutex_);
    paused_ = paused;
    changed_.notify_all();
}

void TaskThreads::start(const std::string& name, int count) {
    CHECK(!running() && count > 0);
    for (int i = 0; i < count; ++i)
        threads_.emplace_back([this, name] {
            enter_thread(name);
            while (Task task = await_task()) task();
        });
}

// Returns null when the calling thread is to end.
TaskThreads::Task TaskThreads::await_task() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock,
                  [this] { return state_ != State::serving || (!paused_ && !queue_.empty()); });
    if (state_ == State::stopping || queue_.empty()) return nullptr;
    Task task = std::move(queue_.front().task);
    queue_.pop_front();
    return task;
}

void TaskThreads::end(State state) {
    std::unique_lock lock(mutex_);
    state_ = state;
    lock.unlock();
    changed_.notify_all();
    threads_.clear();
}

}  // namespace raftbus
