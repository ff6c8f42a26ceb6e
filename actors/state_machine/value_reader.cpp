// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/value_reader.hpp"

#include <algorithm>

#include "actors/state_machine/packed_scans.hpp"
#include "base/check.hpp"

namespace raftbus {

void ValueReader::fetch(StateRead reply, const Envelope& asked) {
    auto fetch = values_.begin_fetch();
    CHECK(fetch || reply.answers.empty(), "an answer waits only for values");
    if (!fetch) return;
    bytes_ += fetch->bytes();
    const auto job = std::make_shared<Job>();
    job->fetch = std::move(fetch);
    waiting_.push_back({job, std::move(reply), asked});
    jobs_.read({
        .id = state_job::kFetch,
        .token = StateToken::none(),
        .work = [job] { job->damage = damage_in([&] { job->fetch->run(); }); },
        .done = [this] { return end_fetch(); },
    });
}

JobOutcome ValueReader::end_fetch() {
    CHECK(!waiting_.empty(), "fetches end in the order in which they began");
    auto [job, reply, asked, of_old_state] = std::move(waiting_.front());
    waiting_.pop_front();
    bytes_ -= job->fetch->bytes();
    if (job->damage.empty())
        values_.end_fetch(*job->fetch);
    else
        std::ranges::fill(reply.answers, Answer(NoAnswer{job->damage}));
    pack_long_scans(reply);
    if (!reply.answers.empty()) context_.reply(asked, std::move(reply));
    // Damage in a state that is being replaced is found again if that state stays.
    const bool ignored = of_old_state || condition_.installing();
    return {.damage = ignored ? std::string() : job->damage,
            .unblocks = Unblocks::reads_and_applying};
}

void ValueReader::state_replaced() {
    for (Waiting& waiting : waiting_) waiting.of_old_state = true;
}

}  // namespace raftbus
