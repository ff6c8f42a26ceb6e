// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/leader/reconfiguration.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "messages/text.hpp"

namespace raftbus {
namespace {

constexpr std::size_t kWaitingMax = 1'000;
constexpr std::size_t kRemovedMax = 10'000;  // each configuration keeps all their ids

std::string list_of(const std::vector<NodeId>& nodes) {
    std::string text;
    for (const NodeId node : nodes) text += (text.empty() ? "" : ", ") + to_text(node);
    return text;
}

}  // namespace

bool Reconfiguration::settled(LogIndex no_op) const {
    return log_.commit() >= no_op && log_.commit() >= in_force().index;
}

std::optional<Configuration> Reconfiguration::on(const ChangeMembers& ask, const Envelope& envelope,
                                                 const View& view) {
    const Configuration& now = in_force().configuration;
    const Waiting waiting{envelope, ask};
    const auto refused = [&](Refusal why, std::string message) {
        refuse(waiting, why, std::move(message));
        return std::nullopt;
    };
    if (ask.wanted.kind == ChangeKind::moved && envelope.from.node != ask.wanted.member.node)
        return refused(Refusal::invalid, "only the node itself can say that it has moved");
    const bool may_begin = settled(view.no_op) && !now.joint();
    if (!may_begin && !under_way(ask.wanted))
        return refused(Refusal::busy, "another membership change is in progress");
    if (waiting_.size() >= kWaitingMax) {  // the client of the oldest is most likely gone
        refuse(waiting_.front(), Refusal::busy, "too many changes are waiting");
        waiting_.erase(waiting_.begin());
    }
    if (view.handing_over) return refused(Refusal::transferring, "leadership is being handed over");
    if (!may_begin || done(ask.wanted)) {
        wait(waiting);
        if (may_begin) answer_fulfilled();
        return std::nullopt;
    }
    if (log_.out_of_space()) return refused(Refusal::no_space, "the leader's disk is full");
    const Result<Configuration> plan = planned(now, ask.wanted);
    if (!plan) return refused(Refusal::invalid, plan.error().message);
    if (ask.wanted.kind == ChangeKind::add && now.removed.size() + now.members.size() > kRemovedMax)
        return refused(Refusal::invalid,
                       std::to_string(now.removed.size()) +
                           " nodes were removed from this cluster, and it can keep no more ids: "
                           "stop the clients, take a backup, and restore it into a new cluster");
    if (ask.wanted.kind == ChangeKind::incarnate && log_.last().index.value >= kIndexEnd / 2)
        return refused(Refusal::invalid,
                       "no revisions are left for another incarnation: export the keys, and import "
                       "them into a new cluster");
    // A node that was just started will be heard in a moment, so the client should ask again.
    const NodeId node = ask.wanted.member.node;
    if (ask.wanted.kind == ChangeKind::promote && !hears(node, view))
        return refused(Refusal::busy,
                       to_text(node) + " does not answer: it must run before it can be promoted");
    if (std::string what = plan->joint() ? out_of_reach(*plan, view) : ""; !what.empty())
        return refused(Refusal::unsupported, std::move(what));
    if (std::string what = plan->joint() ? unable_to_vote(*plan, view) : ""; !what.empty())
        return refused(Refusal::busy, std::move(what));
    wait(waiting);
    if (*plan == now && ask.wanted.kind != ChangeKind::skip) return std::nullopt;
    return *plan;
}

std::optional<Configuration> Reconfiguration::next(const View& view) {
    if (!settled(view.no_op)) return std::nullopt;
    const Configuration& now = in_force().configuration;
    if (now.joint()) return completed(now);
    answer_fulfilled();
    if (view.handing_over || log_.out_of_space()) return std::nullopt;
    for (const Member& member : now.members) {
        const auto peer = view.peers.find(member.node);
        if (!member.promote || peer == view.peers.end()) continue;
        if (!now.counts(member.node, peer->second.disk.value_or(0))) continue;
        if (!hears(member.node, view) || peer->second.match() < view.caught_up) continue;
        Configuration with_it = promoted(now, member.node);
        if (out_of_reach(with_it, view).empty() && unable_to_vote(with_it, view).empty())
            return with_it;
    }
    return std::nullopt;
}

// A change that has become impossible is refused: its node was removed meanwhile, say.
void Reconfiguration::answer_fulfilled() {
    const Configuration& now = in_force().configuration;
    CHECK(!now.joint(), "a change is complete with the configuration after the joint one");
    std::erase_if(waiting_, [&](const Waiting& waiting) {
        if (done(waiting.ask.wanted)) {
            context_.reply(waiting.asked,
                           MembersChanged{waiting.ask.change, now.members, now.incarnation.since});
            return true;
        }
        const Result<Configuration> rest = planned(now, waiting.ask.wanted);
        if (rest) return false;
        refuse(waiting, Refusal::invalid, rest.error().message);
        return true;
    });
}

void Reconfiguration::leave() {
    for (const Waiting& waiting : waiting_) refuse(waiting, Refusal::not_leader, {});
    waiting_.clear();
}

void Reconfiguration::wait(Waiting waiting) {
    CHECK(waiting_.size() < kWaitingMax, "the oldest was refused to make room");
    waiting_.push_back(std::move(waiting));
}

void Reconfiguration::refuse(const Waiting& waiting, Refusal why, std::string message) {
    context_.reply(waiting.asked, ChangeRefused{waiting.ask.change, why, std::move(message)});
}

bool Reconfiguration::done(const MemberChange& wanted) const {
    if (wanted.kind == ChangeKind::skip) return in_force().index > wanted.above;
    return fulfilled(in_force().configuration, wanted);
}

bool Reconfiguration::under_way(const MemberChange& wanted) const {
    return std::any_of(waiting_.begin(), waiting_.end(),
                       [&](const Waiting& waiting) { return waiting.ask.wanted == wanted; });
}

// ---- which nodes answer

bool Reconfiguration::hears(NodeId node, const View& view) const {
    if (node == context_.self().node) return true;
    const auto peer = view.peers.find(node);
    return peer != view.peers.end() &&
           peer->second.responsive(context_.now(), options_.election_timeout_min);
}

std::string Reconfiguration::out_of_reach(const Configuration& configuration,
                                          const View& view) const {
    std::vector<NodeId> silent;
    const std::vector<NodeId> voters = configuration.voter_sets().front();
    for (const NodeId voter : voters)
        if (!hears(voter, view)) silent.push_back(voter);
    if ((voters.size() - silent.size()) * 2 > voters.size()) return {};
    return "no majority of the new voters, " + list_of(voters) + ", answers: " + list_of(silent) +
           (silent.size() == 1 ? " is" : " are") + " silent";
}

// A voter that is bound to no data directory counts in no majority, and one with an empty log does
// not vote. If this leader failed before they are cured, nobody could be elected to cure them.
std::string Reconfiguration::unable_to_vote(const Configuration& configuration,
                                            const View& view) const {
    if (!options_.disk) return {};
    const std::vector<NodeId> voters = configuration.voter_sets().front();
    std::vector<NodeId> unable = voters;
    std::erase_if(unable, [&](NodeId voter) {
        const auto peer = view.peers.find(voter);
        return voter == context_.self().node || (peer != view.peers.end() && peer->second.match() &&
                                                 peer->second.counts(voter, configuration));
    });
    if ((voters.size() - unable.size()) * 2 > voters.size()) return {};
    return "no majority of the new voters, " + list_of(voters) +
           ", could vote yet: this leader waits for " + list_of(unable) + " to replicate the log";
}

}  // namespace raftbus
