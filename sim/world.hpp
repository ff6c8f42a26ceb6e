// SPDX-License-Identifier: MPL-2.0
// world: what a simulated node needs of its surroundings, and who may observe a run or tamper with
// it.
//
// Owns: interfaces only.
#pragma once

#include <memory>
#include <string_view>

#include "actors/context.hpp"
#include "base/random.hpp"
#include "messages/trace.hpp"
#include "node/recording/steps.hpp"
#include "sim/network/mail.hpp"
#include "storage/disk/disk.hpp"
#include "storage/kv/state.hpp"

namespace raftbus::sim {

class SimDisk;
class SimNode;

// Sees everything, changes nothing.
class Observer {
public:
    virtual ~Observer() = default;
    // True: actors trace, and on_trace() is called.
    virtual bool traces() const { return false; }
    virtual void on_trace(const TraceEvent&) {}
    // True: all actors are recorded, and on_recorded() gets their steps.
    virtual bool records() const { return false; }
    virtual void on_recorded(NodeId, recording::Part, std::string_view) {}
    // What an actor wrote to its node's log.
    virtual void on_log(Moment, Address, LogLevel, std::string_view) {}
    // What happened to the cluster: "n2 crashes".
    virtual void on_event(Moment, std::string_view) {}
};

// Sits between the actors and their world: so tests plant bugs without touching an actor.
class Tamper {
public:
    virtual ~Tamper() = default;
    // May change the message, or send others through the node's world. False: it is not sent.
    virtual bool on_send(SimNode&, Envelope&, AnyMessage&) { return true; }
    // False: it is not handed to the actor.
    virtual bool on_receive(SimNode&, Envelope&, AnyMessage&) { return true; }
    // Wraps the disk that storage gets. Null: leaves it as it is.
    virtual std::unique_ptr<Disk> wrap(NodeId, SimDisk&) { return nullptr; }
    // Wraps the state that the state machine gets.
    virtual std::unique_ptr<KvState> wrap(NodeId, std::unique_ptr<KvState> state) { return state; }
};

// How long things take inside a node. Everything is drawn evenly from [0, max].
struct Pace {
    Duration neighbour_max{20};  // a message from one actor of a node to another, > 0
    Duration burst_max{20};      // an actor's work on what has come in
    Duration timer_max{100};     // by how much a timer is late
    Duration job_max{2'000};     // a job in the background
    Duration read_stall_max{};   // of one background read in some dozens
    Duration work{0};            // 1,000 units of the state machine's work: no other actor of its
                                 // thread does anything meanwhile
};

// At most; of the next background read.
inline Duration read_takes(const Pace& pace, Random& random) {
    constexpr int kReadsPerJob = 16, kReadsPerStall = 48;
    const bool stalls = pace.read_stall_max > Duration(0) && random.below(kReadsPerStall) == 0;
    return stalls ? pace.read_stall_max : pace.job_max / kReadsPerJob;
}

class World {
public:
    virtual Schedule& schedule() = 0;
    virtual Mail& mail() = 0;
    virtual const Pace& pace() const = 0;
    virtual Observer* observer() = 0;
    virtual Tamper* tamper() = 0;
    // False: messages and timers wait until a test moves them.
    virtual bool runs_by_itself() const = 0;

    // A message leaves its actor, at `sent`.
    virtual void post(SimNode& from, const Envelope& envelope, const AnyMessage& message,
                      Moment sent) = 0;
    // An actor is about to take a message.
    virtual void delivered(SimNode& node, const Opened& letter) = 0;
    // An actor has finished a step: rules are checked.
    virtual void stepped(SimNode& node, ActorName actor) = 0;
    // Its log is open and nothing is under way.
    virtual void on_starting(SimNode& node) = 0;
    virtual void on_up(SimNode& node) = 0;
    // The process is gone.
    virtual void on_down(SimNode& node) = 0;

protected:
    ~World() = default;
};

}  // namespace raftbus::sim
