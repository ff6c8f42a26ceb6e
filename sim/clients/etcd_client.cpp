// SPDX-License-Identifier: MPL-2.0
#include "sim/clients/etcd_client.hpp"

#include <algorithm>

#include "etcd/api/protobuf.hpp"
#include "sim/clients/store_clients.hpp"

namespace raftbus::sim {
namespace {

constexpr Duration kEtcdTimeout = std::chrono::seconds(1);
constexpr Duration kEtcdWatchLife = std::chrono::seconds(2);
constexpr std::int64_t kEtcdLeaseSeconds = 2;
constexpr std::size_t kEtcdAreaEvents = 100;
constexpr int kEtcdReadsPerWrite = 8;

void expect_etcd(bool holds, std::string_view what) {
    if (!holds) throw RuleBroken("the etcd port " + std::string(what));
}

template <class Message>
void expect_equal(const Message& got, const Message& expected, std::string_view what) {
    expect_etcd(etcd::protobuf::encode(got) == etcd::protobuf::encode(expected), what);
}

void expect_range(etcd::RangeResponse got, const etcd::RangeResponse& expected) {
    got.header = {};
    expect_equal(got, expected, "returns a wrong range");
}

// Both branches read the ranges. With `compares`, the Txn succeeds if the last range's key exists.
etcd::TxnRequest txn_of(const std::vector<etcd::RangeRequest>& ranges, bool compares) {
    etcd::TxnRequest txn;
    if (compares)
        txn.compare.push_back({.result = etcd::CompareResult::greater,
                               .target = etcd::CompareTarget::mod,
                               .key = ranges.back().key,
                               .mod_revision = 0});
    for (const etcd::RangeRequest& range : ranges)
        for (auto* const branch : {&txn.success, &txn.failure})
            branch->emplace_back().request_range = std::make_unique<etcd::RangeRequest>(range);
    return txn;
}

}  // namespace

void EtcdClient::begin_area() {
    const auto number = static_cast<std::int64_t>(areas_.size());
    areas_.push_back(
        {.prefix = std::string(StoreClients::kPrefix) + "etcd/" + std::to_string(number) + "/",
         .incarnation = cluster_.rules().incarnation().since,
         .lease = number % 2 == 0 ? INT64_MAX - number : -number});
    end_call(false);
}

bool EtcdClient::is_current(const Area& area) const {
    return area.incarnation == cluster_.rules().incarnation().since;
}

void EtcdClient::end_call(bool in_doubt) {
    if (in_doubt) return begin_area();
    ++turn_;
    cluster_.after(Duration(random_.below(150'000)), [this] { next_call(); });
}

void EtcdClient::next_call() {
    if (stopped_) return;
    if (!is_current(area()) || area().model.events().size() > kEtcdAreaEvents) return begin_area();
    if (area().model.events().empty()) return put();
    if (random_.below(8) == 0) watch_area();
    constexpr std::array kCalls = {
        &EtcdClient::put,    &EtcdClient::put,        &EtcdClient::put,       &EtcdClient::erase,
        &EtcdClient::update, &EtcdClient::range,      &EtcdClient::range,     &EtcdClient::range,
        &EtcdClient::grant,  &EtcdClient::put_leased, &EtcdClient::read_lease};
    if (random_.below(24) == 0) return compact();
    (this->*kCalls[random_.below(kCalls.size())])();
}

template <class Response, class Request>
void EtcdClient::call(std::string_view path, const Request& request, bool writes,
                      std::function<void(const Response&)> judge) {
    const NodeId node = cluster_.some_node(random_, true);
    const auto on_message = [this, judge, turn = turn_](const std::string& message) {
        if (turn != turn_) return;
        if (is_current(area())) judge(etcd::protobuf::decode<Response>(message));
        judge_reads(area());
        judge_watches(area());
        end_call(false);
    };
    const auto on_status = [this, writes, turn = turn_](const etcd::RpcStatus& status) {
        if (turn != turn_) return;
        expect_etcd(status.code != etcd::Code::ok && status.code != etcd::Code::internal &&
                        (!is_current(area()) || !status.message.ends_with("future revision")),
                    "fails wrongly: " + status.message);
        end_call(writes && status.message.ends_with("request timed out"));
    };
    const std::uint64_t number = ports.call(node, path, etcd::protobuf::encode(request),
                                            kEtcdTimeout, {on_message, on_status});
    cluster_.after(number ? 2 * kEtcdTimeout : Duration(), [=, this, turn = turn_] {
        ports.abandon(node, number);
        if (turn == turn_) end_call(writes && number);
    });
    if (writes && number && !area().model.events().empty() && random_.below(2) == 0)
        read_during_write(node, kEtcdReadsPerWrite);
}

std::string EtcdClient::some_key() {
    return area().prefix + "k" + std::to_string(random_.below(5));
}

std::int64_t EtcdClient::some_revision() {
    const std::vector<etcd::Event>& events = area().model.events();
    const std::size_t back = random_.below(std::min<std::size_t>(events.size(), 12));
    return events[events.size() - 1 - back].kv.mod_revision;
}

etcd::RangeRequest EtcdClient::some_range() {
    etcd::RangeRequest range{area().prefix + "k", area().prefix + "l"};
    range.limit = static_cast<std::int64_t>(random_.below(4));
    range.sort_order = static_cast<etcd::SortOrder>(random_.below(3));
    if (random_.below(2) == 0) range.sort_target = static_cast<etcd::SortTarget>(random_.below(5));
    range.keys_only = random_.below(4) == 0;
    range.count_only = random_.below(4) == 0;
    for (std::int64_t* const bound : {&range.min_mod_revision, &range.max_mod_revision,
                                      &range.min_create_revision, &range.max_create_revision})
        if (random_.below(10) == 0) *bound = some_revision();
    return range;
}

// ---- keys

void EtcdClient::put() {
    const etcd::PutRequest put{some_key(), std::to_string(random_.below(1'000)), 0, true};
    call<etcd::PutResponse>("/v3/kv/put", put, true, [this, put](const auto& response) {
        expect_equal(response, {response.header, area().model.put(put, response.header.revision)},
                     "returns a wrong previous value");
    });
}

void EtcdClient::erase() {
    etcd::DeleteRangeRequest erase{some_key(), {}, true};
    if (random_.below(2) == 0) erase.range_end = some_key();
    call<etcd::DeleteRangeResponse>(
        "/v3/kv/deleterange", erase, true, [this, erase](const auto& response) {
            const auto erased = area().model.erase(erase, response.header.revision);
            expect_equal(response, {response.header, std::ssize(erased), erased},
                         "deletes the wrong keys");
        });
}

// Kubernetes updates an object in this way.
void EtcdClient::update() {
    const etcd::PutRequest put{some_key(), std::to_string(random_.below(1'000))};
    const std::int64_t assumed =
        random_.below(2) == 0 ? area().model.mod_revision(put.key) : some_revision();
    etcd::TxnRequest txn;
    txn.compare.push_back(
        {.target = etcd::CompareTarget::mod, .key = put.key, .mod_revision = assumed});
    txn.success.emplace_back().request_put = std::make_unique<etcd::PutRequest>(put);
    txn.failure.emplace_back().request_range =
        std::make_unique<etcd::RangeRequest>(etcd::RangeRequest{put.key});
    call<etcd::TxnResponse>("/v3/kv/txn", txn, true, [this, put, assumed](const auto& response) {
        expect_etcd(response.succeeded == (area().model.mod_revision(put.key) == assumed),
                    "compares wrongly");
        if (response.succeeded)
            area().model.put(put, response.header.revision);
        else
            expect_range(*response.responses.at(0).response_range, area().model.range({put.key}));
    });
}

void EtcdClient::range() {
    etcd::RangeRequest range = some_range();
    if (random_.below(2) == 0) range.revision = some_revision();
    call<etcd::RangeResponse>("/v3/kv/range", range, false, [this, range](const auto& response) {
        expect_etcd(range.revision == 0 || range.revision >= area().compacted,
                    "reads below the compaction floor");
        expect_range(response, area().model.range(range));
    });
}

// Sends one read after the other, until the write has ended. Most of them begin with a count, which
// takes several turns if turns are short.
void EtcdClient::read_during_write(NodeId node, int reads_left) {
    std::vector<etcd::RangeRequest> ranges{some_range(), some_range(), {some_key()}};
    ranges.front().count_only = random_.below(4) != 0;
    for (etcd::RangeRequest& range : ranges) range.serializable = true;
    const bool alone = random_.below(3) == 0;
    const bool compares = !alone && random_.below(3) == 0;
    const auto on_message = [=, this, &read = area(), turn = turn_](const std::string& message) {
        if (!is_current(read)) return;
        const auto add = [&](std::size_t i, etcd::RangeResponse response, std::int64_t revision) {
            read.reads.push_back({ranges[i], std::move(response)});
            read.reads.back().request.revision = revision;
        };
        if (alone) {
            const auto response = etcd::protobuf::decode<etcd::RangeResponse>(message);
            add(0, response, response.header.revision);
        } else {
            const auto response = etcd::protobuf::decode<etcd::TxnResponse>(message);
            for (std::size_t i = 0; i < ranges.size(); ++i)
                add(i, *response.responses.at(i).response_range, response.header.revision);
            expect_etcd(!compares || response.succeeded == (read.reads.back().response.count > 0),
                        "compares at another revision than it reads");
        }
        judge_reads(read);
        if (turn == turn_ && reads_left > 1) read_during_write(node, reads_left - 1);
    };
    const std::string request = alone ? etcd::protobuf::encode(ranges.front())
                                      : etcd::protobuf::encode(txn_of(ranges, compares));
    const std::uint64_t number =
        ports.call(node, alone ? "/v3/kv/range" : "/v3/kv/txn", request, kEtcdTimeout,
                   {on_message, [](const etcd::RpcStatus&) {}});
    cluster_.after(2 * kEtcdTimeout, [=, this] { ports.abandon(node, number); });
}

// The model is complete up to its newest event, because the client makes one write at a time.
void EtcdClient::judge_reads(Area& area) {
    if (area.model.events().empty()) return;
    const auto is_known = [newest = area.model.events().back().kv.mod_revision](const Read& read) {
        return read.request.revision <= newest;
    };
    for (const Read& read : area.reads)
        if (is_known(read)) expect_range(read.response, area.model.range(read.request));
    std::erase_if(area.reads, is_known);
}

void EtcdClient::compact() {
    const etcd::CompactionRequest compaction{some_revision()};
    call<etcd::HeaderResponse>(
        "/v3/kv/compaction", compaction, false, [this, compaction](const auto&) {
            expect_etcd(compaction.revision > area().compacted, "compacts a revision twice");
            area().compacted = compaction.revision;
        });
}

// ---- leases

bool EtcdClient::must_have_lease() {
    const Duration shortest =
        Duration(std::chrono::seconds(kEtcdLeaseSeconds)) * NodeClock::kTrueRate / fastest_clock_;
    return area().granted && cluster_.now() - *area().granted < shortest;
}

void EtcdClient::grant() {
    const etcd::LeaseGrantRequest grant{kEtcdLeaseSeconds, area().lease};
    call<etcd::LeaseResponse>(
        "/v3/lease/grant", grant, false, [this, asked = cluster_.now()](const auto& response) {
            expect_etcd(response.id == area().lease, "ignores the id of a lease");
            expect_etcd(!must_have_lease(), "grants a lease whose id is in use");
            area().granted = asked;
            watch_leased();
        });
}

void EtcdClient::read_lease() {
    if (random_.below(2) == 0)
        return call<etcd::LeaseLeasesResponse>(
            "/v3/lease/leases", etcd::Empty(), false, [this](const auto& response) {
                const auto listed =
                    std::ranges::count(response.leases, area().lease, &etcd::LeaseId::id);
                expect_etcd(listed == 1 || (listed == 0 && !must_have_lease()),
                            "lists leases wrongly");
            });
    const etcd::LeaseTimeToLiveRequest request{area().lease, /*keys=*/true};
    call<etcd::LeaseTimeToLiveResponse>(
        "/v3/lease/timetolive", request, false, [this](const auto& response) {
            if (response.ttl < 0) return expect_etcd(!must_have_lease(), "forgets a lease");
            const bool own_keys =
                response.keys.empty() || response.keys == std::vector{area().prefix + "leased"};
            expect_etcd(own_keys && response.granted_ttl == kEtcdLeaseSeconds &&
                            response.ttl <= kEtcdLeaseSeconds,
                        "describes a lease wrongly");
        });
}

// The model does not know when this key expires, so the key is outside its range.
void EtcdClient::put_leased() {
    const etcd::PutRequest put{area().prefix + "leased", "v", area().lease, true};
    call<etcd::PutResponse>("/v3/kv/put", put, false, [put](const auto& response) {
        expect_etcd(!response.prev_kv || response.prev_kv->lease == put.lease,
                    "forgets the lease of a key");
    });
}

// ---- watches

void EtcdClient::begin_watch(etcd::WatchCreateRequest create,
                             std::function<void(const etcd::WatchResponse&)> judge) {
    const NodeId node = cluster_.some_node(random_, true);
    const auto on_message = [judge](const std::string& message) {
        judge(etcd::protobuf::decode<etcd::WatchResponse>(message));
    };
    const std::uint64_t number =
        ports.call(node, "/v3/watch", etcd::protobuf::encode(etcd::WatchRequest{std::move(create)}),
                   kEtcdTimeout, {on_message, [](const etcd::RpcStatus&) {}});
    for (const Duration after : {Duration(), Duration(random_.below(kEtcdWatchLife.count()))})
        cluster_.after(after, [=, this] {
            ports.send(
                node, number,
                etcd::protobuf::encode(etcd::WatchRequest{.progress_request = etcd::Empty()}));
        });
    cluster_.after(kEtcdWatchLife, [=, this] { ports.abandon(node, number); });
}

void EtcdClient::watch_area() {
    const auto ahead = static_cast<std::int64_t>(random_.below(4) == 0 ? random_.below(200) : 0);
    Watch& watch = area().watches.emplace_back(Watch{some_revision() + ahead});
    begin_watch({.key = area().prefix + "k",
                 .range_end = area().prefix + "l",
                 .start_revision = watch.from,
                 .prev_kv = true},
                [this, &watch, &watched = area()](const etcd::WatchResponse& response) {
                    if (!is_current(watched)) return;
                    expect_etcd(
                        response.compact_revision == 0 || response.compact_revision > watch.from,
                        "ends a watch for a compaction that precedes its start");
                    if (response.created || response.canceled) return;
                    watch.events.append_range(response.events);
                    if (response.events.empty())
                        watch.progress.emplace_back(response.header.revision, watch.events.size());
                    judge_watches(watched);
                });
}

void EtcdClient::watch_leased() {
    begin_watch({.key = area().prefix + "leased"}, [last = std::make_shared<std::int64_t>()](
                                                       const etcd::WatchResponse& response) {
        for (const etcd::Event& event : response.events)
            expect_etcd(std::exchange(*last, event.kv.mod_revision) < event.kv.mod_revision,
                        "reports two changes of a key at one revision");
    });
}

// A watch may receive a write before the writer does, so each watch is judged again later.
void EtcdClient::judge_watches(const Area& area) const {
    const std::vector<etcd::Event>& all = area.model.events();
    for (const Watch& watch : area.watches) {
        const std::span expected(std::ranges::lower_bound(all, watch.from, {},
                                                          [](const etcd::Event& event) {
                                                              return event.kv.mod_revision;
                                                          }),
                                 all.end());
        for (std::size_t i = 0; i < std::min(expected.size(), watch.events.size()); ++i)
            expect_equal(watch.events[i], expected[i], "sends a wrong event");
        for (const auto& [revision, events] : watch.progress)
            expect_etcd(events >= expected.size() || expected[events].kv.mod_revision > revision,
                        "reports progress past an event");
    }
}

}  // namespace raftbus::sim
