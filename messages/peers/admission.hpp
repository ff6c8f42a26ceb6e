// SPDX-License-Identifier: MPL-2.0
// admission: whose messages this node accepts. Takes values, returns verdicts; no socket, no clock.
//
// Members are admitted, as the replicator names them. An unknown peer is refused, unless it has a
// later configuration than this node: then it is this node that lags behind (Raft §6), and the peer
// is admitted provisionally.
//
// Two processes with one node id are told apart by their lives: the newer one replaces the
// older, as after a restart. If the older one still sends a while later, both are running.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <variant>
#include <vector>

#include "base/types.hpp"
#include "messages/peers/preamble.hpp"
#include "messages/raft/membership.hpp"

namespace raftbus {

class PeerAdmission {
public:
    struct Self {
        NodeId node;
        std::uint64_t cluster = 0;  // hash
        std::uint64_t life = 0;
        Versions speaks = kVersions;
        bool waits = false;  // admit nobody before this node knows its configuration
    };
    // Messages of an older life that arrive within `takeover` of the newer one's first
    // message were sent before it ended, and are ignored. If it still sends later, it was there
    // first, and stays: the newer one is refused.
    PeerAdmission(Self self, std::vector<NodeId> peers, Duration takeover);

    struct Admitted {
        bool news = false;  // this process was not heard before
    };
    // From a process that was replaced a moment ago; or it is too early to judge.
    struct Ignored {};
    using Verdict = std::variant<Admitted, Ignored, RefusalCause>;
    Verdict judge(const Preamble& preamble, Moment now);

    // The peers to admit from now on, and the nodes whose removal is committed, by the
    // configuration at `committed`. The one at `in_force` is in force.
    void follow(const std::vector<NodeId>& peers, std::vector<NodeId> removed, LogIndex in_force,
                LogIndex committed, const Configuration& configuration = {});
    // The id of this node's cluster; 0: it is not formed.
    std::uint64_t formed() const { return configuration_.formed ? configuration_.cluster : 0; }
    // Returns the configuration in force, which has no members until follow() was called.
    const Configuration& configuration() const { return configuration_; }
    LogIndex committed() const { return committed_; }
    // The cluster speaks this version: a peer that does not know it is refused.
    void require(std::uint32_t version) { spoken_ = std::max(spoken_, version); }
    std::uint32_t spoken() const { return spoken_; }
    const Versions& speaks() const { return self_.speaks; }
    // Provisional peers: not members, as far as this node knows.
    const std::set<NodeId>& provisional() const { return provisional_; }

private:
    struct Peer {
        std::uint64_t life = 0;            // 0: not heard yet
        Moment since;                      // when this life was first heard
        Moment heard;                      // when it was last heard
        std::set<std::uint64_t> replaced;  // lives that ended when a later one began
        std::set<std::uint64_t> copies;    // lives that began while an earlier one still ran
    };
    bool admits_provisionally(const Preamble& preamble) const;
    Verdict judge_life(Peer& peer, std::uint64_t life, Moment now);

    const Self self_;
    const Duration takeover_;
    std::map<NodeId, Peer> peers_;
    std::set<NodeId> provisional_;  // of peers_
    std::vector<NodeId> removed_;
    LogIndex in_force_;
    LogIndex committed_;
    Configuration configuration_;  // in force
    bool told_ = false;            // `configuration_` is known
    std::uint32_t spoken_ = 1;
};

}  // namespace raftbus
