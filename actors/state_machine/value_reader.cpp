// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/value_reader.hpp"

#include <algorithm>

#include "actors/state_machine/packed_scans.hpp"
#include "base/check.hpp"

namespace raftbus {

void ValueReader::start(JobId id, StateRead reply, const Envelope& asked) {
    auto fetch = values_.begin_fetch();
    CHECK(fetch || reply.answers.empty(), "an answer waits only for values");
    if (!fetch) return;
    bytes_ += fetch->bytes();
    const auto job = std::make_shared<Job>();
    job->fetch = std::move(fetch);
    auto done = [this, job, reply = std::move(reply), asked, before = replacements_]() mutable {
        return end_fetch(*job, std::move(reply), asked, /*of_old_state=*/before != replacements_);
    };
    jobs_.run({
        .id = id,
        .token = StateToken::none(),
        .work = [job] { job->damage = damage_in([&] { job->fetch->run(); }); },
        .done = std::move(done),
    });
}

JobOutcome ValueReader::end_fetch(const Job& job, StateRead reply, const Envelope& asked,
                                  bool of_old_state) {
    bytes_ -= job.fetch->bytes();
    if (job.damage.empty())
        values_.end_fetch(*job.fetch);
    else
        std::ranges::fill(reply.answers, Answer(NoAnswer{job.damage}));
    pack_long_scans(reply);
    if (!reply.answers.empty()) context_.reply(asked, std::move(reply));
    // Damage in a state that is being replaced is found again if that state stays.
    const bool ignored = of_old_state || condition_.installing();
    return {.damage = ignored ? std::string() : job.damage,
            .unblocks = Unblocks::reads_and_applying};
}

}  // namespace raftbus
