// SPDX-License-Identifier: MPL-2.0
// identity: which node of which cluster a data directory belongs to.
//
// Owns: the file `identity`, text that a person can read, written when a node first starts. Must
// not know: what else is in the directory, except that log segments never exist without it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "messages/local/local.hpp"
#include "storage/disk/disk.hpp"

namespace raftbus {

struct Identity {
    std::string cluster;  // the cluster's id
    NodeId node;          // this node
    // As given at the node's first start. Their clients' endpoints are not stored.
    std::vector<Member> members;
    // The node has asked to be added to the cluster, and has never run.
    bool joining = false;
    // The node lost its data: it works in no term below `rejoin_term`, and neither votes nor
    // campaigns before its log reaches `rejoin_at`. 0 if nothing was lost.
    LogIndex rejoin_at;
    Term rejoin_term;
    std::uint64_t disk = 0;  // this directory's id, drawn at its first use; 0 before that
    bool operator==(const Identity&) const = default;
};

// nullopt if the directory is new. An error if the file is damaged, has another format version, or
// is missing although there are log segments.
Result<std::optional<Identity>> load_identity(Disk& disk);

// Durable when it returns true. False if the disk is full. Names and endpoints contain no white
// space (CHECKed).
bool save_identity(Disk& disk, const Identity& identity);

// Removes the file. Only for a node that never ran.
void forget_identity(Disk& disk);

// For LogOptions::identity: a hash of the cluster's id and the node's.
std::uint64_t identity_hash(const Identity& identity);

}  // namespace raftbus
