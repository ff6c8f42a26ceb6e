// SPDX-License-Identifier: MPL-2.0
// A ZmtpSession against the sockets of libzmq, and against bytes that are not ZMTP.
#include "etcd/relay/zmtp_session.hpp"

#include <gtest/gtest.h>

#include "base/os/clock.hpp"
#include "base/random.hpp"

namespace raftbus {
namespace zmtp_session_test {

using namespace std::chrono_literals;
using etcd::ZmtpSession;
using Role = ZmtpSession::Role;
using Message = std::vector<std::string>;

constexpr ZmtpSession::Limits kLimits{
    .message = {.frames_max = 8, .bytes_max = 1 << 20},
    .frame_bytes_max = 600'000,
    .messages_waiting_max = 4,
};

// The sizes are on both sides of the limit of a short frame.
Message sample() {
    return {"", "a", std::string(255, 'b'), std::string(256, 'c'), std::string(70'000, 'd'), ""};
}

Message message_of(const Frames& frames) {
    Message message;
    for (const zmq::message_t& frame : frames) message.emplace_back(view_of(frame));
    return message;
}

Frames frames_of(const Message& message) {
    Frames frames;
    for (const std::string& frame : message) append_copy(frames, frame);
    return frames;
}

struct Session {
    explicit Session(Role role)
        : zmtp(role, kLimits,
               {.on_ready = [this] { ++readies; },
                .on_message = [this](Frames& frames) { received.push_back(message_of(frames)); }}) {
    }

    bool send(Message message) {
        message.insert(message.begin(), "routing id");
        return zmtp.send(frames_of(message));
    }
    std::string output(std::size_t step = 4'096) {
        std::string all, piece(step, '\0');
        while (zmtp.has_output()) all.append(piece, 0, zmtp.produce(piece));
        return all;
    }

    int readies = 0;
    std::vector<Message> received;
    ZmtpSession zmtp;
};

// Connects a session over TCP to a socket of libzmq. A STREAM socket carries the raw bytes.
class AgainstLibzmq {
public:
    explicit AgainstLibzmq(Role role, Duration heartbeat = {})
        : session(role),
          socket(context_,
                 role == Role::dealer ? zmq::socket_type::router : zmq::socket_type::dealer),
          raw_(context_, zmq::socket_type::stream) {
        socket.set(zmq::sockopt::linger, 0);
        socket.set(zmq::sockopt::heartbeat_ivl, milliseconds_of(heartbeat));
        socket.set(zmq::sockopt::heartbeat_timeout, 60'000);
        raw_.set(zmq::sockopt::linger, 0);
        zmq::socket_t& listener = role == Role::dealer ? socket : raw_;
        listener.bind("tcp://127.0.0.1:*");
        (role == Role::dealer ? raw_ : socket).connect(listener.get(zmq::sockopt::last_endpoint));
        EXPECT_TRUE(carry_until([this] { return session.zmtp.ready(); }));
    }

    bool carry_until(const std::function<bool()>& done) {
        for (const Moment end = steady_now() + 60s; !done();) {
            if (steady_now() > end) return false;
            if (!connection_.empty() && session.zmtp.has_output()) {
                const std::string bytes = session.output();
                sent += bytes;
                Frames frames = frames_of({connection_, bytes});
                send_frames(raw_, frames);
            }
            zmq::pollitem_t item{raw_.handle(), 0, ZMQ_POLLIN, 0};
            Frames frames;
            if (zmq::poll(&item, 1, 1ms) == 0 || !receive_frames(raw_, frames)) continue;
            connection_ = view_of(frames[0]);
            arrived += view_of(frames[1]);
            if (!session.zmtp.receive(view_of(frames[1]))) return false;
        }
        return true;
    }
    Message receive_at_socket() {
        Frames frames;
        EXPECT_TRUE(carry_until([&] { return receive_frames(socket, frames); }));
        return message_of(frames);
    }
    void send_from_socket(const Message& message) {
        Frames frames = frames_of(message);
        EXPECT_EQ(send_frames(socket, frames), SendResult::sent);
    }

private:
    zmq::context_t context_;

public:
    Session session;
    zmq::socket_t socket;
    std::string sent, arrived;  // All bytes of the session.

private:
    zmq::socket_t raw_;
    std::string connection_;
};

TEST(ZmtpSession, ADealerTalksToARouterOfLibzmq) {
    AgainstLibzmq link(Role::dealer);
    ASSERT_TRUE(link.session.send(sample()));
    const Message routed = link.receive_at_socket();
    ASSERT_FALSE(routed.empty());
    EXPECT_EQ(Message(routed.begin() + 1, routed.end()), sample());
    link.send_from_socket(routed);
    ASSERT_TRUE(link.carry_until([&] { return !link.session.received.empty(); }));
    EXPECT_EQ(link.session.received, std::vector<Message>{sample()});
    EXPECT_EQ(link.session.readies, 1);
}

TEST(ZmtpSession, ARouterTalksToADealerOfLibzmq) {
    AgainstLibzmq link(Role::router);
    link.send_from_socket(sample());
    ASSERT_TRUE(link.carry_until([&] { return !link.session.received.empty(); }));
    EXPECT_EQ(link.session.received, std::vector<Message>{sample()});
    ASSERT_TRUE(link.session.send({"answer"}));
    EXPECT_EQ(link.receive_at_socket(), Message{"answer"});
}

TEST(ZmtpSession, LibzmqAnswersItsPing) {
    AgainstLibzmq link(Role::dealer);
    link.session.zmtp.ping();
    EXPECT_TRUE(link.carry_until([&] { return link.arrived.contains("\4PONG"); }));
    EXPECT_TRUE(link.session.received.empty());
}

TEST(ZmtpSession, ItAnswersThePingsOfLibzmq) {
    AgainstLibzmq link(Role::router, 1ms);
    EXPECT_TRUE(link.carry_until([&] { return link.sent.contains("\4PONG"); }));
    ASSERT_TRUE(link.session.send({"after the pong"}));
    EXPECT_EQ(link.receive_at_socket(), Message{"after the pong"});
}

struct Pair {
    Pair() {
        EXPECT_FALSE(dealer.send({"too early"}));
        EXPECT_TRUE(router.zmtp.receive(dealer.output()));
        EXPECT_TRUE(dealer.zmtp.receive(router.output()));
    }
    Session dealer{Role::dealer}, router{Role::router};
};

TEST(ZmtpSession, TheBytesMayComeAndGoOneAtATime) {
    Session dealer(Role::dealer), router(Role::router);
    const auto carry = [](Session& from, Session& to) {
        for (const char byte : from.output(1)) ASSERT_TRUE(to.zmtp.receive({&byte, 1}));
    };
    carry(router, dealer);
    ASSERT_TRUE(dealer.send(sample()));
    ASSERT_TRUE(dealer.send({""}));
    carry(dealer, router);
    EXPECT_EQ(router.received, (std::vector{sample(), Message{""}}));
}

TEST(ZmtpSession, APingOvertakesWaitingMessagesButInterruptsNone) {
    Pair pair;
    ASSERT_TRUE(pair.dealer.send({"first", "message"}));
    ASSERT_TRUE(pair.dealer.send({"second"}));
    std::string bytes(3, '\0');
    pair.dealer.zmtp.produce(bytes);
    pair.dealer.zmtp.ping();
    bytes += pair.dealer.output();
    EXPECT_LT(bytes.find("message"), bytes.find("PING"));
    EXPECT_LT(bytes.find("PING"), bytes.find("second"));
}

// libzmq does that.
TEST(ZmtpSession, APingMayArriveBetweenTheFramesOfAMessage) {
    using namespace std::string_view_literals;
    Pair pair;
    EXPECT_TRUE(pair.router.zmtp.receive("\1\1x\4\7\4PING\0\0\0\1y"sv));
    EXPECT_EQ(pair.router.received, std::vector<Message>{Message({"x", "y"})});
    EXPECT_EQ(pair.router.output(), "\4\5\4PONG");
}

TEST(ZmtpSession, NothingPilesUpForAnEndThatDoesNotRead) {
    Pair pair;
    for (int i = 0; i < 100; ++i) pair.dealer.zmtp.ping();
    EXPECT_TRUE(pair.router.zmtp.receive(pair.dealer.output()));
    EXPECT_EQ(pair.router.output(), "\4\5\4PONG");
    for (std::size_t i = 0; i < kLimits.messages_waiting_max; ++i)
        EXPECT_TRUE(pair.dealer.send({"waits"}));
    EXPECT_FALSE(pair.dealer.send({"dropped"}));
}

TEST(ZmtpSession, AMessageAboveALimitEndsTheConnection) {
    const std::string half(kLimits.message.bytes_max / 2, 'x');
    const auto passes = [](const Message& message) {
        Pair pair;
        return pair.dealer.send(message) && pair.router.zmtp.receive(pair.dealer.output());
    };
    EXPECT_TRUE(passes({half, half}));
    EXPECT_FALSE(passes({half, half, "x"}));
    EXPECT_TRUE(passes(Message(kLimits.message.frames_max)));
    EXPECT_FALSE(passes(Message(kLimits.message.frames_max + 1)));
    EXPECT_FALSE(passes({std::string(kLimits.frame_bytes_max + 1, 'x')}));
}

TEST(ZmtpSession, AnotherProtocolEndsTheConnection) {
    const std::string handshake = Session(Role::dealer).output();
    const auto accepts = [](const std::string& bytes) {
        return Session(Role::router).zmtp.receive(bytes);
    };
    EXPECT_TRUE(accepts(handshake));
    EXPECT_FALSE(accepts("G")) << "etcd sends HTTP";
    EXPECT_FALSE(accepts(std::string(handshake).replace(10, 1, "\1"))) << "ZMTP 2";
    EXPECT_FALSE(accepts(std::string(handshake).replace(12, 5, "CURVE")));
    EXPECT_FALSE(accepts(handshake.substr(0, 64) + "\1\1x")) << "a message before READY";
    EXPECT_FALSE(accepts(handshake.substr(0, 64) + "\4\6\5ERROR"));
}

TEST(ZmtpSession, RandomBytesStayWithinTheLimits) {
    Random random(1);
    std::size_t messages = 0;
    for (int round = 0; round < 2'000; ++round) {
        Pair pair;
        std::string bytes(64, '\0');
        for (char& byte : bytes) byte = static_cast<char>(random.below(round % 2 ? 256 : 6));
        pair.router.zmtp.receive(bytes);
        for (const Message& message : pair.router.received)
            EXPECT_LE(message.size(), kLimits.message.frames_max);
        messages += pair.router.received.size();
    }
    EXPECT_GT(messages, 0U);
}

}  // namespace zmtp_session_test
}  // namespace raftbus
