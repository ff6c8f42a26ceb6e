// SPDX-License-Identifier: MPL-2.0
// closed_connections: finds the routing ids of the clients that have disconnected.
//
// libzmq reports a disconnection only with its file descriptor, and not in order with the messages.
// The result is therefore a hint, which a message to the client confirms. A value.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/bytes.hpp"
#include "base/duration.hpp"
#include "base/types.hpp"

namespace raftbus {

class ClosedConnections {
public:
    void heard(int fd, std::string_view connection, Moment now) {
        if (const auto known = open_.find(fd); known != open_.end() && known->second != connection)
            closed(fd, now);
        open_.try_emplace(fd, connection);
    }

    // Returns the descriptor of an open connection. The search is linear.
    std::optional<int> descriptor_of(std::string_view connection) const {
        for (const auto& [fd, known] : open_)
            if (known == connection) return fd;
        return std::nullopt;
    }

    void closed(int fd, Moment now) {
        if (auto known = open_.extract(fd))
            closed_.emplace_back(now, SharedBytes::own(std::move(known.mapped())));
    }

    // Returns each closed connection once, after libzmq has had the time to forget it too.
    std::vector<SharedBytes> take(Moment now) {
        constexpr Duration kDelay = std::chrono::seconds(1);
        std::vector<SharedBytes> taken;
        for (; !closed_.empty() && now - closed_.front().first >= kDelay; closed_.pop_front())
            taken.push_back(std::move(closed_.front().second));
        return taken;
    }

private:
    std::unordered_map<int, std::string> open_;  // Its order has no effect.
    std::deque<std::pair<Moment, SharedBytes>> closed_;
};

}  // namespace raftbus
