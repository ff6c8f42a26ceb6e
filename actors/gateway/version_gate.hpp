// SPDX-License-Identifier: MPL-2.0
// version_gate: refuses whatever the previous release would not understand, until all members can.
//
// Owns: the version that the cluster speaks, according to the committed configuration, and the
// versions that nodes are known to speak. A value. Must not know: what needs a version.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>

#include "base/types.hpp"
#include "messages/raft/versions.hpp"

namespace raftbus {

class VersionGate {
public:
    VersionGate(NodeId self, const Versions& own) : floor_(own.oldest), known_{{self, own}} {}

    void cluster_speaks(std::uint32_t version) { cluster_ = std::max(cluster_, version); }
    void peer_speaks(NodeId peer, const Versions& versions) { known_[peer] = versions; }

    std::uint32_t cluster() const { return cluster_; }
    // Nothing may be proposed yet, because this node encodes commands only for supported versions.
    bool below_floor() const { return cluster_ < floor_; }
    // A version up to the floor is always available: every peer has it, and writes wait for it.
    bool has(std::uint64_t version) const { return version <= std::max(cluster_, floor_); }
    // Nullopt if it is not known here.
    std::optional<Versions> of(NodeId node) const {
        const auto found = known_.find(node);
        return found == known_.end() ? std::nullopt : std::optional(found->second);
    }
    // True if no node is known to keep the cluster from speaking that version soon.
    bool may_speak(std::uint64_t version) const {
        return std::all_of(known_.begin(), known_.end(),
                           [&](const auto& peer) { return peer.second.newest >= version; });
    }
    // Why a request that needs this version of the cluster is refused; nullopt if it is not.
    std::optional<std::string> refusal(std::uint64_t needed) const {
        if (has(needed)) return std::nullopt;
        const std::string what = "the cluster version is " + std::to_string(cluster_) +
                                 ", but this request needs version " + std::to_string(needed);
        for (const auto& [node, versions] : known_)
            if (versions.newest < needed)
                return what + ": node " + std::to_string(node.value) + " knows " +
                       to_text(versions) + "; upgrade it";
        return what +
               ": a member is disconnected or runs an older release; start or remove absent "
               "members, and upgrade all nodes";
    }

private:
    std::uint32_t cluster_ = 1;
    std::uint32_t floor_;  // The oldest version that this node supports.
    std::map<NodeId, Versions> known_;
    RAFTBUS_STATE(cluster_, floor_, known_);
};

}  // namespace raftbus
