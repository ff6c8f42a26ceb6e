// SPDX-License-Identifier: MPL-2.0
// How a snapshot travels: the leader's sender, the receiver, the state machine that serves both.
#include <gtest/gtest.h>

#include "actors/replicator/leader/snapshot_sender.hpp"
#include "actors/replicator/log_tail.hpp"
#include "actors/state_machine/snapshots/snapshot_receiver.hpp"
#include "actors/state_machine/state_machine.hpp"
#include "base/crc32c.hpp"
#include "sim/sim_base.hpp"
#include "storage/kv/layers.hpp"
#include "storage/kv/rocksdb/rocksdb_state.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/fake_context.hpp"
#include "tests/testing/makers.hpp"
#include "tests/testing/temp_directory.hpp"

namespace raftbus::testing {
namespace snapshot_test {

constexpr NodeId kSelf{1}, kPeer{2};
constexpr Term kTerm{7};

// ---- the sender

class SenderTest : public ::testing::Test {
protected:
    SenderTest() {
        options.snapshot_piece_bytes = 100;
        options.snapshot_in_flight_max = 2;
        sender.begin(kPeer, LogIndex(10));
        context.pass(50ms);
    }
    // Answers the sender's requests to its state machine from the snapshot `name`. Returns the
    // offsets of the pieces that it sends.
    std::vector<std::uint64_t> pieces() {
        std::vector<std::uint64_t> offsets;
        for (;;) {
            sender.drained();
            const auto asked = context.take<ReadSnapshot>();
            for (const ReadSnapshot& ask : asked) {
                const std::uint64_t offset = ask.id == name.id ? ask.offset : 0;
                const std::string bytes(std::min(ask.bytes_max, name.size - offset), 'x');
                sender.on(
                    SnapshotRead{ask.peer, name, offset, crc32c(bytes), SharedBytes::copy(bytes)});
            }
            for (const auto& piece : context.take<InstallSnapshot>()) {
                EXPECT_EQ(piece.term, kTerm);
                offsets.push_back(piece.offset);
            }
            if (asked.empty()) return offsets;
        }
    }
    std::optional<EntryId> reply(std::uint64_t received, bool installed = false) {
        return sender.on(InstallSnapshotReply{kTerm, name, received, installed}, kPeer);
    }

