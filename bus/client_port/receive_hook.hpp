// SPDX-License-Identifier: MPL-2.0
// receive_hook: passes libzmq's reads of client connections through a ReceiveBudget.
//
// libzmq has no callback between its socket and its decoder, so this program defines recv(2)
// itself, and the dynamic linker binds libzmq to that definition. Reads of all other sockets go
// straight to the kernel.
//
// Owns: which connections belong to which budget. Must not know: when a connection has to wait.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "bus/client_port/receive_budget.hpp"

namespace raftbus {

// Calls `bind`, which returns the endpoints on which libzmq now listens. All connections to
// those endpoints, from the first one on, are read through the budget while it exists.
void bind_with_budget(const std::shared_ptr<ReceiveBudget>& budget,
                      const std::function<std::vector<std::string>()>& bind);

}  // namespace raftbus
