// SPDX-License-Identifier: MPL-2.0
// node: one member of a cluster in this process: its actors, its threads and its sockets.
//
// Several nodes may live in one process; nothing is shared between them.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "bus/bus.hpp"
#include "bus/config.hpp"
#include "bus/shared.hpp"
#include "bus/workers/worker.hpp"

namespace raftbus {

class Node {
public:
    // Binds all sockets and makes the actors, in the order of the layout. Nothing runs yet. The
    // error names the endpoint, the reason and what to do.
    static Result<std::unique_ptr<Node>> open(NodeConfig config, const ActorFactory& make);
    // Ends the threads at once if they still run; stop() and wait() are the orderly way.
    ~Node();

    // Starts the threads. To be called once.
    void start();
    // Begins the orderly stop: leadership is handed over, waiting clients are answered, within the
    // limits of the config. Safe in threads and in signal handlers.
    void stop() noexcept;
    // Blocks until the node has stopped, or has failed: then false. Its sockets are closed by then.
    bool wait();

    // What its workers did last, oldest first, one line for each event. From any thread.
    std::vector<std::string> recent() const;
    // Writes the last of those lines to the log. Likewise.
    void log_recent(std::size_t lines_max = SIZE_MAX) const;
    // No further message leaves any actor: the process is about to end. Safe in signal handlers.
    void silence() noexcept { shared_.failed = true; }

    // The same as events, as far as `keep` wants them.
    Recorded recorded(const FlightRecorder::Keep& keep) const {
        return recorded_by(shared_.recorders, keep);
    }

    // Has the first worker hand the questions at the trace port to `take`, which must not wait, and
    // returns false if it has no room. To be called before start(). One other thread may publish
    // answers through the result, which must not outlive the node.
    std::unique_ptr<TraceOutlet> take_questions(std::function<bool(const TraceQuery&)> take) {
        shared_.on_question = std::move(take);
        return std::make_unique<TracePush>(shared_.zmq);
    }
    // A fault, for demonstrations: bit N drops what node N sends. From any thread.
    void drop_messages_of(std::uint64_t peers) { shared_.deaf_to = peers; }
    std::uint64_t dropped_peers() const { return shared_.deaf_to; }

    // A port that passes requests to the node should be a strand of this pool.
    const std::shared_ptr<StrandPool>& pool() const { return shared_.config.pool; }

    const BusCounts& counts() const { return shared_.counters; }
    const NodeMeters& meters() const { return shared_.meters; }
    LoadMeter& load() { return shared_.load; }
    Journal& journal() { return shared_.journal; }
    const RecentMarks& marks() const { return shared_.marks; }
    const RecentMarks& failures() const { return shared_.failures; }
    const RecentMarks& expiries() const { return shared_.expiries; }
    // Blocks until the actors have reported; null if they do not in time. From any other thread.
    std::shared_ptr<const Vitals> vitals(Duration patience) {
        return shared_.vitals.ask(patience, [this] { network_worker().wake(); });
    }
    // See VitalsExchange::probe_until. From any thread.
    void probe_until(Moment end) { shared_.vitals.probe_until = end; }
    // The endpoints as bound. trace_endpoint() is empty if the node publishes no trace.
    const std::string& peer_endpoint() const { return bus_->peer_endpoint(); }
    const std::string& client_endpoint() const { return bus_->client_endpoint(); }
    const std::string& trace_endpoint() const { return bus_->trace_endpoint(); }

private:
    Node(NodeConfig config, std::uint64_t seed, std::uint64_t life);
    Status assemble(const ActorFactory& make);
    Worker& network_worker() { return *workers_.front(); }
    void on_woken();
    void fail(const WorkerFailure& failure);
    void end_workers() noexcept;

    // Destroyed from the bottom up: the actors with their workers, the context of all sockets last.
    NodeShared shared_;
    std::atomic<bool> stop_asked_{false};
    std::vector<std::unique_ptr<PeerOutlet>> peer_outlets_;
    std::vector<std::unique_ptr<TraceOutlet>> trace_outlets_;
    std::vector<std::unique_ptr<Worker>> workers_;
    Bus* bus_ = nullptr;  // served by the first worker
    bool joined_ = false;
};

}  // namespace raftbus
