// SPDX-License-Identifier: MPL-2.0
// expiry_marks: adds the keys that expire to the trace, because no request shows their end.
#pragma once

#include "actors/context.hpp"
#include "storage/kv/metadata/recent_expiries.hpp"

namespace raftbus {

// Invariants: each expiry gets at most one mark, and one call makes at most
// RecentExpiries::kKept + 1 marks. Marks influence no message.
class ExpiryMarks {
public:
    // The log up to `log_end` is older than this process, so its expiries do not happen now.
    ExpiryMarks(Context& context, LogIndex log_end) : context_(context), log_end_(log_end) {}

    void mark_new(const RecentExpiries& expiries) {
        if (expiries.end() != marked_end_) mark_from_last(expiries);
    }
    // The new state numbers its expiries anew.
    void state_replaced(const RecentExpiries& expiries) { marked_end_ = expiries.end(); }

private:
    void mark_from_last(const RecentExpiries& expiries);
    void mark(const RecentExpiries::Expiry& expiry);

    Context& context_;
    const LogIndex log_end_;
    std::uint64_t marked_end_ = 0;  // The expiries with lower numbers are done.
};

}  // namespace raftbus
