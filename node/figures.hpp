// SPDX-License-Identifier: MPL-2.0
// figures: the measurements of a node that `raftbus top`, `trace why` and the web UI read. Values.
//
// They travel as msgpack arrays between releases, so a new field goes to the end of its struct.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "bus/metrics/lateness.hpp"
#include "messages/local/reports.hpp"

namespace raftbus {
struct Vitals;
}

namespace raftbus::node {

struct Observed;

struct ActorCounters {
    std::vector<std::uint64_t> handled;  // The number of messages of each MessageType.
    TimeBuckets turns;
    TimeBuckets waits;  // The times that messages have waited in the mailbox.
    RAFTBUS_FIELDS(ActorCounters, handled, turns, waits);
};

struct PeerCounters {
    NodeId node;
    std::uint64_t sent = 0, heard = 0;  // These count messages.
    TimeBuckets round_trips = {};
    // The kernel counts these three for the connection on which the peer sends.
    std::uint64_t bytes = 0, packets = 0;
    std::uint64_t packets_after_gaps = 0;  // An earlier packet was lost or overtaken.
    RAFTBUS_FIELDS(PeerCounters, node, sent, heard, round_trips, bytes, packets,
                   packets_after_gaps);
};

// The figures that only grow. The difference of two readings has the same type.
struct Counters {
    Duration time{};  // The node's steady clock. It is 0 if the counters are unknown.
    std::vector<RequestTimes> requests = {};
    std::vector<ActorCounters> actors = {};  // They are in the order of ActorName.
    std::vector<PeerCounters> peers = {};
    TimeBuckets syncs = {};
    Lateness lateness = {};
    Duration cpu_time{};
    Duration throttled{};  // A control group's CPU limit has held back the process.
    std::uint64_t replies_dropped = 0;
    RAFTBUS_FIELDS(Counters, time, requests, actors, peers, syncs, lateness, cpu_time, throttled,
                   replies_dropped);

    bool empty() const { return time == Duration(); }
    // These two return zeros for an actor or a peer that has no counters.
    const ActorCounters& of(ActorName actor) const;
    const PeerCounters& of_peer(std::uint64_t peer) const;
};

struct ActorState {
    std::int64_t queued = 0;  // The number of messages in the mailbox.
    Duration turn_age{};      // It is 0 between turns.
    RAFTBUS_FIELDS(ActorState, queued, turn_age);
};

struct PeerState {
    NodeId node;
    Duration unanswered{};  // The oldest ping has waited this long for its answer.
    // Only a leader knows these two.
    LogIndex match = {};
    std::uint64_t credit_bytes = 0;
    RAFTBUS_FIELDS(PeerState, node, unanswered, match, credit_bytes);
};

// The last of the errors in the server log that differ only in their numbers.
struct LoggedError {
    std::string text;
    Duration ago{};
    Duration pause{};  // The time between the last two of them.
    std::uint64_t count = 0;
    RAFTBUS_FIELDS(LoggedError, text, ago, pause, count);
};

struct Figures {
    Counters counters;
    bool live = false;  // The actors have answered. Otherwise, their figures are zeros.
    std::vector<ActorState> actors = {};  // They are in the order of ActorName.
    std::vector<PeerState> peers = {};
    std::vector<LoggedError> errors = {};
    LogIndex durable = {}, flushed = {};
    std::uint64_t sessions = 0, watches = 0, keys_expiring = 0;
    std::uint64_t snapshot_bytes = 0, snapshot_received_bytes = 0;
    std::uint64_t state_bytes = 0, disk_free_bytes = 0, disk_size_bytes = 0;
    std::uint64_t resident_bytes = 0, memory_budget_bytes = 0;
    Duration machine_last_save{}, machine_replay{};
    RAFTBUS_FIELDS(Figures, counters, live, actors, peers, errors, durable, flushed, sessions,
                   watches, keys_expiring, snapshot_bytes, snapshot_received_bytes, state_bytes,
                   disk_free_bytes, disk_size_bytes, resident_bytes, memory_budget_bytes,
                   machine_last_save, machine_replay);

    bool empty() const { return counters.empty(); }
    // These two return zeros for an actor or a peer that has no figures.
    const ActorState& of(ActorName actor) const;
    const PeerState& of_peer(std::uint64_t peer) const;
};

// `vitals` is null if the main thread does not answer.
Figures figures_of(const Observed& observed, const Vitals* vitals);

// Returns the base64 text for an answer of the trace port.
std::string encode_figures(const Figures& figures);
// Returns empty figures if the text is malformed.
Figures decode_figures(std::string_view text);

}  // namespace raftbus::node
