// SPDX-License-Identifier: MPL-2.0
// The messages between the etcd port and the store for each kind of call, against ceilings.
#include <gtest/gtest.h>

#include <set>

#include "etcd/translator/exchange.hpp"
#include "etcd/translator/methods.hpp"
#include "messages/protocol/value_codec.hpp"

namespace raftbus::etcd_trips_test {
namespace {

// The native requests of one call, and the number of times that the port has waited for replies.
using Traffic = std::pair<int, int>;

bool at_most(const Traffic& traffic, const Traffic& ceiling) {
    return traffic.first <= ceiling.first && traffic.second <= ceiling.second;
}

// The test plays a store whose keys were all written at revision 5.
class EtcdTrips : public ::testing::Test, public LocalSender, public etcd::Responder {
protected:
    static constexpr int kKeys = 1'000;

    EtcdTrips() {
        for (int i = 0; i < kKeys; ++i) keys.emplace(key(i), std::string(200, 'v') + key(i));
    }
    static std::string key(int number) { return "key/" + std::to_string(1'000 + number); }
    static etcd::TxnRequest gets(int count) {
        etcd::TxnRequest txn;
        for (int i = 0; i < count; ++i)
            txn.success.emplace_back().request_range =
                std::make_unique<etcd::RangeRequest>(etcd::RangeRequest{key(i)});
        return txn;
    }

    // Returns Kubernetes' update of the first key.
    static etcd::TxnRequest update_if(std::int64_t revision) {
        etcd::TxnRequest txn = gets(1);
        txn.failure.swap(txn.success);
        txn.compare.push_back(
            {.target = etcd::CompareTarget::mod, .key = key(0), .mod_revision = revision});
        txn.success.emplace_back().request_put =
            std::make_unique<etcd::PutRequest>(etcd::PutRequest{key(0), "new"});
        return txn;
    }

    template <class Response, class Request>
    Response call(std::string_view path, const Request& request) {
        traffic = {};
        operations.clear();
        response_.clear();
        const auto exchange = translator_.begin({etcd::find_json_method(path)}, *this);
        exchange->receive(etcd::protobuf::encode(request));
        while (!requests_.empty()) {
            const int before = traffic.first;
            for (const Value& native : std::exchange(requests_, {})) answer(native);
            traffic.second += traffic.first > before ? 1 : 0;
        }
        EXPECT_FALSE(exchange->open());
        return etcd::protobuf::decode<Response>(response_);
    }
    etcd::RangeResponse range(const etcd::RangeRequest& request) {
        return call<etcd::RangeResponse>("/v3/kv/range", request);
    }
    etcd::TxnResponse txn(const etcd::TxnRequest& request) {
        return call<etcd::TxnResponse>("/v3/kv/txn", request);
    }

    std::map<std::string, std::string> keys;
    std::size_t listed_max = SIZE_MAX;  // A GET of several keys returns only this many.
    bool refuses_lists = false;
    Traffic traffic;
    std::string operations;     // The names of the call's native requests.
    bool refuses_sets = false;  // Each SET finds another revision than a later read does.

private:
    void send(const LocalRoute&, std::string request) override {
        requests_.push_back(unpack(request).value());
    }
    void set_flow(std::uint64_t, LocalFlow) override {}
    void send(std::string message) override { response_ = std::move(message); }
    void send_part(std::string part, std::uint64_t) override { response_ += part; }
    void finish(const etcd::RpcStatus& status) override {
        EXPECT_EQ(status.code, etcd::Code::ok) << status.message;
    }
    std::uint64_t unsent() const override { return 0; }

    void answer(const Value& request) {
        const std::string_view op = request["op"].text();
        Value::Map reply{{"ok", true}, {"at", 7}, {"applied", 7}};
        if (op == "STATUS")
            reply.insert(reply.end(), {{"leader", 2}, {"commit", 7}, {"last", 7}});
        else if (op == "SET" && (refuses_sets || request["if_revision"].number() != 5))
            reply = {{"ok", false}, {"error", "CONDITION_FAILED"}};
        else if (op == "SET" || op == "TXN")
            reply.insert(
                reply.end(),
                {{"revision", 8}, {"succeeded", true}, {"results", Value::List{Value::Map{}}}});
        else if (op == "GET")
            get(request, reply);
        else
            scan(request, reply);
        if (op != "STATUS") {
            ++traffic.first;
            operations.append(operations.empty() ? "" : " ") += op;
        }
        reply.emplace_back("id", request["id"]);
        translator_.on_reply(SharedBytes::own(pack(reply)));
    }
    void get(const Value& request, Value::Map& reply) const {
        if (request["keys"].empty()) {
            const std::string& value = keys.at(std::string(request["key"].text()));
            reply.insert(reply.end(), {{"found", true}, {"value", value}, {"revision", 5}});
            return;
        }
        Value::List items;
        for (const Value& listed : request["keys"].list()) {
            const std::string name(listed.text());
            if (items.size() == listed_max) break;
            items.emplace_back(keys.contains(name) ? Value::List{name, keys.at(name), 5, 5, 1, 0}
                                                   : Value::List{name, "", 0, 0, 0, 0});
        }
        reply.emplace_back("items", items);
        if (refuses_lists) reply = {{"ok", false}, {"error", "BAD_REQUEST"}};
    }
    void scan(const Value& request, Value::Map& reply) const {
        const auto first = keys.lower_bound(std::string(request["start"].text()));
        const auto end = keys.lower_bound(std::string(request["end"].text()));
        Value::List items;
        auto next = first;
        for (; next != end && items.size() < request["limit"].number(); ++next)
            items.emplace_back(Value::List{next->first, next->second, 5, 5, 1, 0});
        reply.insert(reply.end(), {{"items", items},
                                   {"more", next != end},
                                   {"count", static_cast<int>(std::distance(first, end))}});
    }

    std::vector<Value> requests_;
    std::string response_;
    etcd::Translator translator_{*this, {}, Moment()};
};

TEST_F(EtcdTrips, OfACount) {
    EXPECT_EQ(range({.key = "key/", .range_end = "key0", .count_only = true}).count, kKeys);
    EXPECT_PRED2(at_most, traffic, Traffic(1, 1));
}

TEST_F(EtcdTrips, OfThePagesOfAList) {
    const etcd::RangeResponse page = range({.key = "key/", .range_end = "key0", .limit = 400});
    EXPECT_PRED2(at_most, traffic, Traffic(2, 2));
    EXPECT_EQ(std::tuple(page.kvs.size(), page.count, page.more), std::tuple(400U, kKeys, true));
    for (const etcd::KeyValue& one : page.kvs) ASSERT_EQ(one.value, keys.at(one.key));

    EXPECT_EQ(range({key(399) + '\0', "key0", 400, page.header.revision}).count, kKeys - 400);
    EXPECT_PRED2(at_most, traffic, Traffic(1, 1));
}

TEST_F(EtcdTrips, OfAGuardedUpdate) {
    const etcd::TxnResponse response = txn(update_if(5));
    EXPECT_EQ(operations, "SET");
    EXPECT_TRUE(response.succeeded);
    EXPECT_EQ(response.responses.at(0).response_put->header.revision, 8);
}

TEST_F(EtcdTrips, OfAGuardedUpdateThatFails) {
    const etcd::TxnResponse response = txn(update_if(4));
    EXPECT_EQ(operations, "SET GET");
    EXPECT_FALSE(response.succeeded);
    EXPECT_EQ(response.header.revision, 7);
    EXPECT_EQ(response.responses.at(0).response_range->kvs.at(0).mod_revision, 5);
}

TEST_F(EtcdTrips, OfAGuardedUpdateWhoseComparisonHoldsAgainAtTheRead) {
    refuses_sets = true;
    EXPECT_TRUE(txn(update_if(5)).succeeded);
    EXPECT_EQ(operations, "SET GET TXN");
}

TEST_F(EtcdTrips, OfATxnOfGets) {
    const etcd::TxnResponse response = txn(gets(128));
    EXPECT_PRED2(at_most, traffic, Traffic(1, 1));
    for (int i = 0; i < 128; ++i)
        ASSERT_EQ(response.responses.at(i).response_range->kvs.at(0).value, keys.at(key(i)));
}

TEST_F(EtcdTrips, OfATxnWithComparisons) {
    etcd::TxnRequest request = gets(10);
    for (int i = 20; i < 25; ++i)
        request.compare.push_back(
            {.target = etcd::CompareTarget::mod, .key = key(i), .mod_revision = 5});
    EXPECT_TRUE(txn(request).succeeded);
    EXPECT_PRED2(at_most, traffic, Traffic(1, 1));
}

TEST_F(EtcdTrips, OfATxnWhoseKeysFillSeveralReplies) {
    listed_max = 3;
    keys.erase(key(4));
    const etcd::TxnResponse response = txn(gets(8));
    EXPECT_PRED2(at_most, traffic, Traffic(3, 3));
    EXPECT_EQ(response.responses.at(4).response_range->count, 0);
    for (const int i : {0, 1, 2, 3, 5, 6, 7})
        EXPECT_EQ(response.responses.at(i).response_range->kvs.at(0).value, keys.at(key(i)));
}

TEST_F(EtcdTrips, OfATxnWhoseBurstIsRefused) {
    refuses_lists = true;
    const etcd::TxnResponse response = txn(gets(3));
    EXPECT_PRED2(at_most, traffic, Traffic(1 + 3, 1 + 3));
    EXPECT_EQ(response.responses.at(2).response_range->kvs.at(0).value, keys.at(key(2)));
}

// The test plays a member, and chooses the order of its replies.
class EtcdHealthTrips : public ::testing::Test, public LocalSender, public etcd::Responder {
protected:
    using Ops = std::multiset<std::string>;

    EtcdHealthTrips() {
        translator_.view().refresh();
        answer_status(2);
    }

    void probe(std::string query = {}) {
        outcome.reset();
        exchange_ = translator_.begin(
            {.method = etcd::find_json_method("/health"), .query = std::move(query)}, *this);
        exchange_->receive({});
    }
    Ops unanswered() const {
        Ops ops;
        for (const auto& [op, id] : requests_) ops.insert(op);
        return ops;
    }
    void answer_status(int leader, Value::List alarms = {}) {
        const Value::Map key_versions{{"name", "key-versions"}, {"value", 1}};
        answer("STATUS", {{"ok", true},
                          {"leader", leader},
                          {"alarms", std::move(alarms)},
                          {"settings", Value::List{Value(key_versions)}}});
    }
    static Value alarm(int node, const char* cause) {
        return Value(Value::Map{{"node", node}, {"cause", cause}});
    }
    void answer_heartbeat(bool confirmed) { answer("HEARTBEAT", {{"ok", confirmed}}); }

    std::optional<etcd::Code> outcome;

private:
    void send(const LocalRoute&, std::string bytes) override {
        const Value request = unpack(bytes).value();
        requests_.emplace(request["op"].text(), request["id"]);
    }
    void set_flow(std::uint64_t, LocalFlow) override {}
    void send(std::string) override {}
    void send_part(std::string, std::uint64_t) override {}
    void finish(const etcd::RpcStatus& status) override { outcome = status.code; }
    std::uint64_t unsent() const override { return 0; }

    void answer(const std::string& op, Value::Map reply) {
        const auto request = requests_.extract(op);
        ASSERT_FALSE(request.empty()) << op;
        reply.emplace_back("id", request.mapped());
        translator_.on_reply(SharedBytes::own(pack(reply)));
    }

    std::multimap<std::string, Value> requests_;  // The ids of the unanswered requests, by op.
    etcd::Translator translator_{*this, {.peer_schemes = etcd::PeerSchemes{}}, Moment()};
    std::shared_ptr<etcd::Exchange> exchange_;
};

TEST_F(EtcdHealthTrips, OfAProbeThatAQuorumDecides) {
    for (const bool confirmed : {true, false}) {
        probe();
        EXPECT_EQ(unanswered(), (Ops{"STATUS", "HEARTBEAT"}));
        answer_status(2);
        EXPECT_FALSE(outcome);
        answer_heartbeat(confirmed);
        EXPECT_EQ(outcome, confirmed ? etcd::Code::ok : etcd::Code::unavailable);
    }
}

TEST_F(EtcdHealthTrips, OfAProbeWhoseLastReplyHasAnAlarm) {
    probe();
    answer_heartbeat(true);
    answer_status(2, Value::List(1, alarm(3, "quota")));
    EXPECT_EQ(outcome, etcd::Code::unavailable);
}

TEST_F(EtcdHealthTrips, OfAProbeWhileAnotherMemberHasAlarms) {
    probe();
    answer_heartbeat(true);
    answer_status(2, {alarm(3, "disk"), alarm(3, "state")});
    EXPECT_EQ(outcome, etcd::Code::ok);
}

TEST_F(EtcdHealthTrips, OfASerializableProbe) {
    probe("serializable=true");
    EXPECT_EQ(unanswered().count("HEARTBEAT"), 0U);
    answer_status(0);
    EXPECT_EQ(outcome, etcd::Code::ok);
}

TEST_F(EtcdHealthTrips, OfProbesWhileTheLeaderIsLostAndFound) {
    probe();
    answer_status(0);
    EXPECT_EQ(outcome, etcd::Code::unavailable);
    answer_heartbeat(false);

    probe();
    EXPECT_EQ(unanswered(), (Ops{"STATUS"}));
    answer_status(3);
    answer_heartbeat(true);
    EXPECT_EQ(outcome, etcd::Code::ok);
}

}  // namespace
}  // namespace raftbus::etcd_trips_test
