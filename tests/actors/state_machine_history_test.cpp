// SPDX-License-Identifier: MPL-2.0
// The state machine leaves the history's disk to jobs, and serves watches from the history.
#include <gtest/gtest.h>

#include "actors/state_machine/state_machine.hpp"
#include "tests/testing/fake_context.hpp"
#include "tests/testing/replica.hpp"

namespace raftbus {
namespace state_machine_history_test {

using testing::set;
using Texts = std::vector<std::string>;

const KvLayersOptions kOptions{.history = {.revisions = 1'000}, .segment_bytes = 300};

// The key "k" has held "old" at revision 2 and "new" at 3. Both changes are only on disk.
class StateMachineHistory : public ::testing::Test {
protected:
    StateMachineHistory() {
        for (testing::Replica* one : {&replica, &other})
            for (const char* value : {"old", "new"}) one->run(set("k", value));
        replica.flush();
        last = replica->applied().index;
        actor.start();
        give(LogCompacted{last.next()});
    }
    void give(const AnyMessage& message) {
        ASSERT_TRUE(actor.receive({.from = {NodeId(1), ActorName::gateway}}, message));
        actor.on_drained();
    }
    void write(const std::vector<Command>& commands) {
        const Batch batch = testing::batch_of(last.next(), Term(1), commands);
        last = batch.header.last();
        give(Apply{{batch}});
    }
    void read(const std::vector<std::uint64_t>& revisions) {
        ReadState read{number = number.next(), {}, {}};
        for (const std::uint64_t revision : revisions)
            read.queries.emplace_back(GetQuery{SharedBytes::copy("k"), LogIndex(revision)});
        give(read);
    }
    void watch(std::uint64_t id, std::uint64_t from) {
        give(
            Watch{.watch = WatchNumber(id), .key = SharedBytes::copy("k"), .from = LogIndex(from)});
    }
    void finish_jobs() {
        for (node.run(actor, {}); !node.jobs.empty(); node.run(actor, {})) node.finish_job(actor);
    }
    void install_other() {
        other.flush();
        const auto snapshot = other->make_snapshot();
        const SnapshotName name{.last = snapshot->last(), .size = snapshot->size()};
        const std::string bytes = snapshot->read(0, snapshot->size());
        give(WriteSnapshot{name, 0, crc32c(bytes), SharedBytes::copy(bytes)});
        give(InstallState{name});
        finish_jobs();
        ASSERT_EQ(replica->applied(), other->applied());
    }

    Texts answers() {
        Texts texts;
        for (const StateRead& read : node.take<StateRead>())
            for (const Answer& answer : read.answers) {
                if (const auto* get = std::get_if<GetAnswer>(&answer))
                    texts.emplace_back(get->item ? get->item->value.view() : "-");
                else if (std::holds_alternative<OutOfReach>(answer))
                    texts.emplace_back("compacted");
                else
                    texts.emplace_back(std::holds_alternative<AskAgain>(answer) ? "again"
                                                                                : "later");
            }
        return texts;
    }
    // Returns "watch@revision" for each event since the last call.
    Texts events() {
        Texts texts;
        for (const WatchEvents& sent : node.take<WatchEvents>())
            for (const WatchShare& share : sent.shares)
                for (const std::uint32_t event : share.events)
                    texts.push_back(std::to_string(share.watch.value) + "@" +
                                    std::to_string(sent.events[event].revision));
        return texts;
    }

    testing::Replica replica{kOptions}, other{kOptions};
    testing::FakeContext node{{NodeId(1), ActorName::state_machine}};
    StateMachine actor{node, *replica, {}, kPastPieceBytes, /*work_max=*/200};
    LogIndex last;
    ReadNumber number;
};

TEST_F(StateMachineHistory, WritesAndOtherReadsPassAReadOfASegment) {
    read({2, 3, 0});
    write({set("k", "newest")});
    read({0, 3});
    EXPECT_EQ(answers(), (Texts{"later", "new", "new", "newest", "new"}));
    finish_jobs();
    EXPECT_EQ(answers(), Texts{"old"});
}

TEST_F(StateMachineHistory, AReadThatNobodyAwaitsIsDropped) {
    read({2});
    read({1});
    give(DropRead{number});
    finish_jobs();
    EXPECT_EQ(answers(), (Texts{"later", "later", "again", "old"}));
    EXPECT_EQ(actor.waiting(), 0U);
}

TEST_F(StateMachineHistory, ASegmentThatDisappearsUnderAReadIsNoDamage) {
    read({2});
    ASSERT_TRUE(replica->segments()->remove_segments(0, UINT64_MAX));
    finish_jobs();
    EXPECT_EQ(answers(), (Texts{"later", "compacted"}));
    EXPECT_FALSE(actor.damage());
    EXPECT_NE(node.logged.back().find("the disk is short of free space"), std::string::npos);
}

TEST_F(StateMachineHistory, ApplyingWaitsForASlowDiskAndLosesNoChange) {
    write(std::vector(200, set("k", "value")));
    node.run(actor, {});
    EXPECT_LT(replica->applied().index, last);
    EXPECT_LT(replica->history().log().memory_bytes(), 1'200U);
    finish_jobs();
    EXPECT_EQ(replica->applied().index, last);
    EXPECT_EQ(replica->history().first(last), LogIndex());
}

TEST_F(StateMachineHistory, WatchesBeginBeforeTheLogAndShareTheirReads) {
    watch(1, 2);
    watch(2, 2);
    watch(3, 3);
    write({set("k", "newest")});
    ASSERT_EQ(node.jobs.size(), 1U);
    node.finish_job(actor);
    EXPECT_EQ(events(), (Texts{"1@2", "1@3"})) << "the read began before the others arrived";
    ASSERT_EQ(node.jobs.size(), 1U);
    node.finish_job(actor);
    EXPECT_EQ(events(), (Texts{"2@2", "2@3", "3@3"}));
    give(Unwatch{WatchNumber(3)});
    for (const std::uint64_t id : {1, 2}) give(WatchCredit{WatchNumber(id)});
    write({set("k", "live")});
    EXPECT_EQ(events(), (Texts{"1@4", "2@4", "1@5", "2@5"}));
    EXPECT_TRUE(node.take<ReadLog>().empty());
}

TEST_F(StateMachineHistory, AWatchIsConfirmedBeforeItsSegmentIsRead) {
    watch(1, 2);
    EXPECT_EQ(node.take<Watching>().at(0).after, LogIndex(1));
    finish_jobs();
    EXPECT_EQ(events(), (Texts{"1@2", "1@3"}));
    EXPECT_TRUE(node.take<Watching>().empty());
}

TEST_F(StateMachineHistory, WatchesThatResumeInASurgeShareOneRead) {
    std::size_t reads = 0;
    const auto pass = [&](Duration time) {
        for (node.run(actor, time); !node.jobs.empty(); ++reads) node.finish_job(actor);
    };
    for (std::uint64_t id = 1; id <= 100; ++id) {
        watch(id, 3);
        pass(std::chrono::microseconds(100));
    }
    EXPECT_EQ(node.take<Watching>().size(), 100U);
    EXPECT_EQ(events(), (Texts{"1@3", "2@3", "3@3", "4@3"})) << "the first ones do not wait";
    pass(std::chrono::milliseconds(2));
    EXPECT_EQ(events().size(), 96U);
    EXPECT_EQ(reads, 4U + 1);
}

TEST_F(StateMachineHistory, AnEndlessSurgeDelaysAWatchByABoundedTime) {
    for (std::uint64_t id = 1; id <= 30; ++id) {
        watch(id, 3);
        node.run(actor, std::chrono::milliseconds(1));
        finish_jobs();
    }
    EXPECT_EQ(events().size(), 4U + 25);
}

TEST_F(StateMachineHistory, AWatchContinuesAcrossTheInstallationOfASnapshot) {
    watch(1, 0);
    for (const char* value : {"4", "5"}) other.run(set("k", value));
    install_other();
    EXPECT_EQ(events(), (Texts{"1@4", "1@5"}));
    EXPECT_TRUE(node.take<WatchEnded>().empty());
}

TEST_F(StateMachineHistory, AWatchThatASnapshotOvertakesLearnsWhereTheHistoryBegins) {
    watch(1, 0);
    for (const char* value : {"4", "5", "6", "7"}) other.run(set("k", value));
    other->history().begin_at(LogIndex(5));
    install_other();
    const auto ended = node.take<WatchEnded>();
    ASSERT_EQ(ended.size(), 1U);
    EXPECT_EQ(ended[0].first, LogIndex(6));
}

TEST_F(StateMachineHistory, ASnapshotDoesNotPassOnItsSendersLackOfSpace) {
    for (const char* value : {"4", "5"}) other.run(set("k", value));
    other->history().give_up(LogIndex(4));
    ASSERT_EQ(other->history().cut(), HistoryCut::disk);
    install_other();
    EXPECT_EQ(replica->history().cut(), HistoryCut::none);
}

TEST_F(StateMachineHistory, AWatchEndsIfTheSnapshotHasAnotherIncarnation) {
    watch(1, 0);
    other.configure(kVersions.newest, /*restored=*/true);
    other.run(set("k", "restored"));
    install_other();
    EXPECT_EQ(events(), Texts());
    EXPECT_EQ(node.take<WatchEnded>().size(), 1U);
}

}  // namespace state_machine_history_test
}  // namespace raftbus
