// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/members.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"

namespace raftbus {
namespace {

using client::ErrorCode;
using client::Failure;

// A change takes a few round trips, and longer if it waits for another change or for a learner to
// catch up.
constexpr Duration kChangeAgainAfter = std::chrono::milliseconds(100);
constexpr Duration kSayWhereEvery = std::chrono::seconds(1);
static_assert(kChangeAgainAfter < kSayWhereEvery, "the retry timer also repeats a new address");

ErrorCode code_of(Refusal why) {
    switch (why) {
        case Refusal::not_leader:
            return ErrorCode::no_leader;
        case Refusal::transferring:
        case Refusal::body_missing:
        case Refusal::busy:
            return ErrorCode::busy;
        case Refusal::no_space:
            return ErrorCode::no_space;
        case Refusal::unsupported:
            return ErrorCode::unsupported;
        case Refusal::invalid:
            return ErrorCode::bad_request;
    }
    return ErrorCode::unsupported;
}

// The reason is gone in a moment, or with another leader.
bool passes(Refusal why) {
    return why == Refusal::not_leader || why == Refusal::transferring || why == Refusal::busy;
}

}  // namespace

MemberChange change_of(const client::Add& add) {
    return {ChangeKind::add,
            {.node = add.node,
             .voter = !add.learner,
             .peer = std::string(add.peer),
             .client = std::string(add.client),
             .labels = {.peer_urls = std::string(add.peer_urls)}}};
}
MemberChange change_of(const client::Demote& demote) {
    return {ChangeKind::demote,
            {.node = demote.node, .voter = !demote.learner, .disk = demote.disk}};
}
MemberChange change_of(const client::Incarnate& incarnate, std::uint64_t random) {
    if (!incarnate.succeeds.empty())
        return {.kind = ChangeKind::succeed, .predecessors = ids_in(incarnate.succeeds)};
    return {.kind = incarnate.skip_only ? ChangeKind::skip : ChangeKind::incarnate,
            .incarnation = incarnate.skip_only ? 0 : next_incarnation(random, {}, {}).id,
            .above = incarnate.above,
            .epoch = incarnate.epoch};
}
MemberChange change_of(const client::Update& update) {
    return {ChangeKind::update,
            {.node = update.node,
             .peer = std::string(update.peer),
             .client = std::string(update.client),
             .labels = {std::string(update.name), std::string(update.peer_urls),
                        std::string(update.client_urls)}}};
}
MemberChange change_of(ChangeKind kind, NodeId node) {
    return {kind, {node}};
}

void GatewayMembers::add(RequestKey key, MemberChange wanted, std::string_view by) {
    CHECK(in_flight_.has(key));
    constexpr std::size_t kChangesMax = 64;  // all of them are repeated at each retry
    prune();
    if (wanted_.size() >= kChangesMax)
        return replies_.give(
            key, Failure{ErrorCode::busy,
                         "64 membership changes are waiting at this node: try again later"});
    wanted_.push_back({.key = key, .change = std::move(wanted), .by = std::string(by)});
    ask(wanted_.back());
    if (!retry_.running()) retry_.start(kChangeAgainAfter);
}

void GatewayMembers::ask(Wanted& wanted) {
    const InFlightRequest* request = in_flight_.find(wanted.key);
    if (!leader_.leader || request == nullptr) return;
    if (wanted.asked) wanted.may_happen = true;
    wanted.asked = last_change_ = last_change_.next();
    context_.send({leader_.leader, ActorName::replicator},
                  ChangeMembers{wanted.asked, wanted.change, wanted.by},
                  context_.cause_for(request->request));
}

void GatewayMembers::ask_all() {
    prune();
    for (Wanted& wanted : wanted_) ask(wanted);
}

void GatewayMembers::on_leader_changed(const LeaderChanged& leader) {
    leader_ = leader;
    moved_asked_ = {};
    ask_all();
    tell_address();
}

// The leader may not be connected to the new address yet, so its answer may be lost: it is asked
// until an answer arrives.
void GatewayMembers::tell_address() {
    if (!moved_ || !leader_.leader) return;
    if (!retry_.running()) retry_.start(kChangeAgainAfter);
    if (moved_asked_ && context_.now() - moved_said_ < kSayWhereEvery) return;
    moved_said_ = context_.now();
    moved_asked_ = last_change_ = last_change_.next();
    context_.send({leader_.leader, ActorName::replicator},
                  ChangeMembers{moved_asked_, {ChangeKind::moved, *moved_}});
}

void GatewayMembers::on_peer_up(NodeId peer) {
    if (peer == leader_.leader) ask_all();
}

GatewayMembers::Wanted* GatewayMembers::find(ChangeNumber change) {
    const auto found = std::find_if(wanted_.begin(), wanted_.end(),
                                    [&](const Wanted& w) { return w.asked == change; });
    return found == wanted_.end() ? nullptr : &*found;
}

void GatewayMembers::on_changed(const MembersChanged& changed,
                                const std::vector<client::MemberInfo>& members) {
    if (moved_ && changed.change == moved_asked_) {
        context_.log(LogLevel::info, "the cluster knows this node's new address: " + moved_->peer);
        moved_.reset();
        return;
    }
    Wanted* wanted = find(changed.change);
    if (!wanted) return;
    if (wanted->change.kind == ChangeKind::incarnate)
        replies_.give(wanted->key,
                      client::IncarnateReply{wanted->change.incarnation, changed.since});
    else if (wanted->change.kind == ChangeKind::skip)
        replies_.give(wanted->key, client::IncarnateReply{0, wanted->change.above});
    else
        replies_.give(wanted->key, client::MembersReply{members});
    prune();
}

// After a refusal that passes, the leader is asked again when the timer fires, or a new leader at
// once.
void GatewayMembers::on_refused(const ChangeRefused& refused) {
    if (moved_ && refused.change == moved_asked_ && !passes(refused.why) &&
        std::exchange(moved_obstacle_, refused.message) != refused.message)
        context_.log(LogLevel::warning,
                     "this node has moved to " + moved_->peer +
                         ", and the leader refuses the new address: " + refused.message);
    if (refused.change == moved_asked_ && passes(refused.why)) moved_asked_ = {};
    Wanted* wanted = find(refused.change);
    if (!wanted) return;
    wanted->asked = {};
    // A leader that steps down refuses changes that it may have appended to the log.
    if (refused.why == Refusal::not_leader) wanted->may_happen = true;
    if (!refused.message.empty()) wanted->obstacle = refused.message;
    if (passes(refused.why)) return;
    if (wanted->may_happen)
        replies_.give(wanted->key, unknown(refused.message));
    else
        replies_.give(wanted->key, Failure{code_of(refused.why), refused.message});
    prune();
}

void GatewayMembers::retry() {
    prune();
    for (Wanted& wanted : wanted_)
        if (!wanted.asked) ask(wanted);
    if (!wanted_.empty()) retry_.start(kChangeAgainAfter);
    tell_address();
}

Failure GatewayMembers::unknown(const std::string& why) const {
    return {ErrorCode::timeout,
            "the outcome of the change is unknown: check raftbus members" +
                (why.empty() ? why : "; " + why),
            {}};
}

Failure GatewayMembers::expired(RequestKey key) {
    const auto found =
        std::find_if(wanted_.begin(), wanted_.end(), [&](const Wanted& w) { return w.key == key; });
    CHECK(found != wanted_.end(), "a change is kept until its request is answered");
    const Wanted wanted = std::move(*found);
    wanted_.erase(found);
    if (wanted.asked || wanted.may_happen) return unknown(wanted.obstacle);
    if (!wanted.obstacle.empty()) return {ErrorCode::busy, wanted.obstacle};
    return {ErrorCode::no_leader,
            "no leader accepted the change before its deadline: nothing was changed"};
}

void GatewayMembers::prune() {
    std::erase_if(wanted_, [&](const Wanted& wanted) { return !in_flight_.has(wanted.key); });
}

}  // namespace raftbus
