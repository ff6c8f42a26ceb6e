// SPDX-License-Identifier: MPL-2.0
// ranges: the method Range. It joins the pages of a native SCAN at one revision, so a response is
// complete, and its count is exact, or the call fails.
#pragma once

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

using OnRange = std::function<void(RangeResponse response)>;

// Passes the response to `then`, or finishes the exchange with an error.
void read_range(Exchange& exchange, RangeRequest request, OnRange then);
void serve_range(Exchange& exchange, RangeRequest request);

}  // namespace raftbus::etcd
