// SPDX-License-Identifier: MPL-2.0
// log: what the actors of one node ask of its storage: election saves the hard state; the
// replicator writes, reads and compacts the log; gateway and state machine read it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "messages/fields.hpp"
#include "messages/raft/batch.hpp"
#include "messages/types.hpp"

namespace raftbus {

// election -> storage: make the term and the vote durable.
struct SaveHardState {
    StorageNumber request;
    Term term;
    NodeId vote;  // 0: none given in this term
    RAFTBUS_FIELDS(SaveHardState, request, term, vote);
};
// storage -> election: they are durable.
struct HardStateSaved {
    StorageNumber request;
    RAFTBUS_FIELDS(HardStateSaved, request);
};

// replicator -> storage: store how long the node must not vote after a restart.
struct SavePromise {
    Duration length{};
    RAFTBUS_FIELDS(SavePromise, length);
};
// storage -> replicator: this length is durable. It is the previous one if the disk is full.
struct PromiseSaved {
    Duration length{};
    RAFTBUS_FIELDS(PromiseSaved, length);
};

// replicator -> storage: truncate the log from `truncate_from` on (0: truncate nothing), then
// append the batches.
struct Append {
    StorageNumber request;
    LogIndex truncate_from;
    std::vector<Batch> batches;
    // The batches may use the share of the disk reserve that is kept for essential entries.
    bool essential = false;
    RAFTBUS_FIELDS(Append, request, truncate_from, batches, essential);
};
// storage -> replicator: done and durable. Requests are answered in the order they were made.
struct Appended {
    StorageNumber request;
    RAFTBUS_FIELDS(Appended, request);
};
// storage -> replicator: the disk is full, and nothing of the request was written.
struct AppendRefused {
    StorageNumber request;
    RAFTBUS_FIELDS(AppendRefused, request);
};
// storage -> replicator, when it changes: how much more the log can store. Until the first such
// message the space counts as ample.
struct LogRoom {
    // Half of the last segment is used, and the disk has no room for another. The rest is kept for
    // essential entries (storage/kv/commands/command_body.hpp).
    bool nearly_full = false;
    // Bytes of further batches that fit; only of essential ones if the log is nearly full. nullopt:
    // more than a leader ever has outstanding.
    std::optional<std::uint64_t> room = {};
    RAFTBUS_FIELDS(LogRoom, nearly_full, room);
};

// replicator -> storage: an Append with this huge body will probably follow: write the body now, in
// the background.
struct Sideload {
    BodyName name;
    SharedBytes body;
    RAFTBUS_FIELDS(Sideload, name, body);
};
// storage -> replicator: done, or given up: then the Append writes the body like any other.
struct Sideloaded {
    BodyName name;
    RAFTBUS_FIELDS(Sideloaded, name);
};

// replicator, gateway, state machine -> storage: read whole batches, beginning with the one that
// holds `from`, until `bytes_max` is exceeded; at least one if there is any.
struct ReadLog {
    StorageNumber request;
    LogIndex from;
    std::uint64_t bytes_max = 0;
    RAFTBUS_FIELDS(ReadLog, request, from, bytes_max);
};
// storage -> replicator, gateway, state machine: the batches.
struct LogRead {
    StorageNumber request;
    LogIndex first;              // the oldest index that the log still has
    LogIndex last;               // the newest that was written
    std::vector<Batch> batches;  // empty: `from` is compacted away, or not written yet
    RAFTBUS_FIELDS(LogRead, request, first, last, batches);
};

// replicator -> storage: compact the log up to `flushed`.
struct Compact {
    LogIndex flushed;
    bool keep_for_followers = true;  // a tail for slow ones, unless the disk is full
    std::uint64_t ask = 0;           // of Flushed
    RAFTBUS_FIELDS(Compact, flushed, keep_for_followers, ask);
};
// storage -> replicator: the log now begins after this entry.
struct Compacted {
    EntryId before_first;
    LogIndex flushed;  // echoed
    std::uint64_t ask = 0;
    RAFTBUS_FIELDS(Compacted, before_first, flushed, ask);
};
// replicator -> storage: drop the whole log; it continues after this entry. Answered with Appended.
struct RestartLog {
    StorageNumber request;
    EntryId after;
    RAFTBUS_FIELDS(RestartLog, request, after);
};
// replicator -> state machine: entries before this index can no longer be read from the log.
struct LogCompacted {
    LogIndex first;
    RAFTBUS_FIELDS(LogCompacted, first);
};

}  // namespace raftbus
