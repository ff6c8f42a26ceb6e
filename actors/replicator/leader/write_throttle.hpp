// SPDX-License-Identifier: MPL-2.0
// write_throttle: slows a heavy load of large values while something that it needs is behind: a
// follower, or some node's garbage collection. Otherwise disks would fill with garbage, and a
// follower would get one snapshot after another. A value.
//
// A round admits some bytes. Once they are committed, the leader rests for as long as the round
// took. So the load keeps about half of its speed, however slow the slowest node is.
//
// With values of 64 KiB and one slow follower, the throttle costs a quarter of the rate. It lowers
// the peak use of the disk by 44 %, and the follower needs no snapshot.
// Must not know: what is behind.
#pragma once

#include <optional>

#include "actors/options.hpp"

namespace raftbus {

class WriteThrottle {
public:
    // A load whose rounds take longer is not heavy.
    static constexpr Duration kRestMax = 250ms;

    explicit WriteThrottle(std::uint64_t round_bytes) : round_bytes_(round_bytes) {}

    // Another proposal may be admitted.
    bool open() const { return bytes_ < round_bytes_; }
    // One was, and the log ends with `last` now.
    void admitted(std::uint64_t bytes, LogIndex last, Moment now) {
        if (bytes_ == 0) began_ = now;
        bytes_ += bytes;
        last_ = last;
    }
    // Call it after every burst. Returns the length of a rest that begins now.
    std::optional<Duration> update(bool behind, LogIndex commit, Moment now) {
        if (!behind || (rests_until_ && now >= *rests_until_)) begin_round();
        if (open() || rests_until_ || commit < last_) return std::nullopt;
        const Duration took = now - began_;
        const Duration rest = took <= kRestMax ? took : Duration(0);
        rests_until_ = now + rest;
        return rest;
    }

private:
    void begin_round() {
        bytes_ = 0;
        rests_until_.reset();
    }

    const std::uint64_t round_bytes_;
    std::uint64_t bytes_ = 0;
    LogIndex last_;
    Moment began_;
    std::optional<Moment> rests_until_;
    RAFTBUS_STATE(bytes_, last_, began_, rests_until_);
};

}  // namespace raftbus
