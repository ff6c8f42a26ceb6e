// SPDX-License-Identifier: MPL-2.0
// history_writer: runs the writes of the history between flushes, and logs when it is cut short.
//
// Owns: the job. Must not know: what a write does.
#pragma once

#include "actors/state_machine/jobs.hpp"
#include "actors/state_machine/value_collector.hpp"
#include "storage/kv/history/history_damage.hpp"
#include "storage/kv/history/history_write.hpp"
#include "storage/kv/state.hpp"

namespace raftbus {

class HistoryWriter {
public:
    // All references must outlive the writer.
    HistoryWriter(Context& context, StateJobs& jobs, KvView& state, ValueCollector& collector)
        : context_(context), jobs_(jobs), state_(state), collector_(collector) {}

    // Starts a write if one is due and none is running. The state must be usable.
    void write_if_due();
    // Logs the damage for which history was given up since the last call, if any.
    void report_loss();
    const std::optional<HistoryDamaged>& last_loss() const { return loss_; }

private:
    struct Job {
        std::shared_ptr<HistoryWrite> write;
        std::string damage = {};
    };
    JobOutcome end_write();
    void warn_if_cut();

    Context& context_;
    StateJobs& jobs_;
    KvView& state_;
    ValueCollector& collector_;
    std::shared_ptr<Job> job_;
    HistoryCut warned_of_ = HistoryCut::none;  // The reason in the last warning.
    Moment warned_at_;
    std::optional<HistoryDamaged> loss_;  // The last report_loss() has logged it.
};

}  // namespace raftbus
