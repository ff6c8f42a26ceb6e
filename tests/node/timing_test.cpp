// SPDX-License-Identifier: MPL-2.0
// Timeouts that are not set follow from those that are, and the advice for a conflict resolves it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <regex>

#include "base/program/failure.hpp"
#include "node/config/options.hpp"
#include "node/config/printing.hpp"

namespace raftbus::node {
namespace timing_test {

using Flags = std::map<std::string, std::string>;

Options options_of(const Flags& flags) {
    std::vector<std::string> arguments;
    for (const auto& [name, value] : flags)
        if (!value.empty()) arguments.insert(arguments.end(), {"--" + name, value});
    return parse_arguments(node_option_specs(), arguments);
}

// Returns "NAME=VALUE " for each derived option.
std::string derived_from(const Flags& flags) {
    std::string text;
    for (const DerivedOption& option : partial_node_settings(options_of(flags)).derived)
        text += std::string(option.name) + "=" + option.value + " ";
    return text;
}

// Returns nullopt if the options are valid.
std::optional<std::string> advice_on(const Flags& flags) try {
    partial_node_settings(options_of(flags));
    return std::nullopt;
} catch (const Failure& failure) {
    return failure.next;
}

// Returns false if the advice cannot be followed, or changes nothing.
bool follow(const std::string& advice, Flags& flags) {
    const auto change = [&](const std::string& name, const std::string& value) {
        return std::exchange(flags[name], value) != value;
    };
    std::smatch found;
    if (std::regex_search(advice, found, std::regex("^remove --([a-z-]+)")))
        return change(found[1], "");
    if (std::regex_search(advice, found, std::regex("longer lease, such as (\\w+)")))
        return change("lease-duration", found[1]);
    if (advice.ends_with("a longer --election-timeout")) return change("election-timeout", "6s-9s");
    if (std::regex_search(advice, found, std::regex("range such as (\\S+)")))
        return change("election-timeout", found[1]);
    return false;
}

TEST(Timing, ALongLeaseAloneIsEnough) {
    EXPECT_EQ(derived_from({{"lease-duration", "5s"}}),
              "election-timeout=5110ms-5620ms storage-stall=5110ms fast-failover=off ");
    EXPECT_THAT(printed_config(options_of({{"lease-duration", "5s"}})),
                testing::HasSubstr("\nelection-timeout = 5110ms-5620ms  # follows from lease"));
}

TEST(Timing, EachTimeoutAloneIsEnough) {
    EXPECT_EQ(derived_from({{"heartbeat", "200ms"}}), "election-timeout=1200ms-2400ms ");
    EXPECT_EQ(derived_from({{"election-timeout", "60ms-120ms"}}), "heartbeat=10ms ");
    EXPECT_EQ(derived_from({{"election-timeout", "3s-6s"}}), "storage-stall=3s ");
    EXPECT_EQ(derived_from({{"storage-stall", "200ms"}}), "election-timeout=200ms-400ms ");
    EXPECT_EQ(derived_from({{"lease-duration", "45ms"}}), "heartbeat=15ms fast-failover=off ");
}

TEST(Timing, AConfigurationThatIsValidWithTheDefaultsKeepsThem) {
    EXPECT_EQ(derived_from({}), "");
    EXPECT_EQ(derived_from({{"heartbeat", "149ms"}}), "");
    EXPECT_EQ(derived_from({{"election-timeout", "101ms-102ms"}}), "");
    EXPECT_EQ(derived_from({{"election-timeout", "2s-9s"}}), "");
    EXPECT_EQ(derived_from({{"storage-stall", "300ms"}}), "");
    EXPECT_EQ(derived_from({{"lease-duration", "294ms"}}), "fast-failover=off ");
    EXPECT_EQ(derived_from({{"lease-duration", "51ms"}}), "fast-failover=off ");
}

TEST(Timing, ALeaseWithoutItsUnitIsExplained) {
    EXPECT_THAT(advice_on({{"lease-duration", "5"}}).value(), testing::HasSubstr("write 5s"));
}

TEST(Timing, FollowingTheAdviceLeadsToAValidConfiguration) {
    for (const char* lease : {"", "0", "5", "40ms", "299500us", "5s"})
        for (const char* timeout : {"", "0-0", "1ms-2ms", "80ms-90ms", "600ms-300ms", "3s-4s"})
            for (const char* heartbeat : {"", "0", "1ms", "200ms"})
                for (const char* stall : {"", "0", "150ms", "4s"}) {
                    Flags flags{{"lease-duration", lease},
                                {"election-timeout", timeout},
                                {"heartbeat", heartbeat},
                                {"storage-stall", stall}};
                    const std::string given = testing::PrintToString(flags);
                    for (int step = 0; const auto advice = advice_on(flags); ++step)
                        ASSERT_TRUE(step < 6 && follow(*advice, flags)) << given << ": " << *advice;
                }
}

}  // namespace timing_test
}  // namespace raftbus::node
