// SPDX-License-Identifier: MPL-2.0
// worker: a strand and the actors that it serves.
//
// Owns: their mailboxes and timers, the order in which sources are served, and the moment at which
// an actor hears that it is drained. Must not know: what the messages mean.
//
// A round visits every source that may have something, the most urgent first, takes at most a burst
// from each, and after each mailbox calls on_drained() if its actor was given anything. A round is
// one turn of the strand, which is idle only when a round has left nothing.
#pragma once

#include <array>
#include <atomic>
#include <memory>

#include "base/os/strand.hpp"
#include "base/os/wakeup.hpp"
#include "bus/workers/poller.hpp"
#include "bus/workers/system_context.hpp"
#include "bus/workers/turn_gauge.hpp"

namespace raftbus {

// The order in which sources are served, the lowest first. Mailboxes have rank_of(actor).
enum class Rank : int { control = 0, peers = 10, clients = 27, rest = 40 };
constexpr int rank_of(ActorName actor) {
    return 20 + 2 * static_cast<int>(actor);
}
// Messages of peers are handled before the receiver's mailbox is visited, and so are those of
// clients: then an actor is drained after both.
static_assert(static_cast<int>(Rank::peers) < rank_of(ActorName::election));
static_assert(static_cast<int>(Rank::clients) < rank_of(ActorName::gateway) &&
              static_cast<int>(Rank::clients) > rank_of(ActorName::state_machine));

class Worker final : public LocalActors {
public:
    static constexpr std::size_t kBurst = 64;

    Worker(NodeShared& shared, std::size_t index, const WorkerSpec& spec);
    ~Worker() override;

    // ---- before start
    // Makes the mailbox and the context of an actor; adopt() then adds the actor.
    Context& prepare(ActorName actor);
    void adopt(ActorName actor, std::unique_ptr<Actor> object);
    // Sockets of the bus itself; their messages count as the work of the actor `bus`.
    void add(EventSource& source, Rank rank);
    // Makes the worker's router, once the mailboxes of all workers are bound.
    void open_post();
    Router& post() { return *post_; }
    void set_trace(TraceOutlet& trace) { trace_ = &trace; }

    // ---- from any thread
    void start();
    // Ends the worker after the message that it is handling.
    void end() noexcept;
    void join();
    // Calls woken() in one of the worker's turns. Safe in signal handlers.
    void wake() noexcept { wakeup_.wake(); }
    void on_wake(std::function<void()> woken) { woken_ = std::move(woken); }
    const FlightRecorder& recorder() const { return recorder_; }
    const std::shared_ptr<Strand>& strand() const { return strand_; }

    // ---- in the worker's own turns
    bool serves(ActorName actor) const override { return slot(actor) != nullptr; }
    bool deliver(const Envelope& envelope, const AnyMessage& message) override;
    // Calls `chore` as the bus's work, at the end of the first turn after each `interval`. Unlike a
    // timer, it never wakes the worker: the heartbeat timer of the replicator does that anyway.
    void repeat_while_awake(Duration interval, std::function<void()> chore) {
        chore_ = {std::move(chore), interval, Moment()};
    }
    Poller& sources() { return sources_; }
    const Turn& longest_turn() const { return gauge_.longest(); }

private:
    struct Slot;
    struct Chore {
        std::function<void()> run;
        Duration interval{};
        Moment due = Moment::max();
    };
    const std::unique_ptr<Slot>& slot(ActorName actor) const {
        return slots_[static_cast<std::size_t>(actor)];
    }
    Slot& served(ActorName actor);

    std::optional<Moment> turn(Strand::Cause cause);
    void start_actors();
    void round();
    void fire_timers(Moment now);
    void visit(Poller::Entry& entry);
    void deliver_mail(const Delivery& mail);
    void job_done(ActorName actor, JobId id);
    void begin_bus_event();
    std::optional<Moment> next_turn();
    bool something_before(Moment end);
    void fail(const std::exception& error);

    NodeShared& shared_;
    const std::size_t index_;
    const std::string name_;
    const std::shared_ptr<Strand> strand_;
    Timers timers_;
    FlightRecorder recorder_;
    TurnGauge gauge_;
    TraceOutlet* trace_ = nullptr;
    std::unique_ptr<Router> post_;
    std::array<std::unique_ptr<Slot>, kActorCount> slots_;
    Slot* handling_ = nullptr;  // whose code runs; stays after an exception, for the report
    std::function<void()> woken_;
    Chore chore_;
    Wakeup wakeup_;
    JobInbox jobs_;
    Poller sources_;
    bool started_ = false;  // The actors' start() has run.
    std::atomic<bool> ending_{false};
};

}  // namespace raftbus
