// SPDX-License-Identifier: MPL-2.0
// versions_test: the calls for cluster versions 9 to 11, against a real cluster of its own.
#include <gtest/gtest.h>

#include <raftbus/client.hpp>

namespace {

using namespace raftbus;
using namespace std::chrono_literals;
using Names = std::vector<std::string>;

template <class T>
T got(Call<T> call) {
    return std::move(call).wait().value();
}

template <class T>
std::optional<Code> failure_of(Call<T> call) {
    const Outcome<T> outcome = std::move(call).wait();
    return outcome ? std::nullopt : std::optional(outcome.failure().code);
}

template <class T>
std::vector<T> all_of(const Stream<T>& stream) {
    std::vector<T> elements;
    for (const auto& element : stream) elements.push_back(element.value());
    return elements;
}

Names names_of(const std::vector<KeyValue>& items) {
    Names names;
    for (const KeyValue& item : items) names.push_back(item.key);
    return names;
}

Names names_of(const VersionedPage& page) {
    Names names;
    for (const VersionedKey& key : page.items) names.push_back(key.item.key);
    return names;
}

// Each test begins with an empty store, a history, and key versions.
struct Versions : testing::Test {
    void SetUp() override {
        got(client.configure("key-versions", 1));
        got(client.configure("history-revisions", 10'000));
        got(client.erase_range(KeyRange::from("")));
    }

    const Client client = Client::open({.timeout = 30s}).value();
};

TEST_F(Versions, ASettingRevertsAndVersionsThenFail) {
    got(client.configure("key-versions", std::nullopt));
    const auto keys = client.scan_versioned(KeyRange::prefix(""));
    EXPECT_EQ(failure_of(keys.next()), Code::unsupported);
    EXPECT_EQ(failure_of(client.configure("no-such-setting", 1)), Code::bad_request);

    // Nested transactions and the order by revision need no key versions.
    got(client.set("a", ""));
    EXPECT_TRUE(got(client.txn_extended(Txn().then(Op::txn(Txn().then(Op::get("a")))))).succeeded);
    EXPECT_EQ(names_of(got(client.sorted_keys(KeyRange::prefix("")))), Names{"a"});
}

TEST_F(Versions, ARangeWithoutAnEndIncludesTheLastKey) {
    for (const char* key : {"a", "b", "c", "\xff\xff"}) got(client.set(key, "1"));
    const KeyRange rest = KeyRange::from("b");
    EXPECT_EQ(names_of(all_of(client.scan_range(rest, {.page_size = 1}))),
              (Names{"b", "c", "\xff\xff"}));
    EXPECT_EQ(names_of(all_of(client.scan_range(rest, {.page_size = 1, .reverse = true}))),
              (Names{"\xff\xff", "c", "b"}));
    EXPECT_EQ(all_of(client.pages_range(rest, {.page_size = 2})).size(), 2U);
    EXPECT_EQ(got(client.count_range(rest)).count, 3U);
    EXPECT_EQ(got(client.count_range(KeyRange::only("b"))).count, 1U);

    const auto changes = got(client.watch_range(rest));
    got(client.set("a", "2"));
    got(client.set("\xff\xff", "2"));
    EXPECT_EQ(got(changes.next())->key, "\xff\xff");

    const TxnResult done = got(client.txn(Txn()
                                              .when(When::compare_range(rest, "value", "=", "1"))
                                              .otherwise(Op::count_range(rest))
                                              .otherwise(Op::scan_range(rest, 1))
                                              .otherwise(Op::erase_range(KeyRange::from("d")))));
    ASSERT_FALSE(done.succeeded);
    EXPECT_EQ(std::get<Counted>(done.results.at(0)).count, 3U);
    EXPECT_TRUE(std::get<Page>(done.results.at(1)).more);
    EXPECT_EQ(std::get<DeletedKeys>(done.results.at(2)).count, 1U);
    EXPECT_EQ(got(client.erase_range(rest)).count, 2U);
}

TEST_F(Versions, ScansAndPreviousValuesHaveVersions) {
    const LeaseId lease = got(client.grant_lease(600s));
    const Revision created = got(client.set("a", "1")), other = got(client.set("b", "1"));
    const Revision revision = got(client.set("a", "2", {.lease = lease}));
    const VersionedKey a{{"a", "2", revision}, created, 2, lease}, b{{"b", "1", other}, other, 1};
    EXPECT_EQ(all_of(client.scan_versioned(KeyRange::prefix(""), {.page_size = 1})),
              (std::vector{a, b}));
    const VersionedPage page = all_of(client.pages_versioned(KeyRange::only("a"))).at(0);
    EXPECT_EQ(page.items, std::vector{a});
    EXPECT_GE(page.applied, revision);

    EXPECT_EQ(got(client.swap_versioned("a", "3")).previous, a);
    EXPECT_EQ(got(client.take_versioned("b")).previous, b);
    EXPECT_EQ(got(client.take_versioned("b")).previous, std::nullopt);
}

TEST_F(Versions, AWatchReportsVersions) {
    const Revision created = got(client.set("a", "1"));
    const auto changes =
        got(client.watch_versioned(KeyRange::only("a"), {.after = created, .previous = true}));
    got(client.set("ab", "another key"));
    const Revision revision = got(client.set("a", "2"));
    got(client.erase("a"));

    const VersionedChange set = got(changes.next()).value(), erased = got(changes.next()).value();
    EXPECT_EQ(set, (VersionedChange{{.key = "a", .value = "2", .revision = revision},
                                    created,
                                    2,
                                    0,
                                    VersionedKey{{"a", "1", created}, created, 1}}));
    EXPECT_EQ(erased.change.event, Change::Event::erase);
    EXPECT_EQ(erased.version, 0U);
    EXPECT_EQ(erased.previous.value().version, 2U);
}

TEST_F(Versions, KeysAreSortedByEachProperty) {
    for (const char* key : {"c", "c", "c", "a", "b", "a"}) got(client.set(key, "1"));
    const auto sorted = [&](const SortOptions& options) {
        return got(client.sorted_keys(KeyRange::prefix(""), options));
    };
    EXPECT_EQ(names_of(sorted({})), (Names{"c", "b", "a"}));
    EXPECT_EQ(names_of(sorted({.by = SortOptions::By::created})), (Names{"c", "a", "b"}));
    EXPECT_EQ(names_of(sorted({.by = SortOptions::By::version})), (Names{"b", "a", "c"}));
    const VersionedPage newest = sorted({.reverse = true, .limit = 1, .with_version = true});
    EXPECT_EQ(names_of(newest), Names{"a"});
    EXPECT_EQ(newest.items.at(0).version, 2U);
    EXPECT_TRUE(newest.more);
}

TEST_F(Versions, SomeWritesNeedAnExistingKey) {
    EXPECT_EQ(failure_of(client.set_existing("a", "1")), Code::condition_failed);
    EXPECT_EQ(failure_of(client.set_keep_value("a")), Code::condition_failed);
    EXPECT_EQ(
        failure_of(client.txn(Txn().then(Op::set("b", "")).then(Op::set("a", "").if_existing()))),
        Code::condition_failed);
    EXPECT_EQ(got(client.count("")).count, 0U);

    got(client.set("a", "1"));
    const Revision revision = got(client.set_existing("a", "2"));
    EXPECT_EQ(failure_of(client.set_keep_value("a", {.if_revision = revision - 1})),
              Code::condition_failed);
    got(client.set_keep_value("a", {.ttl = 1h}));
    const TxnResult kept =
        got(client.txn(Txn().then(Op::set_keep_value("a").keeping_ttl().with_previous())));
    EXPECT_EQ(std::get<Written>(kept.results.at(0)).previous.value().value, "2");
    EXPECT_TRUE(got(client.ttl("a")).value().ttl);
    got(client.set_keep_value("a"));
    EXPECT_FALSE(got(client.ttl("a")).value().ttl);
    EXPECT_EQ(got(client.get("a")).value().value, "2");
}

TEST_F(Versions, TransactionsNestAndReturnVersions) {
    const Revision created = got(client.set("a", "1", {.ttl = 1h}));
    const VersionedKey a{{"a", "1", created}, created, 1};
    Txn inner, outer;
    inner.when(When::present("b"));  // The condition does not see the outer transaction's write.
    inner.otherwise(Op::get("a")).otherwise(Op::ttl("a")).otherwise(Op::swap("a", "2"));
    outer.then(Op::set("b", "1")).then(Op::txn(inner).with_version().with_version());
    outer.then(Op::scan_whole(KeyRange::prefix("")).with_version()).then(Op::get("b"));

    const ExtendedTxnResult done = got(client.txn_extended(outer));
    EXPECT_EQ(std::get<Revision>(done.results.at(0)), done.revision);
    const auto& nested = std::get<ExtendedTxnResult>(done.results.at(1));
    EXPECT_FALSE(nested.succeeded);
    EXPECT_EQ(std::get<std::optional<VersionedKey>>(nested.results.at(0)), a);
    EXPECT_TRUE(std::get<std::optional<Lifetime>>(nested.results.at(1)).value().ttl);
    EXPECT_EQ(std::get<VersionedWritten>(nested.results.at(2)).previous, a);
    const auto& page = std::get<VersionedPage>(done.results.at(2));
    EXPECT_EQ(names_of(page), (Names{"a", "b"}));
    EXPECT_EQ(page.items.at(0).version, 2U);
    EXPECT_EQ(std::get<std::optional<KeyValue>>(done.results.at(3)).value().value, "1");

    // The older call runs the same transaction, and returns only the older types.
    const TxnResult plain = got(client.txn(outer));
    EXPECT_EQ(std::get<Revision>(plain.results.at(1)), plain.revision);
    EXPECT_EQ(names_of(std::get<Page>(plain.results.at(2)).items), (Names{"a", "b"}));
}

TEST_F(Versions, ALeaseWithAnyIdIsListedWithAllItsKeys) {
    constexpr LeaseId kId = UINT64_MAX;
    got(client.grant_lease_with_id(kId, 600s));
    EXPECT_EQ(got(client.leases(kId - 1)).leases.at(0).lease, kId);
    for (const char* key : {"a", "b/1", "b/2", "b/3", "c"})
        got(client.set(key, "", {.lease = kId}));
    got(client.set("b/permanent", ""));

    got(client.configure("scan-items-max", 2));
    EXPECT_EQ(got(client.lease_keys(kId)), (Names{"a", "b/1", "b/2", "b/3", "c"}));
    EXPECT_EQ(got(client.lease_keys(kId, KeyRange::prefix("b/"))), (Names{"b/1", "b/2", "b/3"}));
    got(client.configure("scan-items-max", std::nullopt));
    got(client.revoke_lease(kId));
    EXPECT_EQ(got(client.lease_keys(kId)), Names{});
}

TEST_F(Versions, ALeaseIsRestoredWithItsTimes) {
    EXPECT_EQ(got(client.restore_lease({.lease = 5'000'000, .ttl = 2h, .left = 1h})), 5'000'000U);
    const LeaseInfo restored = got(client.leases(4'999'999)).leases.at(0);
    EXPECT_EQ(restored.ttl, 2h);
    EXPECT_LT(restored.left, 90min);
    got(client.revoke_lease(restored.lease));
}

TEST_F(Versions, TheHistoryHasPagesAndReplacedLifetimes) {
    const LeaseId lease = got(client.grant_lease(600s));
    got(client.set("past", "1", {.lease = lease}));
    got(client.set("past", "2", {.ttl = 1h}));
    got(client.set("past", "3"));
    const HistoryPage newest = got(client.history_page("past", {.limit = 1}));
    EXPECT_TRUE(newest.more);
    EXPECT_TRUE(newest.entries.at(0).replaced.ttl);
    const HistoryEntry older =
        got(client.history_page("past", {.limit = 1, .offset = 1})).entries.at(0);
    EXPECT_EQ(older.change.value, "2");
    EXPECT_EQ(older.replaced.lease, lease);
}

TEST_F(Versions, SkippingRevisionsKeepsWatches) {
    const auto changes = got(client.watch("a"));
    const Revision above = got(client.noop()) + 1'000;
    EXPECT_GE(got(client.skip_revisions(above)), above);
    const Revision revision = got(client.set("a", ""));
    EXPECT_GT(revision, above);
    EXPECT_EQ(got(changes.next())->revision, revision);
}

}  // namespace
