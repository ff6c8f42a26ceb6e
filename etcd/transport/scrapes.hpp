// SPDX-License-Identifier: MPL-2.0
// scrapes: collects the node's metrics for /metrics on a thread of its own, because that waits for
// the main thread and for the disk.
//
// At most one collection runs at a time. It serves all requests that arrived before it began.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/os/inbox.hpp"
#include "base/os/task_threads.hpp"

namespace raftbus::etcd {

class Scrapes {
public:
    using OnText = std::function<void(const std::string& text)>;

    // `wake` must make the port's thread call deliver().
    explicit Scrapes(std::function<void()> wake) : collected_(std::move(wake)) {}

    // `collect` is not called after stop() has returned.
    void start(std::function<std::string()> collect);
    void stop() { thread_.stop(); }

    // ---- for the port's thread

    // Returns false if too many requests wait.
    bool ask(OnText then);
    void deliver() {
        if (!served_.empty()) collected_.run_tasks();
    }

private:
    void begin_collection();

    std::vector<OnText> served_, waiting_;  // The running collection serves the first list.
    std::function<std::string()> collect_;
    Inbox collected_;
    TaskThreads thread_;  // It uses the other members, so it comes last.
};

}  // namespace raftbus::etcd
