// SPDX-License-Identifier: MPL-2.0
// version_page: builds one reply to HISTORY from the changes of a key, the newest first.
//
// Owns: where a page ends. Must not know: where the changes come from.
#pragma once

#include <variant>

#include "messages/local/reads.hpp"
#include "storage/kv/history/change_record.hpp"

namespace raftbus {

class VersionPage {
public:
    explicit VersionPage(const HistoryQuery& query)
        : query_(query), offset_left_(query.offset.value_or(0)) {}

    // Tells the page what the key held after its newest change. Nullopt means that it was absent.
    // Call it at the end if lacks_value() is true.
    void set_newest(const std::optional<Item>& held);
    // Passes over the next change if the page does not need its record, and then returns true.
    bool skip();
    // Returns true if add() would use the new value of the next change.
    bool needs_new_value() const { return !held_ && offset_left_ == 0; }
    // Takes the next older change. The page must not be complete.
    void add(const ChangeRecord& change);
    // Tells the page that there are no older changes.
    void end();

    bool complete() const { return complete_; }
    bool lacks_value() const { return lacks_value_; }
    std::uint64_t bytes() const { return bytes_; }
    // Returns a HistoryAnswer or RevisionTooLarge. `first` is the revision at which the changes
    // end.
    Answer answer(LogIndex first) const;

private:
    void push(KeyVersion version);

    HistoryQuery query_;
    std::uint64_t offset_left_;
    // What the key held after the change that comes next; nullopt if that is not known yet.
    std::optional<std::optional<Item>> held_;
    std::vector<KeyVersion> versions_;
    std::uint64_t bytes_ = 0;
    bool complete_ = false, more_ = false, lacks_value_ = false;
    std::optional<RevisionTooLarge> too_large_;
};

}  // namespace raftbus
