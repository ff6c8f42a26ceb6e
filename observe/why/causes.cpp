// SPDX-License-Identifier: MPL-2.0
// causes: why a commit waits, and why a request was refused or slow.
#include <fmt/format.h>

#include "base/reminder.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/protocol.hpp"
#include "messages/text.hpp"
#include "observe/why/chain.hpp"

namespace raftbus::observe {
namespace {

using namespace std::chrono_literals;

// In which something waited. A cause has to cover a good part of it.
struct Wait {
    Moment from, to;

    bool covered_by(Moment begin, Moment end) const {
        return 4 * (std::min(to, end) - std::max(from, begin)) >= to - from;
    }
};

bool explain_absence_in(const Evidence& evidence, NodeId node, const Wait& wait, Chain& chain) {
    const Duration half = (wait.to - wait.from) / 2;
    return explain_absence(evidence, node, wait.from + half, chain, half * 3 / 2);
}

bool explain_disk(const Evidence& evidence, NodeId node, const Wait& wait, Chain& chain) {
    const std::string name = to_text(node);
    if (const Clue* sync =
            evidence.last(node, {Incident::slow_sync}, Moment::max(),
                          [&](const Clue& clue) { return wait.covered_by(clue.began(), clue.at); }))
        return chain.end(
            "slow-disk", sync->began(),
            fmt::format("a sync of the disk of {} took {}", name, lasting_text(sync->took)));
    const NodeLook* look = evidence.look_of(node);
    if (!look) return false;
    const Moment now(evidence.now.at);
    const Duration age = look->disk_wait();
    if (age >= kSlowFrom && wait.covered_by(now - age, now))
        return chain.end(
            "disk-hangs", now - age,
            fmt::format("the disk of {} has not finished a write for {}", name, lasting_text(age)));
    const Clue* full = evidence.last(node, {Incident::log_full}, wait.to);
    return full && look->health().disk_full &&
           chain.end("disk-full", full->at, fmt::format("the disk of {} is full", name));
}

bool explain_snapshot(const Evidence& evidence, NodeId node, const Wait& wait, Chain& chain) {
    const auto for_it = [&](const Clue& clue) { return clue.other == node; };
    const Clue* begun = evidence.last({}, {Incident::snapshot_begun}, wait.to, for_it);
    if (!begun) return false;
    const Clue* ended = evidence.first({}, {Incident::snapshot_ended}, begun->at, for_it);
    if (!wait.covered_by(begun->at, ended ? ended->at : Moment(evidence.now.at))) return false;
    return chain.end("snapshot", begun->at,
                     fmt::format("{} was so far behind that {} sent it a snapshot{}", to_text(node),
                                 to_text(begun->node),
                                 ended ? ", which took " + lasting_text(ended->at - begun->at)
                                       : ", which it has not installed yet"));
}

// What kept a node from making entries durable.
bool explain_obstacle(const Evidence& evidence, NodeId node, const Wait& wait, Chain& chain) {
    return explain_absence_in(evidence, node, wait, chain) ||
           explain_disk(evidence, node, wait, chain) ||
           explain_snapshot(evidence, node, wait, chain);
}

// A node notes no loss if another node's timeout ends first: it votes, and follows the winner.
const Clue* loss_of_leader(const Evidence& evidence, NodeId node, const Wait& wait) {
    const Clue* own = evidence.last(node, kLeaderLosses, wait.to);
    const Clue* led = evidence.last(node, {Incident::elected, Incident::follows}, wait.from);
    if (!led || (own && own->at >= led->at)) return own;
    return evidence.last({}, kLeaderLosses, wait.to, [&](const Clue& loss) {
        return loss.term == led->term && loss.at >= wait.from &&
               evidence.first(node, {Incident::follows}, wait.from);
    });
}

bool explain_leaderless(const Evidence& evidence, NodeId node, const Wait& wait, Chain& chain) {
    const Clue* loss = loss_of_leader(evidence, node, wait);
    if (!loss) return false;
    // The journals of two nodes may disagree on the order of the loss and of the next leader.
    const Moment lost_at = loss->node == node ? loss->at : wait.from;
    const Clue* found = evidence.first(node, {Incident::elected, Incident::follows}, lost_at);
    if (!wait.covered_by(loss->began(), found ? found->at : Moment(evidence.now.at))) return false;
    chain.add({}, found ? fmt::format("{} had no working leader for {}", to_text(node),
                                      lasting_text(found->at - loss->began()))
                        : to_text(node) + " is without a leader");
    explain_loss(evidence, *loss, chain);
    return true;
}

bool is_for_overload(const Clue& refusal) {
    return overload_named(to_string(refusal.reason)) != Incident::Reason::none;
}

void end_with_overload(const Clue& refusal, Chain& chain) {
    chain.end(
        to_string(refusal.reason), refusal.at,
        fmt::format("{} was overloaded: {}", to_text(refusal.node), overload_text(refusal.reason)));
}

// A request waits for its own node, for the leader, and for a majority.
void explain_wait(const Evidence& evidence, const Clue& request, Chain& chain) {
    const Wait wait{request.began(), request.at};
    if (explain_leaderless(evidence, request.node, wait, chain) ||
        explain_obstacle(evidence, request.node, wait, chain))
        return;
    const Clue* led = evidence.last(request.node, {Incident::elected, Incident::follows}, wait.to);
    if (led && led->other && explain_absence_in(evidence, led->other, wait, chain)) return;
    Chain held;
    const std::vector<NodeId> voters = evidence.voters();
    const auto count = std::ranges::count_if(
        voters, [&](NodeId voter) { return explain_obstacle(evidence, voter, wait, held); });
    if (count > 0 && 2 * count >= std::ssize(voters)) {
        chain.add({}, fmt::format("the request needed a quorum, and {} of {} voters were delayed",
                                  count, voters.size()));
        return chain.end_with_all(held);
    }
    if (const Clue* refusal = evidence.last({}, {Incident::refused}, wait.to + 1s, is_for_overload);
        refusal && refusal->at >= wait.from - 1s)
        return end_with_overload(*refusal, chain);
    chain.add({}, "no node has noted a cause in that time; raftbus trace around " +
                      to_text(request.request) + " shows its messages, and raftbus top the load");
}

// Returns "n1-7f3a-42 for colour".
std::string request_text(const Clue& clue) {
    return (clue.request ? to_text(clue.request) : "a request") +
           (clue.keys.empty() ? "" : " for " + clue.keys) +
           (clue.sender.empty() ? "" : " " + clue.sender) + (clue.request ? "" : " on arrival");
}

std::string refusal_line(const Clue& refusal) {
    return fmt::format("{} refused {}: {}", to_text(refusal.node), request_text(refusal),
                       refusal.text);
}

// Adds the first link if there is no such clue.
const Clue* request_in(const Evidence& evidence, NodeId node, const RequestName& request,
                       Incident::Kind kind, Chain& chain) {
    const Clue* clue = evidence.last(node, {kind}, Moment::max(), [&](const Clue& one) {
        return !request || request.matches(one.request);
    });
    const std::string what =
        kind == Incident::refused ? "was refused" : "took " + lasting_text(kSlowFrom) + " or more";
    if (!clue && node && !evidence.witnesses.contains(node))
        chain.add({}, to_text(node) + " did not return its journal");
    else if (!clue && request)
        chain.add({}, fmt::format("no journal records that {} {}: a node notes only one of several "
                                  "such requests at a time, and keeps only recent ones; omit the "
                                  "ID to ask about the last one",
                                  request.text(), what));
    else if (!clue)
        chain.end("none", {},
                  fmt::format("no request {} since {} started", what,
                              node ? to_text(node) : "the nodes that answer"));
    return clue;
}

// As the leader knows it.
std::uint64_t durable_at(const NodeLook& leader, NodeId node) {
    if (node == id_of(leader)) return leader.figures.durable.value;
    return leader.figures.of_peer(node.value).match.value;
}

bool is_unreachable(const Evidence& evidence, NodeId node) {
    const NodeLook* look = evidence.look_of(node);
    return look != nullptr && !look->status;
}

// Adds the unreachable voters as further facts after the first link.
void list_unreachable(const Evidence& evidence, Chain& chain) {
    auto at = chain.links.begin();
    for (const NodeId voter : evidence.voters())
        if (is_unreachable(evidence, voter))
            at = chain.links.insert(at + 1, {{}, to_text(voter) + " is unreachable", true});
}

// A request that waits at a frozen node is in no journal. Returns the chain for a freeze that began
// after `since`, or else, unless `only_past`, for a voter that is frozen now. Returns no links if
// there is no such freeze.
Chain untimed_wait(const Evidence& evidence, NodeId node, Moment since, bool only_past) {
    const auto chain_for = [&](NodeId frozen, Moment at) {
        Chain chain;
        chain.add({}, fmt::format("requests to {} may have waited: a node cannot time them while "
                                  "it does not run",
                                  to_text(frozen)));
        return explain_absence(evidence, frozen, at, chain) ? chain : Chain();
    };
    const auto is_freeze = [&](const Clue& stall) {
        return stall.took >= 500ms && stall.began() > since;
    };
    if (const Clue* stall = evidence.last(node, {Incident::stalled}, Moment::max(), is_freeze))
        return chain_for(stall->node, stall->at);
    for (const NodeId voter : only_past ? std::vector<NodeId>() : evidence.voters()) {
        const NodeLook& look = *evidence.look_of(voter);
        if ((!node || voter == node) && !look.status && !look.refused && !look.connected)
            return chain_for(voter, Moment(evidence.now.at));
    }
    return {};
}

}  // namespace

Chain why_commit(const Evidence& evidence, NodeId node) {
    const NodeLook* leader = evidence.now.leader();
    Chain chain;
    if (!leader) {
        chain = why_leader(evidence, node);
        list_unreachable(evidence, chain);
        return chain;
    }
    const NodeLook* before = evidence.before.find(leader->node);
    const std::uint64_t commit = (*leader)[Field::commit].number(),
                        last = before ? (*before)[Field::last].number() : commit;
    const Wait wait{Moment(evidence.before.at), Moment(evidence.now.at)};
    chain.add({}, commit < last
                      ? fmt::format("the commit index of {} stays at {}, but its log reaches {}",
                                    leader->name(), commit, last)
                      : fmt::format("the commit index of {} is {}, and no entry has waited for {}",
                                    leader->name(), commit, lasting_text(wait.to - wait.from)));
    if (leader->figures.empty()) {
        chain.add({}, fmt::format("the progress of the other nodes is unknown: {}",
                                  leader->vitals.error));
        list_unreachable(evidence, chain);
        return chain;
    }
    Chain causes;
    for (const NodeId voter : node ? std::vector{node} : evidence.voters()) {
        const std::uint64_t has = durable_at(*leader, voter);
        Chain reason;
        if (is_unreachable(evidence, voter) && explain_absence(evidence, voter, wait.to, reason)) {
            causes.end(reason.cause, {},
                       fmt::format("{} is unreachable: {}", to_text(voter), reason.links[0].text));
            continue;
        }
        const bool held = explain_obstacle(evidence, voter, wait, reason);
        if (!held && has >= last) continue;
        if (!held)
            reason.add({}, fmt::format("{} is running and reports no problem, so its network is "
                                       "probably slow or partitioned",
                                       to_text(voter)));
        causes.end(
            reason.cause, reason.links[0].at,
            fmt::format("{} has acknowledged {}: {}", to_text(voter), has, reason.links[0].text));
    }
    chain.end_with_all(causes);
    if (commit >= last && chain.links.size() > 1) chain.links[1].besides = true;
    if (commit >= last && (!node || causes.links.empty())) chain.cause = "none";
    return chain;
}

Chain why_refused(const Evidence& evidence, NodeId node, const RequestName& request) {
    Chain chain;
    const Clue* refusal = request_in(evidence, node, request, Incident::refused, chain);
    return refusal ? why_refused(evidence, *refusal) : chain;
}

Chain why_refused(const Evidence& evidence, const Clue& refusal) {
    Chain chain;
    chain.add(refusal.at, refusal_line(refusal));
    using client::ErrorCode;
    const auto is = [&](ErrorCode code) { return refusal.code == to_string(code); };
    const Clue* wrong = evidence.last(refusal.node, {Incident::state_wrong}, refusal.at);
    const Clue* jump = evidence.last(refusal.node, {Incident::clock_jumped});
    if (is(ErrorCode::timeout) || is(ErrorCode::no_leader)) {
        explain_wait(evidence, refusal, chain);
    } else if (is(ErrorCode::no_space)) {
        if (const Clue* full = evidence.last({}, {Incident::log_full}, refusal.at + 100ms))
            chain.end(
                "disk-full", full->at,
                fmt::format("the disk of {} had no space for the Raft log", to_text(full->node)));
    } else if (wrong && refusal.reason == Incident::Reason::state_wrong) {
        chain.end("state-wrong", wrong->at,
                  fmt::format("{} says: {}", to_text(wrong->node), wrong->text));
    } else if (refusal.reason == Incident::Reason::key_expired && jump &&
               jump->at < refusal.at + 1s) {
        chain.end("clock", jump->at,
                  fmt::format("credentials expire by the clock of {}, where {}",
                              to_text(jump->node), jump->text));
    } else if (is_for_overload(refusal)) {
        end_with_overload(refusal, chain);
    } else {  // the error itself has said it
        chain.cause = is(ErrorCode::busy)           ? "busy"
                      : is(ErrorCode::unauthorized) ? "key"
                                                    : "request";
    }
    return chain;
}

Chain why_slow(const Evidence& evidence, NodeId node, const RequestName& request) {
    Chain chain;
    const Clue* slow = request_in(evidence, node, request, Incident::slow_request, chain);
    if (slow) chain = why_slow(evidence, *slow);
    if (request) return chain;
    const bool is_explained = slow && chain.cause != Chain::kUnknown;
    Chain frozen = untimed_wait(evidence, node, slow ? slow->at : Moment::min(), is_explained);
    if (frozen.links.empty()) return chain;
    if (slow) frozen.links.push_back({slow->at, "earlier, " + chain.links.front().text, true});
    return frozen;
}

Chain why_slow(const Evidence& evidence, const Clue& request) {
    Chain chain;
    chain.add(request.at,
              fmt::format("{} took {} at {}: {}", request_text(request), lasting_text(request.took),
                          to_text(request.node), request.text));
    explain_wait(evidence, request, chain);
    return chain;
}

}  // namespace raftbus::observe