    FakeContext context{{kSelf, ActorName::replicator}};
    RaftOptions options;
    SnapshotName name{entry(12, 5), 99, 450};
    SnapshotSender sender{context, options, kTerm};
    using Offsets = std::vector<std::uint64_t>;
};

TEST_F(SenderTest, AFewPiecesAreOnTheWayAtATime) {
    EXPECT_EQ(pieces(), (Offsets{0, 100}));
    reply(100);
    EXPECT_EQ(pieces(), (Offsets{200}));
    reply(200);
    reply(300);
    EXPECT_EQ(pieces(), (Offsets{300, 400}));
    reply(400);
    EXPECT_EQ(pieces(), Offsets{}) << "all is sent: it is installed now";
    EXPECT_TRUE(sender.sending_to(kPeer));
    EXPECT_EQ(reply(450, true), entry(12, 5));
    EXPECT_FALSE(sender.sending_to(kPeer));
}

TEST_F(SenderTest, ResumesWhenTheConnectionComesBack) {
    pieces();
    reply(100);
    reply(200);
    pieces();
    sender.connection_changed(kPeer, false);
    EXPECT_EQ(pieces(), Offsets{});
    sender.connection_changed(kPeer, true);
    EXPECT_EQ(pieces(), (Offsets{200, 300}));
}

TEST_F(SenderTest, SendsAgainWhatIsNotAcknowledged) {
    pieces();
    context.pass(options.election_timeout_min);
    sender.resend_unanswered(LogIndex(20));
    EXPECT_EQ(pieces(), (Offsets{0, 100}));
}

TEST_F(SenderTest, SendsNothingAgainThatASlowLinkStillCarries) {
    pieces();
    for (int i = 0; i < 200; ++i) {
        context.pass(options.election_timeout_min / 2);
        sender.still_under_way(kPeer);
        sender.resend_unanswered(LogIndex(20));
    }
    context.pass(2 * options.election_timeout_min);  // The reports of the bus have a gap.
    sender.resend_unanswered(LogIndex(20));
    EXPECT_EQ(pieces(), Offsets{});
    EXPECT_EQ(sender.holds_log_at(), name.last.index);
}

TEST_F(SenderTest, ADeclinedSnapshotIsClosedAndANewerOneFollowsAfterGrowingPauses) {
    for (const Duration pause : {1s, 2s, 4s, 8s, 8s}) {
        ASSERT_EQ(pieces(), (Offsets{0, 100}));
        sender.on(InstallSnapshotReply{kTerm, name, 0, false, /*declined=*/true}, kPeer);
        EXPECT_EQ(context.take<ReadSnapshot>().at(0).bytes_max, 0U);
        EXPECT_FALSE(sender.holds_log_at());
        context.pass(pause - 1ms);
        sender.resend_unanswered(LogIndex(20));
        EXPECT_EQ(pieces(), Offsets{});
        context.pass(1ms);
        sender.resend_unanswered(LogIndex(20));
    }
    sender.drained();
    EXPECT_EQ(context.take<ReadSnapshot>().at(0).at_least, LogIndex(20));
}

TEST_F(SenderTest, APeerThatLostItAllGetsItFromTheBeginning) {
    pieces();
    reply(100);
    reply(200);
    pieces();
    reply(0);
    EXPECT_EQ(pieces(), (Offsets{0, 100}));
}

TEST_F(SenderTest, ARepairDoesNotStopTheEntries) {
    SnapshotSender other{context, options, kTerm};
    other.begin_repair(kPeer, LogIndex(10));
    EXPECT_FALSE(other.sending_to(kPeer)) << "entries are still sent";
    context.pass(50ms);
    other.drained();
    const auto asked = context.take<ReadSnapshot>();
    ASSERT_EQ(asked.size(), 1U);
    EXPECT_EQ(asked[0].at_least, LogIndex(10));
    const std::string bytes(name.size, 'x');
    other.on(SnapshotRead{kPeer, name, 0, crc32c(bytes), SharedBytes::copy(bytes)});
    EXPECT_EQ(other.on(InstallSnapshotReply{kTerm, name, name.size, true}, kPeer), std::nullopt)
        << "its log is as it was";
    other.begin(kPeer, LogIndex(10));
    EXPECT_TRUE(other.sending_to(kPeer));
}

TEST_F(SenderTest, IgnoresRepliesAboutAnotherSnapshot) {
    pieces();
    const SnapshotName other{entry(12, 5), 98, 450};
    EXPECT_EQ(sender.on(InstallSnapshotReply{kTerm, other, 450, true}, kPeer), std::nullopt);
    EXPECT_TRUE(sender.sending_to(kPeer));
}

TEST_F(SenderTest, ANewSnapshotIsSentFromItsBeginning) {
    pieces();
    reply(100);
    name.id = 100;  // the state machine dropped the old one
    EXPECT_EQ(pieces(), (Offsets{0, 100}));
}

TEST_F(SenderTest, KeepsToTheRate) {
    options.snapshot_in_flight_max = 10'000;
    options.snapshot_bytes_per_second = 2'000;
    name.size = 1'000'000;
    for (const Duration step : {Duration(50ms), Duration(1ms)}) {
        std::size_t sent = 0;
        for (Duration passed{0}; passed < 10s; passed += step) {
            sent += pieces().size() * 100;
            context.pass(step);
        }
        EXPECT_LE(sent, 22'000U) << "ten seconds";
        EXPECT_GE(sent, 15'000U);
    }
}

TEST_F(SenderTest, KeepsTheLogForAPeerThatMakesProgress) {
    EXPECT_EQ(sender.holds_log_at(), std::nullopt) << "not known yet";
    pieces();
    EXPECT_EQ(sender.holds_log_at(), LogIndex(12));
    context.pass(60s);
    EXPECT_EQ(sender.holds_log_at(), std::nullopt) << "not for ever";
    reply(100);
    EXPECT_EQ(sender.holds_log_at(), LogIndex(12));
}

// ---- the receiver

class ReceiverTest : public ::testing::Test {
protected:
    std::uint64_t take(std::uint64_t offset, const std::string& bytes) {
        return take({name, offset, crc32c(bytes), SharedBytes::copy(bytes)});
    }
    std::uint64_t take(const WriteSnapshot& piece) {
        receiver.take(piece, {});
        EXPECT_TRUE(context.sent.empty()) << "a job writes the piece";
        for (auto& [id, job] : std::exchange(context.jobs, {})) job();
        EXPECT_EQ(jobs.finish(state_job::kWriteSnapshot).damage, "");
        return context.take<SnapshotWritten>().at(0).received;
    }
    FakeContext context{{kSelf, ActorName::state_machine}};
    sim::SimBase base;
    StateJobs jobs{context};
    SnapshotReceiver receiver{context, jobs, [this] { return base.receive(); }, [] {}};
    SnapshotName name{entry(12, 5), 99, 10};
};

TEST_F(ReceiverTest, TakesPiecesInOrderAndWithoutGaps) {
    EXPECT_EQ(take(4, "efg"), 0U) << "not begun";
    EXPECT_EQ(take(0, "abcd"), 4U);
    EXPECT_EQ(take(7, "hij"), 4U);
    EXPECT_EQ(take(0, "abcd"), 4U);
    EXPECT_EQ(receiver.hand_over(name), nullptr);
    EXPECT_EQ(take(4, "efg"), 7U);
    EXPECT_EQ(take(7, "hijk"), 7U) << "more than the snapshot has";
    EXPECT_EQ(take(7, "hij"), 10U);
    EXPECT_NE(receiver.hand_over(name), nullptr);
    EXPECT_EQ(receiver.hand_over(name), nullptr) << "once";
}

TEST_F(ReceiverTest, DropsADamagedPiece) {
    EXPECT_EQ(take(0, "abcd"), 4U);
    EXPECT_EQ(take({name, 4, crc32c("efg"), SharedBytes::copy("eFg")}), 4U);
    EXPECT_EQ(take(4, "efg"), 7U);
}

TEST_F(ReceiverTest, BoundsThePiecesThatWaitForASlowDisk) {
    for (int i = 0; i < 100; ++i) receiver.take({name, 0, crc32c("a"), SharedBytes::copy("a")}, {});
    EXPECT_EQ(context.jobs.size(), SnapshotReceiver::kWaitingMax);
}

TEST_F(ReceiverTest, AnotherSnapshotReplacesAnIncompleteOne) {
    EXPECT_EQ(take(0, "abcd"), 4U);
    name.id = 100;
    EXPECT_EQ(take(4, "efg"), 0U);
    EXPECT_EQ(take(0, "xy"), 2U);
    name.id = 99;
    EXPECT_EQ(take(4, "efg"), 0U) << "the old one is gone";
}

// ---- the state machine

class ServingTest : public ::testing::Test {
protected:
    void give(const AnyMessage& message) {
        ASSERT_TRUE(actor.receive(from({kSelf, ActorName::replicator}), message));
        actor.on_drained();
    }
    void apply(std::uint64_t index) {
        give(Apply{{batch_of(LogIndex(index), Term(1), {set("k", std::to_string(index))})}});
    }
    // Begins to install another node's state, of `last` entries.
    SnapshotName begin_install(std::uint64_t last) {
        KvLayers from(std::make_shared<sim::SimBase>(), {});
        for (std::uint64_t i = 1; i <= last; ++i)
            from.apply(batch_of(LogIndex(i), Term(1), {set("k", std::to_string(i))}), nullptr);
        from.begin_flush()();
        from.end_flush();
        const auto snapshot = from.make_snapshot();
        const std::string bytes = snapshot->read(0, snapshot->size());
        const SnapshotName name{snapshot->last(), 3, snapshot->size()};
        give(WriteSnapshot{name, 0, crc32c(bytes), SharedBytes::copy(bytes)});
        context.jobs.push_front(std::move(context.jobs.back()));  // The piece comes first.
        context.jobs.pop_back();
        context.finish_job(actor);
        EXPECT_EQ(context.take<SnapshotWritten>(),
                  (std::vector<SnapshotWritten>{{name, name.size}}));
        give(InstallState{name});
        return name;
    }
    void install(std::uint64_t last) {
        begin_install(last);
        context.finish_job(actor);
    }

    // The second job frees the memory that the flush leaves over.
    void finish_flush() {
        context.finish_job(actor);
        context.finish_job(actor);
    }

    FakeContext context{{kSelf, ActorName::state_machine}};
    bool room = true;  // on the disk
    KvLayers state{std::make_shared<sim::SimBase>([this] { return room; }), {}};
    StateMachine actor{context, state};
};

TEST_F(ServingTest, FlushesWhatIsAppliedOnRequest) {
    apply(1);
    give(FlushState{5});
    EXPECT_TRUE(context.take<Flushed>().empty());
    apply(2);
    give(FlushState{6});
    finish_flush();
    EXPECT_EQ(context.take<Flushed>(), (std::vector<Flushed>{{LogIndex(1), 5}}));
    finish_flush();
    EXPECT_EQ(context.take<Flushed>(), (std::vector<Flushed>{{LogIndex(2), 6}}));
    give(FlushState{7});
    EXPECT_EQ(context.take<Flushed>(), (std::vector<Flushed>{{LogIndex(2), 7}})) << "at once";
}

TEST_F(ServingTest, AFlushWithoutRoomIsRepeatedUntilThereIsSome) {
    room = false;
    apply(1);
    give(FlushState{5});
    context.finish_job(actor);
    const std::size_t said = context.logged.size();
    EXPECT_EQ(said, 1U);
    EXPECT_TRUE(context.jobs.empty()) << "not at once";
    context.run(actor, 500ms);
    actor.on_drained();
    context.finish_job(actor);
    EXPECT_EQ(context.logged.size(), said) << "logged once";
    EXPECT_TRUE(context.take<Flushed>().empty());
    room = true;
    context.run(actor, 500ms);
    actor.on_drained();
    context.finish_job(actor);
    EXPECT_EQ(context.take<Flushed>(), (std::vector<Flushed>{{LogIndex(1), 5}}));
}

TEST_F(ServingTest, ReadsOneSnapshotUntilItIsTooOld) {
    apply(1);
    give(FlushState{1});
    finish_flush();
    give(ReadSnapshot{kPeer, LogIndex(1), 0, 0, 10});
    while (!context.jobs.empty()) context.finish_job(actor);
    const auto first = context.take<SnapshotRead>();
    ASSERT_EQ(first.size(), 1U);
    EXPECT_EQ(first[0].snapshot.last.index, LogIndex(1));
    EXPECT_EQ(first[0].bytes.size(), 10U);
    EXPECT_EQ(first[0].crc, crc32c(first[0].bytes.view()));
    apply(2);
    give(FlushState{2});
    finish_flush();
    give(ReadSnapshot{kPeer, LogIndex(1), first[0].snapshot.id, 10, 5});
    context.finish_job(actor);
    const auto second = context.take<SnapshotRead>();
    EXPECT_EQ(second.at(0).snapshot, first[0].snapshot) << "it is new enough";
    EXPECT_EQ(second.at(0).offset, 10U);
    context.next_random = 1;
    give(ReadSnapshot{kPeer, LogIndex(2), first[0].snapshot.id, 15, 5});
    while (!context.jobs.empty()) context.finish_job(actor);
    const auto third = context.take<SnapshotRead>();
    EXPECT_EQ(third.at(0).snapshot.last.index, LogIndex(2));
    EXPECT_EQ(third.at(0).offset, 0U) << "begins anew";
}

TEST_F(ServingTest, AJobRemovesAClosedSnapshot) {
    apply(1);
    give(FlushState{1});
    finish_flush();
    give(ReadSnapshot{kPeer, LogIndex(1), 0, 0, 10});
    while (!context.jobs.empty()) context.finish_job(actor);
    give(ReadSnapshot{});
    ASSERT_EQ(context.jobs.size(), 1U);
    context.finish_job(actor);
}

TEST_F(ServingTest, TheReportShowsASnapshotUntilItIsInstalled) {
    apply(1);
    const SnapshotName name = begin_install(9);
    give(AskReport{8});
    EXPECT_EQ(context.take<StateReport>().at(0).counts.snapshot_bytes, name.size);
    context.finish_job(actor);
    give(AskReport{9});
    EXPECT_EQ(context.take<StateReport>().at(0).counts.snapshot_bytes, 0U);
}

TEST_F(ServingTest, DuringAnInstallReadsWaitAndOutcomesAreLost) {
    apply(1);
    const SnapshotName name = begin_install(9);
    give(ReadState{ReadNumber(4), LogIndex(1), {GetQuery{SharedBytes::copy("k")}}});
    give(AskReport{8});
    EXPECT_TRUE(context.take<StateRead>().empty());
    EXPECT_EQ(context.take<StateReport>().at(0).applied, LogIndex(1)) << "STATUS does not wait";
    context.take<OutcomesReady>();
    context.finish_job(actor);
    EXPECT_EQ(context.take<StateInstalled>(), (std::vector<StateInstalled>{{name, true}}));
    const auto reads = context.take<StateRead>();
    ASSERT_EQ(reads.size(), 1U);
    EXPECT_EQ(std::get<GetAnswer>(reads[0].answers[0]).item->value.view(), "9");
    give(AskReport{9});
    EXPECT_EQ(context.take<StateReport>().at(0).applied, LogIndex(9));
    const auto outcomes = context.take<OutcomesReady>();
    ASSERT_EQ(outcomes.size(), 1U);
    EXPECT_TRUE(outcomes[0].skipped);
}

TEST_F(ServingTest, AnInstallEndsAFlushThatWaitsForRoom) {
    room = false;
    apply(1);
    give(FlushState{5});
    context.finish_job(actor);
    install(9);
    context.finish_job(actor);  // frees the memory of the old state
    context.run(actor, 500ms);
    actor.on_drained();
    EXPECT_EQ(context.take<Flushed>(), (std::vector<Flushed>{{LogIndex(9), 5}}));
    EXPECT_TRUE(context.jobs.empty());
}

TEST_F(ServingTest, AnIncompleteSnapshotIsNotInstalled) {
    apply(1);
    const SnapshotName name{entry(9, 1), 3, 100};
    give(InstallState{name});
    EXPECT_EQ(context.take<StateInstalled>(), (std::vector<StateInstalled>{{name, false}}));
    apply(2);
}

// Every batch is worth a flush.
TEST(StateMachineFlush, RunsInTheBackgroundWhileWorkContinues) {
    TempDirectory directory;
    KvRocksdbOptions options;
    options.layers.replay_bytes = 1;
    const auto state = std::move(KvRocksdb::open(directory.path(), options).value());
    FakeContext context{{kSelf, ActorName::state_machine}};
    StateMachine actor{context, *state};
    const auto apply = [&](std::uint64_t index) {
        actor.receive(
            from({kSelf, ActorName::replicator}),
            Apply{{batch_of(LogIndex(index), Term(2), {set("k", std::to_string(index))})}});
        actor.on_drained();
    };
    apply(1);
    EXPECT_EQ(context.jobs.size(), 1U);
    apply(2);
    EXPECT_EQ(context.jobs.size(), 1U) << "one at a time";
    EXPECT_EQ(state->get("k")->value.view(), "2");

    context.finish_job(actor);
    EXPECT_EQ(state->flushed(), (EntryId{LogIndex(1), Term(2)}));
    EXPECT_EQ(context.logged, std::vector<std::string>{"the state is flushed up to 1/2"});
    EXPECT_EQ(context.jobs.size(), 2U) << "the second batch is worth the next flush";
    EXPECT_FALSE(state->leftovers()) << "the first job frees what the flush has left over";
    context.finish_job(actor);
    context.finish_job(actor);
    EXPECT_EQ(state->flushed(), (EntryId{LogIndex(2), Term(2)}));
    context.finish_job(actor);
    EXPECT_TRUE(context.jobs.empty());
}

// ---- the tail of a log that is compacted

RecoveredLog log_of(std::uint64_t last, std::vector<EntryId> starts) {
    return {.hard_state = {},
            .before_first = {},
            .last = entry(last, starts.back().term.value),
            .term_starts = starts};
}

TEST(LogTailBeginning, ForgetsTheTermsOfCompactedEntries) {
    LogTail tail(log_of(30, {entry(1, 1), entry(11, 2), entry(21, 4)}));
    tail.disk_begins_after(entry(15, 2));
    EXPECT_EQ(tail.first(), LogIndex(16));
    EXPECT_EQ(tail.before_first(), entry(15, 2));
    EXPECT_EQ(tail.term_at(LogIndex(14)), std::nullopt);
    EXPECT_EQ(tail.term_at(LogIndex(15)), Term(2));
    EXPECT_EQ(tail.term_at(LogIndex(16)), Term(2));
    EXPECT_EQ(tail.term_at(LogIndex(21)), Term(4));
    EXPECT_EQ(tail.newest_not_after(entry(3, 1)), entry(3, 1)) << "its term is not known";
    tail.disk_begins_after(entry(30, 4));
    EXPECT_EQ(tail.first(), LogIndex(31));
    tail.append(batch(31, 1, 4));
    EXPECT_EQ(tail.term_at(LogIndex(31)), Term(4));
}

TEST(LogTailBeginning, MemoryMayReachBackFurtherThanTheDisk) {
    LogTail tail(log_of(2, {entry(1, 1)}));
    for (std::uint64_t i = 3; i <= 10; ++i) tail.append(batch(i, 1, 1));
    tail.disk_begins_after(entry(8, 1));
    EXPECT_EQ(tail.first(), LogIndex(3));
    EXPECT_EQ(tail.first_on_disk(), LogIndex(9));
    EXPECT_EQ(tail.batches_from(LogIndex(3), 1).size(), 1U);
    tail.evict(0, LogIndex(6));
    EXPECT_EQ(tail.first(), LogIndex(7));
    tail.evict(0, LogIndex(10));
    EXPECT_EQ(tail.first(), LogIndex(9)) << "the disk has these";
}

TEST(LogTailBeginning, MemoryHoldsABoundedNumberOfBatches) {
    LogTail tail(log_of(2, {entry(1, 1)}));
    for (std::uint64_t i = 3; i <= 10; ++i) tail.append(batch(i, 1, 1));
    tail.evict(UINT64_MAX, LogIndex(4), 3);
    EXPECT_EQ(tail.first_held(), LogIndex(5)) << "the rest is not committed";
    tail.evict(UINT64_MAX, LogIndex(10), 3);
    EXPECT_EQ(tail.first_held(), LogIndex(8));
}

TEST(LogTailBeginning, RestartsAfterASnapshot) {
    LogTail tail(log_of(30, {entry(1, 1)}));
    tail.append(batch(31, 1, 2));
    tail.restart_after(entry(100, 5));
    EXPECT_EQ(tail.last(), entry(100, 5));
    EXPECT_EQ(tail.first(), LogIndex(101));
    EXPECT_EQ(tail.held_bytes(), 0U);
    tail.append(batch(101, 2, 5));
    EXPECT_EQ(tail.term_at(LogIndex(102)), Term(5));
    EXPECT_EQ(tail.term_at(LogIndex(100)), Term(5));
}

}  // namespace snapshot_test
}  // namespace raftbus::testing
