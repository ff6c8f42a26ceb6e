// SPDX-License-Identifier: MPL-2.0
// How long the etcd port waits for a store that is slow because of its size.
#include <gtest/gtest.h>

#include "etcd/translator/exchange.hpp"
#include "etcd/translator/methods.hpp"
#include "messages/protocol/value_codec.hpp"

namespace raftbus::etcd_timeouts_test {
namespace {

using namespace std::chrono_literals;

// The test plays a store that answers STATUS at once, and holds one other request until its
// timeout.
class EtcdTimeouts : public ::testing::Test, public LocalSender, public etcd::Responder {
protected:
    template <class Request>
    void call(std::string_view path, const Request& request, std::optional<Duration> timeout = {}) {
        exchange_ =
            translator_.begin({.method = etcd::find_json_method(path), .timeout = timeout}, *this);
        exchange_->receive(etcd::protobuf::encode(request));
    }
    void count() {
        call("/v3/kv/range", etcd::RangeRequest{.key = "a", .range_end = "b", .count_only = true});
    }
    void delete_range(std::optional<Duration> timeout = {}) {
        call("/v3/kv/deleterange", etcd::DeleteRangeRequest{.key = "a", .range_end = "b"}, timeout);
    }
    void pass(Duration time) {
        for (const Moment end = translator_.now() + time; translator_.now() < end;) {
            translator_.view().refresh();
            for (const Value& id : std::exchange(status_ids_, {}))
                reply({{"id", id},
                       {"ok", true},
                       {"leader", leader},
                       {"applied", 7},
                       {"commit", 7},
                       {"last", 7}});
            translator_.advance(translator_.now() + 500ms);
            if (!held_id_.empty() && translator_.now() >= held_until_)
                reply({{"id", std::exchange(held_id_, {})},
                       {"ok", false},
                       {"error", "TIMEOUT"},
                       {"executed", "unknown"}});
        }
    }
    void complete() {
        reply({{"id", held_id_}, {"ok", true}, {"at", 7}, {"applied", 7}, {"revision", 7}});
    }

    int leader = 2;
    std::optional<etcd::Code> outcome;

private:
    void reply(const Value::Map& fields) { translator_.on_reply(SharedBytes::own(pack(fields))); }
    void send(const LocalRoute&, std::string bytes) override {
        const Value request = unpack(bytes).value();
        if (request["op"].text() == "STATUS") return status_ids_.push_back(request["id"]);
        held_id_ = request["id"];
        held_until_ = translator_.now() + std::chrono::milliseconds(request["timeout_ms"].number());
    }
    void set_flow(std::uint64_t, LocalFlow) override {}
    void send(std::string) override {}
    void send_part(std::string, std::uint64_t) override {}
    void finish(const etcd::RpcStatus& status) override { outcome = status.code; }
    std::uint64_t unsent() const override { return 0; }

    std::vector<Value> status_ids_;
    Value held_id_;
    Moment held_until_;
    etcd::Translator translator_{*this, {}, Moment()};
    std::shared_ptr<etcd::Exchange> exchange_;
};

TEST_F(EtcdTimeouts, ALongDeadlineIsHonoured) {
    delete_range(15min);
    pass(14min);
    EXPECT_FALSE(outcome);
    pass(61s);
    EXPECT_TRUE(outcome);
}

TEST_F(EtcdTimeouts, ACountWithoutADeadlineTakesItsTime) {
    count();
    pass(2min);
    complete();
    EXPECT_EQ(outcome, etcd::Code::ok);
}

TEST_F(EtcdTimeouts, ADeletionWithoutADeadlineWaitsWhileThereIsALeader) {
    delete_range();
    pass(2min);
    EXPECT_FALSE(outcome);
    leader = 0;
    pass(5s);
    EXPECT_EQ(outcome, etcd::Code::unavailable);
}

TEST_F(EtcdTimeouts, ACountWithoutALeaderKeepsTheDefault) {
    leader = 0;
    count();
    pass(8s);
    EXPECT_EQ(outcome, etcd::Code::unavailable);
}

TEST_F(EtcdTimeouts, AReadOfOneKeyKeepsTheDefault) {
    call("/v3/kv/range", etcd::RangeRequest{.key = "a"});
    pass(8s);
    EXPECT_EQ(outcome, etcd::Code::unavailable);
}

}  // namespace
}  // namespace raftbus::etcd_timeouts_test
