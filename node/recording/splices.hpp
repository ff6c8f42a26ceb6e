// SPDX-License-Identifier: MPL-2.0
// splices: the long bodies that belong into a step, but are still in their message.
//
// A tape copies each step, so copying these bodies into the step first would double the work.
//
// Invariant: the offsets ascend. The views are valid only as long as the message.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

namespace raftbus::recording {

class Splices {
public:
    // The body belongs at that offset of the step's other bytes.
    void add(std::size_t offset, std::string_view body) { bodies_.push_back({offset, body}); }
    bool empty() const { return bodies_.empty(); }
    void clear() { bodies_.clear(); }

    // Returns the whole step in pieces, which are valid until the next call.
    std::span<const std::string_view> pieces_of(std::string_view other_bytes) {
        pieces_.clear();
        std::size_t begin = 0;
        for (const auto& [offset, body] : bodies_) {
            pieces_.push_back(other_bytes.substr(begin, offset - begin));
            pieces_.push_back(body);
            begin = offset;
        }
        pieces_.push_back(other_bytes.substr(begin));
        return pieces_;
    }

private:
    struct Body {
        std::size_t offset;
        std::string_view bytes;
    };

    std::vector<Body> bodies_;
    std::vector<std::string_view> pieces_;
};

}  // namespace raftbus::recording
