// SPDX-License-Identifier: MPL-2.0
// What the etcd port does with calls while its node lags behind the cluster.
#include <gtest/gtest.h>

#include "etcd/translator/exchange.hpp"
#include "etcd/translator/member_startup.hpp"
#include "etcd/translator/methods.hpp"
#include "etcd/translator/port_startup.hpp"
#include "messages/protocol/value_codec.hpp"

namespace raftbus::etcd_lag_test {
namespace {

using namespace std::chrono_literals;

// The port of a follower, and one call of it. The test plays the gateway.
class EtcdLag : public ::testing::Test, public LocalSender, public etcd::Responder {
protected:
    void send(const LocalRoute&, std::string request) override {
        requests.push_back(unpack(request).value());
    }
    void set_flow(std::uint64_t, LocalFlow) override {}

    void send(std::string message) override { response = std::move(message); }
    void send_part(std::string, std::uint64_t) override {}
    void finish(const etcd::RpcStatus&) override {}
    void refuse(const etcd::RpcStatus&) override { refused = true; }
    std::uint64_t unsent() const override { return 0; }

    void start() {
        const auto ignore = [](const std::string&) {};
        startup.emplace(translator, etcd::StartupOptions(), ignore, ignore);
    }
    void call(std::string_view path, std::string_view body) {
        exchange = translator.begin({etcd::find_json_method(path), etcd::Format::json}, *this);
        exchange->receive(body);
    }
    // Lets a tenth of a second pass. Writes get no reply, and reads only once the node is current.
    void run() {
        for (int step = 0; step < 10; ++step) {
            translator.advance(translator.now() + 10ms);
            for (const Value& request : std::exchange(requests, {})) answer(request);
        }
    }
    void answer(const Value& request) {
        const std::string_view op = request["op"].text();
        if (op != "STATUS" && !(op == "GET" && current)) return requests.push_back(request);
        Value::Map reply{{"ok", true}, {"id", request["id"]}, {"leader", 2}};
        reply.append_range(status);
        translator.on_reply(SharedBytes::own(pack(reply)));
    }
    bool has_sent_a_write() const {
        return std::ranges::any_of(requests,
                                   [](const Value& one) { return one["op"].text() == "SET"; });
    }

    Value::Map status{{"applied", 7}, {"commit", 7}, {"last", 7}};
    bool current = false, refused = false;
    std::vector<Value> requests;
    std::string response;
    etcd::Translator translator{*this, {}, Moment()};
    std::optional<etcd::PortStartup> startup;
    std::shared_ptr<etcd::Exchange> exchange;
};

TEST_F(EtcdLag, AStartingNodeHoldsAWriteUntilItHasCaughtUp) {
    start();
    call("/v3/kv/put", R"({"key":"aw=="})");
    run();
    EXPECT_FALSE(has_sent_a_write());
    current = true;
    run();
    EXPECT_TRUE(has_sent_a_write());
}

TEST_F(EtcdLag, AStartingNodeRefusesAHeldWriteWhenASnapshotArrives) {
    start();
    call("/v3/kv/put", R"({"key":"aw=="})");
    run();
    status.emplace_back("snapshot_bytes", 1'000);
    run();
    EXPECT_TRUE(refused);
    EXPECT_FALSE(has_sent_a_write());
}

TEST_F(EtcdLag, AJoiningMemberServesOnlyOnceItHasCaughtUp) {
    const auto ignore = [](const std::string&) {};
    etcd::MemberStartup member(translator, {.joins = true}, ignore, ignore);
    status = {{"applied", 7},
              {"behind", 100},
              {"last", 7},
              {"cluster_version", std::uint64_t{kVersions.oldest}}};
    for (int tenth = 0; tenth < 100; ++tenth) run();
    EXPECT_FALSE(translator.serves());
    status = {
        {"applied", 107}, {"last", 107}, {"cluster_version", std::uint64_t{kVersions.oldest}}};
    for (int tenth = 0; tenth < 5; ++tenth) run();
    EXPECT_TRUE(translator.serves());
}

TEST_F(EtcdLag, StatusWaitsUntilTheLogIsApplied) {
    status = {{"applied", 0}, {"commit", 0}, {"last", 7}};
    call("/v3/maintenance/status", "{}");
    run();
    EXPECT_EQ(response, "");
    status = {{"applied", 8}, {"commit", 8}, {"last", 9}};
    run();
    EXPECT_NE(response.find(R"("revision":"8")"), std::string::npos) << response;
}

TEST_F(EtcdLag, ALinearizableMemberListWaitsUntilItsMembersAreCommitted) {
    current = true;
    const Value members = Value::List(1, Value::Map{{"node", 4}});
    status = {{"applied", 7}, {"commit", 7}, {"last", 8}, {"members", members}};
    call("/v3/cluster/member/list", R"({"linearizable":true})");
    run();
    EXPECT_EQ(response, "");
    status = {{"applied", 8}, {"commit", 8}, {"last", 9}, {"members", members}};
    run();
    EXPECT_NE(response.find(R"("ID":"4")"), std::string::npos) << response;
}

}  // namespace
}  // namespace raftbus::etcd_lag_test
