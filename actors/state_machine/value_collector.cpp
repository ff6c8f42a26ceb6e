// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/value_collector.hpp"

#include <utility>

#include "base/check.hpp"

namespace raftbus {
namespace {

constexpr Duration kCollectorTick = std::chrono::seconds(1);

}  // namespace

void ValueCollector::go_on(bool may_copy) {
    if (!values_.in_use()) return;
    if (!tick_.running()) tick_.start(kCollectorTick);
    if (pause_.running() && paused_at_rate_ != values_.collect_setting()) pause_after_round();
    if (sweep_due_ && !sweeping_) sweep();
    if (copy_due_ && may_copy && !round_ && !pause_.running()) begin_round();
}

void ValueCollector::tick() {
    values_.tick();
    look_again();
}

void ValueCollector::sweep() {
    sweep_due_ = false;
    sweeping_ = values_.files()->unpinned_bytes() > 0;
    if (!sweeping_) return;
    const auto done = [this] {
        sweeping_ = false;
        return JobOutcome();
    };
    jobs_.run({
        .id = state_job::kSweep,
        .token = StateToken::none(),
        .work = [files = values_.files()] { files->sweep(); },
        .done = done,
    });
}

void ValueCollector::begin_round() {
    auto collection = values_.begin_collection();
    copy_due_ = collection != nullptr;
    if (!collection) return;
    round_began_ = context_.now();
    round_bytes_ = collection->bytes();
    pause_after_round();
    round_ = std::make_shared<Round>(Round{std::move(collection), {}});
    auto work = [round = round_] { round->damage = damage_in([&] { round->collection->copy(); }); };
    jobs_.run({
        .id = state_job::kCollect,
        .token = jobs_.token(),
        .work = std::move(work),
        .done = [this] { return end_round(); },
    });
}

void ValueCollector::pause_after_round() {
    paused_at_rate_ = values_.collect_setting();
    const Duration pause(round_bytes_ * Duration::period::den / values_.collect_rate());
    pause_.start(std::max(round_began_ + pause - context_.now(), Duration(0)));
}

JobOutcome ValueCollector::end_round() {
    CHECK(round_, "a round was begun");
    const auto round = std::exchange(round_, nullptr);
    const bool copied = values_.end_collection(*round->collection);
    if (!copied) pause_.start(kCollectorTick);
    if (!round->damage.empty()) return on_damaged_value(round->damage);
    if (std::exchange(room_, copied) == copied) return {};
    if (copied)
        context_.log(LogLevel::info, "disk space for garbage collection is available again");
    else
        context_.log(LogLevel::error,
                     "no disk space for garbage collection: free a few megabytes, so that this "
                     "node can free more");
    return {};
}

// A node without peers cannot get another state, so it serves until a client reads that value.
JobOutcome ValueCollector::on_damaged_value(const std::string& damage) {
    const auto configuration = decode_configuration(state_.configuration().body.view());
    if (configuration && configuration->members.size() > 1) return {.damage = damage};
    context_.log(LogLevel::error, damage +
                                      ". No other node has a copy: find its key with raftbus scan "
                                      "--keys-only -o json, and set it again or delete it");
    return {};
}

}  // namespace raftbus
