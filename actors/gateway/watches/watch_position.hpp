// SPDX-License-Identifier: MPL-2.0
// watch_position: how far the changes of one watch have been queued for its client.
//
// The changes of one revision are its parts. The state machine always begins with a revision's
// first part, so a watch that continues inside a revision skips the parts that its client has.
//
// Invariant: told() never decreases.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

class WatchPosition {
public:
    WatchPosition() = default;
    // The client already has that number of parts of that revision.
    WatchPosition(LogIndex revision, std::uint64_t parts)
        : known_revision_(revision), known_parts_(parts) {}

    // All changes up to this revision have been queued.
    LogIndex told() const { return told_; }
    void advance_to(LogIndex revision) { told_ = std::max(told_, revision); }

    // Call it for each change that arrives. Returns true if the client has that change already.
    bool skip_if_known(LogIndex revision) {
        if (revision != revision_) parts_ = 0;
        revision_ = revision;
        if (revision != known_revision_ || parts_ >= known_parts_) return false;
        ++parts_;
        return true;
    }
    // Counts the change as queued, and returns its number within its revision.
    std::uint64_t take_part() { return parts_++; }

    // The changes after told() will arrive again.
    void rewind() {
        if (revision_ <= told_) return;
        known_parts_ = known_revision_ == revision_ ? std::max(known_parts_, parts_) : parts_;
        known_revision_ = std::exchange(revision_, {});
    }

private:
    LogIndex told_;
    LogIndex revision_;        // The revision of the last change that has arrived.
    std::uint64_t parts_ = 0;  // The number of its parts that were queued or skipped.
    LogIndex known_revision_;  // The first known_parts_ parts of this revision are skipped.
    std::uint64_t known_parts_ = 0;
    RAFTBUS_STATE(told_, revision_, parts_, known_revision_, known_parts_);
};

}  // namespace raftbus
