// SPDX-License-Identifier: MPL-2.0
// revision_pin: keeps the revision of a long read in the node while the call waits for its client.
//
// The node keeps a revision for 30 seconds after a read, so the pin repeats a small read. It does
// so only while it exists, and it ends a call that has made no progress for ten minutes.
#pragma once

#include <memory>

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

class RevisionPin : public std::enable_shared_from_this<RevisionPin> {
public:
    // The call has just read a page of these keys.
    static std::shared_ptr<RevisionPin> start(Exchange& exchange, CountCache::Range keys);
    RevisionPin(Exchange& exchange, CountCache::Range keys);

    void note_progress() { progressed_at_ = exchange_.translator().now(); }

private:
    void renew_later();
    void renew();

    Exchange& exchange_;
    const CountCache::Range keys_;
    Moment progressed_at_;
};

// Returns the error for a failed read at a revision that the call has chosen itself. The node can
// lose that revision despite a pin, and a new call then succeeds.
RpcStatus status_of_pinned_read(const ValueView& failure);

}  // namespace raftbus::etcd
