// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/flusher.hpp"

#include <utility>

#include "messages/text.hpp"
#include "storage/machine/machine_state.hpp"

namespace raftbus {
namespace {

constexpr Duration kFlushRetryAfter = std::chrono::milliseconds(500);
// The delay bounds the number of flushes that constant deletions cause.
constexpr Duration kFlushDeletionsAfter = std::chrono::seconds(10);

}  // namespace

void Flusher::draw_limits() {
    constexpr std::uint64_t kPerMilleMax = 250;
    state_.lower_flush_limits(context_.random(kPerMilleMax + 1));
}

std::optional<StateJob> Flusher::prepare(bool may_begin) {
    if (may_begin && !deletions_.running() && state_.flush_frees_space())
        deletions_.start(kFlushDeletionsAfter);
    if (idle() && may_begin && begin()) phase_ = Preparing{jobs_.token()};
    if (!std::holds_alternative<Preparing>(phase_)) return {};
    auto job = state_.begin_flush_some(pacer_.work());
    if (!job) {
        pacer_.resume_later();
        return {};
    }
    save_machine();
    StateToken token = std::move(std::get<Preparing>(phase_).token);
    phase_ = Writing{context_.now()};
    const auto damage = std::make_shared<std::string>();
    auto done = [this, damage] {
        finish(condition_.damaged() || !damage->empty());
        return JobOutcome{.damage = *damage, .unblocks = Unblocks::applying};
    };
    return StateJob{
        .id = state_job::kFlush,
        .token = std::move(token),
        .work = [damage, job = std::move(job)] { *damage = damage_in(job); },
        .done = std::move(done),
    };
}

// Saving is a job of its own, so that applying continues while the image is written.
void Flusher::save_machine() {
    auto save = state_.machine().begin_save();
    if (!save) return;
    const auto done = [this] {
        state_.machine().end_save();
        return JobOutcome{.unblocks = Unblocks::applying};
    };
    jobs_.run({
        .id = state_job::kSaveMachine,
        .token = jobs_.token(),
        .work = std::move(save),
        .done = done,
    });
}

// Returns true if a flush is due. Requests are answered at once if everything is flushed already.
bool Flusher::begin() {
    const bool asked = !asks_.empty() || readers_.wants_flush();
    if (retry_.running() || (!asked && !state_.wants_flush())) return false;
    // A postponed flush writes what was applied back then, so a new backup needs the next flush.
    if (!postponed_) readers_.flushing(state_.digest(), state_.clock());
    if (asked && !postponed_ && state_.flushed() == state_.applied() &&
        !state_.machine().save_due()) {
        for (const std::uint64_t ask : std::exchange(asks_, {})) send_flushed(ask);
        readers_.flushed();
        return false;
    }
    deletions_.stop();
    asks_in_flush_.append_range(asks_);
    asks_.clear();
    return true;
}

// The flush of a damaged state is not reported.
void Flusher::finish(bool damaged) {
    CHECK(std::holds_alternative<Writing>(phase_), "a flush was begun");
    const Writing writing = std::get<Writing>(std::exchange(phase_, Idle()));
    const bool written = state_.end_flush();
    if (damaged) return;
    if (!written) return postpone();
    draw_limits();
    times_.add(context_.now() - writing.begun);
    if (std::exchange(postponed_, false))
        context_.log(LogLevel::info, "disk space for the state is available again");
    context_.log(LogLevel::debug, "the state is flushed up to " + to_text(state_.flushed()));
    readers_.flushed();
    collector_.look_again();
    if (asks_in_flush_.empty()) send_flushed(0);
    for (const std::uint64_t ask : std::exchange(asks_in_flush_, {})) send_flushed(ask);
    release_memory();
}

// While the disk is full, the applied entries stay in memory and the log is not compacted.
void Flusher::postpone() {
    retry_.start(kFlushRetryAfter);
    readers_.views.flush_failed();
    if (std::exchange(postponed_, true)) return;
    context_.log(LogLevel::error,
                 "cannot flush the state, because the disk is full or too many files are open "
                 "(ulimit -n): the changes stay in memory");
}

void Flusher::state_replaced() {
    postponed_ = false;
    readers_.backups.flush_lost();
    asks_.insert(asks_.begin(), asks_in_flush_.begin(), asks_in_flush_.end());
    asks_in_flush_.clear();
}

void Flusher::send_flushed(std::uint64_t ask) {
    context_.tell(ActorName::replicator, Flushed{state_.flushed().index, ask});
}

void Flusher::release_memory() {
    if (auto job = state_.leftovers())
        jobs_.run(
            {.id = state_job::kLeftovers, .token = StateToken::none(), .work = std::move(job)});
}

}  // namespace raftbus
