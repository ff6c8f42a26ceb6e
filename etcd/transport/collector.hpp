// SPDX-License-Identifier: MPL-2.0
// collector: collects figures on a thread of its own, because that waits for the main thread or for
// the disk, which the port's strand must not.
//
// At most one collection runs at a time. It serves all requests that arrived before it began.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/os/inbox.hpp"
#include "base/os/task_threads.hpp"

namespace raftbus::etcd {

template <class Figures>
class Collector {
public:
    using OnFigures = std::function<void(const Figures&)>;

    // `wake` must make the port's strand call deliver().
    Collector(std::function<void()> wake, std::size_t waiting_max)
        : waiting_max_(waiting_max), collected_(std::move(wake)) {}

    // `collect` is not called after stop() has returned.
    void start(const std::string& thread_name, std::function<Figures()> collect) {
        collect_ = std::move(collect);
        thread_.start(thread_name);
    }
    void stop() { thread_.stop(); }

    // ---- for the port's strand

    // Returns false if too many requests wait.
    bool ask(OnFigures then) {
        if (waiting_.size() >= waiting_max_) return false;
        waiting_.push_back(std::move(then));
        begin_collection();
        return true;
    }
    void deliver() {
        if (!served_.empty()) collected_.run_tasks();
    }

private:
    void begin_collection() {
        if (!served_.empty() || waiting_.empty()) return;
        served_ = std::exchange(waiting_, {});
        thread_.post([this] {
            collected_.post([this, figures = collect_()] {
                for (const OnFigures& then : std::exchange(served_, {})) then(figures);
                begin_collection();
            });
        });
    }

    const std::size_t waiting_max_;
    std::vector<OnFigures> served_, waiting_;  // The running collection serves the first list.
    std::function<Figures()> collect_;
    Inbox collected_;
    TaskThreads thread_;  // It uses the other members, so it comes last.
};

}  // namespace raftbus::etcd
