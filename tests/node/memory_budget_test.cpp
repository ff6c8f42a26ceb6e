// SPDX-License-Identifier: MPL-2.0
// The memory budget: its default, the shares in docs/internals/store.md, and its errors.
#include "node/config/memory_budget.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/program/failure.hpp"
#include "node/config/table.hpp"
#include "node/startup/file_budget.hpp"

namespace raftbus::node {
namespace memory_budget_test {

constexpr std::uint64_t kMiB = 1 << 20, kGiB = 1 << 30;
constexpr HostMemory kLargeHost{.machine = 64 * kGiB, .limit = 64 * kGiB};

NodeSettings settings_with(std::vector<std::string> arguments, HostMemory host = kLargeHost) {
    arguments.insert(arguments.end(), {"--id", "1", "--data", "d", "--peers", "1=tcp://a:1"});
    return node_settings(parse_arguments(node_option_specs(), arguments), host);
}

TEST(MemoryBudgetTest, DefaultsToHalfOfTheMachineWithinTheLimitOfTheProcess) {
    EXPECT_EQ(settings_with({}).memory, 32 * kGiB);
    EXPECT_EQ(settings_with({}, {64 * kGiB, 3 * kGiB}).memory, 3 * kGiB);
    EXPECT_EQ(settings_with({}, {1'536 * kMiB, 1'536 * kMiB}).memory, kGiB);
    EXPECT_EQ(settings_with({}, {64 * kGiB, 100 * kMiB}).memory, 256 * kMiB);
}

TEST(MemoryBudgetTest, GivesEachConsumerItsDocumentedShareOfOneGibibyte) {
    const NodeSettings settings = settings_with({"--memory", "1GiB"});
    const MemoryBudget budget(settings.memory);
    EXPECT_EQ(budget.state_bytes(), 384 * kMiB);
    EXPECT_EQ(budget.client_port().partial_bytes_max + budget.client_port().queued_bytes_max,
              44 * kMiB);
    EXPECT_EQ(settings.state.flush_bytes, 24 * kMiB);
    EXPECT_EQ(settings.state.values.cache_bytes, 16 * kMiB);
    EXPECT_EQ(settings.state.values.index_bytes_max, 256 * kMiB);
    EXPECT_EQ(settings.recording_bytes, 12 * kMiB);
    EXPECT_EQ(settings.gateway.bytes_max, 32 * kMiB);
    EXPECT_EQ(settings.gateway.unread_bytes_max, 16 * kMiB);
    EXPECT_EQ(settings.connections_max, 1'024U);
}

TEST(MemoryBudgetTest, BuffersStopGrowingAtFourGibibytes) {
    EXPECT_EQ(settings_with({"--memory", "2.5GiB"}).gateway.bytes_max, 144 * kMiB);
    for (const char* budget : {"4GiB", "1024GiB"})
        EXPECT_EQ(settings_with({"--memory", budget}).gateway.bytes_max, 256 * kMiB);
}

TEST(MemoryBudgetTest, TheIndexOfLargeValuesKeepsGrowing) {
    EXPECT_EQ(settings_with({"--memory", "16GiB"}).state.values.index_bytes_max, 4 * kGiB);
}

TEST(FileBudgetTest, TheOpenTablesGrowWithTheLimitOnOpenFiles) {
    EXPECT_EQ(tables_open_max(64), 20U);
    EXPECT_EQ(tables_open_max(2'048), 256U);
    EXPECT_EQ(tables_open_max(65'536), 4'096U);
}

TEST(FileBudgetTest, ValueFilesStayOpenOnlyUnderAHighLimit) {
    EXPECT_EQ(value_files_open_max(1'024), 0U);
    EXPECT_EQ(value_files_open_max(65'536), 4'096U);
}

TEST(MemoryBudgetTest, TheSmallestBudgetShrinksTablesButStillAcceptsTheLargestRequest) {
    const NodeSettings settings = settings_with({"--memory", "256MiB"});
    EXPECT_EQ(settings.state.flush_bytes, 24 * kMiB);
    EXPECT_EQ(settings.state.values.cache_bytes, 4 * kMiB);
    EXPECT_GT(settings.gateway.bytes_max, 16 * kMiB);
}

TEST(MemoryBudgetTest, AnOptionThatTheUserSetsKeepsItsValue) {
    const NodeSettings settings =
        settings_with({"--memory", "256MiB", "--flush-bytes", "40MiB", "--requests-bytes-max",
                       "1GiB", "--connections-max", "9000"});
    EXPECT_EQ(settings.state.flush_bytes, 40 * kMiB);
    EXPECT_EQ(settings.gateway.bytes_max, kGiB);
    EXPECT_EQ(settings.connections_max, 9'000U);
}

TEST(MemoryBudgetTest, ADefaultBudgetGivesConnectionsHalfOfTheUsableMemory) {
    EXPECT_EQ(settings_with({}, {512 * kMiB, 512 * kMiB}).connections_max, 3'084U);
    EXPECT_EQ(settings_with({}, {2 * kGiB, 2 * kGiB}).connections_max, 10'000U);
}

TEST(MemoryBudgetTest, RefusesABudgetBelowTheMinimum) {
    for (const char* budget : {"0", "512", "255MiB"}) {
        EXPECT_THAT([&] { settings_with({"--memory", budget}); },
                    ::testing::ThrowsMessage<Failure>(::testing::HasSubstr("at least 256MiB")));
    }
}

TEST(MemoryBudgetTest, WarnsOnlyIfTheBudgetExceedsTheLimitOfTheProcess) {
    const HostMemory host{64 * kGiB, kGiB};
    EXPECT_EQ(memory_warning(settings_with({"--memory", "1GiB"}, host), host), "");
    EXPECT_THAT(memory_warning(settings_with({"--memory", "2GiB"}, host), host),
                ::testing::HasSubstr("allows only 1024 MiB"));
}

TEST(MemoryBudgetTest, AFailedAllocationIsReportedWithTheNextStep) {
    EXPECT_THAT(explain(std::bad_alloc()), ::testing::HasSubstr("allow the process more memory"));
    EXPECT_STREQ(explain(std::runtime_error("another cause")), "another cause");
}

}  // namespace memory_budget_test
}  // namespace raftbus::node
