// SPDX-License-Identifier: MPL-2.0
// state_machine_snapshots: the part of the state machine that deals with the state as a whole:
// flushes it, hands out snapshots of it, and replaces it with another node's.
#include <utility>

#include "actors/state_machine/state_machine.hpp"
#include "messages/check.hpp"
#include "storage/disk/disk.hpp"

namespace raftbus {
namespace {

constexpr Duration kFlushAgainAfter = 500ms;

}  // namespace

// ---- flushes

void StateMachine::on(const FlushState& flush, const Envelope&) {
    if (damage_ && !flush.ask) return;
    if (!flush.ask) {
        values_.need_room();
        snapshots_.close_if_idle();
    }
    flush_asks_.push_back(flush.ask);
}

void StateMachine::maybe_flush() {
    if (in<PreparingFlush>()) return prepare_flush();
    if (!in<Idle>() || install_due_ || flush_again_.running() || mid_batch_ || damage_) return;
    const bool asked = !flush_asks_.empty() || backups_.wants_flush();
    if (!asked && !state_.wants_flush()) return;
    // A flush that was put off writes what was applied back then: a new backup needs the next one.
    if (!flush_put_off_) backups_.flushing(state_.digest(), state_.clock());
    if (asked && !flush_put_off_ && state_.flushed() == state_.applied()) {
        for (const std::uint64_t ask : std::exchange(flush_asks_, {})) tell_flushed(ask);
        return backups_.flushed();
    }
    asks_in_flush_.insert(asks_in_flush_.end(), flush_asks_.begin(), flush_asks_.end());
    flush_asks_.clear();
    prepare_flush();
}

// Takes as many turns as it needs. What is applied meanwhile is left for the next flush.
void StateMachine::prepare_flush() {
    CHECK(in<Idle>() || in<PreparingFlush>(), "one flush at a time, and none during an install");
    auto work = state_.begin_flush_some(work_);
    if (!work) {
        phase_ = PreparingFlush();
        return go_on_later();
    }
    const auto damage = std::make_shared<std::string>();
    phase_ = Flushing{damage};
    audit_.write();
    archive_.writer.write();
    context_.run_in_background(kFlush,
                               [damage, work = std::move(work)] { *damage = damage_in(work); });
}

void StateMachine::flushed() {
    CHECK(in<Flushing>(), "a flush was begun");
    const std::string damage = *std::get<Flushing>(std::exchange(phase_, Idle())).damage;
    const bool written = state_.end_flush();
    if (!damage.empty()) return damaged(damage);
    if (damage_) return;
    if (!written) return put_off_flush();
    if (std::exchange(flush_put_off_, false))
        context_.log(LogLevel::info, "disk space for the state is available again");
    context_.log(LogLevel::debug, "the state is flushed up to " + to_text(state_.flushed()));
    backups_.flushed();
    collector_.look_again();
    if (asks_in_flush_.empty()) tell_flushed(0);
    for (const std::uint64_t ask : std::exchange(asks_in_flush_, {})) tell_flushed(ask);
    release_memory();
}

// There is no room on the disk: the applied entries stay in memory, and the log is not compacted.
void StateMachine::put_off_flush() {
    flush_again_.start(kFlushAgainAfter);
    if (std::exchange(flush_put_off_, true)) return;
    context_.log(LogLevel::error,
                 "cannot flush the state, because the disk is full or too many files are open "
                 "(ulimit -n): the changes stay in memory");
}

// The state that had no room has been replaced. Requests for its flush get one of the new state.
void StateMachine::forget_put_off_flush() {
    flush_put_off_ = false;
    backups_.flush_lost();
    flush_asks_.insert(flush_asks_.begin(), asks_in_flush_.begin(), asks_in_flush_.end());
    asks_in_flush_.clear();
}

void StateMachine::tell_flushed(std::uint64_t ask) {
    context_.tell(ActorName::replicator, Flushed{state_.flushed().index, ask});
}

void StateMachine::release_memory() {
    if (auto work = state_.leftovers()) context_.run_in_background(kLeftovers, std::move(work));
}

// ---- snapshots for other nodes, and backups

// If the flushed state is too old, the leader asks again soon.
void StateMachine::on(const ReadSnapshot& read, const Envelope&) {
    if (read.bytes_max == 0) return snapshots_.drop();
    if (damage_) return;
    if (read.at_least <= state_.flushed().index) return snapshots_.on(read);
    const bool flushing = in<PreparingFlush>() || in<Flushing>();
    if (flush_asks_.empty() && !flushing) flush_asks_.push_back(0);
}

void StateMachine::on(const ReadBackup& read, const Envelope& envelope) {
    if (!settled() && !read.local) return early_.push_back({envelope, read});
    backups_.on(read, envelope);
}

// ---- another node's snapshot in place of this state

void StateMachine::on(const WriteSnapshot& piece, const Envelope& envelope) {
    context_.send(envelope.from, incoming_.take(piece));
}

void StateMachine::on(const InstallState& install, const Envelope&) {
    CHECK(!install_due_);
    CHECK(!in<Installing>(), "one at a time");
    install_due_ = install.snapshot;
}

// Waits for a flush, which writes to the old state, and for the entries that came first.
void StateMachine::maybe_install() {
    if (!install_due_ || !in<Idle>() || exploring_ || !to_apply_.empty()) return;
    if (collector_.copying()) return;
    CHECK(at_one_index(), "a half-done batch is still to be applied");
    const SnapshotName snapshot = *std::exchange(install_due_, std::nullopt);
    auto whole = incoming_.hand_over(snapshot);
    if (!whole) {
        context_.tell(ActorName::replicator, StateInstalled{snapshot, false, {}, {}});
        return;
    }
    CHECK(snapshot.last.index >= state_.applied().index, "a snapshot never takes the state back");
    const auto result = std::make_shared<Status>(Done{});
    phase_ = Installing{snapshot, result, report()};
    audit_.write();
    archive_.writer.write();
    context_.run_in_background(
        kInstall, [result, work = state_.begin_install(std::move(whole), snapshot.last,
                                                       digests_.sound_at(snapshot.last.index))] {
            *result = work();
        });
}

void StateMachine::installed() {
    CHECK(in<Installing>(), "an install was begun");
    const auto [snapshot, result, before] = std::get<Installing>(std::exchange(phase_, Idle()));
    state_.end_install(result->ok());
    if (result->ok())
        begin_with_installed(snapshot);
    else
        keep_old_state(snapshot, result->error());
    take_up_waiting();
}

void StateMachine::begin_with_installed(const SnapshotName& snapshot) {
    const EntryId applied = state_.applied();
    CHECK(applied == snapshot.last, "the state is what the snapshot says");
    CHECK(to_apply_.empty(), "the replicator sends nothing meanwhile");
    context_.log(LogLevel::info, "installed a snapshot up to " + to_text(applied));
    incoming_.installed();
    release_memory();
    reader_.state_replaced();
    // This node's log may hold entries there that were never committed.
    state_.log_begins_at(applied.index.next());
    forget_put_off_flush();
    maybe_another_incarnation();
    maybe_tell_keyring();
    maybe_tell_settings();
    tell(watches_.jumped(applied.index));
    queries_.applied();
    queries_.pin_watched();
    // The gateway must know that it will not hear the outcomes of the entries in between.
    context_.tell(ActorName::gateway, OutcomesReady{applied.index, applied.term, {}, true});
    const bool was_judged = digests_.diverged() || damage_;
    damage_.reset();
    digests_.begin(applied.index, state_.digest());
    if (was_judged) tell_judged();
    // The cluster's time continues from the snapshot's.
    context_.tell(ActorName::replicator,
                  Applied{applied.index, state_.clock(), state_.due(), state_.digest()});
    const StoredConfiguration& configuration = state_.configuration();
    context_.tell(ActorName::replicator,
                  StateInstalled{snapshot, true, configuration.index, configuration.body});
    damaged(state_.damage());
}

void StateMachine::keep_old_state(const SnapshotName& snapshot, const Error& why) {
    incoming_.complain("cannot use a snapshot that was received: " + why.message);
    context_.tell(ActorName::replicator, StateInstalled{snapshot, false, {}, {}});
}

}  // namespace raftbus
