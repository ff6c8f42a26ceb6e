// SPDX-License-Identifier: MPL-2.0
// long_range: sends a Range that is too large to be held in memory. A gRPC message begins with its
// size, so the keys are read twice at one revision: to measure them, and to send them page by page.
#pragma once

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

// The request has a revision, and its keys arrive in the order of the response.
void send_long_range(Exchange& exchange, RangeRequest request, const ResponseHeader& header);

}  // namespace raftbus::etcd
