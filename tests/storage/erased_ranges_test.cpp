// SPDX-License-Identifier: MPL-2.0
// A large deletion is one range in the table. Reads and flushes must treat it like tombstones.
#include <gtest/gtest.h>

#include <map>

#include "base/random.hpp"
#include "storage/commands/transaction.hpp"
#include "storage/kv/rocksdb/rocksdb_state.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/temp_directory.hpp"

namespace raftbus {
namespace erased_ranges_test {

class ErasedRanges : public ::testing::Test {
protected:
    ErasedRanges() { open(); }

    void open() {
        KvRocksdbOptions options;
        options.layers.deletions.detach_after_keys = 2;
        state.reset();
        state = std::move(KvRocksdb::open(directory.path() + "/state", options).value());
    }
    void run(const Command& command) {
        state->apply(testing::batch_of(state->applied().index.next(), Term(1), {command}), nullptr);
    }
    void set(const std::string& key, const std::string& value) {
        run(testing::set(key, value));
        model[key] = value;
    }
    void erase(const std::string& from, const std::string& to) {
        std::string packed;
        append_transaction(packed,
                           {.then = {{.kind = StepKind::erase_range, .key = from, .end = to}}});
        run(testing::transaction(packed));
        std::erase_if(model, [&](const auto& one) { return from <= one.first && one.first < to; });
    }
    void flush() {
        state->begin_flush()();
        state->end_flush();
    }
    std::map<std::string, std::string> scan(bool reverse) {
        ScanQuery query = KeyInterval().query();
        query.reverse = reverse;
        std::map<std::string, std::string> found;
        for (const Item& item : state->scan(query).items)
            found.emplace(item.key.view(), item.value.view());
        return found;
    }

    testing::TempDirectory directory;
    std::unique_ptr<KvRocksdb> state;
    std::map<std::string, std::string> model;
};

TEST_F(ErasedRanges, HideTheKeysOfAllLowerLayers) {
    Random random(1);
    const auto some_key = [&] { return std::to_string(100 + random.below(100)); };
    std::function<void()> job;
    for (int step = 0; step < 300; ++step) {
        for (std::uint64_t left = random.below(20); left > 0; --left)
            set(some_key(), std::to_string(step));
        const std::string from = some_key();
        erase(from, std::to_string(std::stoul(from) + random.below(30)));
        if (random.below(3) == 0 && !job) {
            job = state->begin_flush();
        } else if (job && random.below(2) == 0) {
            std::exchange(job, {})();
            state->end_flush();
        }
        ASSERT_EQ(scan(step % 2 == 0), model) << step;
        const std::string key = some_key();
        ASSERT_EQ(state->get(key).has_value(), model.contains(key)) << step;
    }
    if (job) {
        std::exchange(job, {})();
        state->end_flush();
    }
    flush();
    open();
    EXPECT_EQ(scan(false), model);
    EXPECT_EQ(state->keys(), model.size());
}

TEST_F(ErasedRanges, TakeNoMemoryForEachKey) {
    for (int i = 0; i < 3'000; ++i) set("k" + std::to_string(i) + std::string(1'000, 'x'), "");
    flush();
    erase("k", "l");
    EXPECT_LT(state->unflushed_bytes(), 10'000U);
    EXPECT_TRUE(state->flush_frees_space());
    flush();
    open();
    EXPECT_TRUE(scan(false).empty());
}

// More tombstones follow the range than one step of a scan passes.
TEST_F(ErasedRanges, DoNotStopTheSearchForTheEndOfTombstones) {
    for (int i = 10'000; i < 35'000; ++i) set(std::to_string(i), "");
    flush();
    erase("11000", "34000");
    flush();
    erase("10500", "11000");
    erase("34000", "34500");
    for (const bool reverse : {false, true}) EXPECT_EQ(scan(reverse), model);
}

}  // namespace erased_ranges_test
}  // namespace raftbus
