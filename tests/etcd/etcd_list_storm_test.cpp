// SPDX-License-Identifier: MPL-2.0
// The etcd port under more large lists than its store can read.
#include <gtest/gtest.h>

#include <deque>

#include "etcd/translator/exchange.hpp"
#include "etcd/translator/methods.hpp"
#include "messages/protocol/value_codec.hpp"

namespace raftbus::etcd_list_storm_test {
namespace {

using namespace std::chrono_literals;

// The test plays a store that reads one page after another, and five whole lists in a second.
class ListStorm : public ::testing::Test, public LocalSender {
protected:
    struct Caller : etcd::Responder {
        void send(std::string) override {}
        void send_part(std::string, std::uint64_t) override {}
        void finish(const etcd::RpcStatus& status) override { outcome = status.code; }
        std::uint64_t unsent() const override { return 0; }

        std::shared_ptr<etcd::Exchange> exchange;
        std::optional<etcd::Code> outcome;
    };

    void offer(int lists, Duration interval, std::uint64_t connection = 1, Duration timeout = 5s) {
        for (; lists > 0; --lists) {
            Caller& caller = callers_.emplace_back();
            caller.exchange = translator_.begin({.method = etcd::find_json_method("/v3/kv/range"),
                                                 .route = {connection},
                                                 .timeout = timeout},
                                                caller);
            caller.exchange->receive(
                etcd::protobuf::encode(etcd::RangeRequest{.key = "0", .range_end = "a"}));
            pass(interval);
        }
    }
    void pass(Duration time) {
        for (const Moment end = translator_.now() + time; translator_.now() < end;) {
            translator_.view().refresh();
            for (const Value& id : std::exchange(status_ids_, {}))
                reply(id, {{"leader", 2}, {"commit", 7}, {"last", 7}});
            translator_.advance(translator_.now() + (scans_.empty() ? 1ms : read_page()));
        }
    }
    auto ended(std::optional<etcd::Code> code) const {
        return std::ranges::count(callers_, code, &Caller::outcome);
    }

private:
    static constexpr std::uint64_t kKeys = 2'000, kPageKeys = 500;

    // Returns the time that the page takes.
    Duration read_page() {
        const Value scan = scans_.front();
        scans_.pop_front();
        const std::uint64_t after = std::stoul(std::string(scan["start"].text()));
        const std::uint64_t count = std::min({scan["limit"].number(), kPageKeys, kKeys - after});
        Value::List items;
        // The first value makes the list large, and the others keep the test cheap.
        for (std::uint64_t key = after + 1; key <= after + count; ++key)
            items.emplace_back(
                Value::List{std::to_string(key), std::string(key == 1 ? 70'000 : 0, 'v')});
        reply(scan["id"], {{"at", 7}, {"items", items}, {"more", after + count < kKeys}});
        return static_cast<int>(count) * 100us;
    }
    void reply(const Value& id, Value::Map fields) {
        fields.insert(fields.begin(), {{"id", id}, {"ok", true}, {"applied", 7}});
        translator_.on_reply(SharedBytes::own(pack(fields)));
    }
    void send(const LocalRoute&, std::string bytes) override {
        const Value request = unpack(bytes).value();
        if (request["op"].text() == "STATUS") status_ids_.push_back(request["id"]);
        if (request["op"].text() == "SCAN") scans_.push_back(request);
    }
    void set_flow(std::uint64_t, LocalFlow) override {}

    std::vector<Value> status_ids_;
    std::deque<Value> scans_;
    etcd::Translator translator_{*this, {}, Moment()};
    std::deque<Caller> callers_;
};

TEST_F(ListStorm, IsServedNearTheCapacityAndEndsWithinOneTimeout) {
    offer(200, 50ms);
    EXPECT_GE(ended(etcd::Code::ok), 40);
    pass(5s);
    EXPECT_EQ(ended(std::nullopt), 0);
    EXPECT_GE(ended(etcd::Code::ok) + ended(etcd::Code::resource_exhausted), 198)
        << "etcd's client would repeat an unavailable call";
}

TEST_F(ListStorm, IsNotRefusedIfItFitsItsDeadline) {
    offer(18, 0s);
    pass(5s);
    EXPECT_EQ(ended(etcd::Code::ok), 18);
}

TEST_F(ListStorm, DoesNotHoldUpTheListsOfAnotherConnection) {
    offer(100, 0s, /*connection=*/1, /*timeout=*/10min);
    pass(6s);  // The store answers the first pages of all those lists.
    offer(5, 1s, /*connection=*/2, /*timeout=*/3s);
    pass(30s);
    EXPECT_EQ(ended(etcd::Code::ok), 105);
}

}  // namespace
}  // namespace raftbus::etcd_list_storm_test
