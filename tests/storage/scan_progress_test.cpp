// SPDX-License-Identifier: MPL-2.0
// A scan that stops gets its answer, whatever the jobs and the caches achieve.
#include <gtest/gtest.h>

#include <set>

#include "sim/sim_base.hpp"
#include "storage/kv/layers.hpp"
#include "tests/storage/kv_subject.hpp"
#include "tests/testing/commands.hpp"

namespace raftbus {
namespace scan_progress_test {

constexpr int kFirstKey = 10, kEndOfKeys = 30;

// The base has the keys "10" to "29". Those in [first_deleted, end_of_deleted) are deleted in the
// table, and a scan has made their gap known.
class StateWithGap {
public:
    StateWithGap(int first_deleted, int end_of_deleted) {
        for (int key = kFirstKey; key < kEndOfKeys; ++key) {
            run(testing::set(std::to_string(key), "value"));
            keys_.insert(std::to_string(key));
        }
        state_.begin_flush()();
        state_.end_flush();
        for (int key = first_deleted; key < end_of_deleted; ++key) {
            run(testing::erase(std::to_string(key)));
            keys_.erase(std::to_string(key));
        }
        state_.scan(testing::range("", std::nullopt));
    }

    // In every attempt, the base's cursor needs the disk after `warm_moves` moves.
    void expect_answer(const ScanQuery& query, int warm_moves) {
        std::optional<ScanAnswer> answer = attempt(query, warm_moves);
        if (!answer) {
            state_.begin_skip_tombstones()();
            state_.end_skip_tombstones();
            answer = attempt(query, warm_moves);
        }
        ASSERT_TRUE(answer) << "the scan has stopped at the same place again";
        std::set<std::string> found;
        for (const Item& item : answer->items) found.emplace(item.key.view());
        const auto end =
            query.end ? keys_.lower_bound(std::string(query.end->view())) : keys_.end();
        EXPECT_EQ(found, std::set(keys_.lower_bound(std::string(query.start.view())), end));
    }

private:
    void run(const Command& command) {
        state_.apply(testing::batch_of(state_.applied().index.next(), Term(1), {command}), nullptr);
    }
    std::optional<ScanAnswer> attempt(const ScanQuery& query, int warm_moves) {
        base_->cached = [warm_moves]() mutable { return warm_moves-- > 0; };
        const KeyLookups::Pass pass(state_.lookups(), KeyLookups::OnMiss::collect, nullptr,
                                    &stops_);
        Work work(1'000'000);
        return state_.scan_some(query, work);
    }

    const std::shared_ptr<sim::SimBase> base_ = std::make_shared<sim::SimBase>();
    KvLayers state_{base_, KvLayersOptions{}};
    std::set<std::string> keys_;
    ScanStops stops_;
};

TEST(ScanProgress, DoesNotDependOnWhereAKnownGapEnds) {
    // The bounds lie before, inside and behind each gap.
    const std::vector<std::optional<std::string_view>> bounds{
        "", "10", "12", "15", "20", "24/", "25", "27", "29/", std::nullopt};
    for (const auto& [first_deleted, end_of_deleted] : {std::pair(10, 20), {15, 25}, {20, 30}})
        for (auto start = bounds.begin(); *start; ++start)
            for (auto end = start + 1; end != bounds.end(); ++end)
                for (const bool reverse : {false, true})
                    for (int warm_moves = 0; warm_moves <= 12; ++warm_moves) {
                        SCOPED_TRACE(::testing::Message()
                                     << "gap from " << first_deleted << ", scan of " << **start
                                     << ".." << end->value_or("") << ", reverse " << reverse << ", "
                                     << warm_moves << " warm moves");
                        ScanQuery query = testing::range(**start, *end);
                        query.reverse = reverse;
                        StateWithGap state(first_deleted, end_of_deleted);
                        ASSERT_NO_FATAL_FAILURE(state.expect_answer(query, warm_moves));
                    }
}

// The base has the even keys from "10" to "29", and tombstones for the odd ones.
class ScanWithoutHelp : public ::testing::TestWithParam<bool> {
protected:
    ScanWithoutHelp() {
        base->tombstones_per_move = 0;
        for (int key = kFirstKey; key < kEndOfKeys; ++key) {
            const std::string name = std::to_string(key);
            const Command command = key % 2 == 0 ? testing::set(name, "v") : testing::erase(name);
            state.apply(testing::batch_of(state.applied().index.next(), Term(1),
                                          {testing::set(name, "v"), command}),
                        nullptr);
        }
        state.begin_flush()();
        state.end_flush();
    }
    // No job ever runs for the scan. Returns the number of keys in its answer.
    std::size_t scan(std::uint64_t spent_before = 0) {
        ScanQuery query = testing::range("", std::nullopt);
        query.reverse = GetParam();
        ScanStops stops;
        for (std::uint32_t attempt = 0; attempt <= ScanStops::kRepeatsMax; ++attempt) {
            const KeyLookups::Pass pass(state.lookups(), KeyLookups::OnMiss::collect, nullptr,
                                        &stops);
            Work work(kBudget);
            work.spend(spent_before);
            if (const auto answer = state.scan_some(query, work)) return answer->items.size();
        }
        ADD_FAILURE() << "the scan keeps stopping";
        return 0;
    }

    static constexpr std::uint64_t kBudget = 10'000;
    const std::shared_ptr<sim::SimBase> base = std::make_shared<sim::SimBase>();
    KvLayers state{base, KvLayersOptions{}};
};
INSTANTIATE_TEST_SUITE_P(InReverse, ScanWithoutHelp, ::testing::Bool());

TEST_P(ScanWithoutHelp, PassesTombstones) {
    EXPECT_EQ(scan(), 10U);
}

TEST_P(ScanWithoutHelp, WaitsForTheDisk) {
    base->page_cache.emplace(/*miss_percent=*/100, /*seed=*/1);
    EXPECT_EQ(scan(), 10U);
}

TEST_P(ScanWithoutHelp, AnswersAlthoughItAlwaysBeginsLateInATurn) {
    base->tombstones_per_move = 100;
    EXPECT_EQ(scan(/*spent_before=*/kBudget - 1), 1U);
}

}  // namespace scan_progress_test
}  // namespace raftbus
