// SPDX-License-Identifier: MPL-2.0
// ranges: the method Range. It joins the pages of a native SCAN at one revision. The count is
// always exact. A response has all keys up to its limit, or the call fails.
#pragma once

#include "etcd/services/encoded_keys.hpp"
#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

// The revision in the response's header is the one that was read, also for a read of the past. The
// response has no other revision of the store.
using OnRange = std::function<void(RangeResponse response)>;

// Each function that is set replaces what a read does otherwise.
struct RangeHooks {
    // Takes the keys page by page, as fast as the client reads, and leaves none for the response.
    // The views end with the function's call. The keys must arrive in the order of the response.
    // `last` means that no further page follows.
    std::function<void(std::vector<KeyView> keys, bool last)> on_keys = {};
    // Takes the response of a list whose keys need no sorting. Those keys are in `keys` instead of
    // the response.
    std::function<void(RangeResponse response, EncodedKeys& keys)> on_encoded = {};
    // The keys are too large for one response in memory. The request is that of the same keys at
    // the revision that was read, and the header has that revision.
    std::function<void(RangeRequest request, const ResponseHeader& header)> on_too_large = {};
    // The node has lost the revision, as it may without a history.
    std::function<void()> on_compacted = {};
    // The read is one of several that the call makes at one revision. It keeps that revision for
    // the others, and a compaction does not fail it.
    bool pinned = false;
    // The read is all that the call does, so the call may be refused under overload.
    bool refusable = false;
    // For `on_keys`, each value of a range is replaced by an encoded ValueChecksum.
    bool checksums = false;
};

// Passes the response to `then`, or finishes the exchange with an error.
void read_range(Exchange& exchange, RangeRequest request, OnRange then, RangeHooks hooks = {});
// Returns the store's revision for a call whose first read has returned `read`. That is the
// revision that was read, except that etcd reports the present for a request that names a
// `revision`.
ResponseHeader store_header(Exchange& exchange, std::int64_t revision, const ResponseHeader& read);
void serve_range(Exchange& exchange, RangeRequest request);

}  // namespace raftbus::etcd
