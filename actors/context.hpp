// SPDX-License-Identifier: MPL-2.0
// context: everything outside an actor that it can reach.
//
// Owns: the interface. Implemented by bus/ (ZeroMQ and real time), by sim/ (virtual time) and by
// the tests' fake. An actor has no access to sockets, clocks, threads, files or globals.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "messages/catalog.hpp"
#include "messages/incident.hpp"
#include "messages/load_sample.hpp"
#include "messages/mark_facts.hpp"
#include "messages/protocol/client_name.hpp"

namespace raftbus {

using namespace std::chrono_literals;

using TimerId = std::uint32_t;  // chosen by each actor for itself
using JobId = std::uint32_t;
using JobWork = std::move_only_function<void()>;

// The kind of a job decides which other jobs it can wait behind.
enum class JobKind : std::uint8_t {
    // Applying may wait for the job. These jobs of one actor share a thread, and run in order.
    ordered,
    // A client or applying waits for this short read. It waits only for jobs with its own id.
    read,
    // The job may take any time, because applying never waits for it. It too waits only for jobs
    // with its own id.
    optional,
};
inline constexpr JobId kOwnThreadJobsEnd = 40;  // Only an ordered job may have this id or a higher.

enum class LogLevel : std::uint8_t { debug, info, warning, error };

class Context {
public:
    virtual ~Context() = default;

    // This actor's address.
    virtual Address self() const = 0;

    // Sends to an actor of this node or of another one. Never blocks. Messages from one sender to
    // one receiver arrive in order; no other order is guaranteed. A message to another node may be
    // lost, and arrives at most once.
    void send(Address to, AnyMessage message) { post(to, std::move(message), cause()); }
    void send(Address to, AnyMessage message, const Cause& cause) {
        post(to, std::move(message), cause);
    }
    // Sends to another actor of this node.
    void tell(ActorName actor, AnyMessage message) {
        post({self().node, actor}, std::move(message), cause());
    }
    void tell(ActorName actor, AnyMessage message, const Cause& cause) {
        post({self().node, actor}, std::move(message), cause);
    }
    // Answers the sender of a message, now or later.
    void reply(const Envelope& asked, AnyMessage message) {
        post(asked.from, std::move(message), asked.as_cause());
    }

    // The cause of a message, unless its sender names another one: the message that is being
    // handled. In on_drained it is the last one that was handled, and names no client request: what
    // is sent there may serve many.
    virtual Cause cause() const = 0;
    // The same, for one client request.
    Cause cause_for(RequestId request) const { return {cause().message, request}; }

    // Calls on_timer(id) once, `after` from now (>= 0). Replaces an earlier setting of this timer.
    virtual void set_timer(TimerId id, Duration after) = 0;
    virtual void cancel_timer(TimerId id) = 0;

    // Never goes back, and stays the same during one call of a handler.
    virtual Moment now() const = 0;
    // The node's idea of the time of day; may jump.
    virtual WallTime wall_time() const = 0;
    // Uniform in [0, bound); bound >= 1. From the node's one seeded generator.
    virtual std::uint64_t random(std::uint64_t bound) = 0;
    // Returns `fact`, which the actor has found by reading a body. Recordings keep no bodies, so a
    // replay returns what was found when it was recorded.
    virtual bool found(bool fact) { return fact; }

    // Runs `work` on another thread, then calls on_job_done(id). For work on data that nobody
    // changes meanwhile. Jobs with the same id have the same kind, and run one after the other.
    virtual void run_in_background(JobId id, JobKind kind, JobWork work) = 0;
    // Lets other threads handle what this actor has sent. Call it before waiting for the disk,
    // because the receivers may otherwise wait for the end of this actor's turn.
    virtual void pass_on_messages() {}

    // One line for the operator. `text` is "what happened: why", without values of keys.
    virtual void log(LogLevel level, std::string_view text) = 0;
    // Keeps the incident in the node's journal, for `raftbus trace why`. `text` as for the log.
    virtual void note(const Incident&, std::string_view /* text */) {}
    // Both at once.
    void report(LogLevel level, const Incident& incident, std::string_view text) {
        log(level, text);
        note(incident, text);
    }

    // Adds a sample to the node's statistics of the busiest prefixes and clients.
    virtual void add_load(const LoadSample&) {}
    // Tells those statistics who has taken, renewed or released a lock.
    virtual void add_lock_write(const LockWrite&) {}

    // True while somebody listens to the trace; otherwise there is no need for marks.
    virtual bool traced() const = 0;
    // True while the node keeps the marks of failures, which it does even if it is too busy for
    // other marks.
    virtual bool traces_failures() const { return traced(); }
    // Adds an event of this actor to the trace, under `request`: "Set colour (3 B)".
    virtual void mark(RequestId request, std::string_view text, const MarkFacts& facts) = 0;
    // The client has this name from now on.
    virtual void name_client(std::string_view /* route */, const client::ClientName&) {}
    // Returns the protocol, address and name of a client. Only marks and notes may depend on them.
    virtual RequestSender sender_of(std::string_view /* route */) const { return {}; }

protected:
    virtual void post(Address to, AnyMessage&& message, const Cause& cause) = 0;
};

}  // namespace raftbus
