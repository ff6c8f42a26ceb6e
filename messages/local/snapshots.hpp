// SPDX-License-Identifier: MPL-2.0
// snapshots: what replicator, state machine and gateway of one node say to each other about flushes
// of the state, and about snapshots that nodes send each other (Raft §7).
#pragma once

#include <cstdint>

#include "messages/fields.hpp"
#include "messages/raft/raft.hpp"
#include "messages/types.hpp"

namespace raftbus {

// gateway, replicator -> state machine: flush what is applied, so that the log can be compacted.
struct FlushState {
    std::uint64_t ask = 0;  // the gateway's, from 1; 0: the replicator's, whose disk is full
    RAFTBUS_FIELDS(FlushState, ask);
};
// state machine -> replicator: the state is durable up to `index`.
struct Flushed {
    LogIndex index;
    std::uint64_t ask = 0;  // of FlushState; 0: the gateway did not ask
    RAFTBUS_FIELDS(Flushed, index, ask);
};
// replicator -> gateway: the state is flushed up to `index`, and the log is compacted.
struct StateFlushed {
    std::uint64_t ask = 0;
    LogIndex index;
    RAFTBUS_FIELDS(StateFlushed, ask, index);
};

// replicator -> state machine: read a piece of a snapshot for a peer.
struct ReadSnapshot {
    NodeId peer;
    LogIndex at_least;     // the snapshot has to cover this
    std::uint64_t id = 0;  // of the snapshot that the peer is receiving; 0: none yet
    std::uint64_t offset = 0;
    std::uint64_t bytes_max = 0;   // 0: no peer needs the open snapshot any longer, so close it
    bool without_history = false;  // The peer has declined a snapshot that included the history.
    RAFTBUS_FIELDS(ReadSnapshot, peer, at_least, id, offset, bytes_max, without_history);
};
// state machine -> replicator: the piece.
struct SnapshotRead {
    NodeId peer;            // echoed
    SnapshotName snapshot;  // if it is not the one that was asked for: start again with this one
    std::uint64_t offset = 0;
    std::uint32_t crc = 0;
    SharedBytes bytes;  // from `offset` on
    RAFTBUS_FIELDS(SnapshotRead, peer, snapshot, offset, crc, bytes);
};
// replicator -> state machine: write a piece that the leader has sent.
struct WriteSnapshot {
    SnapshotName snapshot;
    std::uint64_t offset = 0;
    std::uint32_t crc = 0;
    SharedBytes bytes;
    RAFTBUS_FIELDS(WriteSnapshot, snapshot, offset, crc, bytes);
};
// state machine -> replicator: how much of the snapshot is here, without gaps.
struct SnapshotWritten {
    SnapshotName snapshot;
    std::uint64_t received = 0;
    bool declined = false;  // the disk has no room for the snapshot
    RAFTBUS_FIELDS(SnapshotWritten, snapshot, received, declined);
};
// replicator -> state machine: the snapshot is complete: replace the state with it.
struct InstallState {
    SnapshotName snapshot;
    RAFTBUS_FIELDS(InstallState, snapshot);
};
// state machine -> replicator: the snapshot is installed and durable; or it was unusable, and the
// state is unchanged.
struct StateInstalled {
    SnapshotName snapshot;
    bool installed = false;
    LogIndex configured;        // index of the last configuration that it covers; 0: none
    SharedBytes configuration;  // that configuration
    RAFTBUS_FIELDS(StateInstalled, snapshot, installed, configured, configuration);
};

}  // namespace raftbus
