// SPDX-License-Identifier: MPL-2.0
// system_context: an actor's Context on a real machine.
//
// Owns: the envelope's number, cause and request; the actor's random numbers; what goes into the
// flight recorder and the trace. Only the actor's worker uses it.
#pragma once

#include <memory>

#include "actors/context.hpp"
#include "base/random.hpp"
#include "bus/flight_recorder.hpp"
#include "bus/shared.hpp"
#include "bus/workers/router.hpp"
#include "bus/workers/timers.hpp"

namespace raftbus {

// The parts of a worker that its actors' contexts use.
struct WorkerParts {
    std::size_t index;  // of the worker
    Timers& timers;
    FlightRecorder& recorder;
    const std::unique_ptr<Router>& post;  // made before the worker starts
    TraceOutlet* const& trace;            // null: the node has no trace port
};

class SystemContext final : public Context {
public:
    SystemContext(NodeShared& shared, WorkerParts parts, ActorName actor);

    // ---- for the worker: what is about to be handled
    void begin_message(const Envelope& envelope, const AnyMessage& message);
    void begin_timer(TimerId id);
    void begin_job(JobId id);
    // Something that no message caused: a start, a connection, a client's frame.
    void begin_event();
    // For on_drained(): the cause is still the last message, but no single request.
    void begin_drained();

    // ---- Context
    Address self() const override { return self_; }
    Cause cause() const override { return cause_; }
    void set_timer(TimerId id, Duration after) override;
    void cancel_timer(TimerId id) override;
    Moment now() const override { return now_; }
    WallTime wall_time() const override;
    std::uint64_t random(std::uint64_t bound) override { return random_.below(bound); }
    void run_in_background(JobId id, JobKind kind, JobWork work) override;
    void pass_on_messages() override;
    void log(LogLevel level, std::string_view text) override;
    void note(const Incident& incident, std::string_view text) override {
        shared_.journal.add(now_, incident, text);
    }
    void add_load(const LoadSample& sample) override { shared_.load.add(sample, now_); }
    void add_lock_write(const LockWrite& write) override {
        shared_.load.add_lock_write(write, now_);
    }
    void name_client(std::string_view route, const client::ClientName& name) override {
        shared_.load.native_sockets().name(route, name);
    }
    bool traced() const override {
        return shared_.tracing.taps_of(self_.actor, kMarkType) != 0 || keeps(marks_);
    }
    bool traces_failures() const override { return traced() || keeps(failures_); }
    RequestSender sender_of(std::string_view route) const override {
        return shared_.load.sender_of(route);
    }
    void mark(RequestId request, std::string_view text, const MarkFacts& facts) override;

protected:
    void post(Address to, AnyMessage&& message, const Cause& cause) override;

private:
    bool keeps(const RecentMarks* marks) const {
        return marks != nullptr && parts_.trace != nullptr && marks->wants(now_);
    }
    TraceEvent new_event(TraceKind kind, std::uint64_t sequence) const;
    void trace_message(TraceKind kind, const Envelope& envelope, const AnyMessage& message);

    NodeShared& shared_;
    const WorkerParts parts_;
    const Address self_;
    // The node keeps this actor's marks here; null if it keeps none.
    RecentMarks* marks_ = nullptr;
    RecentMarks* failures_ = nullptr;
    Random random_;
    std::uint64_t sent_ = 0;  // messages that the actor has sent
    Moment now_;
    Cause cause_;  // what is being handled, or was handled last
};

}  // namespace raftbus
