// SPDX-License-Identifier: MPL-2.0
// trace: what a node publishes about each message that its actors send and handle.
//
// Owns: the event and its msgpack form. On the wire an event is two frames: the topic, and a
// msgpack array of the fields below in their order. A listener subscribes to a prefix of the topic,
// or sends a query (observe/trace/format.md).
#pragma once

#include <string>

#include "base/result.hpp"
#include "messages/catalog.hpp"
#include "messages/mark_facts.hpp"

namespace raftbus {

enum class TraceKind : std::uint8_t {
    sent,     // `actor` sent the message to `other`
    handled,  // `actor` took the message, which came from `other`
    mark,     // something of the actor's own; `text` says what
};

struct TraceEvent {
    NodeId node;
    std::uint64_t sequence = 0;  // 1, 2, 3, ... per node and query; gaps were left out, or lost
    WallTime wall;               // when, by the node's wall clock
    std::int64_t steady_us = 0;  // when, by a clock that never jumps; comparable within a node only
    TraceKind kind = TraceKind::mark;
    ActorName actor = ActorName::bus;
    Address other;
    std::string type;         // the message's name; for marks "Mark"
    Term term;                // of the message; 0: it has none
    MessageId message;        // which message; for marks the one being handled
    MessageId cause;          // the message in whose handling it was sent
    RequestId request;        // the client request that it serves
    std::uint64_t bytes = 0;  // of the message's bodies
    // handled: from sending to the start of handling; between nodes as wrong as their clocks.
    std::int64_t took_us = 0;
    std::string text;  // one line, values and keys redacted (messages/text.hpp)
    // Released readers expect exactly the fields above. Only a query that asks for the facts
    // receives them, as further fields of the same array.
    MarkFacts facts = {};
    RAFTBUS_FIELDS(TraceEvent, node, sequence, wall, steady_us, kind, actor, other, type, term,
                   message, cause, request, bytes, took_us, text);
};

// TraceEvent::took_us of an event from the flight recorder.
inline constexpr std::int64_t kTookUnknown = INT64_MIN;

// What a listener wants of a node. It subscribes to answer_topic(), and then to query_topic().
struct TraceQuery {
    std::uint64_t id = 0;                    // drawn by the listener; not 0
    std::vector<std::string> actors, types;  // empty: all
    Term term;                               // 0: all
    RequestId request;                       // 0: all
    std::uint64_t rate = 0;                  // events a second; 0: no limit
    std::uint64_t past_us =
        0;  // 0: events as they happen; else only the recorded ones of that time
    // Not empty: no events are wanted, but the answer to this, in the texts of kTraceAnswer events.
    std::string question;
    bool with_keys = false;  // Marks carry TraceEvent::facts as additional fields.
    RAFTBUS_FIELDS(TraceQuery, id, actors, types, term, request, rate, past_us, question,
                   with_keys);
};
// The type of the event that a query gets when it has all events so far, and then once a second.
// Its text is empty, or says why the query gets less than it asked for.
inline constexpr std::string_view kTraceProgress = "Progress";
inline constexpr std::string_view kTraceAnswer = "Answer";

// The name of the mark that ends a request.
inline constexpr std::string_view kReplyMark = "Reply";
// The name of the mark that begins a request which is no operation of the native protocol.
inline constexpr std::string_view kOtherRequestMark = "Request";
// The name of the state machine's mark for a key that has expired. It belongs to no request.
inline constexpr std::string_view kExpiryMark = "Expire";

// Removes everything that can contain a key from a mark, and also the name of the sender's program.
// The mark's name, the sender's address and the outcome stay.
void hide_keys(std::string& text, MarkFacts& facts);
// Removes the name of the program, and its process ID.
RequestSender without_name(RequestSender sender);
// Returns words such as {"from 10.0.0.7:51324", "user=shop", "via etcd", "by worker.py[812]"}.
// Every line and every sentence about a client describes it with these words.
std::vector<std::string> words_of(const RequestSender& sender);

std::string query_topic(const TraceQuery& query);
std::string answer_topic(std::uint64_t query);
// Nullopt for any other topic.
std::optional<TraceQuery> query_in(std::string_view topic);

// "replicator.AppendEntries"
std::string topic_of(const TraceEvent& event);
std::string encode_trace(const TraceEvent& event);
Result<TraceEvent> decode_trace(std::string_view bytes);

// The message's `term` field; 0 if it has none.
Term term_of(const AnyMessage& message);
// The size of all its SharedBytes together.
std::uint64_t body_bytes(const AnyMessage& message);

}  // namespace raftbus
