// SPDX-License-Identifier: MPL-2.0
// deferred_records: the change records of the commands that have overtaken a long deletion. They
// wait here, because the history and the pinned past take records only in the order of revisions.
#pragma once

#include <deque>

#include "storage/kv/history/history.hpp"
#include "storage/kv/past.hpp"
#include "storage/kv/work.hpp"

namespace raftbus {

class DeferredRecords {
public:
    // Returns a copy whose views are valid until the next call of any method.
    ChangeRecord add(const ChangeRecord& record, bool pinned) {
        Deferred& added = records_.emplace_back(Deferred{{}, pinned});
        append_change(added.bytes, record);
        bytes_ += sizeof(Deferred) + added.bytes.size();
        return change_in(added.bytes);
    }
    // Passes the records on, the oldest first. Returns true if none is left.
    bool pass_on(Past& past, KvHistory& history, Work& work) {
        for (; !records_.empty() && work.left(); records_.pop_front()) {
            const auto& [bytes, pinned] = records_.front();
            ChangeRecord record = change_in(bytes);
            if (history.enabled()) history.add(record);
            record.value.reset();
            if (pinned) past.add(record);
            work.spend(Work::kItem + bytes.size() / Work::kBytes);
            bytes_ -= sizeof(Deferred) + bytes.size();
        }
        return records_.empty();
    }
    std::uint64_t bytes() const { return bytes_; }

private:
    struct Deferred {
        std::string bytes;
        bool pinned = false;  // The record is also for the pinned past.
    };
    std::deque<Deferred> records_;
    std::uint64_t bytes_ = 0;
};

}  // namespace raftbus
