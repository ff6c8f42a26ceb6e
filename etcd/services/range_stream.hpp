// SPDX-License-Identifier: MPL-2.0
// range_stream: the method RangeStream. It sends the response of a Range in chunks, which a client
// may merge. The last chunk has no keys, and only that chunk has the header, `more` and `count`.
#pragma once

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

void serve_range_stream(Exchange& exchange, RangeRequest request);

}  // namespace raftbus::etcd
