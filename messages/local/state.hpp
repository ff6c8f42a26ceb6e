// SPDX-License-Identifier: MPL-2.0
// state: what the replicator of one node asks of its state machine: to apply entries; and what came
// of that.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/fields.hpp"
#include "base/types.hpp"
#include "messages/incident.hpp"
#include "messages/local/reads.hpp"
#include "messages/raft/batch.hpp"

namespace raftbus {

// replicator -> state machine: Hands committed entries to the state machine. The entries are on
// this node's disk, and come in order and without gaps.
struct Apply {
    std::vector<Batch> batches;  // The entries to apply, in batches.
    RAFTBUS_FIELDS(Apply, batches);
};
// state machine -> replicator: Confirms that entries are applied. The replicator may now send more.
struct Applied {
    LogIndex index;  // The last applied entry (lastApplied).
    WallTime clock;  // The state's clock, which is the newest time in the applied entries.
    std::optional<WallTime> due;  // The time at which the next key or lease expires, if any does.
    std::uint64_t digest = 0;     // The checksum of the whole state at that index.
    bool overloaded = false;      // Whether garbage grows faster than it is collected.
    // Whether only a tick entry handles what is due, and a batch of commands does not.
    bool needs_ticks = false;
    RAFTBUS_FIELDS(Applied, index, clock, due, digest, overloaded, needs_ticks);
};

// state machine -> replicator: Reports a result of hash() of the user's machine. A leader compares
// the result with those of the other nodes.
struct MachineHashed {
    LogIndex index;          // The last entry that the machine had executed.
    std::uint64_t hash = 0;  // The hash of the machine's state after that entry.
    RAFTBUS_FIELDS(MachineHashed, index, hash);
};

// What a command did. Revisions are log indexes.
struct Written {
    std::uint64_t revision = 0;  // of this command
    bool found = false;          // the key existed before (DELETE only; false for SET)
    RAFTBUS_FIELDS(Written, revision, found);
};
struct ConditionFailed {
    bool found = false;
    std::uint64_t revision = 0;  // of the key's last write; 0: there is no such key
    RAFTBUS_FIELDS(ConditionFailed, found, revision);
};
// One of the transaction's two branches was carried out.
struct Transacted {
    // What the client is told of it: the pairs `succeeded`, `revision` and `results` of a msgpack
    // map, without the map's head. Of a write that is no TXN to its client: a whole map.
    SharedBytes reply;
    // Unless it is 0, the range deletion of this revision is still running, and `reply` is empty.
    std::uint64_t deleting = 0;
    RAFTBUS_FIELDS(Transacted, reply, deleting);
};
// The transaction would have read more than a reply may hold. Nothing was done.
struct AnswerTooLarge {
    std::uint64_t bytes = 0;  // that it would have read, key by key
    std::uint64_t limit = 0;
    RAFTBUS_FIELDS(AnswerTooLarge, bytes, limit);
};
// The command's session is unknown, or has expired. Nothing was done.
struct SessionExpired {
    RAFTBUS_FIELDS(SessionExpired);
};
// The command's number is so far back in its session that its outcome is forgotten. Nothing was
// done now.
struct OutcomeForgotten {
    std::uint64_t newest = 0;  // number in that session
    bool executed = false;     // The number is recent, but the session had no room for its outcome.
    RAFTBUS_FIELDS(OutcomeForgotten, newest, executed);
};
// The command's author may not do that, at its place in the log. Nothing was done.
struct Denied {
    SharedBytes needs;  // the missing permission; empty: the author's key is not honoured
    RAFTBUS_FIELDS(Denied, needs);
};
// The keyring cannot be changed in that way. Nothing was done.
struct Rejected {
    SharedBytes why;
    Incident::Reason reason = Incident::Reason::none;
    RAFTBUS_FIELDS(Rejected, why, reason);
};
// Why a valid write cannot be carried out. Sessions store these numbers, so new ones come last.
enum class Obstacle : std::uint8_t {
    lease_expired,    // `wanted` is the lease
    quota_keys,       // `subject` is the quota's prefix
    not_a_number,     // `subject` is the key
    value_too_large,  // `subject` is the key
    quota_bytes,      // `subject` is the quota's prefix
    number_overflow,  // `subject` is the key
    too_many_leases,
    too_many_quotas,
    lease_share,       // the user holds `wanted` of the `limit` leases, which is their share
    too_much_written,  // the steps would write more bytes than one command may
    too_much_walked,   // the conditions and COUNTs would visit more keys than one command may
    key_not_found,     // `subject` is the key, which the step needs
    lease_exists,      // `wanted` is the id that the client chose
    compacted,         // `wanted` is not above the compaction floor, which is `limit`
    future_revision,   // `wanted` is above the newest revision, which is `limit`
    reply_too_large,   // The machine has applied the command, but its reply has `wanted` bytes.
    manual_alarm,      // The write would grow the store during an alarm that a client has raised.
};
// The write is valid, but not for the state as it is. Nothing was done. The gateway writes the
// message, so that no wording is part of the replicated state.
struct Obstructed {
    Obstacle by = Obstacle::lease_expired;
    std::uint64_t limit = 0;
    std::uint64_t wanted = 0;  // what the write would have made of the limited amount
    SharedBytes subject = {};  // at most kSubjectBytes of a key or prefix
    // The message that a session stored in cluster version 8. If it is set, `by` is only one of the
    // first four obstacles, and the other fields are empty.
    SharedBytes stored_text = {};
    // A message shows one byte less, and an ellipsis if the subject is longer.
    static constexpr std::size_t kSubjectBytes = 65;
    static SharedBytes subject_of(std::string_view key) {
        return SharedBytes::copy(key.substr(0, kSubjectBytes));
    }
    RAFTBUS_FIELDS(Obstructed, by, limit, wanted, subject, stored_text);
};
// Leases were renewed.
struct Renewed {
    std::vector<std::uint64_t> ttl_ms;  // of each, in their order; 0: it is gone
    // The ids, in ascending order, of the leases with a key that the author may not write. These
    // leases were not renewed, and their ttl_ms is 0.
    std::vector<std::uint64_t> denied = {};
    RAFTBUS_FIELDS(Renewed, ttl_ms, denied);
};
using CommandOutcome =
    std::variant<Written, ConditionFailed, Transacted, AnswerTooLarge, SessionExpired,
                 OutcomeForgotten, Denied, Rejected, Obstructed, Renewed>;

struct BatchOutcome {
    ProposalNumber proposal;
    std::vector<CommandOutcome> outcomes;  // one per command, in order
    // The store's revision after each command; empty if the revision is not tracked.
    std::vector<StoreRevision> last_changes = {};
    RAFTBUS_FIELDS(BatchOutcome, proposal, outcomes, last_changes);
};
// state machine -> gateway: Delivers the results of applied writes. The gateway then replies to its
// clients. A proposal of an older term that has no result by now will never be applied.
struct OutcomesReady {
    LogIndex index;                     // The last applied entry.
    Term term;                          // The term of that entry.
    std::vector<BatchOutcome> batches;  // The results of the writes that this node has proposed.
    // Whether a snapshot has replaced some entries, whose results are therefore unknown.
    bool skipped = false;
    // The replies of range deletions that have ended, each with its revision in `deleting`.
    std::vector<Transacted> deletions = {};
    StoreRevision last_change = {};  // The last entry that changed a key, or 0 if not tracked.
    std::uint64_t other_bytes = 0;   // The size of the applied entries that other nodes proposed.
    RAFTBUS_FIELDS(OutcomesReady, index, term, batches, skipped, deletions, last_change,
                   other_bytes);
};

// What large values take on this node's disk.
struct ValueUsage {
    std::uint64_t live = 0;    // bytes of large values
    std::uint64_t files = 0;   // bytes of value files; segments of the log do not count
    std::uint64_t pinned = 0;  // of those, kept only for snapshots, backups and reads under way
    std::uint64_t log = 0;     // bytes of the log, with what it keeps for slow followers
    RAFTBUS_FIELDS(ValueUsage, live, files, pinned, log);
};

// This node's state had another digest than the expected one.
struct Divergence {
    LogIndex index;  // when this was applied
    std::uint64_t digest = 0;
    std::uint64_t expected = 0;
    bool by_majority = false;  // a majority of the voters has the expected one
    bool of_machine = false;   // The two numbers are results of hash() of the user's machine.
    // The first unequal entry is in this range. Both are 0 until another node has reported them.
    LogIndex from = {}, to = {};
    bool in_reply = false;  // The user's machine gave another reply at `to`.
    RAFTBUS_FIELDS(Divergence, index, digest, expected, by_majority, of_machine, from, to,
                   in_reply);
};
// Part of this node's state cannot be read. It applies nothing more, and answers nothing.
struct StateDamage {
    LogIndex applied;  // the snapshot that replaces the state must reach at least this far
    std::string what;
    RAFTBUS_FIELDS(StateDamage, applied, what);
};
// state machine -> replicator, gateway: Reports whether this node's state is usable. The node
// serves no client from a wrong or damaged state. If no field is set, the state is usable again.
struct StateJudged {
    std::optional<Divergence> diverged;  // Set if the state differs from that of the other nodes.
    std::optional<StateDamage> damaged = {};  // Set if a part of the state cannot be read.
    bool stalled = false;  // Whether the work on an entry has not advanced for some seconds.
    RAFTBUS_FIELDS(StateJudged, diverged, damaged, stalled);
};
// state machine -> storage: Stores whether this node's state has diverged, so that the node still
// knows it after a restart.
struct SaveDivergence {
    std::optional<Divergence> diverged;  // Unset if the state is sound again.
    RAFTBUS_FIELDS(SaveDivergence, diverged);
};
// storage -> state machine: Reports at a start that this node's state had diverged before.
struct DivergenceLoaded {
    Divergence diverged;  // The last verdict against the state.
    RAFTBUS_FIELDS(DivergenceLoaded, diverged);
};

}  // namespace raftbus
