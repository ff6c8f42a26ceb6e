// SPDX-License-Identifier: MPL-2.0
// watches: what the gateway of one node says about watches: to the state machine, which finds the
// changes, and to the bus, which sends them to clients; and what these two answer.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.hpp"
#include "base/fields.hpp"
#include "base/types.hpp"
#include "messages/protocol/choices.hpp"
#include "messages/raft/membership.hpp"

namespace raftbus {

// gateway -> state machine: Starts a watch on a key, a prefix or a range. The state machine answers
// with Watching or WatchEnded.
struct Watch {
    WatchNumber watch;    // The gateway's number for the watch.
    SharedBytes key;      // The key, the prefix, or the start of the range.
    bool prefix = false;  // Whether the watch covers all keys that begin with `key`.
    LogIndex from;        // The first revision to report, or 0 to start with the next change.
    // The incarnation that `from` belongs to, or 0 if the client gave no incarnation.
    std::uint64_t incarnation = 0;
    bool checked = false;  // Whether `from` is known not to be ahead of the cluster.
    LogIndex at;           // The index that must be applied before the request is examined.
    WatchOnly only = WatchOnly::all;  // The kinds of change to report: all, sets or deletes.
    bool previous = false;            // Whether events include the key's previous value.
    bool range = false;  // Whether the watch covers the keys from `key` to before `end`.
    // The end of the range. Without it, the range includes the last key.
    std::optional<SharedBytes> end = {};
    // Whether events include each key's creation revision, version and lease.
    bool with_version = false;
    RAFTBUS_FIELDS(Watch, watch, key, prefix, from, incarnation, checked, at, only, previous, range,
                   end, with_version);
};
// gateway -> state machine: Ends a watch. It is ignored if the watch has already ended.
struct Unwatch {
    WatchNumber watch;  // The gateway's number for the watch.
    RAFTBUS_FIELDS(Unwatch, watch);
};
// gateway -> state machine: Asks for more past changes for a watch. The previous ones are on their
// way to the client.
struct WatchCredit {
    WatchNumber watch;  // The gateway's number for the watch.
    RAFTBUS_FIELDS(WatchCredit, watch);
};
// state machine -> gateway: Confirms that a watch has started.
struct Watching {
    WatchNumber watch;               // The gateway's number for the watch.
    LogIndex after;                  // Every change after this revision will be reported.
    std::uint64_t incarnation = 0;   // The incarnation that the state belongs to.
    LogIndex applied = {};           // The last applied entry.
    StoreRevision last_change = {};  // The last entry that changed a key, or 0 if not tracked.
    RAFTBUS_FIELDS(Watching, watch, after, incarnation, applied, last_change);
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
// state machine -> gateway: Delivers changes to watches. It precedes the OutcomesReady of the same
// entries, so that the watches are up to date by then.
struct WatchEvents {
    std::vector<WatchEvent> events;  // The changes of keys.
    std::vector<WatchShare> shares;  // Which watch receives which of the changes.
    RAFTBUS_FIELDS(WatchEvents, events, shares);
};
// Why a watch does not begin, or ends.
enum class WatchEnd : std::uint8_t {
    compacted,  // the changes that it asks for are gone
    ahead,      // it begins more than one revision after what is applied here
    other,      // it asks for revisions of another incarnation
    forgotten,  // what a key held before a change is not known, and it asks for that
};
// state machine -> gateway: Reports that a watch has ended or could not start.
struct WatchEnded {
    WatchNumber watch;  // The gateway's number for the watch.
    LogIndex first;     // The oldest revision at which the watch could start.
    // The reason, for example that the requested changes are compacted.
    WatchEnd why = WatchEnd::compacted;
    Incarnation incarnation;  // The incarnation that the state belongs to.
    RAFTBUS_FIELDS(WatchEnded, watch, first, why, incarnation);
};

// The fields of an event that reaches many watches. Their messages refer to one copy of the fields,
// and so the etcd port also decodes them once.
struct SharedFields {
    SharedBytes pairs = {};    // As in WatchEvent. It is empty if the message shares nothing.
    std::uint32_t count = 0;   // The number of those pairs.
    std::uint32_t offset = 0;  // Their place among the message's other bytes.
    // Returns the msgpack map `body` with these fields in it.
    SharedBytes joined_with(const SharedBytes& body) const;
    RAFTBUS_FIELDS(SharedFields, pairs, count, offset);
};
// One message to a client that answers no single request.
struct StreamFrame {
    std::uint64_t stream = 0;  // the gateway's number of the client
    SharedBytes route;
    SharedBytes body;  // A msgpack map, without the shared fields.
    SharedFields shared = {};
    // Returns the message as a remote client receives it.
    SharedBytes whole() const { return shared.joined_with(body); }
    RAFTBUS_FIELDS(StreamFrame, stream, route, body, shared);
};
// gateway -> bus: Hands over watch events for sending to clients. Each client has a stream, whose
// frames keep their order. The bus answers with StreamsTaken.
struct StreamReplies {
    std::uint64_t burst = 0;          // A number that the reply repeats.
    std::vector<StreamFrame> frames;  // The frames to send. The frames of one stream are adjacent.
    RAFTBUS_FIELDS(StreamReplies, burst, frames);
};
// A stream of which not all frames could be sent.
struct StreamStop {
    std::uint64_t stream = 0;
    std::uint64_t taken = 0;  // frames that were sent
    bool gone = false;        // the client has left; false: it does not read what waits for it
    RAFTBUS_FIELDS(StreamStop, stream, taken, gone);
};
// bus -> gateway: Reports which frames of a StreamReplies were sent.
struct StreamsTaken {
    std::uint64_t burst = 0;          // The number of the request.
    std::vector<StreamStop> stopped;  // The streams that could not take all of their frames.
    RAFTBUS_FIELDS(StreamsTaken, burst, stopped);
};

}  // namespace raftbus
