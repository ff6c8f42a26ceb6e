// SPDX-License-Identifier: MPL-2.0
// printable: makes a client's bytes safe for a message. Nodes and the client library both use it.
#pragma once

#include <string>
#include <string_view>

namespace raftbus::client {

// `text` in printable ASCII, at most `length_max` of its bytes: other bytes become \xNN.
inline std::string printable(std::string_view text, std::size_t length_max = 64) {
    constexpr char digits[] = "0123456789abcdef";
    std::string out;
    for (const char c : text.substr(0, length_max)) {
        if (c >= ' ' && c <= '~' && c != '\\') {
            out += c;
        } else {
            const auto byte = static_cast<unsigned char>(c);
            out += {'\\', 'x', digits[byte >> 4], digits[byte & 15]};
        }
    }
    if (text.size() > length_max) out += "...";
    return out;
}

}  // namespace raftbus::client
