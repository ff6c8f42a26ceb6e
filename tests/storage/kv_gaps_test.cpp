// SPDX-License-Identifier: MPL-2.0
// Ranges without a key, against a set that holds the keys.
#include <gtest/gtest.h>

#include <map>
#include <random>
#include <set>

#include "storage/kv/key_interval.hpp"
#include "storage/kv/scan.hpp"
#include "storage/kv/scan_gaps.hpp"

namespace raftbus {
namespace kv_gaps_test {

std::string text(const KvGaps::End* end) {
    return end ? end->value_or("(all)") : "none";
}

TEST(KvGapsTest, JoinsWhatTouches) {
    KvGaps gaps;
    gaps.add("b", "d");
    gaps.add("d", "f");
    gaps.add("a", "c");
    EXPECT_EQ(gaps.size(), 1U);
    EXPECT_EQ(text(gaps.find("a")), "f");
    EXPECT_EQ(text(gaps.find("f")), "none");
    gaps.add("e", std::nullopt);
    EXPECT_EQ(text(gaps.find("zzz")), "(all)");
}

TEST(KvGapsTest, AKeyThatIsSetSplitsAGapAndOneThatIsErasedClosesIt) {
    KvGaps gaps;
    gaps.add("a", "z");
    gaps.key_set("m");
    EXPECT_EQ(text(gaps.find("b")), "m");
    EXPECT_EQ(text(gaps.find("m")), "none");
    EXPECT_EQ(text(gaps.find("n")), "z");
    gaps.key_erased("m");
    EXPECT_EQ(text(gaps.find("b")), "z");
    EXPECT_EQ(gaps.size(), 1U);
}

TEST(KvGapsTest, ForgetsAllBeyondItsLimits) {
    KvGaps gaps({.gaps_max = 3});
    for (char c = 'a'; c < 'i'; c = static_cast<char>(c + 2))
        gaps.add(std::string(1, c), std::string(1, static_cast<char>(c + 1)));
    EXPECT_EQ(gaps.size(), 1U);
    KvGaps small({.bytes_max = 100});
    small.add(std::string(60, 'a'), std::string(60, 'b'));
    small.add(std::string(60, 'c'), std::string(60, 'd'));
    EXPECT_EQ(small.bytes(), 120U);
}

// A gap never holds a key, whatever is set and erased.
TEST(KvGapsTest, NeverHoldsAKey) {
    for (std::uint32_t seed = 1; seed <= 50; ++seed) {
        std::mt19937 random(seed);
        KvGaps gaps;
        std::set<std::string> keys;
        const auto draw = [&] {
            return std::string(1 + random() % 3, static_cast<char>('a' + random() % 6));
        };
        for (int step = 0; step < 2'000; ++step) {
            const std::string key = draw();
            if (random() % 3 == 0) {
                keys.insert(key);
                gaps.key_set(key);
            } else if (random() % 2 == 0) {
                if (keys.erase(key) > 0) gaps.key_erased(key);
            } else {
                const auto next = keys.lower_bound(key);
                gaps.add(key, next == keys.end() ? KvGaps::End() : KvGaps::End(*next));
            }
            for (const std::string& there : keys)
                ASSERT_EQ(gaps.find(there), nullptr) << there << " at step " << step;
        }
    }
}

// A layer that has the one key "k", or is empty.
class OneKey final : public KvCursor {
public:
    OneKey(bool there, std::uint64_t hidden) : there_(there), hidden_(hidden) {}
    bool valid() const override { return there_; }
    void next() override { there_ = false, hidden_ = 0; }
    void seek(std::string_view) override { next(); }
    std::uint64_t hidden() const override { return hidden_; }
    std::string_view key() const override { return "k"; }
    bool erased() const override { return false; }
    std::string_view value() const override { return "v"; }
    std::uint64_t revision() const override { return 1; }
    KeyOrigin origin() const override { return {}; }
    WallTime expires_at() const override { return {}; }

private:
    bool there_;
    std::uint64_t hidden_;
};

// What the files hide may come after the first key, which is in memory. Then nothing is learned on
// the way to that key, and a step that ended there would be repeated for ever.
TEST(ScanTest, GoesOnWhereAStepHasLearnedNothing) {
    const ScanQuery query{SharedBytes::copy("k"), {}, 10, 1'000};
    KvGaps gaps;
    for (int step = 0; step < 10; ++step) {
        std::vector<std::unique_ptr<KvCursor>> layers;
        layers.push_back(std::make_unique<OneKey>(true, 0));
        layers.push_back(std::make_unique<OneKey>(false, 10'000));
        Work work;
        const ScanStep done = scan_layers(query, layers, gaps, {.passed_max = 10'000}, work);
        if (!done.answer) continue;
        EXPECT_EQ(done.answer->items.size(), 1U);
        return;
    }
    FAIL() << "ten steps, and no answer";
}

// Keys, and whether each is deleted. Memory shows those that are; files pass over them.
using Layer = std::map<std::string, bool>;

class LayerCursor final : public KvCursor {
public:
    LayerCursor(const Layer& layer, bool hides, const ScanQuery& query)
        : hides_(hides), reverse_(query.reverse) {
        for (const auto& entry : layer)
            if (entry.first >= query.start.view() && entry.first < query.end->view())
                rest_.emplace_back(entry);
        if (!reverse_) std::reverse(rest_.begin(), rest_.end());
        hide();
    }
    bool valid() const override { return !rest_.empty(); }
    void next() override { rest_.pop_back(), hide(); }
    void seek(std::string_view to) override {
        while (valid() && (key() >= to) == reverse_) rest_.pop_back();
        hide();
    }
    std::uint64_t hidden() const override { return hidden_; }
    std::string_view key() const override { return rest_.back().first; }
    bool erased() const override { return rest_.back().second; }
    std::string_view value() const override { return "v"; }
    std::uint64_t revision() const override { return 1; }
    KeyOrigin origin() const override { return {}; }
    WallTime expires_at() const override { return {}; }

private:
    void hide() {
        for (hidden_ = 0; hides_ && valid() && erased(); ++hidden_) rest_.pop_back();
    }

    const bool hides_, reverse_;
    std::vector<std::pair<std::string, bool>> rest_;  // the next one last
    std::uint64_t hidden_ = 0;
};

// All keys, in as many steps as it takes; nullopt if they do not end.
std::optional<std::set<std::string>> scan_in_steps(const Layer& memory, const Layer& files,
                                                   bool reverse) {
    ScanQuery query{SharedBytes::copy("0"), SharedBytes::copy("9"), 1'000, 100'000};
    query.reverse = reverse;
    std::set<std::string> found;
    KvGaps gaps;
    for (int step = 0; step < 500; ++step) {
        if (const std::string* begin = gaps.before(query.end->view()); begin && reverse)
            query.end = SharedBytes::copy(*begin);
        if (const KvGaps::End* end = gaps.find(query.start.view()); end && !reverse)
            query.start = SharedBytes::copy(end->value());
        std::vector<std::unique_ptr<KvCursor>> layers;
        layers.push_back(std::make_unique<LayerCursor>(memory, false, query));
        layers.push_back(std::make_unique<LayerCursor>(files, true, query));
        Work work;
        const auto answer = scan_layers(query, layers, gaps, {.passed_max = 30}, work).answer;
        if (!answer) continue;
        for (const Item& item : answer->items) found.emplace(item.key.view());
        if (!answer->more) return found;
        move_past(query, answer->items.back().key.view());
    }
    return std::nullopt;
}

// The same, further on: files pass over deleted keys that lie beyond the next keys in memory.
TEST(ScanTest, EndsWhereverKeysAndDeletionsLie) {
    for (std::uint32_t seed = 1; seed <= 100; ++seed) {
        std::mt19937 random(seed);
        Layer memory, files;
        std::set<std::string> live;
        for (int number = 1'000; number < 1'300; ++number) {
            const std::string key = std::to_string(number);
            bool erased = files[key] = random() % 20 != 0;
            if (random() % 5 == 0) erased = memory[key] = random() % 4 < seed % 4;
            if (!erased) live.insert(key);
        }
        for (const bool reverse : {false, true})
            ASSERT_TRUE(scan_in_steps(memory, files, reverse) == live) << seed << " " << reverse;
    }
}

}  // namespace kv_gaps_test
}  // namespace raftbus
