// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/machine/machine_saver.hpp"

#include <utility>

namespace raftbus {
namespace {

constexpr Duration kAskToSaveEvery = 250ms;
constexpr Duration kUrgentSavePatience = 2s;
constexpr Duration kCatchUpAfterSaveMax = 5s;

}  // namespace

void MachineSaver::flush_with_save(std::uint64_t ask) {
    if (machine().has_journal())
        asks_.push_back(ask);
    else
        flusher_.request(ask);
}

void MachineSaver::stop(bool saves) {
    stopping_ = owes_stopped_ = true;
    if (!saves) return finish_stop();
    if (!machine().has_journal() && !machine().save_due()) return;
    context_.log(LogLevel::info, "saving the machine before the stop; a second signal skips that");
    begin_save();
}

void MachineSaver::finish_stop() {
    if (std::exchange(owes_stopped_, false)) context_.tell(ActorName::bus, Stopped{});
}

void MachineSaver::on(const AskToSaveReply& reply) {
    if (phase_ != Phase::waiting) return;
    since_ = context_.now();
    handed_over_ = handed_over_ || reply.hands_over;
    if (reply.granted) begin_save();
}

void MachineSaver::end_burst(bool caught_up) {
    measure_save();
    const Duration lasted = context_.now() - since_;
    // A full disk may postpone the flush for a long time, in which other nodes can save.
    const bool saved = !machine().saving() && (!machine().save_due() || flusher_.postponed());
    if (phase_ == Phase::saving && saved) enter(Phase::catching_up);
    if (phase_ == Phase::catching_up &&
        (caught_up || context_.now() - since_ >= kCatchUpAfterSaveMax))
        enter(Phase::idle);
    if (stopping_) {
        if (saved && flusher_.idle()) finish_stop();
    } else if (phase_ == Phase::waiting) {
        if (!asks_.empty() && lasted >= kUrgentSavePatience) begin_save();
    } else if (phase_ == Phase::idle) {
        const bool wanted = machine().wants_save() && !machine().saving() && !flusher_.postponed();
        if (asks_.empty() && !wanted) return;
        if (machine().defers_saves() && !machine().save_due())
            enter(Phase::waiting);
        else
            begin_save();
    }
}

void MachineSaver::end_burst_without_state() {
    save_began_.reset();
    for (const std::uint64_t ask : std::exchange(asks_, {})) flusher_.request(ask);
    if (phase_ != Phase::idle) enter(Phase::idle);
    finish_stop();
}

void MachineSaver::measure_save() {
    constexpr Duration kWorthALine = 1s;
    if (machine().saving() == save_began_.has_value()) return;
    if (!save_began_) {
        save_began_ = context_.now();
        return;
    }
    const Duration took = context_.now() - std::exchange(save_began_, std::nullopt).value();
    machine().set_last_save(took);
    context_.log(took >= kWorthALine ? LogLevel::info : LogLevel::debug,
                 "saved the machine (" + std::to_string(machine().counts().image_bytes) +
                     " bytes); applying paused for " + std::to_string(took / 1ms) + " ms");
}

void MachineSaver::enter(Phase phase) {
    phase_ = phase;
    since_ = context_.now();
    if (phase == Phase::idle) handed_over_ = false;
    if (phase != Phase::catching_up) tell_leader();
}

void MachineSaver::begin_save() {
    machine().save_soon();
    if (asks_.empty()) flusher_.request(0);
    for (const std::uint64_t ask : std::exchange(asks_, {})) flusher_.request(ask);
    pacer_.resume_later();  // The flusher has already had its turn in this burst.
    enter(Phase::saving);
}

void MachineSaver::tell_leader() {
    if (phase_ == Phase::idle)
        repeat_.stop();
    else
        repeat_.start(kAskToSaveEvery);
    if (!machine().defers_saves()) return;
    const SaveStage stage = phase_ == Phase::idle      ? SaveStage::done
                            : phase_ == Phase::waiting ? SaveStage::waiting
                                                       : SaveStage::saving;
    context_.tell(ActorName::replicator,
                  AskToSave{stage, !asks_.empty(), handed_over_, machine().counts().last_save});
}

}  // namespace raftbus
