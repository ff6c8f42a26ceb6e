// SPDX-License-Identifier: MPL-2.0
// value_reader: has large values read by another thread, and sends the answers that waited for
// them. Such an answer is settled when its query is taken: only its bytes come later.
//
// Owns: the fetches under way, and those answers. Sends: StateRead (gateway).
// Must not know: where values are.
#pragma once

#include <memory>
#include <string>

#include "actors/state_machine/jobs.hpp"
#include "actors/state_machine/state_condition.hpp"
#include "storage/values/large_values.hpp"

namespace raftbus {

class ValueReader {
public:
    // All references must outlive the reader.
    ValueReader(Context& context, StateJobs& jobs, LargeValues& values,
                const StateCondition& condition)
        : context_(context), jobs_(jobs), values_(values), condition_(condition) {}

    // Fetches the values that are wanted, if any. Then sends `reply`, if it has answers.
    void fetch(StateRead reply = {}, const Envelope& asked = {}) {
        start(state_job::kFetch, std::move(reply), asked);
    }
    // Fetches the values that a batch needs, which do not wait behind those of clients.
    void fetch_for_applier() { start(state_job::kFetchForApplier, {}, {}); }
    // The fetches under way are of a state that has been replaced: their damage is no news.
    void state_replaced() { ++replacements_; }
    // No more reads should be taken for now.
    bool full() const { return bytes_ >= kBytesMax; }

private:
    static constexpr std::uint64_t kBytesMax = 32 << 20;

    struct Job {
        std::shared_ptr<ValueFetch> fetch;
        std::string damage;
    };

    void start(JobId id, StateRead reply, const Envelope& asked);
    JobOutcome end_fetch(const Job& job, StateRead reply, const Envelope& asked, bool of_old_state);

    Context& context_;
    StateJobs& jobs_;
    LargeValues& values_;
    const StateCondition& condition_;
    std::uint64_t bytes_ = 0;         // The size of the values that are being fetched.
    std::uint64_t replacements_ = 0;  // How often the state has been replaced.
};

}  // namespace raftbus
