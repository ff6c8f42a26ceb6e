// SPDX-License-Identifier: MPL-2.0
// messages: what actors say to each other about keys and about the audit.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "messages/bytes.hpp"
#include "messages/fields.hpp"
#include "messages/types.hpp"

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

// gateway -> peer's gateway: the keys of all nodes. A node that was away needs them before it can
// hear a leader whose key is new.
struct NodeKeys {
    std::uint64_t serial = 0;  // 1 at first, and one more with each change: the highest counts
    std::vector<NodeKey> nodes;
    RAFTBUS_FIELDS(NodeKeys, serial, nodes);

    // Null if the node has no key.
    const PublicKeys* of(NodeId node) const {
        for (const NodeKey& one : nodes)
            if (one.node == node) return &one.keys;
        return nullptr;
    }
};

// state machine -> gateway: the keyring as of `index`. Comes before anything that was read there.
struct KeyringChanged {
    LogIndex index;
    SharedBytes keyring;  // messages/auth/keyring.hpp
    RAFTBUS_FIELDS(KeyringChanged, index, keyring);
};

// gateway -> bus: whom to let in from now on.
struct KeysInForce {
    SharedBytes keyring;
    NodeKeys nodes;  // may be newer than those of the keyring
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

// gateway -> state machine: the next page of the audit.
struct ReadAudit {
    std::uint64_t ask = 0;
    LogIndex from;
    SharedBytes key;  // only changes of this key; empty: all records
    SharedBytes by;   // only records of this name; empty: all
    // The number of matching records of `from` to skip. Nullopt: a page never ends within a
    // revision.
    std::optional<std::uint64_t> offset = {};
    RAFTBUS_FIELDS(ReadAudit, ask, from, key, by, offset);
};

// state machine -> gateway: the page. It may be empty although more follows.
struct AuditRead {
    std::uint64_t ask = 0;
    std::vector<AuditRecord> records;
    LogIndex next;             // where the next page begins
    LogIndex applied;          // the end of the audit at this node
    std::uint64_t offset = 0;  // the number of records of `next` that pages have returned so far
    RAFTBUS_FIELDS(AuditRead, ask, records, next, applied, offset);
};

}  // namespace raftbus
