// SPDX-License-Identifier: MPL-2.0
// backups: what the gateway and the state machine of one node say to each other about backups.
//
// Owns: ReadBackup and BackupRead. Neither is accepted from a peer.
#pragma once

#include <cstdint>
#include <variant>

#include "base/bytes.hpp"
#include "base/fields.hpp"
#include "base/types.hpp"
#include "messages/raft/raft.hpp"

namespace raftbus {

// gateway -> state machine: Reads one piece of a backup of this node's state.
struct ReadBackup {
    std::uint64_t ask = 0;  // A number that the reply repeats.
    // The ID of the backup, or 0 to start a new backup of the current state.
    std::uint64_t backup = 0;
    std::uint64_t offset = 0;     // The position of this piece, in bytes.
    std::uint64_t bytes_max = 0;  // The maximum size of the piece.
    // Whether to skip the wait until a restarted node has applied its log again, which needs a
    // quorum.
    bool local = false;
    RAFTBUS_FIELDS(ReadBackup, ask, backup, offset, bytes_max, local);
};
struct BackupPiece {
    SnapshotName snapshot;     // its id is the backup's
    std::uint64_t digest = 0;  // of the state in the backup
    WallTime clock;            // of that state
    std::uint64_t offset = 0;
    std::uint32_t crc = 0;  // CRC32C of the bytes
    SharedBytes bytes;      // from `offset` on; fewer than `bytes_max` only at the end
    RAFTBUS_FIELDS(BackupPiece, snapshot, digest, clock, offset, crc, bytes);
};
enum class BackupFault : std::uint8_t {
    busy,             // another backup is being read
    gone,             // this node no longer has it
    no_room,          // the disk is too full to make it
    damaged,          // the state cannot be read
    history_damaged,  // The node has given up a damaged part of the history that the backup had.
};
struct NoBackup {
    BackupFault why = BackupFault::busy;
    RAFTBUS_FIELDS(NoBackup, why);
};
// state machine -> gateway: Returns one piece of a backup.
struct BackupRead {
    std::uint64_t ask = 0;  // The number of the request.
    // BackupPiece with the data, or NoBackup with the reason for a failure.
    std::variant<BackupPiece, NoBackup> outcome;
    RAFTBUS_FIELDS(BackupRead, ask, outcome);
};

}  // namespace raftbus
