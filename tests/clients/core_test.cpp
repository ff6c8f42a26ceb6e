// SPDX-License-Identifier: MPL-2.0
// The core of libraftbus against the node's side of the protocol.
#include <gtest/gtest.h>

#include "clients/cpp/core/calls.hpp"
#include "clients/cpp/core/cluster_identity.hpp"
#include "messages/protocol/protocol.hpp"
#include "messages/protocol/value_codec.hpp"
#include "tests/clients/test_server.hpp"

namespace raftbus::v1::detail {
namespace core_test {

using client::ErrorCode;

// A new code of the nodes fails to compile here until the library has it, too.
#pragma GCC diagnostic error "-Wswitch"
std::optional<Code> in_library(ErrorCode code) {
    switch (code) {
            // clang-format off
        case ErrorCode::bad_request: return Code::bad_request;
        case ErrorCode::too_large: return Code::too_large;
        case ErrorCode::condition_failed: return Code::condition_failed;
        case ErrorCode::no_leader: return Code::no_leader;
        case ErrorCode::busy: return Code::busy;
        case ErrorCode::no_space: return Code::no_space;
        case ErrorCode::timeout: return Code::timeout;
        case ErrorCode::unsupported: return Code::unsupported;
        case ErrorCode::session_expired: return Code::session_expired;
        case ErrorCode::compacted: return Code::compacted;
        case ErrorCode::bad_revision: return Code::bad_revision;
        case ErrorCode::damaged: return Code::damaged;
        case ErrorCode::unauthorized: return Code::unauthorized;
        case ErrorCode::lease_expired: return Code::lease_expired;
        case ErrorCode::quota_exceeded: return Code::quota_exceeded;
            // clang-format on
    }
    return std::nullopt;
}

TEST(Core, ReadsEachErrorOfANodeAsItsCode) {
    for (std::uint8_t number = 0; in_library(ErrorCode{number}); ++number) {
        const std::string_view name = to_string(ErrorCode{number});
        const std::string bytes = pack(Value::Map{{"error", name}});
        EXPECT_EQ(read_failure(ParsedReply(bytes).root()).code, in_library(ErrorCode{number}))
            << name;
    }
}

TEST(Core, RetriesEachOperationAsTheTableOfTheNodeAllows) {
    constexpr Request::Kind kByRetry[] = {Request::Kind::write, Request::Kind::read,
                                          Request::Kind::repeatable, Request::Kind::once};
    for (const client::OpInfo& op : client::kOperations.rows) {
        if (op.has(client::kInternal)) continue;
        const Request request(Value::Map{{"op", op.name}}, Duration(1));
        // A query is a read that the client repeats less often than it may.
        const Request::Kind kind = request.reads() ? Request::Kind::read : request.kind;
        EXPECT_EQ(kind, kByRetry[static_cast<std::size_t>(op.retry)]) << op.name;
    }
}

TEST(Core, ARequestThatIsPackedFieldByFieldReadsAsItsMap) {
    for (const std::size_t size : {0, 255, 256, 70'000}) {
        const std::string value(size, '\xff');
        Body body = client::Set{.key = "k", .value = value};
        body.add(Field::ttl_ms, -5);
        const Body::Mark bare = body.mark();
        body.add(Field::id, 1).add(Field::seq, 2).take_back(bare);
        EXPECT_EQ(*unpack(body.add(Field::id, UINT64_MAX).bytes()),
                  Value(Value::Map{{"op", "SET"},
                                   {"key", Blob{"k"}},
                                   {"value", Blob{value}},
                                   {"ttl_ms", -5},
                                   {"id", UINT64_MAX}}));
    }
}

TEST(Core, ACallThatOversleepsItsDeadlineEndsWithItsLastRefusal) {
    blocking::TestServer lost([](const Value&) { return blocking::refuse_with("NO_LEADER"); });
    Loop loop;
    Nodes nodes(loop, {{lost.endpoint()},
                       {.context = std::make_shared<zmq::context_t>(), .standing = false}});
    Calls calls(loop, nodes);
    Attempt last;
    Request request(Request::Kind::read, client::Get{.key = "k"}, 2s);
    request.last = &last;
    std::optional<Code> code;
    calls.start(std::move(request),
                [&](const Outcome<Reply>& outcome) { code = outcome.failure().code; });
    while (!code && last.endpoint.empty()) loop.turn(1s);
    const std::size_t asked = lost.ops().size();
    std::this_thread::sleep_for(2s);
    while (!code) loop.turn(1s);
    EXPECT_EQ(code, Code::no_leader);
    EXPECT_EQ(lost.ops().size(), asked);
}

TEST(Core, ARetryStaysAtTheNodeThatWorksOnItsFirstAttempt) {
    bool first = true;
    blocking::TestServer busy([&first](const Value&) {
        if (!std::exchange(first, false)) return blocking::reply({{"ok", true}});
        blocking::Reaction timeout = blocking::refuse_with("TIMEOUT", "unknown");
        timeout.replies.front().emplace_back("reason", "commit-overload");
        return timeout;
    });
    blocking::TestServer other([](const Value&) { return blocking::reply({{"ok", true}}); }, busy);
    Loop loop;
    Nodes nodes(loop, {{busy.endpoint(), other.endpoint()},
                       {.context = std::make_shared<zmq::context_t>(), .standing = false}});
    Calls calls(loop, nodes);
    calls.start({Value::Map{{"op", "NO-OP"}, {"session", 5}, {"seq", 1}}, 30s},
                [](const Outcome<Reply>& outcome) { EXPECT_TRUE(outcome); });
    while (calls.under_way() > 0) loop.turn(1s);
    EXPECT_EQ(busy.ops().size(), 2U);
    EXPECT_TRUE(other.ops().empty());
}

TEST(Core, AQueryEndsWithItsSecondRefusalForOverload) {
    blocking::TestServer busy([](const Value&) {
        blocking::Reaction refusal = blocking::refuse_with("BUSY");
        refusal.replies.front().emplace_back("reason", "scan-overload");
        return refusal;
    });
    Loop loop;
    Nodes nodes(loop, {{busy.endpoint()},
                       {.context = std::make_shared<zmq::context_t>(), .standing = false}});
    Calls calls(loop, nodes);
    calls.start({Value::Map{{"op", "QUERY"}, {"value", "total"}}, 30s},
                [](const Outcome<Reply>& outcome) { EXPECT_FALSE(outcome); });
    while (calls.under_way() > 0) loop.turn(1s);
    EXPECT_EQ(busy.ops().size(), 2U);
}

TEST(Core, AWindowGivesNoNumberToARequestThatHasWaitedTooLong) {
    const Moment now = steady_now();
    const auto place = [now](Duration waited, Duration left) {
        return Window::Place{.began = now - waited, .deadline = now + left, .turn = [] {}};
    };
    Window::Place full = place(0s, 1h), early = place(10min, 50min), late = place(59min, 1min),
                  similar = place(10min, 50min), patient = place(10min, 5h);
    full.bytes = Window::kBytesMax;
    Window window;
    for (Window::Place* one : {&full, &early, &late, &similar, &patient}) window.enter(*one);
    window.succeeded(now - 1min);
    window.leave(full);
    window.admit();
    EXPECT_EQ((std::vector{early.number, late.number, similar.number, patient.number}),
              (std::vector<std::uint64_t>{2, 0, 0, 3}));
}

// The name that a node derives from its list of peers has the form of an id.
TEST(Core, AClustersNameIsNeverTakenForItsId) {
    const std::string name = "d8a7fb4d753ce732", id = "82c11d3bcc2abce0";
    const Value forming = Value::Map{{"cluster", name}, {"cluster_name", name}};
    const Value formed = Value::Map{{"cluster", id}, {"cluster_name", name}};
    EXPECT_EQ(cluster_id_in(forming), "");
    EXPECT_EQ(cluster_id_in(formed), id);
}

}  // namespace core_test
}  // namespace raftbus::v1::detail
