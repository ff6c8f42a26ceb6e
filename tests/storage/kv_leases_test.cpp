// SPDX-License-Identifier: MPL-2.0
// Leases in the state: exactly when they end, and in which portions their keys go.
#include <gtest/gtest.h>

#include "tests/storage/kv_subject.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/old_versions.hpp"

namespace raftbus {
namespace kv_leases_test {

class KvLeasesTest : public ::testing::Test {
protected:
    KvLeasesTest() {
        state.speak(kKnowsLeases);
        state.at_ms(1'000);
    }

    std::uint64_t grant(std::uint64_t ttl_ms, std::size_t keys) {
        const std::uint64_t lease = state.next().value;
        state.apply({.kind = CommandKind::lease, .ttl_ms = ttl_ms});
        std::deque<std::string> names;
        while (names.size() < keys) {
            Transaction sets;
            while (names.size() < keys && sets.then.size() < client::kTxnPartsMax) {
                names.push_back(std::to_string(lease) + "/" + std::to_string(names.size()));
                sets.then.push_back({.kind = StepKind::set, .key = names.back(), .lease = lease});
            }
            state.transact(sets);
        }
        return lease;
    }
    std::uint64_t renew(std::uint64_t lease) {
        return std::get<Renewed>(state.apply(testing::encoded(commands::RenewLeases{{lease}})))
            .ttl_ms.at(0);
    }
    std::size_t keys_at(std::int64_t ms) {
        state.at_ms(ms);
        state.apply_no_op_entry();
        return state->scan(KeyInterval().query()).items.size();
    }

    testing::Subject state{testing::Kind::rocksdb};
};

TEST_F(KvLeasesTest, ARenewalLastsItsTimeAndTheSlackAlsoAcrossARestart) {
    const std::uint64_t lease = grant(800, 3);
    EXPECT_EQ(state->due(), WallTime(1'800'000));
    state.at_ms(1'799);
    EXPECT_EQ(renew(lease), 800U);
    state.restart();
    EXPECT_EQ(keys_at(2'698), 3U);
    EXPECT_EQ(keys_at(2'699), 0U);
    EXPECT_EQ(renew(lease), 0U);
    state.restart();
    EXPECT_EQ(state->due(), std::nullopt);
}

TEST_F(KvLeasesTest, EachFlushKeepsTheLastChangeOfEachLease) {
    const std::uint64_t kept = grant(800, 1), revoked = grant(800, 1);
    const Command renewal = testing::encoded(commands::RenewLeases{{revoked, kept}});
    state.at_ms(1'100);
    state.apply(std::vector{renewal, renewal});
    state->begin_flush()();
    state->end_flush();
    state.at_ms(1'300);
    state.apply(std::vector{renewal, testing::encoded(commands::RevokeLease{revoked}), renewal});
    state.restart();
    EXPECT_EQ(renew(revoked), 0U);
    EXPECT_EQ(state->due(), WallTime(2'200'000));
}

TEST_F(KvLeasesTest, OnlyALeaseWithMoreKeysThanAPortionIsSplitAndItIsDeadFromTheFirst) {
    constexpr std::size_t kMost = CommandLimits().lease_expiry_max;
    constexpr std::size_t kSplitOtherwise = CommandLimits().portion_otherwise;
    constexpr std::size_t kSplitBeforeCommands = CommandLimits().portion_before_commands;
    grant(100, kMost / 2);
    grant(101, kMost);
    const std::uint64_t huge = grant(102, 2 * kMost + 1);
    EXPECT_EQ(keys_at(2'000), 3 * kMost + 1);
    EXPECT_EQ(keys_at(2'000), 2 * kMost + 1);
    EXPECT_EQ(keys_at(2'000), 2 * kMost + 1 - kSplitOtherwise);
    EXPECT_EQ(renew(huge), 0U);
    state.restart();
    EXPECT_EQ(keys_at(2'000), 2 * kMost + 1 - 2 * kSplitOtherwise - kSplitBeforeCommands);
    EXPECT_EQ(keys_at(2'000), 0U);
    EXPECT_EQ(state->due(), std::nullopt);
}

}  // namespace kv_leases_test
}  // namespace raftbus
