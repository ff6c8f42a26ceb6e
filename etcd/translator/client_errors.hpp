// SPDX-License-Identifier: MPL-2.0
// client_errors: chooses the form of a temporary error by what etcd's Go client does with it.
#pragma once

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

// Returns the status unchanged unless it has a cause.
RpcStatus as_clients_need_it(const Call& call, RpcStatus status);

}  // namespace raftbus::etcd
