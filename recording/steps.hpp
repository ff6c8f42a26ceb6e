// SPDX-License-Identifier: MPL-2.0
// steps: what a recording is made of (docs/replay.md): a picture of election and replicator, then
// each turn that one of them was given, each followed by what the actor did in it.
//
// Owns: the steps, and their msgpack form. Bodies are kept only as their sizes, so a recording
// holds no key and no value. Must not know: where the bytes are kept.
#pragma once

#include <string>
#include <variant>

#include "actors/context.hpp"
#include "messages/result.hpp"

namespace raftbus {
class Election;
class Replicator;
struct RaftOptions;
}  // namespace raftbus

namespace raftbus::recording {

// Both actors between two turns. A recording can be replayed from any of its pictures.
struct Picture {
    NodeId node;
    bool at_start = false;  // of the process: the steps before it are of an earlier one
    Moment now;
    WallTime wall;
    std::string options, election, replicator;  // see picture_of()
    RAFTBUS_STATE(node, at_start, now, wall, options, election, replicator);
};

// ---- turns

struct Started {};
struct TimerFired {
    TimerId timer = 0;
    RAFTBUS_STATE(timer);
};
struct Drained {
    Cause cause;
    RAFTBUS_STATE(cause);
};
struct Turn {
    ActorName actor = ActorName::election;
    Moment now;
    std::variant<Started, Delivery, TimerFired, Drained> given;
    RAFTBUS_STATE(actor, now, given);
};

// ---- what an actor does

struct Sent {
    Address to;
    Cause cause;
    AnyMessage message;
    RAFTBUS_STATE(to, cause, message);
};
struct TimerSet {
    TimerId timer = 0;
    std::optional<Duration> after;  // nullopt: it was cancelled
    RAFTBUS_STATE(timer, after);
};
// What the context has answered: a random number, the wall clock, a fact about a body.
struct Drawn {
    std::uint64_t number = 0;
    RAFTBUS_STATE(number);
};
struct Logged {
    LogLevel level = LogLevel::info;
    std::string text;
    RAFTBUS_STATE(level, text);
};

using Step = std::variant<Picture, Turn, Sent, TimerSet, Drawn, Logged>;

// Appends one msgpack value.
void append_step(std::string& to, const Step& step);
// The same for the two frequent steps, without a copy of the message.
void append_turn(std::string& to, Moment now, const Envelope& envelope, const AnyMessage& message);
void append_sent(std::string& to, Address receiver, const Cause& cause, const AnyMessage& message);

// The first step of `steps`, as bytes; empty if there is no whole one.
std::string_view first_step(std::string_view steps);
// True for a picture or a turn, false for what an actor does.
bool begins_a_turn(std::string_view step);
// Bodies come back as zeros. Safe for any bytes.
Result<Step> decode_step(std::string_view step);
// "<- n1.replicator Heartbeat term=7 …", "-> n2.storage Append …", "timer 1 in 300000us"
std::string to_text(const Step& step);

// ---- pictures

// `named`: structs are maps instead of arrays, for people to read; that cannot be restored.
std::string picture_of(const RaftOptions& options, bool named = false);
std::string picture_of(const Election& election, bool named = false);
std::string picture_of(const Replicator& replicator, bool named = false);
// Fills an object that was just constructed. Fails if its members are not those of the picture.
Status restore(RaftOptions& options, std::string_view picture);
Status restore(Election& election, std::string_view picture);
Status restore(Replicator& replicator, std::string_view picture);

}  // namespace raftbus::recording
