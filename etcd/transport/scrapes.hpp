// SPDX-License-Identifier: MPL-2.0
// scrapes: collects the node's metrics for /metrics on a thread of its own, because that waits for
// the main thread and for the disk.
//
// At most one collection runs at a time. It serves all requests that arrived before it began.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace raftbus::etcd {

class Scrapes {
public:
    using OnText = std::function<void(const std::string& text)>;

    // `wake` must make the port's thread call deliver().
    explicit Scrapes(std::function<void()> wake) : wake_(std::move(wake)) {}

    // Collects until the result is destroyed, which must happen before this object is.
    [[nodiscard]] std::jthread start(std::function<std::string()> collect);

    // ---- for the port's thread

    // Returns false if too many requests wait.
    bool ask(OnText then);
    void deliver();

private:
    void begin_collection();

    const std::function<void()> wake_;
    std::vector<OnText> served_, waiting_;  // The running collection serves the first list.

    std::mutex mutex_;  // It guards the remaining members.
    std::condition_variable_any asked_;
    bool wanted_ = false;
    std::optional<std::string> text_;
};

}  // namespace raftbus::etcd
