// SPDX-License-Identifier: MPL-2.0
// tasks: what election does under a fence, and the queue in which that waits. Values.
//
// Owns: which fence each task needs, whether it is still worth one when its turn comes, and which
// older task it replaces. Must not know: actors, how a task is carried out.
#pragma once

#include <algorithm>
#include <deque>
#include <type_traits>
#include <utility>
#include <variant>

#include "base/check.hpp"
#include "messages/envelope.hpp"
#include "messages/local/fence.hpp"
#include "messages/local/reports.hpp"
#include "messages/raft/raft.hpp"

namespace raftbus {

// This node when a task's turn comes.
struct ElectionState {
    Term term;
    RoleName role = RoleName::follower;
    bool stopping = false;

    bool leads() const { return role == RoleName::leader; }
    bool campaigns_or_leads() const { return leads() || role == RoleName::candidate; }
    bool may_begin_a_campaign() const { return !stopping && !campaigns_or_leads(); }
};

// Each task has
//   fence(current)      the fence that it needs while this node is in term `current`;
//   still_valid(state)  false: there is nothing left to decide, so it needs no fence;
//   replaces(older)     a waiting task of the same type is superseded.
// A peer's request also has
//   why_invalid(current)  the reason for the refusal if still_valid() is false.

// A peer asks whether this node would vote for it.
struct HandlePreVote {
    PreVote request;
    Envelope asked;

    Fence fence(Term current) const { return {current, false}; }
    // A fence would end this node's leadership, so a leader refuses without one.
    bool still_valid(const ElectionState& state) const {
        return request.term > state.term && !state.leads();
    }
    bool replaces(const HandlePreVote& older) const { return older.asked.from == asked.from; }
    VoteRefusal why_invalid(Term current) const {
        return request.term > current ? VoteRefusal::has_leader : VoteRefusal::stale_term;
    }
    PreVoteReply reply(VoteRefusal why, Term current, std::uint64_t disk) const {
        return {request.term, why == VoteRefusal::none, current, disk, why};
    }
    RAFTBUS_STATE(request, asked);
};

// A candidate asks for this node's vote.
struct HandleRequestVote {
    RequestVote request;
    Envelope asked;
    bool nearly_full = false;                  // this node's log, when the vote was decided
    VoteRefusal decision = VoteRefusal::none;  // The reply carries it once the vote is saved.

    Fence fence(Term current) const { return {std::max(request.term, current), request.handover}; }
    // A candidate or leader has voted for itself in its term.
    bool still_valid(const ElectionState& state) const {
        return request.term > state.term ||
               (request.term == state.term && !state.campaigns_or_leads());
    }
    bool replaces(const HandleRequestVote& older) const { return older.asked.from == asked.from; }
    VoteRefusal why_invalid(Term current) const {
        return request.term < current ? VoteRefusal::stale_term : VoteRefusal::already_voted;
    }
    RequestVoteReply reply(VoteRefusal why, Term current, std::uint64_t disk) const {
        return {request.term, why == VoteRefusal::none, current, disk, nearly_full, why};
    }
    RAFTBUS_STATE(request, asked, nearly_full, decision);
};

// Ask the others whether they would vote for this node.
struct StartPreVote {
    Fence fence(Term current) const { return {current, false}; }
    bool still_valid(const ElectionState& state) const { return state.may_begin_a_campaign(); }
    bool replaces(const StartPreVote&) const { return true; }
};

// The reason why a node becomes a candidate.
enum class CampaignCause : std::uint8_t {
    pre_vote,  // A quorum would vote for the node.
    request,   // An operator has asked for the election. A leader lease may still be in force.
    handover,  // The leader has asked for the election, and has given up its lease.
};

// Become a candidate in the next term.
struct StartElection {
    CampaignCause cause = CampaignCause::pre_vote;
    Term asked_in;  // The term of the leader that hands over.

    bool forced() const { return cause != CampaignCause::pre_vote; }
    Fence fence(Term current) const { return {current.next(), cause == CampaignCause::handover}; }
    bool still_valid(const ElectionState& state) const {
        if (cause == CampaignCause::pre_vote && state.role != RoleName::pre_candidate) return false;
        if (cause == CampaignCause::handover && asked_in != state.term) return false;
        return state.may_begin_a_campaign();
    }
    bool replaces(const StartElection&) const { return true; }
    RAFTBUS_STATE(cause, asked_in);
};

// Be a follower in this term, a newer one or the current one.
struct StepDown {
    Term term;

    // Forced: nobody gets a vote by it, so promised leases are kept.
    Fence fence(Term) const { return {term, true}; }
    bool still_valid(const ElectionState& state) const {
        return term > state.term || (term == state.term && state.leads());
    }
    bool replaces(const StepDown& older) const { return older.term <= term; }
    RAFTBUS_STATE(term);
};

using Task = std::variant<HandlePreVote, HandleRequestVote, StartPreVote, StartElection, StepDown>;

inline Fence fence_for(const Task& task, Term current) {
    return std::visit([&](const auto& t) { return t.fence(current); }, task);
}

inline bool still_valid(const Task& task, const ElectionState& state) {
    return std::visit([&](const auto& t) { return t.still_valid(state); }, task);
}

// First in, first out. Replacing bounds it: to two tasks for each peer, and a few of this node's.
class TaskQueue {
public:
    void add(Task task) {
        std::erase_if(tasks_, [&](const Task& older) { return replaces(task, older); });
        tasks_.push_back(std::move(task));
    }
    bool empty() const { return tasks_.empty(); }
    Task take() {
        CHECK(!empty());
        Task task = std::move(tasks_.front());
        tasks_.pop_front();
        return task;
    }

private:
    static bool replaces(const Task& newer, const Task& older) {
        return std::visit(
            [&](const auto& task) {
                const auto* same = std::get_if<std::decay_t<decltype(task)>>(&older);
                return same && task.replaces(*same);
            },
            newer);
    }

    std::deque<Task> tasks_;
    RAFTBUS_STATE(tasks_);
};

}  // namespace raftbus
