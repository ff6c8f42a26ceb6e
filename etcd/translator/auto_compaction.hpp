// SPDX-License-Identifier: MPL-2.0
// auto_compaction: raises the compaction floor regularly, as etcd's --auto-compaction flags ask.
//
// Every node notes its revisions, so that a new leader can continue, but only the leader compacts.
// A restart forgets the notes, which delays the next compaction by up to the retention.
#pragma once

#include <deque>

#include "etcd/translator/translator.hpp"

namespace raftbus::etcd {

// How much history is kept at least. At most one field is not zero; otherwise nothing is compacted.
struct Retention {
    Duration time{};
    std::uint64_t revisions = 0;
};

class AutoCompaction {
public:
    // The translator must outlive this object.
    AutoCompaction(Translator& translator, Retention retention);
    AutoCompaction(AutoCompaction&&) = delete;

private:
    struct Note {
        Moment time;
        std::uint64_t revision = 0;
        std::uint64_t changes = 0;  // The number of entries up to there that have changed a key.
    };

    void look_later();
    void on_status(const ValueView& status);
    // These two methods take a note, and return the newest revision beyond the retention, or 0.
    std::uint64_t expired_by_time(const Note& now);
    std::uint64_t expired_by_changes(const Note& now);
    Duration period() const;

    Translator& translator_;
    const Retention retention_;
    std::deque<Note> notes_;   // The oldest note comes first; at most one is beyond the retention.
    std::uint64_t floor_ = 0;  // The revision of this node's last compaction.
    Moment compact_at_;        // No compaction begins before this time.
};

}  // namespace raftbus::etcd
