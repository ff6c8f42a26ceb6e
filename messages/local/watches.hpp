// SPDX-License-Identifier: MPL-2.0
// watches: what the gateway of one node says about watches: to the state machine, which finds the
// changes, and to the bus, which sends them to clients; and what these two answer.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "messages/bytes.hpp"
#include "messages/fields.hpp"
#include "messages/raft/membership.hpp"
#include "messages/types.hpp"

namespace raftbus {

// Which changes a watch is told. A key that expires is deleted.
enum class WatchOnly : std::uint8_t { all, sets, deletes };
// gateway -> state machine: report every change of this key, or of all keys that begin with it,
// from that revision on. Answered with Watching or WatchEnded.
struct Watch {
    WatchNumber watch;
    SharedBytes key;
    bool prefix = false;
    LogIndex from;                  // 0: from what is applied next
    std::uint64_t incarnation = 0;  // that `from` belongs to; 0: the client did not say
    bool checked = false;           // `from` is not ahead of the cluster
    LogIndex at;                    // judge the request once this is applied, not before
    WatchOnly only = WatchOnly::all;
    bool previous = false;  // events tell what the key held before
    // If `range` is set, the watch is on the keys from `key` to before `end`, or to the last key.
    bool range = false;
    std::optional<SharedBytes> end = {};
    bool with_version = false;  // Events have the origins and leases of their keys.
    RAFTBUS_FIELDS(Watch, watch, key, prefix, from, incarnation, checked, at, only, previous, range,
                   end, with_version);
};
// gateway -> state machine: end the watch. Ignored if it has ended already.
struct Unwatch {
    WatchNumber watch;
    RAFTBUS_FIELDS(Unwatch, watch);
};
// gateway -> state machine: the past changes of the last message are on their way to the client:
// there is room for more.
struct WatchCredit {
    WatchNumber watch;
    RAFTBUS_FIELDS(WatchCredit, watch);
};
// state machine -> gateway: the watch has begun: every change after this revision will be reported.
struct Watching {
    WatchNumber watch;
    LogIndex after;
    std::uint64_t incarnation = 0;  // of the state
    RAFTBUS_FIELDS(Watching, watch, after, incarnation);
};
// What happened to one key.
struct WatchEvent {
    std::uint64_t revision = 0;
    SharedBytes pairs;      // what clients are told of it: pairs of a msgpack map, without its head
    bool previous = false;  // is among them
    bool with_version = false;  // The pairs include `created`, `version` and `lease`.
    RAFTBUS_FIELDS(WatchEvent, revision, pairs, previous, with_version);
};
// Which of the events one watch gets. A large revision comes in several shares.
struct WatchShare {
    WatchNumber watch;
    std::vector<std::uint32_t> events;  // places in WatchEvents::events, in the order of revisions
    LogIndex up_to;                     // all changes up to this revision have been reported
    bool past = false;                  // the rest waits for WatchCredit
    bool more = false;  // the next share begins with an event of the last revision in this one
    RAFTBUS_FIELDS(WatchShare, watch, events, up_to, past, more);
};
// state machine -> gateway: changes, and which watch gets which of them. Sent before the
// OutcomesReady of the same entries, so that a watch knows everything up to there by then.
struct WatchEvents {
    std::vector<WatchEvent> events;
    std::vector<WatchShare> shares;
    RAFTBUS_FIELDS(WatchEvents, events, shares);
};
// Why a watch does not begin, or ends.
enum class WatchEnd : std::uint8_t {
    compacted,  // the changes that it asks for are gone
    ahead,      // it begins more than one revision after what is applied here
    other,      // it asks for revisions of another incarnation
    forgotten,  // what a key held before a change is not known, and it asks for that
};
// state machine -> gateway: the watch has not begun, or has ended.
struct WatchEnded {
    WatchNumber watch;
    LogIndex first;  // the oldest revision that it could begin with
    WatchEnd why = WatchEnd::compacted;
    Incarnation incarnation;  // of the state
    RAFTBUS_FIELDS(WatchEnded, watch, first, why, incarnation);
};

// One message to a client that answers no single request.
struct StreamFrame {
    std::uint64_t stream = 0;  // the gateway's number of the client
    SharedBytes route;
    SharedBytes body;
    RAFTBUS_FIELDS(StreamFrame, stream, route, body);
};
// gateway -> bus: send these, the frames of each stream in their order. Answered with StreamsTaken.
struct StreamReplies {
    std::uint64_t burst = 0;
    std::vector<StreamFrame> frames;  // those of one stream follow each other
    RAFTBUS_FIELDS(StreamReplies, burst, frames);
};
// A stream of which not all frames could be sent.
struct StreamStop {
    std::uint64_t stream = 0;
    std::uint64_t taken = 0;  // frames that were sent
    bool gone = false;        // the client has left; false: it does not read what waits for it
    RAFTBUS_FIELDS(StreamStop, stream, taken, gone);
};
// bus -> gateway: the burst was sent, but for the rest of these streams.
struct StreamsTaken {
    std::uint64_t burst = 0;
    std::vector<StreamStop> stopped;
    RAFTBUS_FIELDS(StreamsTaken, burst, stopped);
};

}  // namespace raftbus
