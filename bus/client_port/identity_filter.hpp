// SPDX-License-Identifier: MPL-2.0
// identity_filter: hides the routing id that a client of a plain port has chosen.
//
// A chosen id outlasts its connection, so a restarted client would get the late replies of its
// predecessor. The id is the property `Identity` of the client's first frame, READY
// (rfc.zeromq.org/spec/37). The filter renames that property, and libzmq then assigns a new id.
//
// Invariant: no byte after the first frame is changed.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "bus/client_port/frame_scanner.hpp"

namespace raftbus {

class IdentityFilter {
public:
    // Takes the next bytes that follow the connection's greeting.
    void apply(std::span<char> bytes) {
        if (done_) return;
        std::string_view rest(bytes.data(), bytes.size());
        FrameScanner::Found found = scanner_.scan(rest);
        while (found == FrameScanner::Found::header) found = scanner_.scan(rest);
        done_ = found == FrameScanner::Found::message;
        for (char& byte : bytes.first(bytes.size() - rest.size())) {
            if (byte != kProperty[matched_]) matched_ = 0;
            if (byte == kProperty[matched_]) ++matched_;
            if (matched_ < kProperty.size()) continue;
            byte = '_';
            matched_ = 0;
        }
    }

private:
    static constexpr std::string_view kProperty = "\x08Identity";  // The length precedes the name.

    FrameScanner scanner_;
    std::size_t matched_ = 0;  // The last bytes equal this many bytes of kProperty.
    bool done_ = false;
};

}  // namespace raftbus
