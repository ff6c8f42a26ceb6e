// SPDX-License-Identifier: MPL-2.0
// callback_thread: the thread on which an embedded node runs the user's callbacks. Nothing else
// runs there, so a callback that waits delays only later callbacks.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>

namespace raftbus::embedded {

// Invariants: tasks run one at a time, in the order of posting. No task begins during a pause.
class CallbackThread {
public:
    // The thread begins with a pause.
    CallbackThread();
    CallbackThread(CallbackThread&&) = delete;
    ~CallbackThread() { close(); }

    // Any thread may call these two methods. A task must not throw.
    void post(std::function<void()> task);
    void set_paused(bool paused);
    // Runs the remaining tasks, also after a pause, and waits for the thread. Only those tasks may
    // post further ones. One other thread at a time may call this method.
    void close();

private:
    void run();

    std::mutex mutex_;  // It guards the following three members.
    std::deque<std::function<void()>> tasks_;
    bool paused_ = true;
    bool closed_ = false;
    std::condition_variable changed_;
    std::thread thread_;  // It is last, because it uses the other members.
};

}  // namespace raftbus::embedded
