// SPDX-License-Identifier: MPL-2.0
// unread_replies: the bytes of long replies that were sent to clients and are not read yet.
//
// Owns: the sums for each connection and for all, and the decision that they are too large. Must
// not know: what was answered, how replies travel. A value.
//
// A client may leave as many bytes unread as are left of the limit for all, and never more than its
// own limit: so clients that do not read share that memory among themselves. A client with nothing
// unread is served up to twice the limit, which may be exceeded by what was read from the state
// before anything was known to be unread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/check.hpp"
#include "messages/codec.hpp"
#include "messages/protocol/route.hpp"

namespace raftbus {

struct UnreadLimits {
    std::uint64_t bytes_max = 0;
    std::uint64_t bytes_per_client_max = 0;
    RAFTBUS_STATE(bytes_max, bytes_per_client_max);
};

class UnreadReplies {
public:
    explicit UnreadReplies(const UnreadLimits& limits) : limits_(limits) {}

    // A reply with a body of `body` bytes is sent along this route. Short replies do not count:
    // their number is limited elsewhere.
    void given(std::string_view route, std::uint64_t body) {
        const std::uint64_t bytes = body + route.size();
        if (bytes < kInlineBytesMax) return;
        const std::string_view client = client_of(route);
        auto found = clients_.find(client);
        if (found == clients_.end()) found = clients_.emplace(client, 0).first;
        found->second += bytes;
        bytes_ += bytes;
    }
    // The client has read this many bytes of its long replies.
    void taken(std::string_view client, std::uint64_t bytes) {
        const auto found = clients_.find(client);
        if (found == clients_.end()) return;
        const std::uint64_t less = std::min(bytes, found->second);
        CHECK(bytes_ >= less, "the sum of all is that of the clients");
        found->second -= less;
        bytes_ -= less;
        if (found->second == 0) clients_.erase(found);
    }
    // Why the client must not be sent a long reply now; nullopt if it may be.
    std::optional<std::string> full(std::string_view route) const {
        if (bytes_ == 0) return std::nullopt;
        if (bytes_ / 2 >= limits_.bytes_max)
            return "the replies of this node that clients have not read hold " +
                   std::to_string(bytes_) + " bytes, twice its limit";
        const auto found = clients_.find(client_of(route));
        if (found == clients_.end()) return std::nullopt;
        const std::uint64_t room = limits_.bytes_max - std::min(bytes_, limits_.bytes_max);
        if (found->second < std::min(limits_.bytes_per_client_max, room)) return std::nullopt;
        return "this client has not read " + std::to_string(found->second) +
               " bytes of replies: read them before asking for more";
    }
    // True if a reply of `body` bytes that cannot be put off must be dropped: the client reads
    // nothing, and has asked for much. Even refusals are long if their ids or routes are.
    bool beyond(std::string_view route, std::uint64_t body) const {
        if (body + route.size() < kInlineBytesMax || bytes_ == 0) return false;
        if (bytes_ / 4 >= limits_.bytes_max) return true;
        const auto found = clients_.find(client_of(route));
        return found != clients_.end() && found->second / 2 >= limits_.bytes_per_client_max;
    }
    std::uint64_t bytes() const { return bytes_; }

private:
    UnreadLimits limits_;
    std::map<std::string, std::uint64_t, std::less<>> clients_;  // by connection
    std::uint64_t bytes_ = 0;
    RAFTBUS_STATE(limits_, clients_, bytes_);
};

}  // namespace raftbus
