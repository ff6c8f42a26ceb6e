// SPDX-License-Identifier: MPL-2.0
// last_change: the store's revision as etcd's API reports it, which is the index of the last entry
// that changed a key. The revision also moves to an entry before which nothing can be read: the
// compaction floor, the end of a gap, and the start of an incarnation or of the history.
//
// Invariants, while the revision is tracked: it depends only on the log, it never falls, it lies
// between the compaction floor and the applied index, and no key has changed after it. While it is
// not tracked, every index counts as a revision.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "base/types.hpp"
#include "storage/commands/numbers.hpp"

namespace raftbus {

class LastChange {
public:
    // ---- as of the last complete batch

    // Returns 0 if the revision is not tracked.
    StoreRevision revision() const { return StoreRevision(settled_.revision.value); }
    // Returns the number of entries that have changed a key since the tracking began, or without
    // tracking, since the state was loaded.
    std::uint64_t count() const { return settled_.count; }
    // Returns the first revision from which a watch has no past events; 0 without tracking.
    LogIndex quiet_from() const {
        return revision() ? std::max(settled_.revision, settled_.changed.next()) : LogIndex();
    }
    // Returns the revision at each call of note_command() in that batch; none without tracking.
    const std::vector<StoreRevision>& of_commands() const { return of_commands_; }

    // ---- applying

    void begin_batch() {
        mid_batch_ = true;
        of_commands_.clear();
    }
    bool mid_batch() const { return mid_batch_; }
    // A long deletion reports its index again after later entries, and even after the tracking has
    // begun at one of them.
    void key_changed(LogIndex index) {
        if (index > current_.changed && index >= current_.revision)
            current_ = {index, index, current_.count + 1};
    }
    void raise_to(LogIndex index) { current_.revision = std::max(current_.revision, index); }
    void note_command() {
        if (revision()) of_commands_.emplace_back(current_.revision.value);
    }
    // The tracking begins at `applied`, because clients may have seen any earlier index.
    void end_batch(LogIndex applied, bool tracked) {
        CHECK(settled_.revision <= current_.revision && current_.revision <= applied);
        if (tracked && !revision()) begin_at(applied, current_.changed == applied);
        if (!tracked) current_.revision = {};
        mid_batch_ = false;
        settled_ = current_;
    }

    // ---- storing

    void append_to(std::string& out) const {
        if (!revision()) return;
        append_varint(out, settled_.revision.value);
        append_varint(out, settled_.changed.value);
        append_varint(out, settled_.count);
    }
    void read_from(VarintReader& in) {
        if (!in.done()) current_ = {LogIndex(in.number()), LogIndex(in.number()), in.number()};
    }
    // Begins with the last revision of another store.
    void take_over(LogIndex revision, bool changes_keys) {
        begin_at(revision, changes_keys);
        settled_ = current_;
    }
    // Completes the loading. A state that release 14 converted from etcd has no stored revision,
    // and its last entry is a configuration.
    void loaded(LogIndex applied, bool tracked, bool at_configuration) {
        if (!tracked) current_ = {};
        if (tracked && !current_.revision) begin_at(applied, !at_configuration);
        settled_ = current_;
    }

private:
    struct Position {
        LogIndex revision;
        LogIndex changed;  // The last entry that is known to have changed a key.
        std::uint64_t count = 0;
    };

    void begin_at(LogIndex index, bool changes_keys) {
        current_ = {index, changes_keys ? index : LogIndex(), 0};
    }

    Position current_;  // It includes the batch that is being applied.
    Position settled_;
    bool mid_batch_ = false;
    std::vector<StoreRevision> of_commands_;
};

}  // namespace raftbus
