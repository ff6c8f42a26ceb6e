// SPDX-License-Identifier: MPL-2.0
// The state machine leaves the disk to other threads when it reads or collects large values.
#include <gtest/gtest.h>

#include "actors/state_machine/state_machine.hpp"
#include "tests/testing/fake_context.hpp"
#include "tests/testing/value_store.hpp"

namespace raftbus {
namespace state_machine_values_test {

using testing::large;
using testing::set;

class StateMachineValues : public ::testing::Test {
protected:
    StateMachineValues() {
        store.write(set("large", large('a')));
        store.write(set("small", "s"));
        store.flush();
        store.get("small");  // The block cache now has this key.
        actor.start();
    }
    void give(const AnyMessage& message) {
        ASSERT_TRUE(actor.receive({.from = {NodeId(1), ActorName::gateway}}, message));
        actor.on_drained();
    }
    void read(std::initializer_list<const char*> keys) {
        ReadState read{number = number.next(), {}, {}};
        for (const char* key : keys) read.queries.emplace_back(GetQuery{SharedBytes::copy(key)});
        give(read);
    }
    std::vector<Answer> answers() { return node.take<StateRead>().at(0).answers; }
    static Answer found(std::string value, std::uint64_t revision) {
        return GetAnswer{Item{{}, SharedBytes::own(std::move(value)), revision}};
    }
    void run_a_second() {
        node.run(actor, std::chrono::seconds(1));
        while (!node.jobs.empty()) node.finish_job(actor);
    }

    testing::ValueStore store;
    testing::FakeContext node{{NodeId(1), ActorName::state_machine}};
    StateMachine actor{node, *store.state};
    ReadNumber number;
};

TEST_F(StateMachineValues, AQueryThatLacksAKeyAndAValueAnnouncesEachLaterReply) {
    store.write(set("cold", "c"));
    store.flush();
    const KeysQuery both{{SharedBytes::copy("large"), SharedBytes::copy("cold")}, 1 << 20};
    give(ReadState{ReadNumber(1), {}, {both}});
    run_a_second();
    std::vector<StateRead> replies = node.take<StateRead>();
    EXPECT_EQ(std::get<ScanAnswer>(replies.back().answers.at(0)).items.at(1).value.view(), "c");
    replies.pop_back();
    ASSERT_FALSE(replies.empty());
    for (const StateRead& earlier : replies)
        EXPECT_EQ(earlier.answers, std::vector<Answer>{LaterAnswer{}});
}

TEST_F(StateMachineValues, NeitherSmallReadsNorWritesWaitForTheDisk) {
    read({"large", "small"});
    EXPECT_EQ(answers(), (std::vector<Answer>{LaterAnswer{}, found("s", 3)}));
    give(Apply{{store.logged({testing::erase("large")})}});
    EXPECT_EQ(node.take<Applied>().size(), 1U);
    store.flush();
    node.finish_job(actor);
    EXPECT_EQ(answers(), std::vector<Answer>{found(large('a'), 2)})
        << "as it was when it was asked for";
}

TEST_F(StateMachineValues, AConditionOnAValueWaitsForIt) {
    give(Apply{{store.logged({testing::if_value(large('a'), set("large", "new"))})}});
    EXPECT_TRUE(node.take<Applied>().empty());
    node.finish_job(actor);
    EXPECT_EQ(node.take<Applied>().size(), 1U);
    EXPECT_EQ(store.get("large"), "new");
}

TEST_F(StateMachineValues, ReadsWaitWhileTooMuchIsBeingFetched) {
    store.write(set("huge", large('h', 1 << 20)));
    for (int i = 0; i < 40; ++i) read({"huge"});
    EXPECT_EQ(node.jobs.size(), 32U);
    run_a_second();
    EXPECT_EQ(node.take<StateRead>().size(), 88U) << "eight reads have waited twice";
}

TEST_F(StateMachineValues, SmallReadsPassThoseThatWait) {
    store.write(set("huge", large('h', 1 << 20)));
    for (int i = 0; i < 40; ++i) read({"huge"});
    node.sent.clear();
    read({"huge", "small"});
    EXPECT_EQ(answers(), (std::vector<Answer>{AskAgain{}, found("s", 3)}));
}

TEST_F(StateMachineValues, RotIsAnsweredWithItsNameAndAsksForAnotherState) {
    store.rot("large");
    read({"large"});
    answers();
    node.finish_job(actor);
    EXPECT_TRUE(std::get<NoAnswer>(answers().at(0)).what.starts_with("the value of revision 2"));
    EXPECT_TRUE(node.take<StateJudged>().at(0).damaged);
}

TEST_F(StateMachineValues, ANodeAloneKeepsServingWhenItsCollectorFindsRot) {
    store.rot("large");
    actor.on_drained();
    for (int i = 0; i < 9; ++i) run_a_second();
    EXPECT_FALSE(actor.damage());
    const auto names_it = [](const std::string& line) { return line.starts_with("the value of"); };
    EXPECT_EQ(std::ranges::count_if(node.logged, names_it), 1);
}

TEST_F(StateMachineValues, GarbageIsCollectedWithoutBeingAsked) {
    actor.on_drained();
    for (int i = 0; i < 5; ++i) run_a_second();
    EXPECT_EQ(store.file_bytes(), 1'000U);
    give(Apply{{store.logged({testing::erase("large")})}});
    for (int i = 0; i < 3; ++i) run_a_second();
    EXPECT_EQ(store.file_bytes(), 0U);
    EXPECT_TRUE(node.timers.empty()) << "without large values nothing wakes it";
}

}  // namespace state_machine_values_test
}  // namespace raftbus
