// SPDX-License-Identifier: MPL-2.0
#include "sim/invariants.hpp"

#include "actors/election/election.hpp"
#include "actors/gateway/gateway.hpp"
#include "actors/replicator/replicator.hpp"
#include "messages/text.hpp"
#include "storage/kv/state.hpp"

namespace raftbus {

std::string named(NodeId node, std::string_view rule) {
    return to_text(node) + ": " + std::string(rule);
}

NodeView view_of(NodeId node, const Election& election, const Replicator& replicator,
                 const HardState& stored, EntryId stored_last) {
    const RaftLog& log = replicator.log();
    return {.node = node,
            .term = election.term(),
            .vote = election.vote(),
            .role = election.role(),
            .fence = replicator.fence(),
            .saved = replicator.saved_term(),
            .leads = replicator.leads(),
            .last = log.last(),
            .durable = log.durable(),
            .commit = log.commit(),
            .matched = replicator.matched(),
            .tail = &log.tail(),
            .stored = stored,
            .stored_last = stored_last};
}

Broken check_state(const NodeView& n) {
    if (n.stored.term < n.stored_last.term)
        return named(n.node, "the stored term is below the log's last");
    if (n.saved > n.stored.term) return named(n.node, "works in a term that is not stored");
    if (n.saved > n.fence) return named(n.node, "the saved term is above the fence");
    if (n.fence < n.last.term) return named(n.node, "the fence is below the log's last term");
    if (n.leads && n.saved != n.fence) return named(n.node, "leads behind the fence");
    if (n.commit > n.last.index) return named(n.node, "commit is beyond the log");
    if (n.durable > n.last.index) return named(n.node, "durable is beyond the log");
    if (n.matched > n.last.index) return named(n.node, "matched is beyond the log");
    if (n.stored.term > n.term) return named(n.node, "storage is ahead of election");
    return std::nullopt;
}

Broken check_step(const NodeView& before, const NodeView& after) {
    const NodeId node = after.node;
    if (after.term < before.term) return named(node, "the term fell");
    if (after.fence < before.fence) return named(node, "the fence fell");
    if (after.saved < before.saved) return named(node, "the saved term fell");
    if (after.commit < before.commit) return named(node, "commit fell");
    if (after.stored.term < before.stored.term) return named(node, "the stored term fell");
    const bool same_term = after.term == before.term;
    if (same_term && before.vote && after.vote != before.vote)
        return named(node, "a second vote in one term");
    const bool stored_same_term = after.stored.term == before.stored.term;
    if (stored_same_term && before.stored.vote && after.stored.vote != before.stored.vote)
        return named(node, "a second stored vote in one term");
    const bool leads_on = before.leads && after.leads && before.fence == after.fence;
    if (leads_on && after.last.index < before.last.index)
        return named(node, "a leader shortened its log");
    if (leads_on && after.commit > before.commit &&
        after.tail->term_at(after.commit) != after.fence)
        return named(node, "a leader counted replicas of an older term's entry");
    return std::nullopt;
}

Broken check_gateway(NodeId node, const Gateway& gateway) {
    const InFlight& in_flight = gateway.in_flight();
    const GatewayOptions& options = gateway.options();
    if (in_flight.size() > options.requests_max)
        return named(node, "more requests are in flight than the limit");
    if (in_flight.bytes() > options.bytes_max)
        return named(node, "the requests in flight hold more bytes than the limit");
    if (in_flight.clients() > in_flight.size())
        return named(node, "a client counts that has no request in flight");
    if (gateway.proposals_outstanding() > kProposalsOutstandingMax)
        return named(node, "more proposals are outstanding than the limit");
    if (gateway.watches().size() > options.watches_max)
        return named(node, "there are more watches than the limit");
    return std::nullopt;
}

Broken check_state_machine(NodeId node, const KvState& state) {
    if (state.flushed().index > state.applied().index)
        return named(node, "the flushed state is ahead of what is applied");
    if (state.flushed().term > state.applied().term)
        return named(node, "the flushed state is of a later term than what is applied");
    return std::nullopt;
}

Broken check_storage(NodeId node, const Log& log, const KvState& state) {
    const EntryId before = log.before_first(), last = log.last();
    if (last.index < before.index || last.term < before.term)
        return named(node, "its log ends before it begins");
    if (before.index > state.flushed().index)
        return named(node, "compacts entries that are not flushed");
    return std::nullopt;
}

}  // namespace raftbus
