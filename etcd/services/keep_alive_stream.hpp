// SPDX-License-Identifier: MPL-2.0
// keep_alive_stream: the method LeaseKeepAlive.
#pragma once

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

// The stream answers its requests in their order, and ends after the client has ended its half.
void begin_keep_alive(Exchange& exchange);

}  // namespace raftbus::etcd
