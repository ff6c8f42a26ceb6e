// SPDX-License-Identifier: MPL-2.0
// shared: what all workers of one node use together. Everything in it is either constant once the
// node runs, or thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <vector>
#include <zmq.hpp>

#include "base/os/clock.hpp"
#include "base/os/memory_limit.hpp"
#include "base/os/thread_limit.hpp"
#include "bus/config.hpp"
#include "bus/flight_recorder.hpp"
#include "bus/metrics/journal.hpp"
#include "bus/metrics/load_meter.hpp"
#include "bus/metrics/meters.hpp"
#include "bus/metrics/vitals.hpp"
#include "bus/node_log.hpp"
#include "bus/peers/dialer.hpp"
#include "bus/recent_marks.hpp"
#include "bus/trace_outlet.hpp"
#include "bus/workers/job_runner.hpp"
#include "bus/workers/mailbox.hpp"

namespace raftbus {

// What the bus has sent, received and dropped since the node started. Only the first worker adds.
struct BusCounts {
    CountMeter peer_sent;         // messages to peers
    CountMeter peer_unsent;       // no connection, or its queue was full
    CountMeter peer_received;     // messages taken from peers
    CountMeter peer_refused;      // from senders that are refused
    CountMeter peer_malformed;    // that no raftbus node would send
    CountMeter client_received;   // messages of clients
    CountMeter client_malformed;  // among them those without one body after an empty frame
    CountMeter client_unsent;     // replies to clients that are gone or do not read
};

// An exception that escaped from an actor, or from the bus itself.
struct WorkerFailure {
    ActorName actor = ActorName::bus;
    std::string state;  // Actor::describe()
    std::string what;
};

struct NodeShared {
    using Fail = std::function<void(const WorkerFailure&)>;

    NodeShared(NodeConfig config_, std::uint64_t seed_, std::uint64_t life_, Fail fail_)
        : config(std::move(config_)),
          seed(seed_),
          life(life_),
          log(config.id, config.logger),
          fail(std::move(fail_)),
          jobs(finished_jobs, job_failed()) {
        for (const WorkerSpec& worker : config.layout) actors.append_range(worker.actors);
        actors.push_back(ActorName::bus);
        // Each link takes three sockets, and a log of an older release may name more members than
        // are allowed today. libzmq's default is 1,023.
        constexpr int kSocketsMax = 16'384;
        zmq_ctx_set(zmq.handle(), ZMQ_MAX_SOCKETS, kSocketsMax);
        const std::vector<int>& cpus = config.threads.cpus;  // libzmq's thread comes after ours
        if (!cpus.empty())
            zmq_ctx_set(zmq.handle(), ZMQ_THREAD_AFFINITY_CPU_ADD,
                        cpus[config.layout.size() % cpus.size()]);
    }

    Address address(ActorName actor) const { return {config.id, actor}; }

    JobRunner::Failed job_failed() {
        return [this](ActorName actor, const std::exception& error) {
            fail({actor, "background job", explain(error)});
        };
    }

    const NodeConfig config;
    RelayLanes* const relay = config.dialer ? config.dialer->lanes() : nullptr;
    const std::uint64_t seed;
    const std::uint64_t life;
    std::vector<ActorName> actors;                 // all of this node's, the bus included
    std::vector<const FlightRecorder*> recorders;  // of all workers
    Mailboxes mailboxes{};
    const NodeLog log;
    TraceSwitch tracing;
    // Each kind of mark has its own budget, so that a flood of one kind displaces no other.
    RecentMarks marks, failures, expiries;
    BusCounts counters;
    NodeMeters meters;
    Journal journal;
    LoadMeter load{steady_now()};
    VitalsExchange vitals;
    std::function<bool(const TraceQuery&)> on_question;  // see Node::take_questions()
    std::atomic<std::uint64_t> deaf_to{0};               // see Node::drop_messages_of()
    std::atomic<bool> failed{false};  // once set, no message of any actor leaves the process
    const Fail fail;
    zmq::context_t zmq = make_zmq_context();
    JobOutbox finished_jobs{zmq};
    JobRunner jobs;
};

}  // namespace raftbus
