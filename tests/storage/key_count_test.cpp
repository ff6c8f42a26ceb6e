// SPDX-License-Identifier: MPL-2.0
// The number of keys that a state reports: after overwrites, deletions, restarts and snapshots, and
// when its stored sample is missing, outdated or unreadable.
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <set>

#include "base/random.hpp"
#include "sim/sim_base.hpp"
#include "storage/kv/rocksdb/rocksdb_state.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/temp_directory.hpp"

namespace raftbus {
namespace key_count_test {

std::string key_of(std::uint64_t number) {
    return "key " + std::to_string(100'000 + number);
}

void flush(KvState& state) {
    state.begin_flush()();
    ASSERT_TRUE(state.end_flush());
}

// Does what an idle state machine does. Returns the number of jobs.
int settle(KvState& state) {
    if (state.wants_flush()) flush(state);
    int jobs = 0;
    for (; const auto job = state.begin_recount(); ++jobs) {
        job();
        state.end_recount();
    }
    return state.wants_flush() ? jobs + settle(state) : jobs;
}

// Sets the keys from `first` to before `end`, or deletes them if there is no value.
void write(KvState& state, std::uint64_t first, std::uint64_t end,
           std::optional<std::string_view> value = "v") {
    std::vector<std::string> keys;
    for (std::uint64_t i = first; i < end; ++i) keys.push_back(key_of(i));
    std::vector<Command> commands;
    commands.reserve(keys.size());
    for (const std::string& key : keys)
        commands.push_back(value ? testing::set(key, *value) : testing::erase(key));
    state.apply(testing::batch_of(state.applied().index.next(), Term(1), commands), nullptr);
}

TEST(KeySampleTest, IsExactUpToItsCapacityAndThenWithinTwoPercent) {
    KeySample sample;
    for (std::uint64_t keys = 1; keys <= 300'000; ++keys) {
        sample.add(key_of(keys));
        const auto expected = static_cast<double>(keys);
        ASSERT_NEAR(static_cast<double>(sample.count().value()), expected,
                    keys <= KeySample::kCapacity ? 0 : expected / 50);
    }
    EXPECT_EQ(sample.level(), 3U);
}

// States and snapshots hold these bytes, so neither the hash nor the format may change.
TEST(KeySampleTest, KeepsItsStoredForm) {
    KeySample sample;
    sample.add("a key of 17 bytes");
    KvTable table;
    sample.note_changes(table, LogIndex(7));
    std::vector<std::string> notes;
    table.each_note([&](std::string_view name, std::optional<std::string_view> content) {
        notes.push_back(std::string(name) + "=" + std::string(content.value()));
    });
    using namespace std::string_literals;
    EXPECT_EQ(notes, (std::vector{"z=\x07\0\0"s, "z\x0d\x61=\x74\xa6\xdc\xec\x3c\x36\x1c\xd6"s}));
}

class KeyCountTest : public ::testing::Test {
protected:
    KeyCountTest() {
        options.wrap_base = [this](std::shared_ptr<KvBase> opened) {
            base = opened.get();
            return opened;
        };
        restart();
    }
    void restart() {
        state.reset();
        state = std::move(KvRocksdb::open(directory.path(), options).value());
    }
    // Writes a later entry without updating the sample, as a release without samples does.
    void flush_as_an_earlier_release(const KvTable& table) {
        KvProgress progress = base->progress();
        progress.applied = {progress.applied.index.next(), Term(1)};
        ASSERT_TRUE(base->write(table, progress));
        restart();
    }
    void overwrite_note(std::string name, std::string content) {
        KvTable table;
        table.note(std::move(name), std::move(content));
        ASSERT_TRUE(base->write(table, base->progress()));
        restart();
    }
    void expect_stored_count(std::uint64_t keys) {
        EXPECT_EQ(state->keys(), keys);
        flush(*state);
        restart();
        EXPECT_EQ(state->keys(), keys);
        EXPECT_EQ(settle(*state), 0);
    }

    testing::TempDirectory directory;
    KvRocksdbOptions options;
    KvBase* base = nullptr;
    std::unique_ptr<KvRocksdb> state;
};

TEST_F(KeyCountTest, OverwritesAndDeletionsOfAbsentKeysChangeNothing) {
    for (int round = 0; round < 3; ++round) {
        write(*state, 0, 1'500);
        write(*state, 1'400, 1'600, std::nullopt);
        expect_stored_count(1'400);
    }
}

TEST_F(KeyCountTest, AStateWithoutASampleIsCountedInBoundedJobs) {
    const std::string value(KeyCounter::kBytesPerJob / 4, 'v');
    KvTable table;
    for (std::uint64_t i = 0; i < 20; ++i) table.set(key_of(i), value, 1);
    flush_as_an_earlier_release(table);
    EXPECT_EQ(state->keys(), 20U) << "the estimate of RocksDB serves meanwhile";
    EXPECT_GE(settle(*state), 5);
    expect_stored_count(20);
}

TEST_F(KeyCountTest, ASampleThatADowngradeHasOutdatedIsReplaced) {
    write(*state, 0, 300);
    flush(*state);
    KvTable table;
    for (std::uint64_t i = 0; i < 100; ++i) table.erase(key_of(i));
    table.set("another key", "v", 1);
    flush_as_an_earlier_release(table);
    settle(*state);
    expect_stored_count(201);
}

TEST_F(KeyCountTest, AnUnreadableSampleIsReplacedAndIsNoDamage) {
    write(*state, 0, 300);
    flush(*state);
    for (const std::string& name : {std::string("z"), std::string("z\0\0", 3)}) {
        overwrite_note(name, "wrong");
        EXPECT_EQ(state->damage(), "");
        write(*state, 0, 100, std::nullopt);
        EXPECT_GT(settle(*state), 0);
        expect_stored_count(200);
    }
}

TEST_F(KeyCountTest, ALongRunOfTombstonesTakesSeveralJobsAndHidesNoKey) {
    constexpr std::uint64_t kDeleted = 3 * KeyCounter::kEntriesPerJob;
    KvTable table;
    for (std::uint64_t i = 0; i <= 2 * kDeleted; ++i) table.erase(key_of(i));
    for (const std::uint64_t i : {kDeleted, 2 * kDeleted}) table.set(key_of(i), "v", 1);
    flush_as_an_earlier_release(table);
    EXPECT_GE(settle(*state), 6);
    expect_stored_count(2);
}

TEST_F(KeyCountTest, TheCountIsExactAgainAfterAMassDeletion) {
    options.layers.sampled_keys_max = 64;
    restart();
    write(*state, 0, 2'000);
    EXPECT_EQ(settle(*state), 0);
    write(*state, 37, 2'000, std::nullopt);
    settle(*state);
    expect_stored_count(37);
}

TEST_F(KeyCountTest, ASnapshotCarriesTheCount) {
    write(*state, 0, 500);
    flush(*state);
    const auto snapshot = state->make_snapshot();
    const testing::TempDirectory other;
    const auto follower = std::move(KvRocksdb::open(other.path() + "/state", {}).value());
    write(*follower, 1'000, 1'100);
    auto incoming = follower->receive_snapshot();
    ASSERT_TRUE(incoming->append(snapshot->read(0, snapshot->size())));
    ASSERT_TRUE(follower->begin_install(std::move(incoming), snapshot->last())());
    follower->end_install(true);
    EXPECT_EQ(follower->keys(), 500U);
    EXPECT_EQ(settle(*follower), 0);
}

TEST(KeyCountInMemoryTest, ARecountEndsAtDamageWithoutReportingIt) {
    const auto base = std::make_shared<sim::SimBase>();
    KvTable table;
    table.set("a", "v", 1);
    KvProgress progress;
    progress.applied = {LogIndex(1), Term(1)};
    ASSERT_TRUE(base->write(table, progress));
    for (Random random(1); base->sound();) base->rot(random);
    KvLayers state(base, {});
    EXPECT_EQ(settle(state), 1);
    EXPECT_EQ(state.damage(), "");
    EXPECT_EQ(state.keys(), 1U);
}

// A state with a tiny sample, whose writes, jobs and crashes are interleaved at random.
class Interleaving {
public:
    explicit Interleaving(std::uint64_t seed) : random_(seed) { crash(); }

    void step() {
        const std::uint64_t draw = random_.below(100);
        if (draw < 35) return write_some();
        if (draw < 50) return begin_jobs();
        if (draw < 70) return run_job();
        if (draw < 98) return end_job();
        crash();
    }

    // Ends all jobs. The count must then be that of a complete sample at some level.
    void check() {
        while (!jobs_.empty()) {
            run_job();
            end_job();
        }
        refills += settle(*state_) > 0;
        std::set<std::uint64_t> possible;
        for (unsigned level = 0; level < 16; ++level) {
            const auto sampled = static_cast<std::uint64_t>(std::ranges::count_if(
                keys_, [&](std::uint64_t key) { return KeySample::includes(level, key_of(key)); }));
            if (sampled <= kCapacity) possible.insert(sampled << level);
            if (keys_.size() < kCapacity * 3 / 8) break;
        }
        ASSERT_TRUE(possible.contains(state_->keys())) << state_->keys() << " of " << keys_.size();
    }

    int refills = 0;

private:
    static constexpr std::size_t kCapacity = 16;
    struct Job {
        std::function<void()> run;  // Empty once the job has run.
        bool flush = false;
    };

    void write_some() {
        const std::uint64_t first = random_.below(40), end = first + 1 + random_.below(40);
        const bool sets = random_.below(3) == 0;
        const std::uint64_t from = sets || random_.below(2) == 0 ? first : 0;
        write(*state_, from, end, sets ? std::optional<std::string_view>("v") : std::nullopt);
        for (std::uint64_t key = from; key < end; ++key) {
            keys_.erase(key);
            if (sets) keys_.insert(key);
        }
    }
    void begin_jobs() {
        if (auto job = state_->begin_recount()) jobs_.push_back({std::move(job)});
        if (std::ranges::any_of(jobs_, &Job::flush)) return;
        jobs_.push_back({state_->begin_flush(), true});
    }
    void run_job() {
        const auto next = std::ranges::find_if(jobs_, [](const Job& job) { return bool(job.run); });
        if (next != jobs_.end()) std::exchange(next->run, nullptr)();
    }
    void end_job() {
        if (jobs_.empty() || jobs_.front().run) return;
        if (jobs_.front().flush)
            state_->end_flush();
        else
            state_->end_recount();
        jobs_.pop_front();
    }
    void crash() {
        jobs_.clear();
        KvLayersOptions options;
        options.sampled_keys_max = kCapacity;
        state_ = std::make_unique<KvLayers>(base_, options);
        keys_.clear();
        for (std::uint64_t key = 0; key < 80; ++key)
            if (base_->find(key_of(key))) keys_.insert(key);
    }

    Random random_;
    const std::shared_ptr<sim::SimBase> base_ = std::make_shared<sim::SimBase>();
    std::unique_ptr<KvLayers> state_;
    std::set<std::uint64_t> keys_;  // The keys that exist.
    std::deque<Job> jobs_;          // They run and end in this order.
};

TEST(KeyCountInMemoryTest, RefillsBesideWritesFlushesAndCrashesMissNoKey) {
    int refills = 0;
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        SCOPED_TRACE(seed);
        Interleaving scene(seed);
        for (int round = 0; round < 20; ++round) {
            for (int step = 0; step < 25; ++step) scene.step();
            ASSERT_NO_FATAL_FAILURE(scene.check());
        }
        refills += scene.refills;
    }
    EXPECT_GT(refills, 20);
}

}  // namespace key_count_test
}  // namespace raftbus
