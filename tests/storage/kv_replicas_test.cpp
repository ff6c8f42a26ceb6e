// SPDX-License-Identifier: MPL-2.0
// The state is a pure function of the log. Seeded streams of commands run on one state that keeps
// running, and on one that takes tiny turns and is flushed, restarted or replaced at random points.
#include <gtest/gtest.h>

#include <deque>

#include "base/random.hpp"
#include "storage/kv/apply/long_deletion.hpp"
#include "storage/kv/metadata/change_history.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/old_versions.hpp"
#include "tests/testing/past_reads.hpp"
#include "tests/testing/replica.hpp"

namespace raftbus {
namespace kv_replicas_test {

using testing::Replica;

KvLayersOptions small_limits(Random& random) {
    KvLayersOptions options;
    options.sessions = {1 + random.below(6), 1 + random.below(4), 1 + random.below(300),
                        600 + random.below(3'000)};
    options.commands = {1 + random.below(8), 1 + random.below(3),      1 + random.below(5), 1,
                        1 + random.below(2), 20 + random.below(2'000), random.below(8)};
    return options;
}

class CommandStream {
public:
    // With `deletions`, many commands fill a range or delete it.
    explicit CommandStream(Random& random, bool deletions = false)
        : random_(random), deletions_(deletions) {}

    // Without an incarnation, the id of a session or lease is the index of its command.
    std::vector<Command> next_batch(LogIndex first) {
        texts_.clear();
        std::vector<Command> commands;
        for (std::uint64_t left = 1 + random_.below(4); left > 0; --left) {
            Command& command = commands.emplace_back(next_command());
            const bool opens =
                command.kind == CommandKind::session || command.kind == CommandKind::lease;
            if (opens) {
                ids_.push_back(first.value + commands.size() - 1);
            } else if (command.kind != CommandKind::renew && random_.below(2) == 0) {
                command.session = some_id();
                command.seq = 1 + ++writes_ / 4 + random_.below(4);
                if (deletions_ && random_.below(4) == 0) commands.push_back(Command(command));
            }
        }
        return commands;
    }

private:
    Command next_command() {
        if (deletions_ && random_.below(4) == 0) return fill_or_delete();
        if (random_.below(16) == 0) return about_versions();
        switch (random_.below(14)) {
            case 0:
                return testing::open_session(some_ttl());
            case 1:
            case 2: {
                const std::uint64_t session_life_ms = some_ttl();
                return encoded(commands::GrantLease{some_ttl(), session_life_ms});
            }
            case 3:
            case 4:
                return encoded(commands::RenewLeases{{some_id(), some_id(), some_id()}});
            case 5:
                return encoded(commands::RevokeLease{some_id()});
            case 6:
                if (random_.below(3) == 0) return about_alarms();
                return encoded(
                    commands::SetQuota{some_prefix(), random_.below(6), random_.below(2) * 300});
            case 7:
                return testing::ttl(random_.below(2) * some_ttl(),
                                    testing::set(some_key(), some_value()));
            case 8:
                return testing::if_value(some_value(), testing::erase(some_key()));
            default:
                return testing::transaction(texts_.emplace_back(some_transaction()));
        }
    }

    Command about_alarms() {
        using enum QuotaAction;
        constexpr QuotaAction kActions[] = {set_backend, set_backend, raise_alarm,
                                            disarm,      disarm,      disarm};
        const QuotaAction action = kActions[random_.below(std::size(kActions))];
        const std::uint64_t bytes_max = random_.below(200);
        if (action == set_backend) return encoded(commands::SetBackendQuota{bytes_max, NodeId(1)});
        if (action == raise_alarm) return encoded(commands::RaiseAlarm{NodeId(1)});
        return encoded(commands::DisarmAlarms{});
    }

    Command about_versions() {
        switch (random_.below(4)) {
            case 0:
                return encoded(commands::CompactHistory{some_id() % kIndexEnd});
            case 1:
                return encoded(commands::GrantChosenLease{random_.below(2) ? some_id() : UINT64_MAX,
                                                          some_ttl()});
            default:
                return encoded(
                    commands::ChangeSetting{"key-versions", random_.below(4) > 0 ? 1U : 0U});
        }
    }

    Command fill_or_delete() {
        Transaction transaction{.alone = random_.below(2) == 0};
        const std::string_view prefix = random_.below(2) ? "a" : "b";
        if (transaction.alone)
            transaction.then.push_back(
                {.kind = StepKind::erase_range, .key = prefix, .end = prefix == "a" ? "b" : "b9"});
        const bool fills = !transaction.alone && random_.below(3) > 0;
        for (int i = 0; i < 8 && fills; ++i) {
            const std::uint64_t lifetime = random_.below(10);
            transaction.then.push_back(
                {.kind = StepKind::set,
                 .key = texts_.emplace_back(std::string(prefix) + std::to_string(i)),
                 .ttl_ms = lifetime == 0 ? some_ttl() : 0,
                 .lease = lifetime == 1 && i == 7 ? some_id() : 0});
        }
        if (!transaction.alone && !fills)
            transaction.then = {{.kind = StepKind::erase_range, .key = prefix, .end = "b9"},
                                {StepKind::set, "a7", some_value()},
                                {StepKind::erase, "b6"},
                                {.kind = StepKind::increment, .key = "b7", .by = 1}};
        std::string& packed = texts_.emplace_back();
        append_transaction(packed, transaction);
        return testing::transaction(packed);
    }

    std::string some_transaction() {
        Transaction transaction{.items_max = random_.below(8), .bytes_max = random_.below(400)};
        for (std::uint64_t left = random_.below(4); left > 1; --left)
            transaction.conditions.push_back(some_condition());
        for (auto* branch : {&transaction.then, &transaction.otherwise})
            add_steps(transaction, *branch, 0);
        std::string packed;
        append_transaction(packed, transaction);
        return packed;
    }

    // Returns the number of steps that were added.
    std::uint32_t add_steps(Transaction& transaction, std::vector<TransactionStep>& branch,
                            std::size_t depth) {
        const std::size_t before = branch.size();
        for (std::uint64_t left = random_.below(6 - 2 * depth); left > 0; --left) {
            if (depth == 2 || random_.below(12) > 0) {
                branch.push_back(some_step());
                continue;
            }
            const std::size_t position = branch.size();
            branch.push_back({StepKind::nested});
            const std::uint32_t group = transaction.groups();
            transaction.conditions.emplace_back(some_condition()).group = group;
            const client::Nested nested{group, add_steps(transaction, branch, depth + 1),
                                        add_steps(transaction, branch, depth + 1)};
            branch[position].nested = nested;
        }
        return static_cast<std::uint32_t>(branch.size() - before);
    }

    TransactionCondition some_comparison() {
        client::Comparison test{static_cast<client::Comparison::Target>(random_.below(5)),
                                static_cast<client::Comparison::Relation>(random_.below(4)),
                                static_cast<std::int64_t>(random_.below(2) ? some_id() : 1),
                                some_value(), random_.below(2) == 0};
        if (test.range && random_.below(2) == 0) test.end = some_key();
        return {.key = some_key(), .comparison = test};
    }

    TransactionCondition some_condition() {
        if (random_.below(3) == 0) return some_comparison();
        switch (random_.below(4)) {
            case 0:
                return {.key = some_key(), .present = random_.below(2) == 0};
            case 1:
                return {.key = some_prefix(), .count = random_.below(4)};
            case 2:
                return {.key = some_prefix(), .unchanged_since = some_id()};
            default:
                return {.lease = some_id()};
        }
    }

    TransactionStep some_step() {
        TransactionStep step{static_cast<StepKind>(1 + random_.below(8)), some_key()};
        if (random_.below(4) == 0) step.kind = StepKind::set;
        if (step.on_range() && random_.below(2) == 0) step.end = some_key();
        if (step.kind == StepKind::set || step.kind == StepKind::append) step.value = some_value();
        if (step.kind == StepKind::set && random_.below(2) == 0) step.lease = some_id();
        if (step.kind == StepKind::set && !step.lease) step.keep_ttl = random_.below(2) == 0;
        if (step.kind == StepKind::get) step.with_ttl = random_.below(2) == 0;
        if (step.kind == StepKind::scan || step.kind == StepKind::append)
            step.limit = 1 + random_.below(100);
        if (step.kind == StepKind::scan) step.reverse = random_.below(2) == 0;
        if (step.kind == StepKind::increment) step.by = random_.below(8) ? 1 : INT64_MAX;
        if (step.kind == StepKind::scan) step.whole = random_.below(3) == 0;
        step.up_to_limit = step.whole && random_.below(2) == 0;
        if (step.up_to_limit) step.limit = 1 + random_.below(4);
        if (step.kind == StepKind::scan || step.kind == StepKind::get)
            step.with_version = !step.with_ttl && random_.below(2) == 0;
        if (step.kind == StepKind::set && random_.below(10) == 0)
            return {.kind = StepKind::touch,
                    .key = step.key,
                    .lease = step.lease,
                    .previous = true,
                    .with_version = true,
                    .existing = true};
        return step;
    }

    std::uint64_t some_ttl() { return 100 + random_.below(5'000); }
    std::uint64_t some_id() {
        return ids_[ids_.size() - 1 - random_.below(std::min<std::size_t>(ids_.size(), 4))];
    }
    std::string_view some_prefix() { return std::string_view("ab").substr(random_.below(3), 1); }
    std::string_view some_key() {
        return texts_.emplace_back(std::string(some_prefix()) + std::to_string(random_.below(6)));
    }
    std::string_view some_value() {
        return texts_.emplace_back(random_.below(2) * random_.below(40), '1');
    }
    Command encoded(const auto& action) { return commands::encode(action, texts_.emplace_back()); }

    Random& random_;
    const bool deletions_;
    std::deque<std::string> texts_;  // that the current batch points into
    std::vector<std::uint64_t> ids_{1};
    std::uint64_t writes_ = 0;
};

TEST(Replicas, AgreeWhereverOneIsFlushedRestartedOrInstalled) {
    for (std::uint64_t seed = 1; seed <= 60; ++seed) {
        Random random(seed);
        KvLayersOptions options = small_limits(random);
        Replica steady(options), source(options);
        // A node's own options must not matter.
        options.history.revisions = random.below(3);
        options.record_cache_bytes = seed % 2 * (std::uint64_t{1'000} << seed % 9);
        options.outcome_notes = {1 + random.below(50), random.below(200), random.below(10),
                                 random.below(900)};
        Replica disturbed(options);
        CommandStream stream(random);
        for (int step = 0; step < 200; ++step) {
            steady.time =
                WallTime(steady.time.value + static_cast<std::int64_t>(random.below(200'000)));
            const Batch batch = steady.next_batch(stream.next_batch(steady.next()));
            const std::vector<CommandOutcome> outcomes = steady.apply(batch);
            source.apply(batch);
            ASSERT_TRUE(disturbed.apply(batch, 1 + random.below(2) * random.below(200)) == outcomes)
                << "seed " << seed << ", index " << batch.header.first.value;
            ASSERT_EQ(disturbed->digest(), steady->digest())
                << "seed " << seed << ", index " << batch.header.first.value;
            ASSERT_EQ(disturbed->due(), steady->due()) << "seed " << seed;
            ASSERT_TRUE(disturbed->parts().quotas.alarms() == steady->parts().quotas.alarms())
                << "seed " << seed;
            const std::uint64_t event = random.below(8);
            if (event == 0) disturbed.flush();
            if (event == 1) disturbed.restart();
            if (event == 2) disturbed.install_from(source);
        }
    }
}

// Applies batches in tiny turns, and continues a long deletion only now and then.
class Overtaking {
public:
    Overtaking(const KvLayersOptions& options, Random& random) : replica(options), random_(random) {
        replica->detach_deletions();
    }
    void apply(const Batch& batch) {
        std::vector<CommandOutcome> applied;
        for (Work work(30); !replica->apply_some(batch, &applied, work); work = Work(30))
            while (deletion() && deletion()->awaited()) delete_some();
        for (std::size_t i = 0; i < applied.size(); ++i)
            outcomes.emplace(batch.header.first.value + i, applied[i]);
        if (deletion() && deletion()->revision() < batch.header.last().value) ++overtaken;
        if (deletion() && random_.below(2) == 0) delete_some();
        if (!deletion() && random_.below(8) == 0) replica.flush();
    }
    void end_deletion() {
        while (deletion()) delete_some();
    }
    void finish() {
        end_deletion();
        for (auto& [index, outcome] : outcomes) {
            const auto* result = std::get_if<Transacted>(&outcome);
            if (!result || !result->deleting) continue;
            retries += index != result->deleting;
            outcome = Transacted(ended_.at(result->deleting));
        }
    }

    Replica replica;
    std::map<std::uint64_t, CommandOutcome> outcomes;
    std::size_t overtaken = 0, retries = 0;

private:
    const LongDeletion* deletion() { return replica->parts().deletion.get(); }
    void delete_some() {
        Work work(30);
        const std::uint64_t revision = deletion()->revision();
        if (const auto outcome = replica->delete_some(work)) ended_[revision] = *outcome;
    }
    std::map<std::uint64_t, Transacted> ended_;
    Random& random_;
};

// Returns the stored keys and metadata, and the changes in the history and in the log.
std::vector<std::string> everything_of(Replica& replica, const std::vector<Batch>& log) {
    std::vector<std::string> all;
    const auto add = [&](std::string_view key, std::string_view value, std::uint64_t revision) {
        all.push_back(std::string(key) + "=" + std::string(value) + "@" + std::to_string(revision));
    };
    for (const Item& item : replica->scan(KeyInterval().query()).items)
        add(item.key.view(), item.value.view(), item.revision);
    replica.flush();
    for (const char space : std::string_view("qstuw}"))
        replica.base().each_note(space, [&](auto name, auto content) { add(name, content, 0); });
    const HistoryView view = replica->history().view({}, replica->applied().index);
    for (ChangePosition at; at < view.end;)
        at = read_piece(view, replica.base(), at, 1).each(at, [&](const auto& change, auto) {
            add(change.key, change.before.value_or(KvFound()).value, change.revision);
            return true;
        });

    ChangeSinkOf sink(
        [&](const Change& change) { add(change.key, change.value, change.revision); });
    for (const Batch& batch : log) tell_changes(batch, replica->outcome_notes(), sink);
    return all;
}

TEST(Replicas, AgreeWhetherOrNotCommandsOvertakeADeletion) {
    std::size_t overtaken = 0, retries = 0;
    for (std::uint64_t seed = 1; seed <= 300; ++seed) {
        Random random(seed);
        KvLayersOptions options = small_limits(random);
        options.history.revisions = random.below(2) * 1'000'000;
        options.outcome_notes.page_bytes = 1 + random.below(100);
        options.deletions = {1, std::uint64_t{100} << random.below(8)};
        Replica steady(options);
        Overtaking other(options, random);
        const KeyInterval pinned = KeyInterval::of_prefix(random.below(2) ? "" : "a");
        for (Replica* one : {&steady, &other.replica})
            (*one)->history().pin(pinned, LogIndex(1), Moment(std::chrono::hours(1)));
        CommandStream stream(random, /*deletions=*/true);
        std::map<std::uint64_t, CommandOutcome> outcomes;
        for (int step = 0; step < 120; ++step) {
            steady.time =
                WallTime(steady.time.value + static_cast<std::int64_t>(random.below(200'000)));
            if (random.below(40) == 0) steady.time = WallTime(steady.time.value + 100'000'000);
            const Batch batch = steady.next_batch(stream.next_batch(steady.next()));
            std::uint64_t index = batch.header.first.value;
            for (const CommandOutcome& outcome : steady.apply(batch)) outcomes[index++] = outcome;
            other.apply(batch);
            ASSERT_EQ(other.replica->digest(), steady->digest())
                << "seed " << seed << ", index " << batch.header.first.value;
        }
        other.finish();
        ASSERT_TRUE(other.outcomes == outcomes) << "seed " << seed;
        ASSERT_EQ(everything_of(other.replica, steady.log), everything_of(steady, steady.log))
            << "seed " << seed;
        overtaken += other.overtaken;
        retries += other.retries;
    }
    EXPECT_GT(overtaken, 50U);
    EXPECT_GT(retries, 0U);
}

// Compares the counts of a replica with the keys that plain scans have found at each revision.
class CountChecker {
public:
    explicit CountChecker(Random& random) : random_(random) {}

    void note_keys(Replica& steady) {
        scans_.emplace_back(steady->applied().index, steady->scan(KeyInterval().query()));
    }
    // `meanwhile` runs between the turns of the count.
    void check(Replica& replica, const std::function<void()>& meanwhile) {
        if (replica->key_runs().memory_bytes() == 0 || random_.below(16) == 0)
            replica->key_runs() =
                KeyRuns({1 + random_.below(3), 300 + random_.below(2'000), /*growth_max=*/2});
        const std::size_t age = random_.below(2) * random_.below(std::min(scans_.size(), kAgeMax));
        const auto [revision, scan] = scans_[scans_.size() - 1 - age];
        KeyInterval keys{random_.below(2) ? "" : some_key(), {}};
        if (random_.below(2)) keys.end = some_key();
        RangeQuery query{.scan = keys.query(), .as_of = revision, .counted = 0};
        query.scan.keys_only = true;
        query.scan.reverse = random_.below(2) == 0;
        const bool by_log = age > 0 && replica->history().creations().reaches(revision);
        const Answer answer =
            testing::finish_read(read_range, *replica, query, 1 + random_.below(300), meanwhile);
        if (std::holds_alternative<OutOfReach>(answer)) return;
        const auto in_range = [&](const Item& item) { return keys.contains(item.key.view()); };
        EXPECT_EQ(std::get<CountAnswer>(answer).count, std::ranges::count_if(scan.items, in_range));
        old_counts_by_log += by_log ? 1 : 0;
    }

    std::size_t old_counts_by_log = 0;

private:
    static constexpr std::size_t kAgeMax = 20;
    std::string some_key() { return "0ab"[random_.below(3)] + std::to_string(random_.below(9)); }

    Random& random_;
    std::vector<std::pair<LogIndex, ScanAnswer>> scans_;
};

// The steady replica never has runs, so equal digests also cover the COUNTs in transactions.
TEST(Replicas, CountAsAPlainScanDoesNowAndAtOldRevisions) {
    std::size_t old_counts_by_log = 0;
    for (std::uint64_t seed = 1; seed <= 60; ++seed) {
        SCOPED_TRACE(seed);
        Random random(seed);
        KvLayersOptions options = small_limits(random);
        options.history.revisions = seed % 3 == 0 ? 0 : 1'000'000;
        options.segment_bytes = std::uint64_t{400} << random.below(6);
        options.deletions = {1, std::uint64_t{100} << random.below(8)};
        Replica steady(options);
        Overtaking other(options, random);
        CommandStream stream(random, /*deletions=*/true);
        CountChecker counts(random);
        const auto apply = [&](int batches) {
            for (; batches > 0; --batches) {
                steady.time =
                    WallTime(steady.time.value + static_cast<std::int64_t>(random.below(200'000)));
                const Batch batch = steady.next_batch(stream.next_batch(steady.next()));
                steady.apply(batch);
                counts.note_keys(steady);
                other.apply(batch);
            }
            other.end_deletion();
        };
        for (int step = 0; step < 50 && !HasFailure(); ++step) {
            apply(3);
            counts.check(other.replica, [&] { apply(random.below(4) == 0 ? 1 : 0); });
            ASSERT_EQ(other.replica->digest(), steady->digest());
            const std::uint64_t event = random.below(24);
            if (event == 0) other.replica.restart();
            if (event == 1) other.replica.install_from(steady);
            if (event == 2)
                other.replica->history().pin(KeyInterval::of_prefix(random.below(2) ? "" : "a"),
                                             steady->applied().index,
                                             Moment(std::chrono::hours(1)));
            other.replica->detach_deletions();
        }
        old_counts_by_log += counts.old_counts_by_log;
    }
    EXPECT_GT(old_counts_by_log, 200U);
}

TEST(Replicas, ThatHaveDeletedDifferentNumbersOfKeysDifferTwoMinutesLater) {
    Replica sound, faulty;
    for (Replica* one : {&sound, &faulty}) one->run(testing::set("a", "v"));
    for (Replica* one : {&sound, &faulty}) one->flush();
    KvTable stray;
    stray.set("b", "v", 1);
    faulty.base().write(stray, faulty->parts().progress);
    for (Replica* one : {&sound, &faulty}) {
        one->run(Transaction{.then = {{.kind = StepKind::erase_range, .key = "a"}}, .alone = true});
        one->restart();
        one->tick(121'000);
    }
    EXPECT_NE(faulty->digest(), sound->digest());
}

TEST(Replicas, ThatVersion8HasOrderedDifferentlyAgreeAfterTheUpgrade) {
    KvLayersOptions options;
    options.sessions.sessions_max = 2;
    Replica steady(options, kKnowsLeases), restarted(options, kKnowsLeases);
    for (Replica* replica : {&steady, &restarted}) {
        for (int i = 0; i < 2; ++i)
            replica->run(testing::encoded(commands::GrantLease{60'000, 60'000}));
        replica->run(testing::encoded(commands::RenewLeases{{3, 2}}));
        if (replica == &restarted) replica->restart();
        replica->configure(kKnowsBounds);
        replica->run(testing::open_session());
    }
    EXPECT_EQ(steady->digest(), restarted->digest());
}

}  // namespace kv_replicas_test
}  // namespace raftbus
