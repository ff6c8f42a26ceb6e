// SPDX-License-Identifier: MPL-2.0
// leadership_transfer: how a leader hands leadership over (Diss. §3.10), and when it does so
// unasked: its disk hangs or is full, its state machine is stalled, a preferred node is healthy, or
// it should no longer lead.
//
// Owns: the transfer under way; how long a preferred node has been healthy; whether this leader
// resigns, and whether it has given up its lease. Must not know: how entries get to the successor.
// Sends: TimeoutNow (the successor's election); Resign (election).
#pragma once

#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "actors/context.hpp"
#include "actors/options.hpp"
#include "actors/replicator/leader/backoff.hpp"
#include "actors/replicator/leader/digest_check.hpp"
#include "actors/replicator/leader/leader_preference.hpp"
#include "actors/replicator/leader/peer_progress.hpp"
#include "actors/replicator/raft_log.hpp"

namespace raftbus {

class LeadershipTransfer {
public:
    // What the leader knows at the moment.
    struct View {
        const std::map<NodeId, PeerProgress>& peers;
        const std::vector<NodeId>& voters;  // the incoming set while the configuration is joint
        const DigestCheck& digests;
        LogIndex caught_up;  // a peer whose log matches up to here keeps up with the leader
    };

    // All outlive it.
    LeadershipTransfer(Context& context, const RaftOptions& options, const RaftLog& log, Term term);

    // Hands over to `target`; 0: to the best successor. Does nothing if that node could not lead.
    void begin(NodeId target, const View& view);
    // Proposals are refused meanwhile, so that the successor can catch up.
    bool under_way() const { return transfer_.has_value(); }
    // After every burst: has the successor campaign, once its log is complete.
    void tell_successor(const View& view);
    // A successor was told to campaign. It may do so at any time in this term, whatever was
    // promised to this leader.
    bool lease_given_up() const { return lease_given_up_; }

    // Leads no longer than it takes to hand over. `text` is logged. Does nothing the second time.
    void resign(Incident::Kind why, std::string_view text, const View& view);
    // Hands over to any node that is fit to lead, as soon as one keeps up.
    void prefer_anybody() { preference_.prefer_anybody(); }

    // ---- once every heartbeat interval

    void yield_to_preferred(const View& view);
    void yield_if_disk_fails(const View& view);
    void yield_if_stalled(const View& view);
    void give_up_if_late();
    void step_down_if_resigning();

private:
    struct Transfer {
        NodeId target;
        Moment deadline;
        bool told = false;  // TimeoutNow was sent
        RAFTBUS_STATE(target, deadline, told);
    };

    NodeId best_successor(const View& view) const;

    Context& context_;
    const RaftOptions& options_;
    const RaftLog& log_;
    const Term term_;
    std::optional<Transfer> transfer_;
    LeaderPreference preference_;
    Backoff disk_backoff_;      // between the transfers because of this node's disk
    Backoff stall_backoff_;     // between the transfers because of a stall
    bool disk_logged_ = false;  // that it hangs or is full, since it last worked
    bool lease_given_up_ = false;
    bool resigning_ = false;  // it is no longer a voter, or not fit to lead
    RAFTBUS_STATE(transfer_, preference_, disk_backoff_, stall_backoff_, disk_logged_,
                  lease_given_up_, resigning_);
};

}  // namespace raftbus
