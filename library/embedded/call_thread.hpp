// SPDX-License-Identifier: MPL-2.0
// call_thread: the thread on which an embedded node runs its LocalCalls.
#pragma once

#include <functional>

#include "base/os/inbox.hpp"
#include "base/os/task_threads.hpp"
#include "library/embedded/local_calls.hpp"

namespace raftbus::embedded {

// Invariant: every task that post() accepts runs before the thread ends, in the order of posting.
class CallThread {
public:
    using Task = std::function<void(LocalCalls&)>;

    CallThread();
    CallThread(CallThread&&) = delete;
    ~CallThread() { close(); }

    LocalClients& gateway() { return gateway_; }
    // Any thread may post. Returns false, and drops the task, once close() has begun.
    bool post(Task task);
    // Ends all calls, and waits for the thread. One thread at a time may call it.
    void close();

private:
    void run();

    LocalClients gateway_;
    v1::detail::Loop loop_;
    LocalCalls calls_{loop_, gateway_};
    Inbox inbox_{[this] { gateway_.wake_receiver(); }};
    TaskThreads thread_;  // Its only task is run(). It is last, because it uses the other members.
};

}  // namespace raftbus::embedded
