// SPDX-License-Identifier: MPL-2.0
// history_writer: runs the writes of the history between flushes, and logs when it is cut short.
//
// Owns: the job. Must not know: what a write does.
#pragma once

#include "actors/state_machine/ids.hpp"
#include "storage/kv/history/history_write.hpp"
#include "storage/kv/state.hpp"

namespace raftbus {

class HistoryWriter {
public:
    // The context and the state must outlive the writer.
    HistoryWriter(Context& context, KvView& state) : context_(context), state_(state) {}

    // Starts a write if one is due and none is running. The state must be usable.
    void write_if_due();
    bool idle() const { return !job_; }
    // Returns the damage that the job has found, or an empty string.
    [[nodiscard]] std::string on_job_done();

private:
    struct Job {
        std::shared_ptr<HistoryWrite> write;
        std::string damage = {};
    };
    void warn_if_cut();

    Context& context_;
    KvView& state_;
    std::shared_ptr<Job> job_;
    HistoryCut warned_of_ = HistoryCut::none;  // The reason in the last warning.
    Moment warned_at_;
};

}  // namespace raftbus
