// SPDX-License-Identifier: MPL-2.0
// entry_requests: which client requests the newest entries of the log serve, for traces. A value.
//
// Owns: the request of each batch that is not applied yet, if it has one. Must not know: what is in
// the batches. A message with entries of several requests names none of them.
#pragma once

#include <algorithm>
#include <deque>

#include "base/check.hpp"
#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

class EntryRequests {
public:
    // The next entries, from `first` to `last`, serve `request`.
    void add(LogIndex first, LogIndex last, RequestId request) {
        CHECK(batches_.empty() || batches_.back().last.next() == first, "batches have no gaps");
        if (batches_.empty()) known_after_ = first.previous();
        batches_.push_back({last, request});
    }
    void truncate_from(LogIndex index) {
        while (!batches_.empty() && batches_.back().last >= index) batches_.pop_back();
    }
    void forget_to(LogIndex index) {
        for (; !batches_.empty() && batches_.front().last <= index; batches_.pop_front())
            known_after_ = batches_.front().last;
    }
    void clear() { batches_.clear(); }

    // The one request that all entries after `after`, up to `last`, serve. None if there are
    // several, or if some of the entries are forgotten.
    RequestId of(LogIndex after, LogIndex last) const {
        auto at = std::ranges::upper_bound(batches_, after, {}, &Served::last);
        if (at == batches_.end() || last <= after || after < known_after_) return {};
        const RequestId request = at->request;
        for (; at != batches_.end() && at->last <= last; ++at)
            if (at->request != request) return {};
        return request;
    }

private:
    struct Served {
        LogIndex last;
        RequestId request;
        RAFTBUS_STATE(last, request);
    };
    LogIndex known_after_;
    std::deque<Served> batches_;
    RAFTBUS_STATE(known_after_, batches_);
};

}  // namespace raftbus
