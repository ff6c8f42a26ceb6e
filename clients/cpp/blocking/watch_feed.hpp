// SPDX-License-Identifier: MPL-2.0
// watch_feed: the changes of a key or a prefix, one by one, from whichever node reports them.
//
// Owns: the changes that were not taken yet, and the words for a watch that moves or ends. The core
// continues it at the next node, without gaps or repeats. Must not know: what the changes are for.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/value.hpp"
#include "clients/cpp/blocking/client.hpp"

namespace raftbus::blocking {

struct WatchTarget {
    std::string key;
    bool prefix = false;
    std::optional<std::uint64_t> from;  // revision; none: from now on
    WatchOnly only = WatchOnly::all;
    bool previous = false;              // events tell what the key held before
    std::uint64_t from_part = 0;        // changes of that revision that are known already
    std::uint64_t incarnation = 0;      // of that revision; 0: unknown
    std::uint64_t progress_ms = 1'000;  // a node without changes says this often where it is
};

// The cluster does not have the changes that were asked for: COMPACTED or BAD_REVISION.
struct ChangesGone : Failure {
    using Failure::Failure;
};

class WatchFeed {
public:
    using Clock = std::chrono::steady_clock;

    // Tries nodes for `timeout` until the first one answers, and without a limit afterwards. Calls
    // `note` with a line for the user when the node changes.
    WatchFeed(const Client& client, WatchTarget target, std::function<void(std::string_view)> note);
    ~WatchFeed();

    // The next change, as the node sent it; nullopt if the deadline passed. Throws Failure:
    // unreachable, refused, interrupted; or ChangesGone.
    std::optional<Value> next(Clock::time_point deadline);
    // Where a new feed would continue this one.
    const WatchTarget& position() const;

private:
    class Reader;
    std::unique_ptr<Reader> reader_;
};

}  // namespace raftbus::blocking
