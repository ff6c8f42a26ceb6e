// SPDX-License-Identifier: MPL-2.0
// log: what the actors of one node ask of its storage: election saves the hard state; the
// replicator writes, reads and compacts the log; gateway and state machine read it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/fields.hpp"
#include "base/types.hpp"
#include "messages/raft/batch.hpp"

namespace raftbus {

// election -> storage: Writes the current term and the vote to disk. They are the paper's
// persistent currentTerm and votedFor.
struct SaveHardState {
    StorageNumber request;  // A number that the reply repeats.
    Term term;              // The node's current term (currentTerm).
    NodeId vote;            // The candidate that has this node's vote in the term (votedFor), or 0.
    RAFTBUS_FIELDS(SaveHardState, request, term, vote);
};
// storage -> election: Confirms that the term and the vote are on disk.
struct HardStateSaved {
    StorageNumber request;  // The number of the request.
    RAFTBUS_FIELDS(HardStateSaved, request);
};

// replicator -> storage: Stores how long the node must not vote after a restart. The wait protects
// the lease of a leader.
struct SavePromise {
    Duration length{};  // The length of the wait.
    RAFTBUS_FIELDS(SavePromise, length);
};
// storage -> replicator: Confirms that the wait of a SavePromise is on disk.
struct PromiseSaved {
    Duration length{};  // The stored length. It is the previous one if the disk is full.
    RAFTBUS_FIELDS(PromiseSaved, length);
};

// replicator -> storage: Writes entries to the node's log on disk. Conflicting entries are removed
// first.
struct Append {
    StorageNumber request;       // A number that the reply repeats.
    LogIndex truncate_from;      // The first entry to remove, or 0 to remove nothing.
    std::vector<Batch> batches;  // The entries to append, in batches.
    // Whether the entries may use the disk reserve that is kept for essential entries.
    bool essential = false;
    RAFTBUS_FIELDS(Append, request, truncate_from, batches, essential);
};
// storage -> replicator: Confirms that the entries are synced to disk. Storage answers requests in
// the order of their arrival.
struct Appended {
    StorageNumber request;  // The number of the request.
    RAFTBUS_FIELDS(Appended, request);
};
// storage -> replicator: Reports that the disk is full. No part of the Append was written.
struct AppendRefused {
    StorageNumber request;  // The number of the request.
    RAFTBUS_FIELDS(AppendRefused, request);
};
// storage -> replicator: Reports a change of the log's free space. Until the first report, the
// space counts as ample.
struct LogRoom {
    // Whether half of the last segment is used, and the disk has no room for another. The rest is
    // kept for essential entries.
    bool nearly_full = false;
    // The bytes of further batches that fit, or of essential ones if the log is nearly full. It is
    // absent if more fits than a leader ever has outstanding.
    std::optional<std::uint64_t> room = {};
    RAFTBUS_FIELDS(LogRoom, nearly_full, room);
};

// replicator -> storage: Writes a very large batch in the background. An Append with this body will
// probably follow.
struct Sideload {
    BodyName name;     // Identifies the batch's body.
    SharedBytes body;  // The data to write.
    RAFTBUS_FIELDS(Sideload, name, body);
};
// storage -> replicator: Reports that a Sideload has ended. If it has failed, the Append writes the
// body like any other.
struct Sideloaded {
    BodyName name;  // Identifies the batch's body.
    RAFTBUS_FIELDS(Sideloaded, name);
};

// replicator, gateway, state machine -> storage: Reads entries from the log on disk. Storage
// returns whole batches, and at least one if the log has any.
struct ReadLog {
    StorageNumber request;        // A number that the reply repeats.
    LogIndex from;                // The first batch is the one that contains this index.
    std::uint64_t bytes_max = 0;  // Reading stops once the batches exceed this size.
    RAFTBUS_FIELDS(ReadLog, request, from, bytes_max);
};
// storage -> replicator, gateway, state machine: Returns the entries for a ReadLog.
struct LogRead {
    StorageNumber request;  // The number of the request.
    LogIndex first;         // The oldest index that the log still has.
    LogIndex last;          // The newest index that was written.
    // The entries. The list is empty if they are compacted, or not written yet.
    std::vector<Batch> batches;
    RAFTBUS_FIELDS(LogRead, request, first, last, batches);
};

// replicator -> storage: Discards old log entries. The state on disk already includes them (Raft
// paper, section 7).
struct Compact {
    LogIndex flushed;  // The entries up to this index may be discarded.
    // Whether to keep some entries for slow followers, unless the disk is full.
    bool keep_for_followers = true;
    std::uint64_t ask = 0;  // The number from Flushed.
    RAFTBUS_FIELDS(Compact, flushed, keep_for_followers, ask);
};
// storage -> replicator: Reports where the log begins after a Compact.
struct Compacted {
    EntryId before_first;   // The index and term of the last discarded entry.
    LogIndex flushed;       // The index of the request.
    std::uint64_t ask = 0;  // The number of the request.
    RAFTBUS_FIELDS(Compacted, before_first, flushed, ask);
};
// replicator -> storage: Discards the whole log in favour of a snapshot. Storage answers with
// Appended.
struct RestartLog {
    StorageNumber request;  // A number that the reply repeats.
    EntryId after;          // The index and term of the entry after which the log continues.
    RAFTBUS_FIELDS(RestartLog, request, after);
};
// replicator -> state machine: Reports that old entries can no longer be read.
struct LogCompacted {
    LogIndex first;  // The oldest index that the log still has.
    RAFTBUS_FIELDS(LogCompacted, first);
};

}  // namespace raftbus
