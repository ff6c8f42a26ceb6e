// SPDX-License-Identifier: MPL-2.0
// tls_reloader: reloads the files of a port's TLS contexts on a thread of its own, because a file
// on a network disk can hang, and a port's strand must not.
//
// Invariant: at most one reload runs at a time. One strand uses an object.
#pragma once

#include <functional>
#include <vector>

#include "base/net/tls_context.hpp"
#include "base/os/inbox.hpp"
#include "base/os/task_threads.hpp"
#include "base/os/wakeup.hpp"

namespace raftbus::net {

class TlsReloader {
public:
    // The argument is the first error, or else whether any context has changed.
    using OnEnd = std::function<void(const Result<bool>& reloaded)>;

    // The contexts must outlive the reloader.
    TlsReloader(std::vector<TlsContext*> contexts, OnEnd on_end);

    bool running() const { return running_; }
    void begin();

    // Call take_result() when this descriptor is readable. That method calls `on_end`.
    int descriptor() const { return wakeup_.fd(); }
    void take_result() { wakeup_.take(1); }

private:
    Result<bool> reload_all() const;

    const std::vector<TlsContext*> contexts_;
    const OnEnd on_end_;
    bool running_ = false;
    Wakeup wakeup_{[this] { results_.run_tasks(); }};
    Inbox results_{[this] { wakeup_.wake(); }};
    TaskThreads thread_;  // It uses the other members, so it comes last.
};

}  // namespace raftbus::net
