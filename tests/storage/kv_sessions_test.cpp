// SPDX-License-Identifier: MPL-2.0
// Sessions: a write that is sent again is executed once. In every implementation of the state, and
// on their own with small limits.
#include <gtest/gtest.h>

#include "base/random.hpp"
#include "storage/kv/metadata/sessions.hpp"
#include "storage/kv/table.hpp"
#include "tests/storage/kv_subject.hpp"

namespace raftbus {
namespace kv_sessions_test {

using namespace std::chrono_literals;
using testing::erase;
using testing::if_revision;
using testing::in_session;
using testing::Kind;
using testing::open_session;
using testing::set;
using testing::Subject;
using testing::ttl;
using Ids = std::vector<std::uint64_t>;
Ids ids_of(const Sessions::Ended& ended) {
    Ids ids;
    for (const Sessions::Last& session : ended) ids.push_back(session.id);
    return ids;
}

class KvSessionsTest : public ::testing::TestWithParam<Kind> {
protected:
    Subject state{GetParam()};
};
INSTANTIATE_TEST_SUITE_P(All, KvSessionsTest,
                         ::testing::Values(Kind::memory, Kind::rocksdb, Kind::rocksdb_flushed,
                                           Kind::rocksdb_three_layers),
                         testing::name_of);

TEST_P(KvSessionsTest, C1_AWriteThatComesAgainAnswersTheSameAndDoesNothing) {
    state.apply(set("before", "v"));
    EXPECT_EQ(state.apply(open_session()), CommandOutcome(Written{2, false}));
    const Command first = in_session(2, 1, set("k", "1"));
    EXPECT_EQ(state.apply(first), CommandOutcome(Written{3, false}));
    state.apply(set("k", "somebody else's"));
    EXPECT_EQ(state.apply(first), CommandOutcome(Written{3, false}));
    EXPECT_EQ(state.get("k"), "somebody else's@4");
    const Command second = in_session(2, 2, if_revision(0, set("k", "2")));
    EXPECT_EQ(state.apply({second, second}),
              (std::vector<CommandOutcome>{ConditionFailed{true, 4}, ConditionFailed{true, 4}}));
    const Command third = in_session(2, 3, erase("k"));
    EXPECT_EQ(state.apply({third, third}),
              (std::vector<CommandOutcome>{Written{8, true}, Written{8, true}}));
    EXPECT_EQ(state.apply(in_session(2, 4, Command{})), CommandOutcome(Written{10, false}));
    EXPECT_EQ(state.apply(in_session(2, 4, Command{})), CommandOutcome(Written{10, false}));
}

TEST_P(KvSessionsTest, C3_NumbersMayComeInAnyOrderAndLeaveGaps) {
    state.apply(open_session());
    EXPECT_EQ(state.apply(in_session(1, 7, set("a", "v"))), CommandOutcome(Written{2, false}));
    EXPECT_EQ(state.apply(in_session(1, 2, set("b", "v"))), CommandOutcome(Written{3, false}));
    EXPECT_EQ(state.apply(in_session(1, 7, set("a", "w"))), CommandOutcome(Written{2, false}));
    EXPECT_EQ(state.apply(in_session(1, 1'030, set("c", "v"))), CommandOutcome(Written{5, false}));
    EXPECT_EQ(state.apply(in_session(1, 7, set("a", "w"))), CommandOutcome(Written{2, false}));
    EXPECT_EQ(state.apply(in_session(1, 2, set("b", "w"))),
              CommandOutcome(OutcomeForgotten{1'030}));
    EXPECT_EQ(state.apply(in_session(1, 6, set("d", "w"))), CommandOutcome(OutcomeForgotten{1'030}))
        << "it is no longer known whether it was executed, so it is not";
    EXPECT_EQ(state.get("b"), "v@3");
    EXPECT_EQ(state.get("d"), "-");
}

TEST_P(KvSessionsTest, C2_AWriteOfASessionThatIsNotKnownDoesNothing) {
    EXPECT_EQ(state.apply(in_session(1, 1, set("k", "v"))), CommandOutcome(SessionExpired{}));
    EXPECT_EQ(state.apply(in_session(0, 1, set("k", "v"))), CommandOutcome(SessionExpired{}));
    EXPECT_EQ(state.get("k"), "-");
}

TEST_P(KvSessionsTest, C2_AnUnusedSessionExpiresByTheLogsTimeAlone) {
    state.at_ms(1'000);
    state.apply(open_session(500));
    state.at_ms(1'400);
    state.apply(in_session(1, 1, set("k", "1")));
    state.at_ms(1'899);
    EXPECT_EQ(state.apply(in_session(1, 1, set("k", "2"))), CommandOutcome(Written{2, false}))
        << "used since";
    state.at_ms(2'399);
    EXPECT_EQ(state.apply(in_session(1, 1, set("k", "2"))), CommandOutcome(SessionExpired{}));
    EXPECT_EQ(state.get("k"), "1@2");
}

TEST_P(KvSessionsTest, AreNothingThatATickIsWrittenFor) {
    state.apply(open_session());
    EXPECT_EQ(state->due(), std::nullopt);
}

TEST_P(KvSessionsTest, ATimeIsCountedFromTheFirstExecution) {
    state.at_ms(1'000);
    state.apply(open_session());
    const Command write = in_session(1, 1, ttl(500, set("k", "v")));
    state.apply(write);
    state.at_ms(1'400);
    EXPECT_EQ(state.apply(write), CommandOutcome(Written{2, false}));
    state.at_ms(1'500);
    EXPECT_EQ(state.apply(write), CommandOutcome(Written{2, false}));
    EXPECT_EQ(state.get("k"), "-");
}

TEST(KvSessions, C1_SurviveAFlush) {
    for (const Kind kind : {Kind::rocksdb, Kind::rocksdb_flushed, Kind::rocksdb_three_layers}) {
        Subject state(kind);
        Subject never_flushed(Kind::memory);
        const auto both = [&](const Command& command) {
            const CommandOutcome outcome = state.apply(command);
            EXPECT_EQ(outcome, never_flushed.apply(command));
            EXPECT_EQ(state->digest(), never_flushed->digest());
            return outcome;
        };
        both(open_session());
        both(in_session(1, 1, set("k", "1")));
        state.restart();
        EXPECT_EQ(both(in_session(1, 1, set("k", "2"))), CommandOutcome(Written{2, false}));
        both(in_session(1, 2, set("k", "2")));
        both(open_session(100));
        state.restart();
        EXPECT_EQ(both(in_session(1, 2, set("k", "3"))), CommandOutcome(Written{4, false}));
        state.at_ms(200);
        never_flushed.at_ms(200);
        EXPECT_EQ(both(in_session(5, 1, set("k", "3"))), CommandOutcome(SessionExpired{}));
        state.restart();
        EXPECT_EQ(both(in_session(5, 1, set("k", "3"))), CommandOutcome(SessionExpired{}))
            << "the removal is flushed, too";
        EXPECT_EQ(state.get("k"), "2@4");
    }
}

TEST(KvSessions, CountInTheDigest) {
    const auto digest = [](const std::vector<Command>& commands) {
        Subject state(Kind::memory);
        state.apply(commands);
        return state->digest();
    };
    const auto base = digest({open_session(), in_session(1, 1, set("k", "v"))});
    EXPECT_NE(base, digest({open_session(5), in_session(1, 1, set("k", "v"))}));
    EXPECT_NE(base, digest({open_session(), in_session(1, 2, set("k", "v"))}));
    EXPECT_NE(base, digest({open_session(), in_session(2, 1, set("k", "v"))}));
    EXPECT_NE(base, digest({open_session(), set("k", "v")}));
}

// ---- on their own, with small limits

constexpr SessionLimits kSmall{.sessions_max = 3, .numbers_max = 4, .outcome_bytes_max = 100};

class SessionsTest : public ::testing::Test {
protected:
    // Executes number `seq` if the session says that it is fresh. Returns whether it did.
    bool executes(std::uint64_t id, std::uint64_t seq, CommandOutcome outcome = Written{1, false}) {
        const bool fresh =
            std::holds_alternative<Sessions::Fresh>(sessions.use(id, seq, ++index, WallTime(1)));
        if (fresh) sessions.remember(id, seq, outcome);
        return fresh;
    }
    bool forgotten(std::uint64_t id, std::uint64_t seq) {
        return std::holds_alternative<OutcomeForgotten>(
            sessions.use(id, seq, ++index, WallTime(1)));
    }
    CommandOutcome outcome(std::uint64_t id, std::uint64_t seq) {
        return std::get<CommandOutcome>(sessions.use(id, seq, ++index, WallTime(1)));
    }
    bool known(std::uint64_t id) {
        return !std::holds_alternative<Sessions::Unknown>(
            sessions.use(id, 1, ++index, WallTime(1)));
    }
    // What a flush and a start leave.
    void restart() {
        if (!noted) sessions.freeze();
        noted = false;
        Work unlimited;
        EXPECT_TRUE(sessions.note_some(table, unlimited));
        table.each_note(
            [&](auto name, auto content) { notes[std::string(name)] = content.value_or(""); });
        sessions = Sessions(limits);
        for (const auto& [name, content] : notes) {
            if (content.empty()) continue;
            ASSERT_TRUE(sessions.load(name, content));
        }
        sessions.loaded();
    }

    Ids expire(WallTime clock, std::size_t most = SIZE_MAX) {
        Sessions::Ended gone;
        Work unlimited;
        EXPECT_TRUE(sessions.expire(clock, most, unlimited, gone));
        return ids_of(gone);
    }

    bool noted = false;  // restart() finds what was frozen before
    SessionLimits limits = kSmall;
    Sessions sessions{limits};
    KvTable table;
    std::map<std::string, std::string> notes;
    std::uint64_t index = 1'000;
};

TEST_F(SessionsTest, TheNameWithMostSessionsMakesRoom) {
    constexpr std::uint32_t kModest = 1, kGreedy = 2;
    for (const std::uint64_t id : {1, 2, 3})
        sessions.open(id, id, 1s, WallTime(1), id == 1 ? kModest : kGreedy);
    EXPECT_EQ(ids_of(sessions.open(4, 4, 1s, WallTime(1), kGreedy)), Ids{2});
    restart();
    EXPECT_EQ(ids_of(sessions.open(5, 5, 1s, WallTime(1), kModest)), Ids{3});
}

TEST_F(SessionsTest, TheLeastRecentlyUsedIsDroppedForANewOne) {
    for (const std::uint64_t id : {1, 2, 3})
        EXPECT_EQ(ids_of(sessions.open(id, id, 1s, WallTime(1))), Ids());
    EXPECT_TRUE(executes(1, 1));
    restart();
    EXPECT_EQ(ids_of(sessions.open(4, 4, 1s, WallTime(1))), Ids{2});
    EXPECT_EQ(ids_of(sessions.open(5, 5, 1s, WallTime(1))), Ids{3});
    EXPECT_TRUE(known(1));
    EXPECT_FALSE(known(2));
    EXPECT_EQ(sessions.size(), 3U);
    restart();
    EXPECT_EQ(sessions.size(), 3U);
    EXPECT_FALSE(known(2));
}

TEST_F(SessionsTest, ExpireInTheOrderOfTheirTimesDespiteRestarts) {
    sessions.open(1, 1, 10us, WallTime(1));
    sessions.open(2, 2, 5us, WallTime(1));
    sessions.open(3, 3, 50us, WallTime(1));
    sessions.use(2, 1, 5, WallTime(4));
    EXPECT_EQ(expire(WallTime(8)), Ids());
    EXPECT_EQ(expire(WallTime(30)), (Ids{2, 1}));
    restart();
    EXPECT_EQ(expire(WallTime(51)), Ids{3});
}

// A node that was not restarted still has the time at which the first was to end before its use.
TEST_F(SessionsTest, TheSameOnesExpireInAPortionOnANodeThatWasRestarted) {
    for (const bool restarted : {false, true}) {
        sessions = Sessions(limits);
        sessions.open(1, 1, 10us, WallTime(1));
        sessions.open(2, 2, 12us, WallTime(1));
        sessions.use(1, 1, 5, WallTime(6));
        if (restarted) restart();
        EXPECT_EQ(expire(WallTime(30), 1), Ids{2}) << restarted;
        EXPECT_EQ(expire(WallTime(30), 1), Ids{1}) << restarted;
    }
}

TEST_F(SessionsTest, ExpireInAsManyTurnsAsTheWorkTakes) {
    for (const std::uint64_t id : {1, 2, 3}) sessions.open(id, id, 10us, WallTime(1));
    Sessions::Ended gone;
    for (std::size_t turns = 1; turns <= 3; ++turns) {
        Work one(1);
        EXPECT_EQ(sessions.expire(WallTime(30), SIZE_MAX, one, gone), turns == 3);
        EXPECT_EQ(gone.size(), turns);
    }
}

TEST_F(SessionsTest, AreNotedAsTheyWereWhenTheyWereFrozen) {
    for (const std::uint64_t id : {1, 2, 3}) sessions.open(id, id, 1s, WallTime(1));
    EXPECT_TRUE(executes(1, 1));
    sessions.freeze();
    Work one(1);
    EXPECT_FALSE(sessions.note_some(table, one));
    EXPECT_TRUE(executes(1, 2));
    EXPECT_TRUE(executes(3, 7));
    EXPECT_EQ(ids_of(sessions.open(4, 4, 1s, WallTime(1))), Ids{2});
    noted = true;
    restart();
    EXPECT_FALSE(executes(1, 1));
    EXPECT_TRUE(executes(1, 2));
    EXPECT_TRUE(executes(3, 7));
    EXPECT_TRUE(known(2));
    EXPECT_FALSE(known(4));
}

TEST_F(SessionsTest, RememberTheNewestNumbers) {
    sessions.open(1, 1, 1s, WallTime(1));
    for (std::uint64_t seq = 1; seq <= 5; ++seq)
        EXPECT_TRUE(executes(1, seq, Written{100 + seq, seq % 2 == 0}));
    EXPECT_TRUE(forgotten(1, 1));
    EXPECT_EQ(outcome(1, 2), CommandOutcome(Written{102, true}));
    restart();
    EXPECT_TRUE(forgotten(1, 1));
    EXPECT_EQ(outcome(1, 2), CommandOutcome(Written{102, true}));
    EXPECT_EQ(outcome(1, 5), CommandOutcome(Written{105, false}));
}

TEST(SessionOutcomes, AreWhatASortedMapWouldHold) {
    SessionOutcomes outcomes;
    std::map<std::uint64_t, std::string> model;
    Random random(1);
    for (std::uint64_t step = 0; step < 5'000; ++step) {
        const std::uint64_t number = step + random.below(40);
        const std::string outcome = std::to_string(step);
        ASSERT_EQ(outcomes.find(number) != nullptr, model.contains(number));
        ASSERT_EQ(outcomes.add(number, outcome), model.emplace(number, outcome).second);
        ASSERT_EQ(*outcomes.find(number), model[number]);
        for (const std::size_t kept = step / 100 % 2 * 30; model.size() > kept;) {
            model.erase(model.begin());
            outcomes.drop_first();
        }
        ASSERT_EQ(outcomes.size(), model.size());
        ASSERT_TRUE(std::ranges::equal(
            outcomes, std::vector<SessionOutcomes::Numbered>(model.begin(), model.end())));
    }
}

TEST_F(SessionsTest, RememberEveryOutcomeAsItWas) {
    sessions.open(1, 1, 1s, WallTime(1));
    const std::vector<CommandOutcome> outcomes = {
        Written{std::uint64_t{1} << 52, true}, ConditionFailed{true, 7}, ConditionFailed{false, 0},
        AnswerTooLarge{70'000, 300}};
    for (std::uint64_t seq = 1; seq <= outcomes.size(); ++seq) executes(1, seq, outcomes[seq - 1]);
    for (int round = 0; round < 2; ++round, restart())
        for (std::uint64_t seq = 1; seq <= outcomes.size(); ++seq)
            EXPECT_EQ(outcome(1, seq), outcomes[seq - 1]) << seq;
}

TEST_F(SessionsTest, ForgetTheOldestOutcomesBeyondTheirBytes) {
    sessions.open(1, 1, 1s, WallTime(1));
    const auto of_bytes = [](std::size_t bytes) {
        return Transacted{SharedBytes::own(std::string(bytes, 'r'))};
    };
    EXPECT_TRUE(executes(1, 1, of_bytes(40)));
    EXPECT_TRUE(executes(1, 2, of_bytes(40)));
    EXPECT_TRUE(executes(1, 4, of_bytes(40)));
    EXPECT_TRUE(forgotten(1, 1));
    EXPECT_EQ(outcome(1, 2), CommandOutcome(of_bytes(40)));
    EXPECT_TRUE(executes(1, 3, of_bytes(10))) << "it was never executed, so it may be";
    restart();
    EXPECT_TRUE(forgotten(1, 1)) << "and never executed again";
    EXPECT_TRUE(executes(1, 5, of_bytes(1'000)));
    EXPECT_EQ(outcome(1, 5), CommandOutcome(of_bytes(1'000)))
        << "the newest is kept, however large it is";
    EXPECT_TRUE(forgotten(1, 4));
}

// ---- incarnations

Batch config(std::uint64_t index, Incarnation incarnation) {
    Configuration configuration = configuration_of({{NodeId(1), true, "tcp://h:1", "tcp://h:2"}});
    configuration.version = 2;
    configuration.incarnation = incarnation;
    std::string body = encode_configuration(configuration);
    Batch batch{{BatchKind::config, LogIndex(index), 1, Term(1)}, {}};
    batch.body = SharedBytes::own(std::move(body));
    return batch;
}

std::uint64_t id_of(const CommandOutcome& outcome) {
    return std::get<Written>(outcome).revision;
}

TEST_P(KvSessionsTest, IdsAreNotThoseOfAnotherIncarnation) {
    (*state).apply(config(1, {1234, {}, Incarnation::Cause::formed}), nullptr);
    const std::uint64_t first = id_of(state.apply(open_session()));
    const std::uint64_t second = id_of(state.apply(open_session()));
    EXPECT_NE(first, 2U) << "the index, which is used again in every cluster";
    EXPECT_NE(first, second);
    EXPECT_LT(std::max(first, second), std::uint64_t{1} << 53);
    EXPECT_EQ(state.apply(in_session(first, 1, set("k", "v"))), CommandOutcome(Written{4, false}));
    Subject other{GetParam()};
    (*other).apply(config(1, {1235, {}, Incarnation::Cause::formed}), nullptr);
    EXPECT_NE(id_of(other.apply(open_session())), first);
    EXPECT_EQ(other.apply(in_session(first, 2, set("k", "v"))), CommandOutcome(SessionExpired{}));
}

TEST_P(KvSessionsTest, EndWhereTheHistoryBreaksOff) {
    (*state).apply(config(1, {1234, {}, Incarnation::Cause::formed}), nullptr);
    const std::uint64_t session = id_of(state.apply(open_session()));
    state.apply(in_session(session, 1, set("k", "v")));
    Batch gap{{BatchKind::tick, LogIndex(4), std::uint64_t{1} << 40, Term(1)}, {}};
    (*state).apply(gap, nullptr);
    const std::uint64_t since = gap.header.end().value;
    (*state).apply(config(since, {99, LogIndex(since), Incarnation::Cause::restored}), nullptr);
    EXPECT_EQ(state.apply(in_session(session, 1, set("k", "w"))), CommandOutcome(SessionExpired{}));
    EXPECT_EQ(state.get("k"), "v@3");
    EXPECT_GT((*state).outcome_notes().first(), LogIndex(since));
    EXPECT_EQ(state.apply(set("k", "w")), CommandOutcome(Written{since + 2, false}))
        << "revisions go on after the gap";
}

// ---- what all sessions hold

TEST_F(SessionsTest, LargeOutcomesOfTheLeastRecentlyUsedAreForgottenFirst) {
    limits = {.bytes_max = 1 << 20};
    sessions = Sessions(limits);
    sessions.set_rules(OldRules{kVersions.newest});
    const auto large = [] { return Transacted{SharedBytes::own(std::string(300 << 10, 'r'))}; };
    for (std::uint64_t id = 1; id <= 5; ++id) {
        sessions.open(id, ++index, 1s, WallTime(1));
        EXPECT_TRUE(executes(id, 1, id == 2 ? CommandOutcome(Written{7, true}) : large()));
        EXPECT_LE(sessions.bytes(), limits.bytes_max);
    }
    EXPECT_EQ(sessions.size(), 5U) << "no session is dropped";
    EXPECT_TRUE(forgotten(1, 1)) << "it was executed, so it never is again";
    EXPECT_EQ(outcome(2, 1), CommandOutcome(Written{7, true})) << "it is small";
    EXPECT_EQ(outcome(4, 1), CommandOutcome(large()));
    const std::uint64_t bytes = sessions.bytes();
    restart();
    EXPECT_EQ(sessions.bytes(), bytes) << "the same on a node that was restarted";
    EXPECT_TRUE(forgotten(1, 1));
}

TEST_F(SessionsTest, ManySmallOnesAreDroppedWhole) {
    limits = {.bytes_max = 64 << 10};
    sessions = Sessions(limits);
    sessions.set_rules(OldRules{kVersions.newest});
    std::size_t gone = 0;
    for (std::uint64_t id = 1; id <= 1'000; ++id) {
        gone += sessions.open(id, ++index, 1s, WallTime(1)).size();
        EXPECT_LE(sessions.bytes(), limits.bytes_max);
    }
    EXPECT_EQ(sessions.size() + gone, 1'000U);
    EXPECT_LT(sessions.size(), 300U);
    EXPECT_TRUE(known(1'000));
    EXPECT_FALSE(known(1));
}

TEST_F(SessionsTest, AreNotBoundedBeforeAllMembersAgree) {
    limits = {.bytes_max = 1'000};
    sessions = Sessions(limits);
    for (std::uint64_t id = 1; id <= 100; ++id)
        EXPECT_EQ(ids_of(sessions.open(id, ++index, 1s, WallTime(1))), Ids());
}

}  // namespace kv_sessions_test
}  // namespace raftbus
