// SPDX-License-Identifier: MPL-2.0
// history_reader: one thread that reads the history from the disk.
//
// Owns: the job, and what happens if a segment disappears meanwhile. Must not know: what is read.
#pragma once

#include <functional>
#include <utility>

#include "actors/context.hpp"
#include "storage/kv/state.hpp"

namespace raftbus {

class HistoryReader {
public:
    // The context and the state must outlive the reader.
    HistoryReader(Context& context, KvView& state, JobId id)
        : context_(context), state_(state), id_(id) {}

    // Returns true if a job may start.
    bool ready() const { return idle() && !paused_; }
    bool idle() const { return !outcome_; }
    // A paused reader is not ready, so that it becomes idle and the base can be replaced.
    void pause(bool paused) { paused_ = paused; }

    void start(std::function<void(SegmentSource&)> read) {
        CHECK(ready());
        outcome_ = std::make_shared<Outcome>();
        context_.read_in_background(
            id_, [outcome = outcome_, source = state_.segments(), read = std::move(read)] {
                try {
                    outcome->damage = damage_in([&] { read(*source); });
                } catch (const SegmentMissing& missing) {
                    outcome->missing = missing.segment;
                }
            });
    }
    // Returns the damage that the job has found, or an empty string. If a segment was missing, the
    // history now begins after it.
    [[nodiscard]] std::string on_job_done() {
        CHECK(outcome_, "a job that is done was begun");
        const std::shared_ptr<Outcome> outcome = std::exchange(outcome_, nullptr);
        if (outcome->missing) state_.history().segment_missing(*outcome->missing);
        return outcome->damage;
    }

private:
    struct Outcome {
        std::string damage;
        std::optional<std::uint64_t> missing;
    };

    Context& context_;
    KvView& state_;
    const JobId id_;
    std::shared_ptr<Outcome> outcome_;  // The job writes it; null if no job is running.
    bool paused_ = false;
};

}  // namespace raftbus
