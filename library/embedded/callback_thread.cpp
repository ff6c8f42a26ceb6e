// SPDX-License-Identifier: MPL-2.0
#include "library/embedded/callback_thread.hpp"

#include "base/os/thread.hpp"

namespace raftbus::embedded {

CallbackThread::CallbackThread() : thread_([this] { run(); }) {}

void CallbackThread::post(std::function<void()> task) {
    {
        const std::scoped_lock lock(mutex_);
        tasks_.push_back(std::move(task));
    }
    changed_.notify_one();
}

void CallbackThread::set_paused(bool paused) {
    const std::scoped_lock lock(mutex_);
    paused_ = paused;
    changed_.notify_one();
}

void CallbackThread::close() {
    {
        const std::scoped_lock lock(mutex_);
        closed_ = true;
    }
    changed_.notify_one();
    if (thread_.joinable()) thread_.join();
}

void CallbackThread::run() {
    enter_thread("raftbus-user");
    for (;;) {
        std::unique_lock lock(mutex_);
        changed_.wait(lock, [this] { return closed_ || (!paused_ && !tasks_.empty()); });
        if (tasks_.empty()) return;
        const std::function<void()> task = std::move(tasks_.front());
        tasks_.pop_front();
        lock.unlock();
        task();
    }
}

}  // namespace raftbus::embedded
