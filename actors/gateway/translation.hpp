// SPDX-License-Identifier: MPL-2.0
// translation: turns what clients ask for into the state's commands and queries.
//
// Owns: which writes are transactions to the state, and that this node's limits go with them, so
// that all nodes apply the same. Must not know: who asks, where they go next.
#pragma once

#include <string>

#include "actors/gateway/options.hpp"
#include "actors/gateway/requests/write_cost.hpp"
#include "base/short_copies.hpp"
#include "messages/protocol/codec.hpp"
#include "storage/commands/command.hpp"

namespace raftbus {

struct PricedCommand {
    Command command;
    // The steps whose work does not follow from their size; nullopt: a transaction is not valid.
    std::optional<WriteCost> steps = WriteCost{};
};

// For an op that takes a session, or a SESSION; without session, author and trace context. The
// command points into the request, and into `bytes`.
PricedCommand command_of(const client::Operation& operation, const GatewayOptions& options,
                         std::string& bytes);

// For an op that is a query; copies what it needs.
Query query_of(const client::Operation& operation, const GatewayOptions& options,
               ShortCopies& keys);

}  // namespace raftbus
