// SPDX-License-Identifier: MPL-2.0
// The indexes of a transaction's plan, compared with a look at every earlier step.
#include "storage/kv/apply/planned_writes.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "base/random.hpp"

namespace raftbus {
namespace planned_writes_test {

using namespace std::string_view_literals;

constexpr std::array kKeys{""sv,   "a"sv, "a\0"sv, "a\0\0"sv, "b"sv, "c"sv,
                           "ca"sv, "d"sv, "e"sv,   "f"sv,     "g"sv, "h"sv};

std::string_view any_key(Random& random) {
    return kKeys.at(random.below(kKeys.size()));
}
std::optional<std::string_view> any_end(Random& random) {
    return random.below(8) == 0 ? std::nullopt : std::optional(any_key(random));
}
std::vector<TransactionStep> any_steps(Random& random) {
    using enum StepKind;
    constexpr std::array kKinds{set, set, set, erase, erase, erase_range, get, scan};
    std::vector<TransactionStep> steps(12);
    for (TransactionStep& step : steps) {
        step = {.kind = kKinds.at(random.below(kKinds.size())), .key = any_key(random)};
        if (step.on_range()) step.end = any_end(random);
    }
    return steps;
}

bool changes(const TransactionStep& step, std::string_view key) {
    if (step.reads()) return false;
    return step.on_range() ? KeyInterval::of(step.key, step.end).contains(key) : step.key == key;
}

// The size of each written value is the position of its step.
PlannedWrites::Held held_after(const TransactionStep& step, std::size_t position) {
    return {step.kind == StepKind::set ? std::optional<std::uint64_t>(position) : std::nullopt};
}

// Calls `check` after about half of the steps of many random transactions.
template <class Check>
void check_plans(const Check& check) {
    for (std::uint64_t seed = 1; seed <= 300 && !::testing::Test::HasFailure(); ++seed) {
        SCOPED_TRACE(seed);
        Random random(seed);
        const std::vector<TransactionStep> steps = any_steps(random);
        PlannedWrites planned(steps);
        for (const TransactionStep& step : steps) {
            planned.add(held_after(step, planned.size()));
            const KeyInterval range{std::string(any_key(random)), KvGaps::End(any_end(random))};
            if (random.below(2) == 0) check(planned, std::span(steps).first(planned.size()), range);
        }
    }
}

using Steps = std::span<const TransactionStep>;

TEST(PlannedWrites, AKeyHoldsWhatItsLastChangeLeaves) {
    check_plans([](PlannedWrites& planned, Steps steps, const KeyInterval&) {
        Work work;
        for (const std::string_view key : kKeys) {
            std::optional<PlannedWrites::Held> expected;
            for (std::size_t i = 0; i < steps.size(); ++i)
                if (changes(steps[i], key)) expected = held_after(steps[i], i);
            const std::optional<PlannedWrites::Held> found = planned.find(key, work);
            ASSERT_EQ(found.has_value(), expected.has_value());
            if (found) {
                EXPECT_EQ(found->size, expected->size);
            }
        }
    });
}

TEST(PlannedWrites, TheTotalsOfARangeCountEveryWrite) {
    check_plans([](PlannedWrites& planned, Steps steps, const KeyInterval& range) {
        PlannedWrites::Totals expected;
        for (std::size_t i = 0; i < steps.size(); ++i) {
            if (steps[i].kind != StepKind::set || !range.contains(steps[i].key)) continue;
            ++expected.writes;
            expected.key_bytes += steps[i].key.size();
            expected.value_bytes += i;
        }
        Work work;
        const PlannedWrites::Totals totals = planned.totals_in(range, work);
        EXPECT_EQ(totals.writes, expected.writes);
        EXPECT_EQ(totals.key_bytes, expected.key_bytes);
        EXPECT_EQ(totals.value_bytes, expected.value_bytes);
    });
}

// Returns the keys of all spared parts, in ascending order.
std::vector<std::string_view> spared_keys(PlannedWrites& planned, KeyInterval rest, bool reverse) {
    std::vector<std::string_view> keys;
    for (Work work;;) {
        const KeyInterval part = planned.spared_part(rest, reverse, work);
        if (!part.contains(part.start)) break;
        for (const std::string_view key : kKeys)
            if (part.contains(key)) keys.push_back(key);
        if (reverse)
            rest.end = part.start;
        else if (part.end)
            rest.start = *part.end;
        else
            break;
    }
    std::ranges::sort(keys);
    return keys;
}

TEST(PlannedWrites, TheSparedPartsHaveTheKeysThatNoStepDeletes) {
    check_plans([](PlannedWrites& planned, Steps steps, const KeyInterval& range) {
        std::vector<std::string_view> expected;
        for (const std::string_view key : kKeys) {
            const auto deletes = [&](const TransactionStep& step) {
                return step.kind != StepKind::set && changes(step, key);
            };
            if (range.contains(key) && std::ranges::none_of(steps, deletes))
                expected.push_back(key);
        }
        EXPECT_EQ(spared_keys(planned, range, /*reverse=*/false), expected);
        EXPECT_EQ(spared_keys(planned, range, /*reverse=*/true), expected);
    });
}

}  // namespace planned_writes_test
}  // namespace raftbus
