// SPDX-License-Identifier: MPL-2.0
// The marks that stood for the backend quota and its alarms before cluster version 14.
#include <gtest/gtest.h>

#include "tests/testing/commands.hpp"
#include "tests/testing/old_versions.hpp"
#include "tests/testing/replica.hpp"

namespace raftbus {
namespace kv_alarms_test {

// The store has 10 bytes. The parameter is the cluster version in which the mark is applied.
class QuotaMark : public ::testing::TestWithParam<std::uint32_t> {
protected:
    using Causes = std::vector<AlarmCause>;

    void convert(std::uint64_t keys_max, std::uint64_t bytes_max) {
        ASSERT_TRUE(can_set("123456789"));
        replica.run(testing::encoded(commands::SetQuota{"", keys_max, bytes_max}));
        replica.restart();
        if (GetParam() < kKnowsAlarms) {
            EXPECT_EQ(quota().keys_max, keys_max);
            replica.configure(kKnowsAlarms);
            replica.restart();
        }
        EXPECT_TRUE(quota().backend);
        EXPECT_EQ(quota().keys_max, 0U);
        EXPECT_EQ(quota().bytes, 10U);
    }
    bool can_set(std::string_view value) {
        return std::holds_alternative<Written>(replica.run(testing::set("k", value)));
    }
    const Quota& quota() { return replica->parts().quotas.all().at(0); }
    Causes alarms() {
        Causes causes;
        for (const NodeAlarm& alarm : replica->parts().quotas.alarms())
            causes.push_back(alarm.cause);
        return causes;
    }

    testing::Replica replica{KvLayersOptions(), GetParam()};
};

TEST_P(QuotaMark, BecomesAQuotaThatRaisesTheAlarm) {
    convert(kFlagQuotaMark, 11);
    EXPECT_TRUE(can_set("1234567890"));
    EXPECT_EQ(alarms(), Causes());
    EXPECT_FALSE(can_set("12345678901"));
    EXPECT_EQ(alarms(), Causes{AlarmCause::quota});
}

TEST_P(QuotaMark, KeepsItsAlarmUntilSpaceIsFreed) {
    convert(kFlagQuotaMark + 10, 11);
    EXPECT_TRUE(can_set("987654321"));
    EXPECT_EQ(alarms(), Causes{AlarmCause::quota});
    EXPECT_TRUE(can_set("1"));
    EXPECT_TRUE(can_set("1234567890"));
    EXPECT_EQ(alarms(), Causes());
}

TEST_P(QuotaMark, ForgetsARefusalOfALargerStore) {
    convert(kFlagQuotaMark + 11, 11);
    EXPECT_EQ(alarms(), Causes());
}

TEST_P(QuotaMark, OfAManualAlarmStillPreventsGrowth) {
    convert(kManualAlarmMark, 1);
    EXPECT_EQ(quota().bytes_max, 0U);
    EXPECT_TRUE(can_set("1"));
    EXPECT_FALSE(can_set("12"));
    EXPECT_EQ(alarms(), Causes{AlarmCause::manual});
}

INSTANTIATE_TEST_SUITE_P(BeforeAndAfterTheUpgrade, QuotaMark,
                         ::testing::Values(kKnowsAlarms - 1, kKnowsAlarms));

}  // namespace kv_alarms_test
}  // namespace raftbus
