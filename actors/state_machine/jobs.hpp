// SPDX-License-Identifier: MPL-2.0
// jobs: the background jobs of the state machine. A part starts a job together with the handler for
// its end, so the actor needs no list of jobs.
//
// Owns: the handlers and the tokens of the running jobs. Must not know: what a job does.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "actors/state_machine/ids.hpp"

namespace raftbus {

// No snapshot replaces the state while a token exists. Only the actor's thread may own a token.
class StateToken {
public:
    // For a job that remains correct if the state is replaced before the job's handler runs.
    static StateToken none() { return StateToken(nullptr); }

private:
    friend class StateJobs;
    struct Release {
        void operator()(std::size_t* count) const { --*count; }
    };

    explicit StateToken(std::size_t* count) : count_(count) {}

    std::unique_ptr<std::size_t, Release> count_;
};

// The work that may have waited for a job.
enum class Unblocks : std::uint8_t { nothing, applying, reads_and_applying };

// What the end of a job means for the other parts.
struct JobOutcome {
    std::string damage = {};  // The damage that the job has found in the state, if any.
    Unblocks unblocks = Unblocks::nothing;
};

struct StateJob {
    JobId id;
    StateToken token;  // It is released when `done` has returned.
    // Another thread calls this function, which must not use the actor or its parts.
    JobWork work;
    // The actor's thread calls this function afterwards.
    std::function<JobOutcome()> done = [] { return JobOutcome(); };
};

// Invariant: jobs with the same id end in the order in which they began.
class StateJobs {
public:
    // This object must outlive its tokens.
    explicit StateJobs(Context& context) : context_(context) {}
    StateJobs(const StateJobs&) = delete;
    StateJobs& operator=(const StateJobs&) = delete;

    StateToken token();
    bool state_in_use() const { return tokens_ > 0; }

    // state_job::kind_of() decides which thread runs the job.
    void run(StateJob job);
    // Calls the handler of the oldest job with that id.
    [[nodiscard]] JobOutcome finish(JobId id);

private:
    struct Running {
        StateToken token;
        std::function<JobOutcome()> done;
    };

    Context& context_;
    std::size_t tokens_ = 0;
    std::multimap<JobId, Running> running_;  // Each part bounds the number of its own jobs.
};

}  // namespace raftbus
