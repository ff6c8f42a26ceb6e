// SPDX-License-Identifier: MPL-2.0
// reconfiguration: how a leader takes the cluster from one configuration to the next (Raft §6,
// Diss. §4).
//
// Owns: the changes that gateways wait for. Must not know: how entries are replicated. The leader
// appends the configurations that this returns.
// Sends: MembersChanged, ChangeRefused (gateways).
//
// One change at a time, and none before an entry of this term is committed: only then is it known
// which changes of earlier leaders are committed. A joint configuration in the log is always
// completed, also if an earlier leader began the change.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "actors/context.hpp"
#include "actors/options.hpp"
#include "actors/replicator/leader/peer_progress.hpp"
#include "actors/replicator/raft_log.hpp"

namespace raftbus {

class Reconfiguration {
public:
    // What the leader knows at the moment.
    struct View {
        const std::map<NodeId, PeerProgress>& peers;
        LogIndex no_op;             // its first entry
        LogIndex caught_up;         // a learner whose log matches up to here is ready to vote
        bool handing_over = false;  // a transfer of leadership is under way
    };

    // All outlive it.
    Reconfiguration(Context& context, const RaftOptions& options, const RaftLog& log)
        : context_(context), options_(options), log_(log) {}

    // Answers at once, or when the change is complete. Returns the configuration to append for it,
    // if any.
    std::optional<Configuration> on(const ChangeMembers& ask, const Envelope& envelope,
                                    const View& view);
    // Answers the changes that are complete. Returns the configuration to append next, if any: the
    // one that follows a joint configuration, or one that promotes a learner that is ready.
    std::optional<Configuration> next(const View& view);
    // No change is under way, and the configuration in force is committed.
    bool settled(LogIndex no_op) const;
    // Refuses all changes that wait.
    void leave();

private:
    struct Waiting {
        Envelope asked;
        ChangeMembers ask;
        RAFTBUS_STATE(asked, ask);
    };

    const Configurations::Entry& in_force() const { return log_.configurations().in_force(); }
    void refuse(const Waiting& waiting, Refusal why, std::string message);
    void wait(Waiting waiting);
    void answer_fulfilled();
    bool done(const MemberChange& wanted) const;
    bool under_way(const MemberChange& wanted) const;
    bool hears(NodeId node, const View& view) const;
    // Which voters do not answer, if no majority does; empty: a majority does.
    std::string out_of_reach(const Configuration& configuration, const View& view) const;
    // Likewise for those that could not vote.
    std::string unable_to_vote(const Configuration& configuration, const View& view) const;

    Context& context_;
    const RaftOptions& options_;
    const RaftLog& log_;
    std::vector<Waiting> waiting_;
    RAFTBUS_STATE(waiting_);
};

}  // namespace raftbus
