// SPDX-License-Identifier: MPL-2.0
// formation: what a leader adds to the configuration on its own initiative: the cluster's id, the
// newest version that all members support, and the data directory that each member is bound to.
//
// Owns: whether the cluster is still being formed. Must not know: how entries are replicated. The
// leader appends the configurations that this class returns.
//
// A member counts in majorities only with the data directory that it is bound to. A member that is
// bound to none can be bound at any time: earlier majorities did without it, and any two majorities
// of the same members share a member that was bound to the same directory in both. To replace a
// directory is a change of the members (DEMOTE).
#pragma once

#include <map>
#include <optional>

#include "actors/replicator/leader/peer_progress.hpp"
#include "actors/replicator/raft_log.hpp"

namespace raftbus {

class Formation {
public:
    using Peers = std::map<NodeId, PeerProgress>;

    // `speaks` holds the versions of each peer that was heard. All arguments outlive the object.
    Formation(Context& context, const RaftOptions& options, const RaftLog& log,
              const std::map<NodeId, Versions>& speaks);

    // The cluster is being formed: nothing may be proposed before its id is committed.
    bool under_way() const { return forming_; }
    // Returns the next configuration of a cluster that is being formed, if one is due.
    std::optional<Configuration> form(const Peers& peers);
    // Returns a configuration with the facts that have become known since, if there are any. An
    // entry of the leader's term must be committed.
    std::optional<Configuration> complete(const Peers& peers) const;

private:
    struct Survey {
        // The data directory of each responsive peer.
        std::map<NodeId, std::uint64_t> disks;
        std::uint64_t cluster_id = 0;  // A random id, in case the cluster needs one.
    };

    Survey survey(const Peers& peers) const;
    bool reports_disk(const PeerProgress& peer) const;
    bool incomplete(const Peers& peers) const;
    Configuration with_disks(const Survey& survey) const;
    std::uint32_t common_version() const;

    Context& context_;
    const RaftOptions& options_;
    const RaftLog& log_;
    const std::map<NodeId, Versions>& speaks_;
    bool forming_;
    RAFTBUS_STATE(forming_);
};

}  // namespace raftbus
