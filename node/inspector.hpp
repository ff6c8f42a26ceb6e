// SPDX-License-Identifier: MPL-2.0
// inspector: the thread that talks about a node, so that its actors need not.
//
// Owns: the answers to questions at the trace port (observe/trace/format.md), the lines about
// slow requests, dumps of the recorders, and the settings that can change at run time. Must not
// know: any key or value. The gateway's recording holds them, so it goes to the data directory
// only.
#pragma once

#include <semaphore.h>

#include <deque>
#include <thread>

#include "actors/gateway/requests/request_tally.hpp"
#include "node/black_box.hpp"
#include "node/http/paths.hpp"
#include "node/instance.hpp"
#include "node/logger.hpp"
#include "node/value_recording.hpp"

namespace raftbus::node {

// Outlives the node, whose actors call it.
class Inspector {
public:
    Inspector(const Options& options, NodeSettings settings, ReadOptions reread, NodeLogger& log);
    Inspector(Inspector&&) = delete;
    ~Inspector() { sem_destroy(&work_); }

    // Works until the result is destroyed, which must happen before the node is.
    [[nodiscard]] std::jthread start(const Observed& observed);

    // Null if that part is not recorded. Call it once the data directory is locked. Throws Failure.
    recording::Tape* tape(recording::Part part);
    // For the gateway.
    void on_slow(const SlowRequest& request, const KeySummary& keys);
    // For the storage actor: syncs, and measures that.
    void sync(Log& log);
    const TimeMeter& syncs() const { return syncs_; }
    // Has the configuration read anew. Safe in signal handlers.
    void reload_soon() noexcept;
    // Has the recorders written to the log, and to dump.rbt in the data directory. Likewise.
    void dump_soon() noexcept;
    // Has them written to crash.rbt, and waits for that, two seconds at most. Likewise.
    void dump_crash() noexcept;

private:
    struct SlowLine {
        SlowRequest request;
        std::string keys;
        std::uint64_t omitted = 0;  // The number of slow requests since the previous line.
    };

    void log_slow(const Node& node, const SlowLine& line);
    bool on_question(const TraceQuery& query);
    void work(const Observed& observed, TraceOutlet& outlet);
    Value answer(const Observed& observed, const Value& question);
    void cause_faults(Node& node, const Value& faults);
    void reload();
    void dump(const Node& node, const std::string& name);
    recording::Tape* ring_of(recording::Part part);

    const NodeSettings settings_;  // as at the start
    Options options_;              // in force
    const ReadOptions reread_;
    NodeLogger& log_;
    TimeMeter syncs_;
    std::atomic<Duration> slow_from_, sync_delay_{Duration()};
    BlackBox raft_, storage_, gateway_;
    std::optional<ValueRecording> values_;
    Journal* journal_ = nullptr;  // from the start on
    std::atomic<bool> reload_{false}, dump_{false}, crashed_{false};
    Moment next_slow_line_;  // these two belong to the gateway's thread
    std::uint64_t slow_unsaid_ = 0;
    // The latest syncs that were all slow, and their total time. Only sync() uses them.
    std::int64_t slow_syncs_ = 0;
    Duration slow_syncs_took_{};
    sem_t work_{};
    std::mutex mutex_;  // of what follows
    std::deque<TraceQuery> questions_;
    std::optional<SlowLine> slow_;
};

}  // namespace raftbus::node
