// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/jobs.hpp"

#include <utility>

#include "base/check.hpp"

namespace raftbus {

StateToken StateJobs::token() {
    ++tokens_;
    return StateToken(&tokens_);
}

void StateJobs::run(StateJob job) {
    running_.emplace(job.id, Running{std::move(job.token), std::move(job.done)});
    context_.run_in_background(job.id, state_job::kind_of(job.id), std::move(job.work));
}

JobOutcome StateJobs::finish(JobId id) {
    const auto oldest = running_.lower_bound(id);
    CHECK(oldest != running_.end() && oldest->first == id, "a job that is done was begun");
    const Running job = std::move(oldest->second);
    running_.erase(oldest);
    return job.done();
}

}  // namespace raftbus
