// SPDX-License-Identifier: MPL-2.0
// watch_stream: the method Watch. Each watch of a stream is a native watch.
//
// Owns: the watches' ids, and the order of the responses. Requests are served one at a time, so
// `created` responses are in the order of their requests. Progress comes from the gateway in line
// with the events, and so never passes one of them.
#pragma once

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

void begin_watch_stream(Exchange& exchange);

}  // namespace raftbus::etcd
