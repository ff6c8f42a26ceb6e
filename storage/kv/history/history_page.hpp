// SPDX-License-Identifier: MPL-2.0
// history_page: consecutive change records, the unit in which the history is written and read.
#pragma once

#include <compare>
#include <memory>
#include <vector>

#include "storage/disk/disk.hpp"
#include "storage/kv/history/change_record.hpp"
#include "storage/kv/history/value_references.hpp"

namespace raftbus {

// A place between two changes. It is the same on every node.
struct HistoryPosition {
    LogIndex revision;
    std::uint64_t ordinal = 0;  // The number of the revision's changes before this place.
    auto operator<=>(const HistoryPosition&) const = default;

    // Moves to a change of `next`, which must directly follow this place.
    void enter(std::uint64_t next) {
        if (next != revision.value) *this = {LogIndex(next)};
    }
};

struct HistoryPage {
    HistoryPosition start;  // The position of the first record. A page is never empty.
    std::string records;

    // The remaining fields are not stored, and only the pages in memory have them.
    LogIndex last = {};                          // The revision of the last record.
    std::vector<std::uint32_t> key_hashes = {};  // The CRC32C of each record's key.
    std::vector<PageValue> values = {};          // These may be stored by reference.
    std::uint64_t bytes = 0;                     // The records and their entries in an index.

    // Calls use(record, offset) for each record, until it returns false. Throws StateDamaged.
    template <class Use>
    bool each(const Use& use) const {
        for (VarintReader in(records); !in.done();) {
            const std::size_t offset = records.size() - in.left();
            const ChangeRecord record = read_change(in);
            if (!in.ok()) throw StateDamaged("the state is damaged: its history cannot be read");
            if (!use(record, offset)) return false;
        }
        return true;
    }
};
using SharedPage = std::shared_ptr<const HistoryPage>;

}  // namespace raftbus
