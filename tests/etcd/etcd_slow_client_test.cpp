// SPDX-License-Identifier: MPL-2.0
// How the etcd port treats a client that is far away or slow, in virtual time.
#include <gtest/gtest.h>

#include "etcd/translator/exchange.hpp"
#include "etcd/translator/methods.hpp"
#include "messages/protocol/value_codec.hpp"

namespace raftbus::etcd_slow_client_test {
namespace {

using namespace std::chrono_literals;

// One call of a port. The test plays the gateway and the client.
class EtcdSlowClient : public ::testing::Test, public LocalSender, public etcd::Responder {
protected:
    void begin(std::string_view method) {
        exchange = translator_.begin({etcd::find_grpc_method(method)}, *this);
        pass(0ms);
    }
    void pass(Duration time) {
        translator_.advance(translator_.now() + time);
        for (const Value& request : std::exchange(status_requests_, {}))
            reply_to(request,
                     {{"ok", true}, {"leader", 2}, {"applied", 7}, {"commit", 7}, {"last", 7}});
    }
    // Answers the only open request, and returns it.
    Value answer(Value::Map reply) {
        EXPECT_EQ(requests_.size(), 1U);
        Value request = std::exchange(requests_, {}).at(0);
        reply_to(request, std::move(reply));
        return request;
    }

    std::uint64_t unread_bytes = 0;
    std::optional<etcd::Code> outcome;

private:
    void send(const LocalRoute&, std::string bytes) override {
        const Value request = unpack(bytes).value();
        (request["op"].text() == "STATUS" ? status_requests_ : requests_).push_back(request);
    }
    void set_flow(std::uint64_t, LocalFlow) override {}
    void send(std::string message) override { unread_bytes += message.size(); }
    void send_part(std::string part, std::uint64_t) override { unread_bytes += part.size(); }
    void finish(const etcd::RpcStatus& status) override { outcome = status.code; }
    std::uint64_t unsent() const override { return unread_bytes; }

    void reply_to(const Value& request, Value::Map reply) {
        reply.emplace_back("id", request["id"]);
        translator_.on_reply(SharedBytes::own(pack(reply)));
    }

    std::vector<Value> requests_, status_requests_;
    etcd::Translator translator_{*this, {}, Moment()};

protected:
    std::shared_ptr<etcd::Exchange> exchange;  // It must end before the translator.
};

TEST_F(EtcdSlowClient, AKeepAliveIsNeverHeldWhateverTheRoundTrip) {
    begin("/etcdserverpb.Lease/LeaseKeepAlive");
    const Value leases = Value::List(1, Value::Map{{"ttl_ms", 10'000}});
    for (const auto round_trip : {0ms, 1ms, 8ms, 150ms, 3'000ms}) {
        pass(round_trip);
        unread_bytes = 0;
        exchange->receive(etcd::protobuf::encode(etcd::LeaseId{1}));
        EXPECT_EQ(answer({{"ok", true}, {"leases", leases}})["op"].text(), "RENEW");
        EXPECT_GT(unread_bytes, 0U);
    }
    EXPECT_FALSE(outcome);
}

// The client has not read the first page of a RangeStream, which is at revision 7.
class EtcdStalledStream : public EtcdSlowClient {
protected:
    EtcdStalledStream() {
        begin("/etcdserverpb.KV/RangeStream");
        exchange->receive(etcd::protobuf::encode(etcd::RangeRequest{"a", "z"}));
        const Value items = Value::List(1, Value::List{"k", std::string(1 << 20, 'v'), 5, 5, 1, 0});
        answer({{"ok", true}, {"at", 7}, {"items", items}, {"more", true}});
    }
};

TEST_F(EtcdStalledStream, KeepsItsRevisionForTenMinutes) {
    for (Duration waited{}; waited < 10min; waited += 10s) {
        pass(10s);
        const Value renewal = answer({{"ok", true}});
        ASSERT_TRUE(renewal["pin"].is_true());
        ASSERT_EQ(renewal["at"].number(), 7U);
    }
    pass(10s);
    EXPECT_EQ(outcome, etcd::Code::deadline_exceeded);
}

TEST_F(EtcdStalledStream, FailsAsUnavailableIfTheNodeLosesTheRevision) {
    unread_bytes = 0;
    exchange->on_sent();
    pass(1ms);
    answer({{"ok", false}, {"error", "COMPACTED"}});
    EXPECT_EQ(outcome, etcd::Code::unavailable);
}

}  // namespace
}  // namespace raftbus::etcd_slow_client_test
