// SPDX-License-Identifier: MPL-2.0
// A long range deletion runs beside other requests, and nobody sees it half done.
#include <gtest/gtest.h>

#include "actors/state_machine/state_machine.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/fake_context.hpp"
#include "tests/testing/past_reads.hpp"
#include "tests/testing/replica.hpp"

namespace raftbus {
namespace state_machine_deletion_test {

using testing::set;
using Texts = std::vector<std::string>;

constexpr std::size_t kKeys = 300;

// The deletion of "k/" has left its batch, and most of its keys are still there.
class StateMachineDeletion : public ::testing::Test {
protected:
    explicit StateMachineDeletion(std::uint64_t segment_bytes = 1 << 20)
        : replica({.history = {.revisions = 1'000},
                   .segment_bytes = segment_bytes,
                   .deletions = {1, 2'000}}) {
        for (std::size_t i = 0; i < kKeys; ++i) replica.run(set("k/" + std::to_string(i), "old"));
        replica.run(set("other", "old"));
        const auto session = std::get<Written>(replica.run(testing::open_session())).revision;
        testing::write_history(*replica);
        last = replica->applied().index;
        actor.start();
        give(Watch{.watch = WatchNumber(1), .prefix = true});
        give(Watch{.watch = WatchNumber(2), .key = SharedBytes::copy("other")});
        append_transaction(
            packed,
            {.then = {{.kind = StepKind::erase_range, .key = "k/", .end = "k0"}}, .alone = true});
        request = testing::in_session(session, 1, testing::transaction(packed));
        write(request);
        deletion = last;
        while (!replica->parts().deletion) turn();
    }
    void give(const AnyMessage& message) {
        ASSERT_TRUE(actor.receive({.from = {NodeId(1), ActorName::gateway}}, message));
        actor.on_drained();
    }
    void turn() {
        ASSERT_EQ(node.timers.erase(state_timer::kNextTurn), 1U);
        actor.on_timer(state_timer::kNextTurn);
        actor.on_drained();
    }
    void write(const Command& command) {
        last = last.next();
        give(Apply{{testing::batch_of(last, Term(1), {command})}});
    }
    void read(std::vector<Query> queries) {
        give(ReadState{number = number.next(), last, std::move(queries)});
    }
    static Query get(std::string_view key) { return GetQuery{SharedBytes::copy(key)}; }
    void finish() {
        for (node.run(actor, 100ms); !node.jobs.empty(); node.run(actor, 100ms))
            node.finish_job(actor);
    }

    Texts answers() {
        Texts texts;
        for (const StateRead& read : node.take<StateRead>())
            for (const Answer& answer : read.answers) {
                const auto* got = std::get_if<GetAnswer>(&answer);
                texts.emplace_back(!got ? "later" : got->item ? got->item->value.view() : "-");
            }
        return texts;
    }
    // Returns the revisions of the events that each watch has got since the last call.
    std::map<std::uint64_t, std::vector<LogIndex>> events() {
        std::map<std::uint64_t, std::vector<LogIndex>> revisions;
        for (const WatchEvents& sent : node.take<WatchEvents>())
            for (const WatchShare& share : sent.shares)
                for (const std::uint32_t event : share.events)
                    revisions[share.watch.value].emplace_back(sent.events[event].revision);
        return revisions;
    }

    testing::Replica replica;
    testing::FakeContext node{{NodeId(1), ActorName::state_machine}};
    StateMachine actor{node, *replica, {}, kPastPieceBytes, /*work_max=*/2'000};
    std::string packed;
    Command request;  // It refers to `packed`.
    LogIndex last, deletion;
    ReadNumber number;
};

TEST_F(StateMachineDeletion, OtherKeysAreWrittenAndReadMeanwhile) {
    write(set("other", "new"));
    read({get("other"), get("k/99")});
    EXPECT_EQ(answers(), (Texts{"new", "later"}));
    EXPECT_TRUE(replica->parts().deletion);
    finish();
    EXPECT_EQ(answers(), Texts{"-"});
}

TEST_F(StateMachineDeletion, ARetryDelaysNoOtherWrite) {
    write(request);
    write(set("other", "new"));
    EXPECT_EQ(replica->applied().index, last);
    EXPECT_TRUE(replica->parts().deletion);
}

TEST_F(StateMachineDeletion, AWriteInTheRangePassesAndSurvives) {
    write(set("k/99", "new"));
    EXPECT_EQ(replica->applied().index, last);
    EXPECT_TRUE(replica->parts().deletion);
    finish();
    read({get("k/99"), get("k/98")});
    EXPECT_EQ(answers(), (Texts{"new", "-"}));
}

TEST_F(StateMachineDeletion, OtherKeysAreReadAtOldRevisionsMeanwhile) {
    write(set("other", "new"));
    read({GetQuery{SharedBytes::copy("other"), deletion}});
    EXPECT_EQ(answers(), Texts{"old"});
    EXPECT_TRUE(replica->parts().deletion);
}

TEST_F(StateMachineDeletion, APageKeepsItsRevisionForAsLongAsItWaits) {
    give(Unwatch{WatchNumber(1)});  // Its own pin would keep the revision.
    const LogIndex before = deletion.previous();
    read({GetQuery{.key = SharedBytes::copy("other"), .as_of = before, .pin = true}});
    read({RangeQuery{.scan = {.limit = 1, .bytes_max = 100}, .as_of = before, .pin = true}});
    write(set("other", "new"));
    write(testing::encoded(commands::CompactHistory{last.value}));
    for (int i = 0; i < 10; ++i) {
        node.pass(10s);
        ASSERT_EQ(node.timers.erase(state_timer::kReleasePins), 1U);
        actor.on_timer(state_timer::kReleasePins);
        actor.on_drained();
    }
    ASSERT_TRUE(replica->parts().deletion);
    finish();
    const Answer answer = node.take<StateRead>().back().answers.at(0);
    ASSERT_TRUE(std::holds_alternative<ScanAnswer>(answer));
    EXPECT_EQ(std::get<ScanAnswer>(answer).items.at(0).key.view(), "k/0");
}

TEST_F(StateMachineDeletion, ACountOfTheRangeWaits) {
    std::string count;
    append_transaction(count, {.then = {{.kind = StepKind::count, .key = "k/"}}});
    write(testing::transaction(count));
    EXPECT_EQ(replica->applied().index, deletion);
    finish();
    EXPECT_EQ(replica->applied().index, last);
}

TEST_F(StateMachineDeletion, WritesWaitOnceTheyHaveUsedUpTheirMemory) {
    for (int i = 0; i < 5; ++i) write(set("other", std::string(500, 'x')));
    EXPECT_GT(replica->applied().index, deletion);
    EXPECT_LT(replica->applied().index, last);
    finish();
    EXPECT_EQ(replica->applied().index, last);
}

TEST_F(StateMachineDeletion, TheReplyAndAFlushFollowTheLastKey) {
    give(FlushState{1});
    EXPECT_TRUE(node.jobs.empty());
    const std::vector<OutcomesReady> early = node.take<OutcomesReady>();
    EXPECT_EQ(std::get<Transacted>(early.back().batches.at(0).outcomes.at(0)).deleting,
              deletion.value);
    finish();
    const Transacted reply = node.take<OutcomesReady>().at(0).deletions.at(0);
    EXPECT_EQ(unpack(reply.reply.view()).value()["deleted"].number(), kKeys);
    EXPECT_EQ(replica->flushed().index, deletion);
}

TEST_F(StateMachineDeletion, AWatchOfTheRangeGetsItsEventsInOrderAndOthersDoNotWait) {
    write(set("other", "new"));
    EXPECT_EQ(events(), (decltype(events()){{2, {last}}}));
    finish();
    std::vector<LogIndex> expected(kKeys, deletion);
    expected.push_back(last);
    EXPECT_EQ(events(), (decltype(events()){{1, expected}}));
}

// The deletion waits for the disk, which completes a job only when the test says so.
class DeletionOnSlowDisk : public StateMachineDeletion {
protected:
    DeletionOnSlowDisk() : StateMachineDeletion(/*segment_bytes=*/300) { node.run(actor, 100ms); }
};

TEST_F(DeletionOnSlowDisk, ItsHistoryDelaysNoWrite) {
    ASSERT_TRUE(replica->parts().deletion);
    write(set("other", std::string(900, 'x')));
    EXPECT_EQ(replica->applied().index, last);
    for (; replica->parts().deletion; node.run(actor, 100ms)) node.finish_job(actor);
    write(set("other", "new"));
    EXPECT_EQ(replica->applied().index, last);
    write(set("other", "newer"));
    EXPECT_LT(replica->applied().index, last) << "the later changes still have their own bound";
    finish();
    EXPECT_EQ(replica->applied().index, last);
}

}  // namespace state_machine_deletion_test
}  // namespace raftbus
