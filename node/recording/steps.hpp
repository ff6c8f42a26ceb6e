// SPDX-License-Identifier: MPL-2.0
// steps: what a recording is made of (docs/operations/replay.md): a picture of its actors, or the
// making of one; then each turn that they were given, each followed by what the actor
// did in it.
//
// Owns: the steps, and their msgpack form. Must not know: where the bytes are kept.
#pragma once

#include <array>
#include <string>
#include <variant>

#include "actors/context.hpp"
#include "base/result.hpp"
#include "node/recording/splices.hpp"

namespace raftbus {
class Election;
class Replicator;
struct RaftOptions;
}  // namespace raftbus

namespace raftbus::recording {

// A node has up to four recordings, one for each part. Those of state machine and gateway hold
// keys and values; the other two have only the sizes of bodies.
enum class Part : std::uint8_t { raft, storage, state_machine, gateway };
inline constexpr std::array kParts{Part::raft, Part::storage, Part::state_machine, Part::gateway};
Part part_of(ActorName actor);
inline bool holds_values(Part part) {
    return part == Part::state_machine || part == Part::gateway;
}
// "raft", or the name of its actor.
std::string_view name_of_part(Part part);

// Election and replicator between two turns. A replay can begin at any picture.
struct Picture {
    NodeId node;
    bool at_start = false;  // of the process: the steps before it are of an earlier one
    Moment now;
    WallTime wall;
    std::string options, election, replicator;  // see picture_of()
    RAFTBUS_STATE(node, at_start, now, wall, options, election, replicator);
};

// The same of storage or gateway.
struct DataPicture {
    Address actor;
    bool after_a_rest = false;  // turns before it are missing
    Moment now;
    WallTime wall;
    std::string options, members;  // see Made, and data/pictures.hpp
    RAFTBUS_STATE(actor, after_a_rest, now, wall, options, members);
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
// The first turn of a data actor: its constructor runs.
struct Made {
    NodeId node;
    WallTime wall;
    std::string options;  // see data/forms.hpp
    RAFTBUS_STATE(node, wall, options);
};
// What the job has asked on its thread comes first in this turn, and a replay runs the job here.
struct JobDone {
    JobId job = 0;
    RAFTBUS_STATE(job);
};
struct Turn {
    ActorName actor = ActorName::election;
    Moment now;
    std::variant<Started, Delivery, TimerFired, Drained, Made, JobDone> given;
    RAFTBUS_STATE(actor, now, given);
};

// ---- what an actor does

struct Sent {
    Address to;
    Cause cause;
    AnyMessage message;
    RAFTBUS_STATE(to, cause, message);
};
// In place of a Sent that is long. A replay makes the message again.
struct Hashed {
    Address to;
    MessageType type = 0;
    std::uint64_t bytes = 0;  // of that step
    std::uint32_t crc = 0;    // its CRC32C
    RAFTBUS_STATE(to, type, bytes, crc);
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
// A call that reached the disk, or something that other threads change, and how it ended.
struct Asked {
    enum Ending : std::uint8_t { returned, state_damaged, disk_failed, history_damaged };
    std::string call;             // "base.find"
    std::uint32_t arguments = 0;  // their CRC32C
    Ending ending = returned;
    // The result as msgpack, or the text of the exception. With `history_damaged`, the number of
    // the segment and a space precede that text.
    SharedBytes answer;
    RAFTBUS_STATE(call, arguments, ending, answer);
};

using Step = std::variant<Picture, Turn, Sent, TimerSet, Drawn, Logged, Asked, DataPicture, Hashed>;

// A step as one msgpack value. It is written over `memory`, which a caller may use again and again.
struct StepBytes {
    std::string_view bytes;
    std::size_t long_bodies = 0;  // how many of those bytes belong to long bodies
};
StepBytes write_step(std::string& memory, const Step& step);
// The same for the frequent steps, without a copy of the message. Whether bodies are kept
// follows from the actor. With `splices`, the long bodies are listed there instead of being copied.
StepBytes write_turn(std::string& memory, Moment now, const Envelope& envelope,
                     const AnyMessage& message, Splices* splices = nullptr);
StepBytes write_sent(std::string& memory, ActorName sender, Address receiver, const Cause& cause,
                     const AnyMessage& message, Splices* splices = nullptr);
StepBytes write_drained(std::string& memory, ActorName actor, Moment now, const Cause& cause);
// The same in memory of its own.
std::string bytes_of(const Step& step);
inline constexpr std::size_t kStepMemoryMax = 1 << 20;  // more is not worth keeping

// The first step of `steps`, as bytes; empty if there is no whole one.
std::string_view first_step(std::string_view steps);
// True for a picture or a turn, false for what an actor does.
bool begins_a_turn(std::string_view step);
bool is_hashed(std::string_view step);
// Bodies that were not kept come back as zeros. Safe for any bytes.
Result<Step> decode_step(std::string_view step);
// "<- n1.replicator Heartbeat term=7 …", "-> n2.storage Append …", "timer 1 in 300000us"
std::string to_text(const Step& step);
// The bodies of its message, or the answer that it got.
std::vector<SharedBytes> bodies_in(const Step& step);

// ---- pictures

// `named`: structs are maps instead of arrays, for people to read; that cannot be restored.
std::string picture_of(const RaftOptions& options);
std::string picture_of(const Election& election, bool named = false);
std::string picture_of(const Replicator& replicator, bool named = false);
// Fills an object that was just constructed. Fails if its members are not those of the picture.
Status restore(RaftOptions& options, std::string_view picture);
Status restore(Election& election, std::string_view picture);
Status restore(Replicator& replicator, std::string_view picture);

}  // namespace raftbus::recording
