// SPDX-License-Identifier: MPL-2.0
#include "library/embedded/call_thread.hpp"

namespace raftbus::embedded {

CallThread::CallThread() {
    thread_.post([this] { run(); });
    thread_.start("raftbus-calls");
}

bool CallThread::post(Task task) {
    return inbox_.post([this, task = std::move(task)] { task(calls_); });
}

void CallThread::close() {
    inbox_.close();
    thread_.finish();
}

void CallThread::run() {
    // Reading resets the descriptor, so the tasks must be taken afterwards.
    loop_.add_reader(gateway_.reply_descriptor(), [this] { calls_.read_replies(); });
    for (bool closed = false; !closed;) {
        loop_.turn();
        closed = inbox_.closed();
        if (closed) calls_.drain();
        inbox_.run_tasks();
        gateway_.flush();
    }
    calls_.close();
}

}  // namespace raftbus::embedded
