// SPDX-License-Identifier: MPL-2.0
// client_test: the library against the real cluster and the lossy proxy of tests/system.
//
// Owns: what the library promises, except across failing nodes, which is the torture's part.
#include <gtest/gtest.h>
#include <sched.h>

#include <algorithm>
#include <filesystem>
#include <latch>
#include <raftbus/client.hpp>
#include <set>
#include <sstream>
#include <thread>

namespace {

using namespace raftbus;
using namespace std::chrono_literals;
using namespace std::string_literals;
using Keys = std::vector<std::string>;

std::string node(int number) {
    std::istringstream all(std::getenv("RAFTBUS_ENDPOINTS"));
    std::string endpoint;
    while (number-- > 0) std::getline(all, endpoint, ',');
    return endpoint;
}

template <class T>
T got(Call<T> call) {
    return std::move(call).wait().value();
}

template <class T>
testing::AssertionResult fails(const Outcome<T>& outcome, Code code, Executed fate = Executed::no) {
    if (outcome) return testing::AssertionFailure() << "it has succeeded";
    const Failure& failure = outcome.failure();
    return testing::AssertionResult(failure.code == code && failure.executed == fate)
           << failure.text();
}

Keys keys_of(const Stream<KeyValue>& items) {
    Keys keys;
    for (const auto& item : items) keys.push_back(item->key);
    return keys;
}

// Ends a loop that would never end.
struct Patience {
    using Clock = std::chrono::steady_clock;
    void check() const {
        if (Clock::now() > end) throw std::runtime_error("it has not happened within a minute");
    }
    const Clock::time_point end = Clock::now() + 1min;
};

struct Library : testing::Test {
    const Client client = Client::open({.timeout = 30s}).value();
    const Client lossy =
        Client::open({std::getenv("LOSSY_PROXY"), "proxy.key", 30s, false}).value();
};

TEST_F(Library, KeysAndConditions) {
    const Revision revision = got(client.set("k\xff", "\0"s, {.if_revision = 0}));
    for (const WriteOptions& condition : {WriteOptions{.if_revision = 0}, {.if_value = ""}}) {
        EXPECT_TRUE(fails(client.set("k\xff", "", condition).wait(), Code::condition_failed));
        EXPECT_TRUE(fails(client.erase("k\xff", condition).wait(), Code::condition_failed));
    }
    EXPECT_EQ(got(client.get("k\xff")), (KeyValue{"k\xff", "\0"s, revision}));
    EXPECT_TRUE(got(client.erase("k\xff")).found);
    EXPECT_EQ(got(client.get("k\xff")), std::nullopt);
    EXPECT_TRUE(fails(client.get("k", {Consistency::lease}).wait(), Code::unsupported));
    EXPECT_TRUE(fails(client.set("k", std::string(17 << 20, 'x')).wait(), Code::too_large));
    EXPECT_THROW(got(client.get("")), Failed);
}

TEST_F(Library, AValueChangesWhileItsKeyKeepsItsLifetime) {
    const LeaseId lease = got(client.grant_lease(1h));
    got(client.set("kept", "1", {.lease = lease}));
    got(client.set_keep_ttl("kept", "2", {.if_value = "1"}));
    got(client.txn(Txn().then(Op::set_keep_ttl("kept", "3"))));
    EXPECT_EQ(got(client.get("kept")).value().value, "3");
    const Lifetime lifetime = got(client.ttl("kept")).value();
    EXPECT_EQ(lifetime.lease, lease);
    EXPECT_LE(lifetime.ttl.value(), 1h);
    EXPECT_TRUE(fails(client.set_keep_ttl("kept", "", {.ttl = 1s}).wait(), Code::bad_request));
    got(client.set("kept", "4"));
    EXPECT_EQ(got(client.ttl("kept")), Lifetime());
    EXPECT_EQ(got(client.ttl("never set")), std::nullopt);
    got(client.revoke_lease(lease));
}

TEST_F(Library, EachStepOfATransactionHasItsResult) {
    Txn txn;
    txn.when(When::present("x")).when(When::revision("x", 0)).then(Op::erase("x"));
    for (const Op& op : {Op::set("x", "1", 1h), Op::get("x"), Op::scan("x"),
                         Op::scan_range("x", "y", 1, true), Op::erase("x"), Op::get("x")})
        txn.otherwise(op);
    const TxnResult done = got(client.txn(txn));
    const Revision at = done.revision;
    const KeyValue item{"x", "1", at};
    EXPECT_EQ(done, (TxnResult{false,
                               at,
                               {at, item, Page{{item}}, Page{{{"x", "", at}}}, Deleted{at, true},
                                std::nullopt}}));
}

TEST_F(Library, StepsOnRangesNumbersAndPreviousValues) {
    const KeyValue old{"r/a", "1", got(client.set("r/a", "1"))};
    const LeaseId lease = got(client.grant_lease(10min));
    const When all[] = {When::unchanged("r/", old.revision), When::count("r/", 1),
                        When::alive(lease)};
    Txn txn;
    for (const When& condition : all) txn.when(condition);
    for (const Op& op :
         {Op::swap("r/a", "2", {}, lease), Op::increment("r/a", -5), Op::append("r/a", "0"),
          Op::set_sequential("r/", ""), Op::count_range("r/", "r0"), Op::scan("r/", 1, false, true),
          Op::take("r/a"), Op::erase_range("r/", "r0")})
        txn.then(op);
    const TxnResult done = got(client.txn(txn));
    const Revision at = done.revision;
    const KeyValue item{"r/a", "-30", at};
    const std::string digits = std::to_string(at),
                      named = "r/" + std::string(16 - digits.size(), '0') + digits;
    EXPECT_EQ(done.results,
              (std::vector<OpResult>{Written{"r/a", at, old}, Incremented{at, -3}, Appended{at, 3},
                                     Written{named, at}, Counted{2}, Page{{item}, true},
                                     Written{"r/a", at, item}, DeletedKeys{at, 1}}));
    got(client.revoke_lease(lease));
    for (const When& condition : all)
        EXPECT_FALSE(got(client.txn(Txn().when(condition))).succeeded);
}

TEST_F(Library, PreviousValuesAndThePast) {
    got(client.request({{"op", "CONFIG"}, {"name", "history-revisions"}, {"value", 1000}}));
    const Written one = got(client.swap("h", "1"));
    const Written two = got(client.swap("h", "2", {.if_revision = one.revision}));
    const Written gone = got(client.take("h", {.if_value = "2"}));
    EXPECT_EQ(one.previous, std::nullopt);
    EXPECT_EQ(two.previous, (KeyValue{"h", "1", one.revision}));
    EXPECT_EQ(gone.previous, (KeyValue{"h", "2", two.revision}));
    EXPECT_EQ(got(client.get("h", {.at = one.revision})), two.previous);
    EXPECT_EQ(got(client.count("h", {.at = two.revision})), (Counted{1, two.revision}));
    const History history = got(client.history("h", 2));
    EXPECT_TRUE(history.more && history.changes.at(1).value == "2");
    const auto deletes = got(client.watch(
        "h", {.after = one.revision - 1, .previous = true, .only = WatchOptions::Only::erase}));
    EXPECT_EQ(got(deletes.next())->previous, gone.previous);
    got(client.request({{"op", "CONFIG"}, {"name", "history-revisions"}}));
}

TEST_F(Library, PagesAreOfOneRevisionUnlessToldOtherwise) {
    for (const auto& [one_revision, reverse] :
         {std::pair(true, false), {true, true}, {false, true}}) {
        Keys keys;
        while (keys.size() < 3) keys.push_back(got(client.set_sequential("v/", "")).key);
        if (reverse) std::ranges::reverse(keys);
        const auto items =
            client.scan("v/", {.page_size = 1, .reverse = reverse, .one_revision = one_revision});
        EXPECT_EQ(got(items.next())->key, keys[0]);
        EXPECT_EQ(got(client.erase_prefix("v/")).count, 3U);
        EXPECT_EQ(keys_of(items), one_revision ? (Keys{keys[1], keys[2]}) : Keys());
    }
}

TEST_F(Library, PagesComeFromOneNodeThoughAnotherOneLeads) {
    const auto status = [&] { return got(client.request({{"op", "STATUS"}})); };
    for (const char* key : {"w/1", "w/2"}) got(client.set(key, ""));
    const Patience patience;
    while (status()["role"].text() != "leader") patience.check();
    const std::uint64_t first = status()["node"].number();
    const auto items = client.scan("w/", {.page_size = 1});
    got(items.next());
    for (; status()["node"].number() == first; patience.check())
        got(client.request({{"op", "ELECT"}, {"node", first % 3 + 1}}));
    got(client.erase("w/2"));
    EXPECT_EQ(keys_of(items), Keys{"w/2"});
}

TEST_F(Library, LeasesAreGrantedRenewedListedAndRevoked) {
    const LeaseId lease = got(client.grant_lease(10min)), unknown = LeaseId{1} << 50;
    got(client.set("leased", "", {.lease = lease}));
    EXPECT_EQ(got(client.renew_lease(lease)), 10min);
    const LeaseInfo listed = got(client.leases(lease - 1)).leases.at(0);
    EXPECT_EQ(listed,
              (LeaseInfo{lease, 10min, std::clamp<Milliseconds>(listed.left, 1ms, 10min), 1}));
    EXPECT_EQ(got(client.renew_leases({lease, unknown})), std::vector{unknown});
    EXPECT_EQ(got(client.revoke_lease(lease)).count, 1U);
    EXPECT_TRUE(fails(client.set("leased", "", {.lease = lease}).wait(), Code::lease_expired));
}

TEST_F(Library, ALeaseIsKeptAliveUntilItIsLostOrDestroyed) {
    const LeaseId destroyed = got(client.lease(10min)).id();
    EXPECT_TRUE(fails(client.renew_lease(destroyed).wait(), Code::lease_expired));
    const Lease lease = got(client.lease(3s));
    const Revision after = got(client.set("timer", "", {.ttl = 3200ms}));
    got(got(client.watch("timer", {.after = after})).next());
    EXPECT_TRUE(lease.alive() && got(client.txn(Txn().when(lease.guard()))).succeeded);
    got(client.revoke_lease(lease.id()));
    EXPECT_TRUE(fails(lease.ended().wait(), Code::lease_expired, Executed::unknown));
    EXPECT_FALSE(lease.alive() || lease.revoke().wait());
}

TEST_F(Library, AScanEndsWithItsPrefix) {
    const Keys low{"s\xff", "s\xff\0"s, "s\xff\xff"}, high{"\xff", std::string(4096, '\xff')};
    for (const Keys& keys : {low, high, Keys{"t"}})
        for (const std::string& key : keys) got(client.set(key, ""));
    EXPECT_EQ(keys_of(client.scan("s\xff", {.page_size = 1})), low);
    EXPECT_EQ(keys_of(client.scan("\xff", {.page_size = 1})), high);
    EXPECT_EQ(keys_of(client.scan_range(low[1], low[2])), Keys{low[1]});
    int elements = 0;
    for (const auto& item : client.scan("s", {.page_size = 0}))
        EXPECT_TRUE(++elements == 1 && fails(item, Code::bad_request));
    EXPECT_EQ(elements, 1);
}

TEST_F(Library, AWriteIsExecutedOnceThoughThousandsWantToPassIt) {
    got(lossy.noop());
    auto first = lossy.set("a/lost-once", "", {.if_revision = 0}).future();
    auto number = lossy.increment("n/lost-once", -2).future();
    auto text = lossy.append("p/lost-once", "abc").future();
    std::vector<std::future<Outcome<Revision>>> others;
    for (int count = 0; count < 2000; ++count) others.push_back(lossy.noop().future());
    const Revision revision = first.get().value();
    EXPECT_EQ(got(client.get("a/lost-once"))->revision, revision);
    EXPECT_EQ(number.get()->value, -2);
    EXPECT_EQ(text.get()->size, 3U);
    for (auto& other : others) EXPECT_TRUE(other.get());
}

TEST_F(Library, AWriteWithoutAReplyIsUnknownAndOneThatWasNeverSentIsNot) {
    got(lossy.noop());
    // On a busy machine, a short timeout can end before the write is sent.
    Milliseconds timeout = 10ms;
    while (!fails(lossy.set("b/lost", "", {.timeout = timeout}).wait(), Code::timeout,
                  Executed::unknown)) {
        timeout *= 2;
        ASSERT_LT(timeout, 5s);
    }
    auto sent = lossy.set("b/lost", "").future();
    for (int count = 0; count < 1023; ++count) lossy.noop().then([](auto) {});
    auto waiting = lossy.noop().future();
    EXPECT_TRUE(fails(lossy.noop(10ms).wait(), Code::busy));
    lossy.close();
    EXPECT_TRUE(fails(sent.get(), Code::closed, Executed::unknown));
    EXPECT_TRUE(fails(waiting.get(), Code::closed));
    EXPECT_TRUE(fails(lossy.noop().wait(), Code::closed));
}

TEST_F(Library, ItsThreadsLetOthersFinishOnlyWhileManyCallsAreUnderWay) {
    if (sched_getscheduler(0) != SCHED_OTHER) GTEST_SKIP() << "the program has a policy of its own";
    const auto threads_in_batch = [&] {
        for (int twice = 0; twice < 2; ++twice) got(client.noop());
        return std::ranges::count_if(
            std::filesystem::directory_iterator("/proc/self/task"), [](const auto& task) {
                return sched_getscheduler(std::stoi(task.path().filename())) == SCHED_BATCH;
            });
    };
    EXPECT_EQ(threads_in_batch(), 0);
    for (int count = 0; count < 100; ++count)
        client.request({{"op", "STATUS"}}, {.at = "127.0.0.1:1"}).then([](auto) {});
    EXPECT_EQ(threads_in_batch(), 3) << "its own, and two of libzmq; none of the other client";
}

TEST_F(Library, OnlyAWriteWithoutDoubtMovesToANewSession) {
    got(client.noop());
    const auto changes = got(client.watch("c/lost"));
    auto doubtful = lossy.set("c/lost", "").future();
    got(changes.next());
    got(client.request({{"op", "INCARNATE"}}));
    EXPECT_GT(got(client.noop()), Revision{1} << 40);
    EXPECT_TRUE(fails(doubtful.get(), Code::session_expired, Executed::unknown));
    const auto end = changes.next().wait();
    EXPECT_TRUE(fails(end, Code::bad_revision) || fails(end, Code::compacted));
}

TEST_F(Library, WrongSettingsAreNamed) {
    EXPECT_EQ(Client::open({"host:99999"}).failure().text(),
              "BAD_CALL: \"99999\" is not a port from 1 to 65535 (executed: no)");
    EXPECT_TRUE(fails(Client::open({.key_file = "missing.key"}), Code::bad_call));
    EXPECT_TRUE(fails(client.request({{"op", "WATCH"}}).wait(), Code::bad_call));
    const auto keyless = Client::open({std::getenv("LOSSY_PROXY"), "none", 50ms}).value();
    EXPECT_TRUE(fails(keyless.watch("k").wait(), Code::unreachable));
    const Patience patience;
    for (std::string said; said.find("this client has no key") == std::string::npos;) {
        const auto outcome = keyless.noop().wait();  // until a handshake has failed
        ASSERT_TRUE(fails(outcome, Code::unreachable));
        patience.check();
        said = outcome.failure().message;
    }
}

TEST_F(Library, AHostNameIsResolvedAndTheOtherMembersAreFound) {
    const std::string port = node(1).substr(node(1).rfind(':'));
    const auto named = Client::open({.endpoints = "localhost" + port, .timeout = 30s}).value();
    for (const int number : {1, 2, 3})
        EXPECT_EQ(got(named.request({{"op", "STATUS"}}, {.at = node(number)}))["node"].number(),
                  static_cast<unsigned>(number));
}

TEST_F(Library, AWatchFillsGapsWithinARevision) {
    Txn txn;
    for (const char last : "0123456") txn.then(Op::set("g/"s + last, "v"));
    const Revision at = got(client.txn(txn)).revision;
    const auto changes = got(lossy.watch_prefix("g/", {.after = at - 1}));
    for (std::uint64_t part = 0; part < 8; ++part)
        EXPECT_EQ(got(changes.next()),
                  (Change{Change::Event::set, "g/"s + "0123456"[part], "v", at, part, part < 7}));
}

TEST_F(Library, AnUnreadWatchIsCancelledAndContinuesLater) {
    const auto alone = Client::open({node(1), "", 30s, false}).value();
    const auto changes = got(alone.watch("big"));
    std::vector<Revision> revisions;
    while (revisions.size() < 10)
        revisions.push_back(got(alone.set("big", std::string(1 << 20, 0))));
    const auto until_unwatched = [&] {
        const Patience patience;
        while (got(alone.request({{"op", "KEEPALIVE"}}))["watches"].number() > 0) patience.check();
    };
    until_unwatched();
    for (const Revision revision : revisions) EXPECT_EQ(got(changes.next())->revision, revision);
    auto waiting = changes.next().future();
    changes.cancel();
    EXPECT_EQ(waiting.get().value(), std::nullopt);
    until_unwatched();
}

TEST_F(Library, ALockIsRenewedUntilItIsLost) {
    const Lock lock = got(client.lock("l", {.ttl = 3s}));
    EXPECT_TRUE(fails(client.lock("l", {.wait = 10ms}).wait(), Code::lock_held));
    const auto changes = got(client.watch("lock/l", {.after = lock.token()}));
    EXPECT_EQ(got(changes.next())->event, Change::Event::set);
    got(client.erase("lock/l"));
    EXPECT_TRUE(fails(lock.ended().wait(), Code::lock_lost, Executed::unknown));
    EXPECT_FALSE(lock.held() || got(client.txn(Txn().when(lock.guard()))).succeeded);
    EXPECT_TRUE(fails(lock.release().wait(), Code::lock_lost, Executed::unknown));
}

TEST_F(Library, TheGuardOfASemaphoreBelongsToOneHolder) {
    const Lock first = got(lossy.semaphore("pool", 2)), second = got(lossy.semaphore("pool", 2));
    EXPECT_TRUE(first.release().wait());
    EXPECT_FALSE(got(client.txn(Txn().when(first.guard()))).succeeded);
    EXPECT_TRUE(got(client.txn(Txn().when(second.guard()))).succeeded);
    got(client.erase("lock/pool"));
    EXPECT_TRUE(fails(second.release().wait(), Code::lock_lost, Executed::unknown));
    EXPECT_EQ(got(client.count("lock/pool")).count, 0U);
}

TEST_F(Library, ABurstOfBriefReadersNeedsFewRequests) {
    constexpr int kReaders = 100;
    const Revision before = got(client.noop());
    std::latch released(kReaders);
    // Each longer TTL changes the marker, so concurrent admissions fail.
    for (int reader = 0; reader < kReaders; ++reader)
        client.shared_lock("burst", {.ttl = 1h + reader * 1s}).then([&](auto lock) {
            lock.value().release().then([&](auto) { released.count_down(); });
        });
    released.wait();
    EXPECT_LT(got(client.noop()) - before, 10U * kReaders);
}

TEST_F(Library, BadLimitsAndNamesOfLocksAreRefused) {
    for (const std::int64_t limit : {-1, 0, 1'000'001})
        EXPECT_TRUE(fails(client.semaphore("pool", limit).wait(), Code::bad_call));
    const std::string name = std::string("pool") + '\0' + "queue/holder/1";
    EXPECT_TRUE(fails(client.lock(name).wait(), Code::bad_call));
    EXPECT_TRUE(fails(client.shared_lock(name).wait(), Code::bad_call));
}

TEST_F(Library, TheLockOfAClosedClientExpires) {
    const Lock first = got(lossy.lock("left", {.ttl = 3s}));
    auto second = client.lock("left").future();
    lossy.close();
    EXPECT_FALSE(first.held());
    const Lock lock = second.get().value();
    EXPECT_GT(lock.token(), first.token());
    auto ended = lock.ended().future();
    EXPECT_TRUE(lock.release().wait() && ended.get() && !got(client.get("lock/left")));
}

TEST_F(Library, ThreadsTakeTurnsAtALock) {
    std::mutex mutex;
    std::vector<Revision> tokens;
    std::vector<std::jthread> threads;
    while (threads.size() < 8)
        threads.emplace_back([&] {
            const Lock lock = got(client.lock("turns", {.ttl = 1h}));
            for (int twice = 0; twice < 2; ++twice) {
                got(client.noop());
                const std::lock_guard guard(mutex);
                tokens.push_back(lock.token());
            }
        });
    threads.clear();
    EXPECT_TRUE(std::ranges::is_sorted(tokens));
    EXPECT_EQ(std::set(tokens.begin(), tokens.end()).size(), 8U);
}

TEST_F(Library, KeysHaveVersionsThatTransactionsCompare) {
    got(client.request({{"op", "CONFIG"}, {"name", "key-versions"}, {"value", 1}}));
    EXPECT_EQ(got(client.grant_lease_with_id(77, 600s)), 77U);
    const Revision created = got(client.set("v/a", "1"));
    const Revision revision = got(client.set("v/a", "2", {.lease = 77}));
    EXPECT_EQ(got(client.get_versioned("v/a")),
              (VersionedKey{{"v/a", "2", revision}, created, 2, 77}));
    EXPECT_TRUE(got(client.txn(Txn().when(When::compare("v/a", "version", ">", 1)))).succeeded);
    EXPECT_FALSE(
        got(client.txn(Txn().when(When::compare_range("v/", "v0", "value", "<", "2")))).succeeded);
    const auto changes = got(client.watch_range("v/", "v0", {.after = created}));
    EXPECT_EQ(got(changes.next())->revision, revision);
    got(client.compact(revision));
    EXPECT_TRUE(fails(client.compact(revision).wait(), Code::compacted));
    got(client.revoke_lease(77));
}

Task close_from_within(const Client& client) {
    const auto changes = (co_await client.watch("quiet")).value();
    EXPECT_TRUE(fails(client.noop().wait(), Code::bad_call));
    client.close();
    (co_await changes.next()).value();
}

TEST_F(Library, ACoroutineMayCloseItsClientButNotBlockIt) {
    try {
        close_from_within(client).wait();
        ADD_FAILURE() << "the watch has outlived its client";
    } catch (const Failed& failed) {
        EXPECT_EQ(failed.failure.code, Code::closed);
    }
}

// The coroutine holds `parameter` until its frame is destroyed, and ends when `reply` is called.
Task await_reply(std::shared_ptr<int> parameter, Call<int>::Callback& reply) {
    *parameter = (co_await Call<int>([&reply](auto given) { reply = std::move(given); })).value();
}

TEST(Task, FreesItsFrameAfterBothItsOwnEndAndThatOfTheCoroutine) {
    const auto number = std::make_shared<int>(0);
    Call<int>::Callback reply;
    await_reply(number, reply);
    EXPECT_EQ(number.use_count(), 2);
    reply(1);
    EXPECT_EQ(number.use_count(), 1);

    Task task = await_reply(number, reply);
    reply(2);
    EXPECT_EQ(number.use_count(), 2);
    task.wait();
    EXPECT_EQ(number.use_count(), 1);
    EXPECT_EQ(*number, 2);
}

}  // namespace
