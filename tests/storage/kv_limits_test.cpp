// SPDX-License-Identifier: MPL-2.0
// The state at its limits: what one command may cause, and what outlives the keys.
#include <gtest/gtest.h>

#include "storage/kv/metadata/outcome_codec.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/old_versions.hpp"
#include "tests/testing/past_reads.hpp"
#include "tests/testing/replica.hpp"

namespace raftbus {
namespace kv_limits_test {

using testing::in_session;
using testing::lease_in;
using testing::Replica;
using testing::set;

TransactionStep append(std::string_view key, std::string_view value = "+") {
    return {.kind = StepKind::append, .key = key, .value = value, .limit = 1 << 20};
}
Transaction steps(std::vector<TransactionStep> then) {
    return {.items_max = 100, .bytes_max = 1 << 20, .then = std::move(then)};
}
std::optional<Obstacle> obstacle_in(const CommandOutcome& outcome) {
    const auto* refusal = std::get_if<Obstructed>(&outcome);
    return refusal ? std::optional(refusal->by) : std::nullopt;
}
std::uint64_t lease_with_keys(Replica& replica, std::uint64_t ttl_ms, std::size_t keys,
                              const std::string& prefix, const Author& by = {}) {
    const std::uint64_t lease =
        lease_in(replica.run({.kind = CommandKind::lease, .ttl_ms = ttl_ms, .author = by}));
    for (std::size_t i = 0; i < keys; ++i)
        replica.run(
            steps({{.kind = StepKind::set, .key = prefix + std::to_string(i), .lease = lease}}),
            {.author = by});
    return lease;
}
std::size_t count(Replica& replica, std::string_view prefix) {
    return replica->scan(KeyInterval::of_prefix(prefix).query()).items.size();
}

// ---- outcomes in sessions

TEST(StoredOutcomes, Version8KeepsItsTextAndLaterVersionsStoreNumbers) {
    const Obstructed refusal{Obstacle::quota_bytes, 10, 12, SharedBytes::copy("app/")};
    const auto old = decode_outcome(encode_outcome(refusal, OldRules{kKnowsLeases})).value();
    EXPECT_EQ(
        std::get<Obstructed>(old).stored_text.view(),
        "the quota on 'app/' allows 10 bytes, and this write would make 12: delete keys there, "
        "or have it raised (raftbus quota)");
    const std::string stored = encode_outcome(refusal, OldRules{kKnowsBounds});
    EXPECT_EQ(stored,
              "\x95\x05\x04\x0a\x0c\xc4\x04"
              "app/");
    EXPECT_TRUE(decode_outcome(stored) == CommandOutcome(refusal));
}

// ---- transactions

TEST(KeepTtl, KeepsTheExpiryTime) {
    const Transaction edit =
        steps({{.kind = StepKind::set, .key = "k", .value = "new", .keep_ttl = true},
               {.kind = StepKind::get, .key = "k", .with_ttl = true}});
    Replica replica({}, kKnowsLeases);
    replica.tick(1'000);
    replica.run(testing::ttl(5'000, set("k", "old")));
    replica.configure(kKnowsBounds);
    replica.restart();
    replica.tick(3'000);
    const std::string fields(std::get<Transacted>(replica.run(edit)).reply.view());
    const Value reply = unpack("\x83" + fields).value();  // the outcome lacks the head of its map
    EXPECT_EQ(reply["results"][1]["ttl_ms"].number(), 3'000u);
    replica.tick(5'999);
    EXPECT_EQ(replica->get("k")->value.view(), "new");
    replica.tick(6'000);
    EXPECT_FALSE(replica->get("k"));
}

TEST(KeepTtl, CreatesAnAbsentKeyOnlyBeforeVersion15) {
    const Transaction edit =
        steps({{.kind = StepKind::set, .key = "k", .value = "new", .keep_ttl = true}});
    for (const std::uint32_t version : {kKnowsStrictKeepTtl - 1, kKnowsStrictKeepTtl}) {
        Replica replica({}, version);
        replica.run(edit);
        EXPECT_EQ(replica->get("k").has_value(), version < kKnowsStrictKeepTtl);
    }
}

TEST(Appends, TakeMemoryForTheValueAndNotForEachStep) {
    Replica replica;
    const std::string value(100'000, 'j');
    replica.run(set("journal", value));
    replica.run(steps(std::vector(200, append("journal"))));
    for (int i = 0; i < 50; ++i) replica.run(steps({append("journal")}));
    EXPECT_EQ(replica->get("journal")->value.size(), value.size() + 250);
    EXPECT_LT(replica->unflushed_bytes() + replica->outcome_notes().bytes(), 6 * value.size());
}

TEST(Appends, AreRefusedBeyondTheBytesThatOneCommandMayWrite) {
    KvLayersOptions options;
    options.commands.written_bytes_max = 1 + 2 + 3;
    Replica replica(options), version_8(options, kKnowsLeases);
    EXPECT_EQ(obstacle_in(replica.run(steps(std::vector(4, append("k"))))),
              Obstacle::too_much_written);
    EXPECT_FALSE(replica->get("k"));
    EXPECT_EQ(obstacle_in(replica.run(steps(std::vector(3, append("k"))))), std::nullopt);
    EXPECT_EQ(obstacle_in(version_8.run(steps(std::vector(4, append("k"))))), std::nullopt);
}

TEST(Walks, AreLimitedBesidesTheLargestRange) {
    KvLayersOptions options;
    options.commands.walked_keys_max = 2;
    Replica replica(options);
    for (const char* key : {"a1", "a2", "a3", "b1", "b2"}) replica.run(set(key, ""));
    const TransactionStep all{StepKind::count, "a"}, two{StepKind::count, "b"},
        mark{StepKind::set, "z"};
    EXPECT_EQ(obstacle_in(replica.run(steps({all, two}))), std::nullopt);
    EXPECT_EQ(obstacle_in(replica.run(steps({mark, all, two, two}))), Obstacle::too_much_walked);
    Transaction conditions = steps({mark});
    conditions.conditions.assign(2, {.key = "a", .count = 3});
    EXPECT_EQ(obstacle_in(replica.run(conditions)), Obstacle::too_much_walked);
    EXPECT_FALSE(replica->get("z"));
}

// ---- what outlives the keys

TEST(Expiries, FollowTheKeysAndNotTheWrites) {
    Replica replica;
    for (std::int64_t round = 1; round <= 50; ++round) {
        replica.tick(1'000 + round);
        replica.run(testing::ttl(1'000'000, set("refreshed", "")));
        replica.run(testing::ttl(1'000'000, set("ranged", "")));
        replica.run(steps({{.kind = StepKind::erase_range, .key = "ra", .end = "rb"}}));
    }
    EXPECT_EQ(replica->parts().expiries.size(), 1U);
    EXPECT_EQ(replica->parts().expiries.changed(), 1U);
    replica.restart();
    replica.run(set("refreshed", "for ever"));
    EXPECT_EQ(replica->due(), std::nullopt);
}

TEST(Flushes, AreWantedForLeasesAndSessionsWithoutKeys) {
    for (const Command& command :
         {testing::open_session(), Command{.kind = CommandKind::lease, .ttl_ms = 1}}) {
        Replica replica({.flush_bytes = 4'000});
        replica.apply(replica.next_batch(std::vector(100, command)));
        EXPECT_TRUE(replica->wants_flush());
    }
}

TEST(Deletions, AWideRangeDoesNotBlurLaterOnes) {
    Deletions deletions;
    deletions.split_intervals(true);
    deletions.begin_at(1);
    deletions.add("app/a", "app/z", 2);
    for (std::uint64_t revision = 3; revision < 3 * Deletions::kIntervalsMax; ++revision) {
        const std::string key = "app/jobs/" + std::to_string(revision);
        deletions.add(key, key, revision);
        ASSERT_TRUE(deletions.maybe_after(key, revision - 1));
        ASSERT_FALSE(deletions.maybe_after("app/orders/", 2));
    }
    EXPECT_TRUE(deletions.maybe_after("app/orders/", 1));
    EXPECT_TRUE(deletions.maybe_after("app/jobs/3", 2));
}

// ---- leases

TEST(LargeLeases, DoNotDelaySmallOnes) {
    KvLayersOptions options;
    options.commands.lease_expiry_max = 4;
    options.commands.portion_otherwise = 2;
    Replica replica(options);
    lease_with_keys(replica, 100, 9, "large/");
    lease_with_keys(replica, 200, 2, "small/");
    replica.tick(2'000);
    EXPECT_EQ(count(replica, "small/"), 0U);
    EXPECT_EQ(count(replica, "large/"), 7U);
    for (int i = 0; i < 3; ++i) replica.tick(2'000);
    EXPECT_EQ(count(replica, "large/"), 0U);
    EXPECT_EQ(replica->due(), std::nullopt);
}

class LeasedSession : public ::testing::Test {
protected:
    LeasedSession() {
        replica.run(steps({{.kind = StepKind::set, .key = "owner", .lease = id}}),
                    {.session = id, .seq = 1});
    }
    std::uint64_t renew() {
        return std::get<Renewed>(replica.run(testing::encoded(commands::RenewLeases{{id}})))
            .ttl_ms.at(0);
    }

    Replica replica{{.sessions = {.sessions_max = 1}}};
    const std::uint64_t id = lease_in(replica.run(
        testing::encoded(commands::GrantLease{.ttl_ms = 60'000, .session_life_ms = 90'000})));
};

TEST_F(LeasedSession, SurvivesItsEvictionAndExecutesNoWriteTwice) {
    replica.run(testing::open_session());
    replica.restart();
    EXPECT_EQ(renew(), 60'000U);
    EXPECT_TRUE(std::holds_alternative<Written>(replica.run(in_session(id, 2, set("k", "new")))));
    replica.restart();
    EXPECT_TRUE(std::holds_alternative<OutcomeForgotten>(
        replica.run(in_session(id, 1, set("k", "again")))));
    EXPECT_EQ(replica->get("k")->value.view(), "new");
    EXPECT_TRUE(replica->get("owner"));
}

TEST_F(LeasedSession, EndsWithItsLeaseAndKeysAtARestore) {
    const std::uint64_t plain = lease_with_keys(replica, 60'000, 1, "plain/");
    replica.configure(kVersions.newest, /*restored=*/true);
    EXPECT_EQ(renew(), 0U);
    EXPECT_FALSE(replica->get("owner"));
    EXPECT_NE(replica->parts().leases.alive(plain, replica->clock()), nullptr);
}

class UsersAndLeases : public ::testing::Test {
protected:
    UsersAndLeases() {
        change({.action = auth::Action::found, .name = "admin", .key = std::string(40, '0')}, {});
        change({auth::Action::add, "alice", std::string(40, '1'), writes("shop/")});
        change({auth::Action::add, "bob", std::string(40, '2'), writes("shop/")});
    }
    static auth::Grant writes(const std::string& prefix) { return {auth::Role::app, {}, {prefix}}; }
    void change(const auth::KeyChange& wanted, const Author& by = {"admin"}) {
        EXPECT_TRUE(std::holds_alternative<Written>(replica.run(
            {.kind = CommandKind::keys, .value = auth::encode_change(wanted), .author = by})));
    }
    std::optional<Obstacle> lease_for(std::string_view user) {
        return obstacle_in(
            replica.run({.kind = CommandKind::lease, .ttl_ms = 1'000, .author = {user}}));
    }

    Replica replica{{.commands = {.leases_max = 4}}};
};

TEST_F(UsersAndLeases, OneUserLeavesLeasesForOthers) {
    EXPECT_EQ(lease_for("alice"), std::nullopt);
    EXPECT_EQ(lease_for("alice"), std::nullopt);
    replica.restart();
    EXPECT_EQ(lease_for("alice"), Obstacle::lease_share);
    EXPECT_EQ(lease_for("bob"), std::nullopt);
    EXPECT_EQ(lease_for("admin"), std::nullopt);
    EXPECT_EQ(lease_for("admin"), Obstacle::too_many_leases);
}

TEST_F(UsersAndLeases, RevokeNeedsThePermissionToWriteEveryKey) {
    const std::uint64_t lease = lease_with_keys(replica, 60'000, 3, "shop/", {"alice"});
    const Command open{.kind = CommandKind::session, .ttl_ms = 60'000, .author = {"alice"}};
    Command revoke = testing::in_session(std::get<Written>(replica.run(open)).revision, 1,
                                         testing::encoded(commands::RevokeLease{lease}));
    revoke.author = {"alice"};
    change({auth::Action::grant, "alice", {}, {auth::Role::app, {}, {"shop/0", "shop/1"}}});
    EXPECT_EQ(std::get<Denied>(replica.apply(replica.next_batch({revoke}), 1).at(0)).needs.view(),
              "write shop/2");
    EXPECT_EQ(count(replica, "shop/"), 3U);
    change({auth::Action::grant, "alice", {}, writes("shop/")});
    replica.run(revoke);
    EXPECT_EQ(count(replica, "shop/"), 0U);
}

// ---- HISTORY

class HistoryPages : public ::testing::Test {
protected:
    Answer ask(HistoryQuery query) {
        query.key = SharedBytes::copy("n");
        query.bytes_max = 1 << 20;
        return testing::finish_read(history_of, *replica, query);
    }
    std::string page(const HistoryQuery& query) {
        const auto answer = std::get<HistoryAnswer>(ask(query));
        std::string text;
        for (const KeyVersion& version : answer.versions) text += version.value.view();
        return text + (answer.more ? "+" : "");
    }

    Replica replica{{.history = {.revisions = 100}}};
};

TEST_F(HistoryPages, EndBetweenRevisionsUnlessTheyHaveAnOffset) {
    const TransactionStep increment{.kind = StepKind::increment, .key = "n", .by = 1};
    for (int i = 0; i < 3; ++i) replica.run(steps({increment, increment}));
    EXPECT_EQ(page({.limit = 3}), "65+");
    EXPECT_EQ(page({.limit = 1}), "65+");
    EXPECT_EQ(page({.limit = 4, .as_of = LogIndex(3)}), "4321");
    EXPECT_EQ(page({.limit = 3, .offset = 0}), "654+");
    EXPECT_EQ(page({.limit = 3, .offset = 3}), "321");
    EXPECT_EQ(page({.limit = 3, .offset = UINT64_MAX}), "");
}

TEST_F(HistoryPages, NeedAnOffsetForARevisionThatFitsIntoNoReply) {
    replica.run(set("n", std::string(1'000'000, 'j')));
    replica.run(steps(std::vector(18, append("n"))));
    EXPECT_TRUE(std::holds_alternative<RevisionTooLarge>(ask({.limit = 100})));
    EXPECT_EQ(page({.limit = 100, .offset = 17}).size(), 1'000'001U + 1);
}

}  // namespace kv_limits_test
}  // namespace raftbus
