// SPDX-License-Identifier: MPL-2.0
// The etcd port's gRPC session, without a socket.
#include <gtest/gtest.h>

#include "etcd/transport/session.hpp"

namespace raftbus::etcd_session_test {
namespace {

struct SilentGateway final : LocalSender {
    void send(const LocalRoute&, std::string) override {}
    void set_flow(std::uint64_t, LocalFlow) override {}
};

using namespace std::string_literals;

const std::string kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"s;
constexpr char kHeaders = 1, kReset = 3, kPing = 6, kEndHeaders = 4, kAck = 1;

std::string frame(char type, char flags, int stream, const std::string& payload) {
    return "\0\0"s + char(payload.size()) + type + flags + "\0\0"s + char(stream >> 8) +
           char(stream) + payload;
}

std::string call_of(const std::string& path, int stream = 1) {
    const auto literal = [](const std::string& name, const std::string& value) {
        return "\0"s + char(name.size()) + name + char(value.size()) + value;
    };
    return frame(kHeaders, kEndHeaders, stream,
                 literal(":path", path) + literal("content-type", "application/grpc"));
}

struct Connection {
    SilentGateway gateway;
    etcd::Translator translator{gateway, {}, Moment()};
    const std::unique_ptr<net::Session> session =
        etcd::make_http2_session({translator, {1}, [] {}});

    std::string output_after(Duration time) {
        translator.advance(translator.now() + time);
        session->drop_stalled(translator.now());
        std::string output;
        session->produce(output);
        return output;
    }
};

// Begins a call on stream 1, sends no message, and lets the limit for stalls pass.
bool is_reset_without_a_request(const std::string& path, std::size_t missing_bytes = 0) {
    const std::string bytes = kPreface + call_of(path);
    Connection connection;
    connection.session->receive(bytes.substr(0, bytes.size() - missing_bytes));
    return connection.output_after(etcd::kStallMax).contains("\0\0\4\3\0\0\0\0\1"s);
}

TEST(GrpcSession, OutlastsThousandsOfCancellations) {
    Connection connection;
    connection.session->receive(kPreface);
    for (int stream = 1; stream < 6'000; stream += 2)
        connection.session->receive(call_of("/etcdserverpb.Lease/LeaseKeepAlive", stream) +
                                    frame(kReset, 0, stream, "\0\0\0\x08"s));
    connection.output_after({});
    EXPECT_FALSE(connection.session->ended());
}

struct Pings : ::testing::Test {
    Pings() {
        connection.session->receive(kPreface);
        connection.output_after({});
    }
    static std::string ping(char name, char flags = 0) {
        return frame(kPing, flags, 0, std::string(8, name));
    }
    static std::string answer(char name) { return ping(name, kAck); }
    std::string output_for(const std::string& input) {
        connection.session->receive(input);
        return connection.output_after({});
    }

    Connection connection;
};

// gRPC's clients size their windows by the round trip of a PING.
TEST_F(Pings, EachIsAnsweredAtOnce) {
    for (const char name : {'a', 'b', 'c'}) EXPECT_EQ(output_for(ping(name)), answer(name));
}

TEST_F(Pings, SeveralAtOnceAreAnsweredInOrder) {
    EXPECT_EQ(output_for(ping('a') + ping('b') + ping('c')),
              answer('a') + answer('b') + answer('c'));
    EXPECT_EQ(output_for(answer('d')), "");
}

TEST_F(Pings, AFloodWhoseAnswersAreNotReadEndsTheConnection) {
    for (int i = 0; i < 20'000; ++i) connection.session->receive(ping('a'));
    EXPECT_TRUE(connection.session->ended());
}

TEST(GrpcSession, ResetsACallWithTooManyHeaders) {
    Connection connection;
    connection.session->receive(kPreface);
    constexpr char kContinuation = 9;
    const std::string large_field = "\x40\1a\x70"s + std::string(0x70, 'v');
    const std::string repetitions(120, '\xbe');  // Each byte names the newest field of the table.
    connection.session->receive(frame(kHeaders, 0, 1, large_field));
    for (int i = 0; i < 5; ++i)
        connection.session->receive(frame(kContinuation, i == 4 ? kEndHeaders : 0, 1, repetitions));
    EXPECT_TRUE(connection.output_after({}).contains(frame(kReset, 0, 1, "\0\0\0\x0b"s)));
    EXPECT_FALSE(connection.session->ended());
}

TEST(GrpcSession, AnnouncesAStopBeforeItEnds) {
    const std::string first_goaway = "\0\0\x08\7\0\0\0\0\0\x7f\xff\xff\xff"s;
    Connection connection;
    connection.session->receive(kPreface);
    connection.translator.enter(etcd::Translator::Phase::stopping);
    EXPECT_NE(connection.output_after({}).find(first_goaway), std::string::npos);
    EXPECT_FALSE(connection.session->ended());
    connection.output_after(std::chrono::seconds(1));
    EXPECT_TRUE(connection.session->ended());
}

TEST(GrpcSession, ResetsACallWhoseRequestNeverArrives) {
    EXPECT_TRUE(is_reset_without_a_request("/etcdserverpb.KV/Put"));
    EXPECT_TRUE(is_reset_without_a_request("/etcdserverpb.Watch/Watch", 5));
    EXPECT_FALSE(is_reset_without_a_request("/etcdserverpb.Watch/Watch"));
}

}  // namespace
}  // namespace raftbus::etcd_session_test
