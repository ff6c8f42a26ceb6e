// SPDX-License-Identifier: MPL-2.0
// Compares the heap allocations of three kinds of request with ceilings, so that a change
// cannot make the main paths slower unnoticed. The bytes reveal a further copy of a value.
//
// The counts cover three nodes, the simulator and the client, and differ by less than a thousandth
// between runs. They depend on the standard library, so other compilers skip the comparison.
//
// The messages between nodes that a read causes are counted too, with any compiler.
#include <gtest/gtest.h>

#include <cstdlib>
#include <new>

#include "etcd/api/protobuf.hpp"
#include "messages/protocol/value_codec.hpp"
#include "sim/clients/etcd_ports.hpp"

namespace raftbus::sim::request_costs_test {

using namespace std::chrono_literals;

struct Cost {
    double allocations = 0, bytes = 0;
};

// Each ceiling is 2 % above the measured value.
constexpr Cost kSet{17.4, 3'650}, kGet{10.1, 2'930}, kGuardedUpdate{69.5, 47'100};
#if __GNUC__ == 16 && !defined(__clang__) && defined(__x86_64__) && !defined(__SANITIZE_ADDRESS__)
constexpr bool kRecordedCompiler = true;
#else
constexpr bool kRecordedCompiler = false;
#endif

Cost allocated;  // The total since the start. The simulator has only one thread.

class Requests : public ::testing::Test, private ClientEvents {
protected:
    static constexpr int kRounds = 20, kInFlight = 64;

    void SetUp() override {
        cluster.listen(this);
        cluster.start();
        cluster.run(5s);
        leader = cluster.leader().value();
    }

    static ClusterOptions options() {
        ClusterOptions options;
        options.versions_told = true;
        options.node.segment_bytes = 64 << 20;
        options.node.state = {};  // With a node's own limits, no flush falls into the measurement.
        return options;
    }
    static std::string key(int number) { return "key/" + std::to_string(1'000 + number); }

    void send(const Value::Map& request) { send_to(leader, request); }
    void send_to(NodeId node, const Value::Map& request) {
        ++awaited;
        cluster.request(node, {route_, SharedBytes::own(pack(request))});
    }
    void await_all() {
        ASSERT_TRUE(cluster.run_until([this] { return awaited == 0; }, 5s));
    }

    // Runs rounds of requests. The first round fills the keys and the buffers, and is not counted.
    void expect_cost(const Cost& ceiling, const std::function<void(int)>& request) {
        Cost before;
        for (int round = 0; round <= kRounds; ++round) {
            if (round == 1) before = allocated;
            for (int number = 0; number < kInFlight; ++number) request(number);
            await_all();
        }
        constexpr int kRequests = kRounds * kInFlight;
        EXPECT_GT(allocated.allocations, before.allocations) << "operator new is not replaced";
        EXPECT_LE((allocated.allocations - before.allocations) / kRequests, ceiling.allocations);
        EXPECT_LE((allocated.bytes - before.bytes) / kRequests, ceiling.bytes);
    }

    Cluster cluster{options()};
    EtcdPorts ports{cluster};
    NodeId leader;
    std::int64_t awaited = 0;  // The number of replies and events that have not arrived yet.

private:
    void on_reply(const ClientFrame& frame) override {
        if (EtcdPorts::own(frame.route.view())) return ports.on_reply(frame);
        EXPECT_NE(frame.body.value().view().find("\xa2ok\xc3"), std::string_view::npos);
        --awaited;
    }
    Heard on_stream(const StreamFrame& frame) override { return ports.on_stream(frame); }

    const SharedBytes route_ = SharedBytes::copy("client");
};

class RequestCosts : public Requests {
protected:
    void SetUp() override {
        if (!kRecordedCompiler)
            GTEST_SKIP() << "the values were recorded with GCC 16 on x86-64, without ASan";
        Requests::SetUp();
    }
};

// A read that shares a round of the leader's timer causes no message of its own.
TEST_F(Requests, AGetAtAnyOfThreeVotersCausesTwoMessagesBetweenNodes) {
    int messages = 0;
    cluster.on_delivery = [&](const Delivery& delivery) {
        const Envelope& envelope = delivery.envelope;
        messages += envelope.request && envelope.from.node != envelope.to.node;
    };
    for (std::uint32_t node = 1; node <= 3; ++node) {
        int most = 0;
        for (int round = 0; round < kRounds; ++round) {
            send_to(NodeId(node), {{"op", "GET"}, {"key", "k"}});
            await_all();
            cluster.run(13ms);
            most = std::max(most, std::exchange(messages, 0));
        }
        EXPECT_EQ(most, 2) << "at node " << node;
    }
    cluster.on_delivery = nullptr;
}

TEST_F(RequestCosts, OfASet) {
    expect_cost(kSet, [&](int number) {
        send({{"op", "SET"}, {"key", key(number)}, {"value", std::string(64, 'v')}});
    });
}

TEST_F(RequestCosts, OfAGet) {
    for (int number = 0; number < kInFlight; ++number)
        send({{"op", "SET"}, {"key", key(number)}, {"value", std::string(64, 'v')}});
    await_all();
    expect_cost(kGet, [&](int number) { send({{"op", "GET"}, {"key", key(number)}}); });
}

// Kubernetes updates an object with this Txn, and watches it with its previous value.
TEST_F(RequestCosts, OfAGuardedUpdate) {
    send({{"op", "CONFIG"}, {"name", "key-versions"}, {"value", 1}});
    send({{"op", "CONFIG"}, {"name", "history-revisions"}, {"value", 1'000'000}});
    await_all();
    const auto expect_ok = [](const etcd::RpcStatus& status) {
        EXPECT_EQ(status.code, etcd::Code::ok) << status.message;
    };
    const auto on_events = [&](const std::string& message) {
        const auto response = etcd::protobuf::decode<etcd::WatchResponse>(message);
        awaited -= response.created ? 1 : std::ssize(response.events);
    };
    etcd::WatchCreateRequest watch{.key = "key/", .range_end = "key0"};
    watch.prev_kv = true;
    ++awaited;
    ports.call(leader, "/v3/watch", etcd::protobuf::encode(etcd::WatchRequest{watch}), 1min,
               {on_events, expect_ok});
    await_all();

    std::vector<std::int64_t> revisions(kInFlight);
    expect_cost(kGuardedUpdate, [&](int number) {
        etcd::TxnRequest txn;
        txn.compare.push_back({.target = etcd::CompareTarget::mod,
                               .key = key(number),
                               .mod_revision = revisions[number]});
        txn.success.emplace_back().request_put = std::make_unique<etcd::PutRequest>(
            etcd::PutRequest{key(number), std::string(2'000, 'v')});
        txn.failure.emplace_back().request_range =
            std::make_unique<etcd::RangeRequest>(etcd::RangeRequest{key(number)});
        const auto on_response = [&, number](const std::string& message) {
            const auto response = etcd::protobuf::decode<etcd::TxnResponse>(message);
            EXPECT_TRUE(response.succeeded);
            revisions[number] = response.header.revision;
            --awaited;
        };
        awaited += 2;  // The update causes a response and an event.
        ports.call(leader, "/v3/kv/txn", etcd::protobuf::encode(txn), 5s, {on_response, expect_ok});
    });
}

}  // namespace raftbus::sim::request_costs_test

#ifndef __SANITIZE_ADDRESS__  // AddressSanitizer needs its own allocation functions.
void* operator new(std::size_t bytes) {
    auto& [allocations, total_bytes] = raftbus::sim::request_costs_test::allocated;
    allocations += 1;
    total_bytes += static_cast<double>(bytes);
    if (void* const memory = std::malloc(bytes)) return memory;
    throw std::bad_alloc();
}
void operator delete(void* memory) noexcept {
    std::free(memory);
}
void operator delete(void* memory, std::size_t) noexcept {
    std::free(memory);
}
#endif
