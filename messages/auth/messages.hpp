// SPDX-License-Identifier: MPL-2.0
// messages: what actors say to each other about keys and about the audit.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

// The CURVE public keys of a node or a client, in Z85.
struct PublicKeys {
    std::string current;
    std::string previous;     // from before the last rotation; may be empty
    WallTime previous_until;  // the end of its grace time
    std::uint32_t rotations = 0;
    RAFTBUS_FIELDS(PublicKeys, current, previous, previous_until, rotations);

    bool honours(std::string_view key, WallTime now) const {
        return !key.empty() && (key == current || (key == previous && now < previous_until));
    }
};

struct NodeKey {
    NodeId node;
    PublicKeys keys;
    RAFTBUS_FIELDS(NodeKey, node, keys);
};

// gateway -> peer's gateway: Distributes the public keys of all nodes. A node that was away needs
// them before it can hear a leader whose key is new.
struct NodeKeys {
    std::uint64_t serial = 0;    // The version of the list, from 1. The highest version counts.
    std::vector<NodeKey> nodes;  // The public keys of each node.
    RAFTBUS_FIELDS(NodeKeys, serial, nodes);

    // Null if the node has no key.
    const PublicKeys* of(NodeId node) const {
        for (const NodeKey& one : nodes)
            if (one.node == node) return &one.keys;
        return nullptr;
    }
};

// state machine -> gateway: Reports a change of users, roles or credentials. It precedes the
// results of all reads at that index.
struct KeyringChanged {
    LogIndex index;       // The entry at which the keyring is valid.
    SharedBytes keyring;  // The encoded keyring, which lists the users and their permissions.
    RAFTBUS_FIELDS(KeyringChanged, index, keyring);
};

// gateway -> bus: Tells the bus which clients and nodes may connect.
struct KeysInForce {
    SharedBytes keyring;  // The encoded keyring, which lists the users and their permissions.
    NodeKeys nodes;  // The public keys of the nodes. They may be newer than those in the keyring.
    RAFTBUS_FIELDS(KeysInForce, keyring, nodes);
};

// ---- the audit

// One thing that an entry did.
struct AuditRecord {
    LogIndex revision;
    WallTime time;        // by the clock of the node that took the request; 0: not known
    std::string by;       // a name; empty: the cluster itself, or a client without a key
    std::string what;     // "set", "delete", "expire"; "keys", "members"; "gap"
    SharedBytes subject;  // the key for the first three, otherwise a description
    RAFTBUS_FIELDS(AuditRecord, revision, time, by, what, subject);
};

// gateway -> state machine: Reads one page of the audit log.
struct ReadAudit {
    std::uint64_t ask = 0;  // A number that the reply repeats.
    LogIndex from;          // The first revision of the page.
    SharedBytes key;        // Selects the changes of this key. If it is empty, all records match.
    SharedBytes by;         // Selects the records of this user. If it is empty, all records match.
    // The number of matching records of `from` to skip. Without it, a page never ends within a
    // revision.
    std::optional<std::uint64_t> offset = {};
    bool refused = false;  // The page lists the refused writes instead of what took effect.
    RAFTBUS_FIELDS(ReadAudit, ask, from, key, by, offset, refused);
};

// state machine -> gateway: Returns one page of the audit log. The page may be empty although more
// records follow.
struct AuditRead {
    std::uint64_t ask = 0;             // The number of the request.
    std::vector<AuditRecord> records;  // Who changed what, and when.
    LogIndex next;                     // The revision at which the next page begins.
    LogIndex applied;          // The last applied entry, at which this node's audit log ends.
    std::uint64_t offset = 0;  // The number of records of `next` that pages have returned so far.
    RAFTBUS_FIELDS(AuditRead, ask, records, next, applied, offset);
};

}  // namespace raftbus
