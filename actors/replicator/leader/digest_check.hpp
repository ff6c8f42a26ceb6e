// SPDX-License-Identifier: MPL-2.0
// digest_check: how a leader finds out whether all nodes have the same state.
//
// Owns: the current question, the answers, and the verdicts. Must not know: what a state is, what a
// node does about a verdict.
// Sends: CompareDigest, DigestVerdict (state machines of the peers; a verdict also to this node's).
//
// About once a second the leader asks the peers that have not confirmed its present digest. The
// digest that a majority of each voter set has is the right one, even if the leader has another. If
// there is no such majority, some node has to stop. The digest of a node that has prevailed in an
// earlier divergence then counts, and otherwise the leader's, because the cluster needs its leader.
// A node that has diverged never decides alone.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "actors/context.hpp"
#include "actors/replicator/leader/peer_progress.hpp"

namespace raftbus {

// A digest of this node's state, as its state machine last reported it.
struct StateDigest {
    LogIndex index;
    std::uint64_t digest = 0;
    bool operator==(const StateDigest&) const = default;
    RAFTBUS_STATE(index, digest);
};

class DigestCheck {
public:
    // What the leader knows at the moment.
    struct View {
        const std::vector<std::vector<NodeId>>& voter_sets;
        const std::map<NodeId, PeerProgress>& peers;
        const std::optional<StateDigest>& applied;
        bool diverged = false;  // The leader's own state has diverged, or is damaged.
    };

    // With `of_machine`, the digests are results of hash() of the user's machine.
    DigestCheck(Context& context, Term term, bool of_machine = false)
        : context_(context), term_(term), of_machine_(of_machine) {}

    // Once every heartbeat interval.
    void ask_if_due(const View& view);
    void on(const CompareDigestReply& reply, NodeId from, const View& view);
    // The peer may have been restarted: it is asked again.
    void peer_up(NodeId peer) { answers_.erase(peer); }
    // The node's state is wrong by the last verdict, or by the node's own account.
    bool differs(NodeId node) const { return differing_.contains(node); }

private:
    struct Said {
        std::uint64_t digest = 0;
        bool diverged = false;  // it knows of a verdict against it
        bool upheld = false;    // Its state has prevailed in an earlier divergence.
        RAFTBUS_STATE(digest, diverged, upheld);
    };
    struct Verdict {
        std::uint64_t expected = 0;
        bool by_majority = false;
        NodeId holder;
        bool operator==(const Verdict&) const = default;
        RAFTBUS_STATE(expected, by_majority, holder);
    };

    bool agrees(NodeId peer) const;
    // Returns nullopt if the answers so far decide nothing. `complete`: no more are expected.
    std::optional<Verdict> verdict(const View& view, bool complete) const;
    bool majorities_have(std::uint64_t digest, const View& view) const;
    void judge(const View& view, bool complete);
    void tell(NodeId node, const Said& said, const Verdict& verdict, bool disputed);

    Context& context_;
    const Term term_;
    const bool of_machine_;
    std::optional<Moment> asked_at_;
    std::optional<StateDigest> question_;
    std::map<NodeId, Said> answers_;  // to that question
    std::map<NodeId, Verdict> told_;  // since it was last asked
    std::set<NodeId> differing_;
    RAFTBUS_STATE(asked_at_, question_, answers_, told_, differing_);
};

}  // namespace raftbus
