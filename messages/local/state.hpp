// SPDX-License-Identifier: MPL-2.0
// state: what replicator and gateway of one node ask of its state machine: to apply entries and to
// answer reads; and what it answers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "messages/bytes.hpp"
#include "messages/fields.hpp"
#include "messages/raft/batch.hpp"
#include "messages/types.hpp"

namespace raftbus {

// replicator -> state machine: apply these: committed and durable, in order, without gaps.
struct Apply {
    std::vector<Batch> batches;
    RAFTBUS_FIELDS(Apply, batches);
};
// state machine -> replicator: applied up to `index`: there is room for more.
struct Applied {
    LogIndex index;
    WallTime clock;               // of the state: the newest time of the batches it has applied
    std::optional<WallTime> due;  // the clock at which something expires next
    std::uint64_t digest = 0;     // of the state at `index`
    bool overloaded = false;      // garbage grows faster than it is collected
    RAFTBUS_FIELDS(Applied, index, clock, due, digest, overloaded);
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
    // map, without the map's head.
    SharedBytes reply;
    RAFTBUS_FIELDS(Transacted, reply);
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
    RAFTBUS_FIELDS(OutcomeForgotten, newest);
};
// The command's author may not do that, at its place in the log. Nothing was done.
struct Denied {
    SharedBytes needs;  // the missing permission; empty: the author's key is not honoured
    RAFTBUS_FIELDS(Denied, needs);
};
// The keyring cannot be changed in that way. Nothing was done.
struct Rejected {
    SharedBytes why;
    RAFTBUS_FIELDS(Rejected, why);
};
using CommandOutcome = std::variant<Written, ConditionFailed, Transacted, AnswerTooLarge,
                                    SessionExpired, OutcomeForgotten, Denied, Rejected>;

struct BatchOutcome {
    ProposalNumber proposal;
    std::vector<CommandOutcome> outcomes;  // one per command, in order
    RAFTBUS_FIELDS(BatchOutcome, proposal, outcomes);
};
// state machine -> gateway: applied up to `index`, an entry of `term`. A proposal of an older term
// that is not among the outcomes of this or an earlier message will never be applied.
struct OutcomesReady {
    LogIndex index;
    Term term;
    std::vector<BatchOutcome> batches;  // those whose origin is this node
    // A snapshot replaced some entries, whose outcomes are not known here.
    bool skipped = false;
    RAFTBUS_FIELDS(OutcomesReady, index, term, batches, skipped);
};

struct GetQuery {
    SharedBytes key;
    RAFTBUS_FIELDS(GetQuery, key);
};
struct ScanQuery {
    SharedBytes start;               // inclusive
    std::optional<SharedBytes> end;  // exclusive; nullopt: to the last key
    std::uint64_t limit = 0;         // items
    std::uint64_t bytes_max = 0;     // of keys and values; at least one item is returned
    bool keys_only = false;
    bool count_values = false;  // with keys_only: values count against bytes_max all the same
    RAFTBUS_FIELDS(ScanQuery, start, end, limit, bytes_max, keys_only, count_values);
};
using Query = std::variant<GetQuery, ScanQuery>;

struct Item {
    SharedBytes key;
    SharedBytes value;
    std::uint64_t revision = 0;
    RAFTBUS_FIELDS(Item, key, value, revision);
};
struct GetAnswer {
    std::optional<Item> item;  // its key is left empty; nullopt: not found
    RAFTBUS_FIELDS(GetAnswer, item);
};
struct ScanAnswer {
    std::vector<Item> items;
    bool more = false;
    // Of keys and values, as the query counts them.
    std::uint64_t bytes_read = 0;
    RAFTBUS_FIELDS(ScanAnswer, items, more, bytes_read);
};
// The state is damaged, there or elsewhere, so it answers nothing.
struct NoAnswer {
    std::string what = {};  // is damaged; empty: this node's log says it
    RAFTBUS_FIELDS(NoAnswer, what);
};
// The answer waits for the disk. One more StateRead brings all such answers, in their order.
struct LaterAnswer {
    RAFTBUS_FIELDS(LaterAnswer);
};
// Too many reads wait for the disk: ask for this one again, apart from those that need no disk.
struct AskAgain {
    RAFTBUS_FIELDS(AskAgain);
};
using Answer = std::variant<GetAnswer, ScanAnswer, NoAnswer, LaterAnswer, AskAgain>;

// gateway -> state machine: answer these queries once `at` is applied.
struct ReadState {
    ReadNumber read;
    LogIndex at;
    std::vector<Query> queries;
    std::uint64_t bytes_max = UINT64_MAX;  // of the answers; the one that exceeds it is the last
    RAFTBUS_FIELDS(ReadState, read, at, queries, bytes_max);
};
// state machine -> gateway: the answers.
struct StateRead {
    ReadNumber read;
    LogIndex applied;
    std::vector<Answer> answers;  // to the first queries, in order; at least one
    RAFTBUS_FIELDS(StateRead, read, applied, answers);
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
    RAFTBUS_FIELDS(Divergence, index, digest, expected, by_majority);
};
// Part of this node's state cannot be read. It applies nothing more, and answers nothing.
struct StateDamage {
    LogIndex applied;  // the snapshot that replaces the state must reach at least this far
    std::string what;
    RAFTBUS_FIELDS(StateDamage, applied, what);
};
// state machine -> replicator, gateway: this node's state differs from the others', or cannot be
// read, so this node serves no client from it; or (neither is set) the state is sound again.
struct StateJudged {
    std::optional<Divergence> diverged;
    std::optional<StateDamage> damaged = {};
    RAFTBUS_FIELDS(StateJudged, diverged, damaged);
};

}  // namespace raftbus
