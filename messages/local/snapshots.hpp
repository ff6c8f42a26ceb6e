// SPDX-License-Identifier: MPL-2.0
// snapshots: what replicator, state machine and gateway of one node say to each other about flushes
// of the state, and about snapshots that nodes send each other (Raft §7).
#pragma once

#include <cstdint>

#include "base/fields.hpp"
#include "base/types.hpp"
#include "messages/raft/raft.hpp"

namespace raftbus {

// gateway, replicator -> state machine: Writes the applied state to disk. The log can then be
// compacted.
struct FlushState {
    // The gateway's number for the request, or 0 if the replicator asks because the disk is full.
    std::uint64_t ask = 0;
    RAFTBUS_FIELDS(FlushState, ask);
};
// state machine -> replicator: Reports that the state is on disk. It serves as the paper's
// snapshot.
struct Flushed {
    LogIndex index;         // The last entry that the state on disk includes.
    std::uint64_t ask = 0;  // The number from FlushState, or 0 if the gateway did not ask.
    RAFTBUS_FIELDS(Flushed, index, ask);
};
// replicator -> gateway: Reports that a flush and its compaction are done.
struct StateFlushed {
    std::uint64_t ask = 0;  // The number from FlushState.
    LogIndex index;         // The last entry that the state on disk includes.
    RAFTBUS_FIELDS(StateFlushed, ask, index);
};

// leader's replicator -> state machine: Reads one piece of a snapshot for a follower.
struct ReadSnapshot {
    NodeId peer;        // The follower that needs the snapshot.
    LogIndex at_least;  // The snapshot must include this index.
    // The ID of the snapshot that the follower is receiving, or 0 at the start.
    std::uint64_t id = 0;
    std::uint64_t offset = 0;  // The position of this piece, in bytes.
    // The maximum size of the piece. 0 closes the snapshot, because no follower needs it.
    std::uint64_t bytes_max = 0;
    // Whether the follower has declined a snapshot that included the history.
    bool without_history = false;
    RAFTBUS_FIELDS(ReadSnapshot, peer, at_least, id, offset, bytes_max, without_history);
};
// state machine -> leader's replicator: Returns one piece of a snapshot.
struct SnapshotRead {
    NodeId peer;  // The follower that needs the snapshot.
    // The snapshot's last entry, ID and size. If it is not the requested snapshot, the transfer
    // starts again with this one.
    SnapshotName snapshot;
    std::uint64_t offset = 0;  // The position of this piece, in bytes.
    std::uint32_t crc = 0;     // The CRC32C checksum of `bytes`.
    SharedBytes bytes;         // The data of this piece.
    RAFTBUS_FIELDS(SnapshotRead, peer, snapshot, offset, crc, bytes);
};
// follower's replicator -> state machine: Stores one piece of the leader's snapshot.
struct WriteSnapshot {
    SnapshotName snapshot;     // The snapshot's last entry, ID and size.
    std::uint64_t offset = 0;  // The position of this piece, in bytes.
    std::uint32_t crc = 0;     // The CRC32C checksum of `bytes`.
    SharedBytes bytes;         // The data of this piece.
    RAFTBUS_FIELDS(WriteSnapshot, snapshot, offset, crc, bytes);
};
// state machine -> follower's replicator: Reports how much of a snapshot is stored.
struct SnapshotWritten {
    SnapshotName snapshot;       // The snapshot's last entry, ID and size.
    std::uint64_t received = 0;  // The number of bytes that are stored without a gap.
    bool declined = false;       // Whether the disk has no room for the snapshot.
    RAFTBUS_FIELDS(SnapshotWritten, snapshot, received, declined);
};
// follower's replicator -> state machine: Replaces the state with a complete snapshot.
struct InstallState {
    SnapshotName snapshot;  // The snapshot's last entry, ID and size.
    RAFTBUS_FIELDS(InstallState, snapshot);
};
// state machine -> follower's replicator: Reports the result of an InstallState.
struct StateInstalled {
    SnapshotName snapshot;  // The snapshot's last entry, ID and size.
    // Whether the snapshot is installed and on disk. Otherwise it was unusable, and the state is
    // unchanged.
    bool installed = false;
    LogIndex configured;        // The index of the last configuration in the snapshot, or 0.
    SharedBytes configuration;  // That configuration, encoded.
    RAFTBUS_FIELDS(StateInstalled, snapshot, installed, configured, configuration);
};

}  // namespace raftbus
