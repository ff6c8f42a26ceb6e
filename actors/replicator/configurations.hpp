// SPDX-License-Identifier: MPL-2.0
// configurations: which configuration is in force, according to the log (Raft §6). A value.
//
// Owns: the configurations in the log, and the one that was in force before its first entry. The
// last one is in force from when it is appended until it is truncated. Must not know: what is
// committed, which node leads.
#pragma once

#include <vector>

#include "messages/raft/membership.hpp"

namespace raftbus {

class Configurations {
public:
    struct Entry {
        LogIndex index;  // 0: the node was started with it
        Configuration configuration;
        RAFTBUS_STATE(index, configuration);
    };

    explicit Configurations(Entry base) : entries_{std::move(base)} {}

    const Entry& in_force() const { return entries_.back(); }
    // The one that is in force if the log ends at `index`; at least the base.
    const Entry& at(LogIndex index) const;
    // All that may yet be in force if nothing up to `index` is truncated.
    std::vector<const Entry*> from(LogIndex index) const;

    // CHECKs that the index is above the last one's.
    void append(LogIndex index, Configuration configuration);
    // The log is truncated from `index` on. The base stays.
    void truncate_from(LogIndex index);
    // `index` is committed: forgets those that are no longer in force there.
    void begin_at(LogIndex index);

private:
    std::vector<Entry> entries_;  // ascending, never empty
    RAFTBUS_STATE(entries_);
};

}  // namespace raftbus
