// SPDX-License-Identifier: MPL-2.0
// parcel: several requests, or several replies, in one body: {"parcel": [body, body, …]}.
//
// ZeroMQ's price is for each frame, and for a short request it is more than that of the work.
// Owns: this form (docs/reference/protocol.md, "Parcels"). Must not know: what the bodies say.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace raftbus {

// Bodies in one parcel. A ROUTER takes its clients' messages in turn, so this is also how many
// requests one client gets in before the next.
inline constexpr std::size_t kParcelBodiesMax = 64;

// True if `body` is a map whose only field is "parcel". Looks at its first bytes only.
bool is_parcel(std::string_view body);
// Replaces `bodies` by those in the parcel, which they point into. False if it is not an array of 1
// to kParcelBodiesMax msgpack values with nothing after it. Safe for any bytes.
bool open_parcel(std::string_view parcel, std::vector<std::string_view>& bodies);

// A parcel that is being filled.
class Parcel {
public:
    Parcel();

    // Whether it would still have at most `bytes_max` with this body, and not too many of them.
    bool has_room(std::string_view body, std::size_t bytes_max) const {
        return bodies_ < kParcelBodiesMax && bytes_.size() + body.size() <= bytes_max;
    }
    void add(std::string_view body);
    void clear();

    std::size_t bodies() const { return bodies_; }
    std::string_view packed() const { return bytes_; }

private:
    std::string bytes_;
    std::size_t bodies_ = 0;
};

}  // namespace raftbus
