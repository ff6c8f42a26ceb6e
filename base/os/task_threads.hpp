// SPDX-License-Identifier: MPL-2.0
// task_threads: threads that take tasks from one queue. For a thread that polls, see inbox.hpp.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace raftbus {

// Runs tasks away from the threads that post them. Those threads must bound the number of tasks.
//
// Invariants: each task runs at most once, and tasks begin in the order of posting. No task begins
// before start(), during a pause, or after stop(). No lock is held while a task runs.
class TaskThreads {
public:
    using Task = std::move_only_function<void()>;  // It must not throw.

    TaskThreads() = default;
    TaskThreads(TaskThreads&&) = delete;
    ~TaskThreads() { stop(); }

    // ---- for any thread, including those of this object

    void post(Task task, std::uint64_t tag = 0);
    // Drops the tasks with this tag that have not begun. Their destructors must not post.
    void cancel(std::uint64_t tag);
    void set_paused(bool paused);

    // ---- for one other thread at a time

    // Call it at most once.
    void start(const std::string& name, int count = 1);
    bool running() const { return !threads_.empty(); }
    // Waits only for the tasks that have begun.
    void stop() { end(State::stopping); }
    // Ends a pause, and waits for all tasks, including those that the tasks post.
    void finish() { end(State::finishing); }

private:
    enum class State : std::uint8_t { serving, finishing, stopping };
    struct Queued {
        Task task;
        std::uint64_t tag = 0;
    };

    Task await_task();
    void end(State state);

    std::mutex mutex_;  // It guards the following three members.
    std::deque<Queued> queue_;
    State state_ = State::serving;
    bool paused_ = false;
    std::condition_variable changed_;
    std::vector<std::jthread> threads_;
};

}  // namespace raftbus
