// SPDX-License-Identifier: MPL-2.0
// batch: the unit of replication. A gateway packs the commands that wait into one body; the leader
// puts a header before it; from then on the same bytes are stored, sent and applied (Raft's "entry"
// is one command, but a batch is stored whole or not at all, so logs can diverge only between
// batches).
//
// Owns: the header's fields and the arithmetic of indexes. Must not know: what the body says.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

enum class BatchKind : std::uint8_t {
    commands,  // the body holds `count` commands of the state machine
    no_op,     // a new leader's first entry (Raft §8); empty body, count 1
    config,    // the body is a configuration (messages/raft/membership.hpp), count 1
    tick,  // advances the time and nothing else; empty body. Count 1 or, from version 2 on, any: a
           // gap of revisions that are never assigned
};

// Names a body of commands, also before it has a place in the log.
struct BodyName {
    NodeId origin;
    ProposalNumber proposal;
    RAFTBUS_FIELDS(BodyName, origin, proposal);
};

struct BatchHeader {
    BatchKind kind = BatchKind::commands;
    LogIndex first;           // index of the first command
    std::uint64_t count = 0;  // commands in the body, from 1: indexes [first, first + count)
    Term term;                // of the leader that made the batch; the same for all its commands
    NodeId leader;            // that leader
    WallTime time;  // of the cluster when it was made (actors/replicator/leader/cluster_clock.hpp);
                    // never decreases in a log
    NodeId origin;  // the node whose gateway packed the body and answers the clients
    ProposalNumber proposal;     // the origin's number for it
    std::uint32_t body_crc = 0;  // CRC32C of the body, computed by the origin's gateway
    RAFTBUS_FIELDS(BatchHeader, kind, first, count, term, leader, time, origin, proposal, body_crc);

    LogIndex last() const { return LogIndex(first.value + count - 1); }
    LogIndex end() const { return first + count; }
    BodyName body_name() const { return {origin, proposal}; }
};

struct Batch {
    BatchHeader header;
    SharedBytes body;
    RAFTBUS_FIELDS(Batch, header, body);

    EntryId last() const { return {header.last(), header.term}; }
    // What the batch costs in memory, on the wire and in the log, roughly.
    std::size_t bytes() const { return body.size() + 64; }
};

// The questions that Raft asks about a body of commands. Only the state machine knows the format of
// such a body, so it supplies these functions. They are pure, and accept any bytes.
struct BodyPolicy {
    // The body consists of exactly `count` commands that can be applied, and of at least one.
    bool (*valid)(std::string_view body, std::uint32_t count);
    // All checksums inside the body match. The leader asks only about bodies from other nodes.
    bool (*checksums_match)(std::string_view body);
    // The commands are needed to free space, so a log that is nearly full still accepts them.
    bool (*allowed_when_full)(std::string_view body);
};

// True if the batches follow each other without a gap from `first` on and their terms never
// decrease.
bool contiguous(const std::vector<Batch>& batches, LogIndex first);

// True if the header is valid in itself and the body is the one that the origin packed.
bool intact(const Batch& batch);

}  // namespace raftbus
