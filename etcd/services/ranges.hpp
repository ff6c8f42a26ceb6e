// SPDX-License-Identifier: MPL-2.0
// ranges: the method Range. It joins the pages of a native SCAN at one revision. The count is
// always exact. A response with a limit may end early and report more keys; one without is
// complete.
#pragma once

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

using OnRange = std::function<void(RangeResponse response)>;

// Each function that is set replaces what a read does otherwise.
struct RangeHooks {
    // Takes the keys page by page, and leaves none for the response. The request has no limit.
    std::function<void(std::vector<KeyValue> keys)> on_keys = {};
    // The keys are too large for one response in memory. The request is that of the same keys at
    // the revision that was read.
    std::function<void(RangeRequest request, const ResponseHeader& header)> on_too_large = {};
    std::function<void()> on_compacted = {};
};

// Passes the response to `then`, or finishes the exchange with an error.
void read_range(Exchange& exchange, RangeRequest request, OnRange then, RangeHooks hooks = {});
void serve_range(Exchange& exchange, RangeRequest request);

}  // namespace raftbus::etcd
