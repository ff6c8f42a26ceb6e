// SPDX-License-Identifier: MPL-2.0
#include "library/embedded/call_thread.hpp"

#include "base/os/thread.hpp"

namespace raftbus::embedded {

CallThread::CallThread() : thread_([this] { run(); }) {}

bool CallThread::post(Task task) {
    const std::scoped_lock lock(mutex_);
    if (closed_) return false;
    if (tasks_.empty()) gateway_.wake_receiver();
    tasks_.push_back(std::move(task));
    return true;
}

void CallThread::close() {
    {
        const std::scoped_lock lock(mutex_);
        closed_ = true;
        gateway_.wake_receiver();
    }
    if (thread_.joinable()) thread_.join();
}

void CallThread::run() {
    enter_thread("raftbus-calls");
    v1::detail::Loop loop;
    LocalCalls calls(loop, gateway_);
    // Reading resets the descriptor, so the tasks must be taken afterwards.
    loop.add_reader(gateway_.reply_descriptor(), [&calls] { calls.read_replies(); });
    for (bool closed = false; !closed;) {
        loop.turn();
        std::unique_lock lock(mutex_);
        const std::vector<Task> tasks = std::exchange(tasks_, {});
        closed = closed_;
        lock.unlock();
        if (closed) calls.drain();
        for (const Task& task : tasks) task(calls);
        gateway_.flush();
    }
    calls.close();
}

}  // namespace raftbus::embedded
