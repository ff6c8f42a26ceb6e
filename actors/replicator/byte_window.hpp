// SPDX-License-Identifier: MPL-2.0
// byte_window: how many bytes of the log are between two moving ends: sent and not acknowledged,
// handed over and not applied, appended and not committed. A value; each credit is based on one.
#pragma once

#include <deque>

#include "base/check.hpp"
#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

class ByteWindow {
public:
    // Adds entries up to `last`, which never falls.
    void add(LogIndex last, std::uint64_t bytes) {
        CHECK(parts_.empty() || parts_.back().last <= last, "entries are added in order");
        parts_.push_back({last, bytes});
        bytes_ += bytes;
    }
    // Removes entries up to `index` at the front.
    void release_to(LogIndex index) {
        while (!parts_.empty() && parts_.front().last <= index) {
            bytes_ -= parts_.front().bytes;
            parts_.pop_front();
        }
        CHECK(bytes_ == 0 || !parts_.empty(), "all bytes belong to entries");
    }
    // Removes entries from `index` on at the back.
    void truncate_from(LogIndex index) {
        while (!parts_.empty() && parts_.back().last >= index) {
            bytes_ -= parts_.back().bytes;
            parts_.pop_back();
        }
    }
    void clear() { *this = ByteWindow(); }
    std::uint64_t bytes() const { return bytes_; }

private:
    struct Part {
        LogIndex last;
        std::uint64_t bytes;
        RAFTBUS_STATE(last, bytes);
    };
    std::deque<Part> parts_;
    std::uint64_t bytes_ = 0;
    RAFTBUS_STATE(parts_, bytes_);
};

}  // namespace raftbus
