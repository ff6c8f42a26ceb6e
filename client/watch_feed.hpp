// SPDX-License-Identifier: MPL-2.0
// watch_feed: the changes of a key or a prefix, one by one, from whichever node reports them.
//
// Owns: the watch, at one node at a time. If a node falls silent, disconnects or ends the watch,
// the next one continues after the last change, without gaps or repeats. Replies that were lost, as
// their numbers show, are requested again. Must not know: what the changes are for.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/client.hpp"
#include "messages/client/value.hpp"

namespace raftbus::cli {

struct WatchTarget {
    std::string key;
    bool prefix = false;
    std::optional<std::uint64_t> from;  // revision; none: from now on
};

class WatchFeed {
public:
    using Clock = std::chrono::steady_clock;

    // Tries nodes for `timeout` until the first one answers, and without a limit afterwards. Calls
    // `note` with a line for the user when the node changes.
    WatchFeed(const Client& client, WatchTarget target, std::function<void(std::string_view)> note);

    // The next change, as the node sent it; nullopt if the deadline passed. Throws Failure:
    // unreachable, refused, compacted (as refused), interrupted.
    std::optional<Value> next(Clock::time_point deadline);

private:
    bool connect();
    bool there_is_more();
    void give_up(const std::string& why);
    void keep_alive();
    bool lost(const Value& reply);
    bool known(std::uint64_t revision, const Value& part);
    void watch_again();
    bool take(const Value& reply);
    [[noreturn]] void refuse(const Value& reply) const;
    void wait(Clock::time_point deadline);

    std::vector<std::string> endpoints_;
    auth::ClientKey key_;
    std::chrono::microseconds timeout_;
    WatchTarget target_;
    std::function<void(std::string_view)> note_;
    zmq::context_t context_;
    std::unique_ptr<Connection> connection_;  // null: try the next endpoint
    std::size_t endpoint_ = 0;
    bool asked_ = false;             // the watch was requested on this connection
    bool begun_ = false;             // some node has started the watch
    Clock::time_point heard_;        // when the connection was opened, or last received something
    Clock::time_point again_;        // the next connection is not opened earlier
    Clock::time_point began_;        // when the feed began
    Clock::time_point spoke_;        // when this client last sent a keepalive
    std::uint64_t seq_ = 0;          // number of the last reply; nodes of version 1 send none
    std::uint64_t incarnation_ = 0;  // of the revisions; 0: unknown
    std::uint64_t partial_ = 0;      // known changes of the revision target_.from
    std::uint64_t to_skip_ = 0;      // of those, how many this node is about to repeat
    std::uint64_t id_ = 0;
    std::string why_;  // the last node was given up
};

}  // namespace raftbus::cli
