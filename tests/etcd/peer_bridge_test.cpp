// SPDX-License-Identifier: MPL-2.0
// The relay's side of the connections between nodes, in virtual time and without sockets.
#include "etcd/relay/peer_bridge.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace raftbus {
namespace peer_bridge_test {

using namespace std::chrono_literals;
using etcd::LocalEnd;
using etcd::PeerBridge;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr std::uint64_t kLink = 7, kIncoming = 1, kOutgoing = 2;

// The bridge's link leads to its own port.
class Bridge : public ::testing::Test {
protected:
    Bridge() {
        const auto pool = std::make_shared<StrandPool>();
        bridge.attach(pool->add(Strand::Kind::peers));
        bus.attach(pool->add(Strand::Kind::actors), [this](RelayNote note, auto, Frames& frames) {
            noted.push_back(note);
            last_frame = view_of(frames.back());
        });
        bus.send(RelayNote::port_opened);
        bus.send(RelayNote::connect, kLink);
        turn_after(0s);
    }

    void turn_after(Duration time) {
        bridge.begin_turn(now += time);
        bridge.advance();
    }
    void dial() {
        ASSERT_THAT(bridge.links_to_dial(), ElementsAre(kLink));
        outgoing = bridge.dial(kLink, kOutgoing);
        incoming = bridge.accept(kIncoming, /*descriptor=*/9);
    }
    static void carry(LocalEnd& from, LocalEnd& to) {
        std::string bytes(4'096, '\0');
        bytes.resize(static_cast<std::size_t>(from.receive(bytes)));
        EXPECT_EQ(to.send(bytes), std::ssize(bytes));
    }
    void exchange() {
        carry(*outgoing, *incoming);
        carry(*incoming, *outgoing);
    }
    void connect() {
        dial();
        exchange();
        EXPECT_THAT(notes(), ElementsAre(RelayNote::dialled, RelayNote::accepted, RelayNote::up));
    }
    void send(RelayNote note, std::uint64_t number, std::string_view text) {
        Frames frames;
        append_copy(frames, text);
        bus.send(note, number, frames);
        turn_after(0s);
    }
    std::vector<RelayNote> notes() {
        bus.take(100);
        return std::exchange(noted, {});
    }

    const LinkOptions options = link_options_for(1s, /*tunnelled=*/true);
    Moment now{1h};
    PeerBridge bridge{options, [](std::uint64_t) {}};
    RelayLanes::End& bus = bridge.lanes().bus();
    std::vector<RelayNote> noted;
    std::string last_frame;
    std::unique_ptr<LocalEnd> outgoing, incoming;
};

TEST_F(Bridge, MessagesAndAnswersCrossIt) {
    send(RelayNote::outgoing, kLink, "too early");
    EXPECT_THAT(notes(), ElementsAre(RelayNote::dropped));
    connect();
    send(RelayNote::outgoing, kLink, "question");
    exchange();
    EXPECT_THAT(notes(), ElementsAre(RelayNote::incoming));
    EXPECT_EQ(last_frame, "question");
    send(RelayNote::port_answer, kIncoming, "refusal");
    exchange();
    EXPECT_THAT(notes(), ElementsAre(RelayNote::link_answer));
    EXPECT_EQ(last_frame, "refusal");
}

TEST_F(Bridge, AnIdleLinkIsTestedOnceInAnElectionTimeout) {
    connect();
    for (int i = 0; i < 10; ++i) {
        EXPECT_EQ(bridge.next_due(), now + 1s);
        turn_after(1s);
        EXPECT_TRUE(outgoing->has_read_ahead());
        EXPECT_FALSE(incoming->has_read_ahead());
        exchange();
    }
    EXPECT_FALSE(outgoing->abandoned());
    EXPECT_THAT(notes(), IsEmpty());
}

TEST_F(Bridge, ASilentLinkEndsAfterThreeElectionTimeoutsAndConnectsAgain) {
    connect();
    for (const Duration step : {1'000ms, 1'000ms, 1'000ms, 249ms}) turn_after(step);
    EXPECT_FALSE(outgoing->abandoned());
    turn_after(1ms);
    EXPECT_TRUE(outgoing->abandoned());
    outgoing.reset();
    incoming.reset();
    EXPECT_THAT(notes(), ElementsAre(RelayNote::lost));
    EXPECT_THAT(bridge.links_to_dial(), IsEmpty());
    turn_after(options.reconnect);
    connect();
}

TEST_F(Bridge, AnAnswerKeepsALinkWhosePingIsStillOnItsWay) {
    connect();
    for (int i = 0; i < 10; ++i) {
        turn_after(1s);
        send(RelayNote::port_answer, kIncoming, "a sign of life");
        carry(*incoming, *outgoing);
    }
    EXPECT_FALSE(outgoing->abandoned());
}

TEST_F(Bridge, FailedAttemptsBackOffUntilOneSucceeds) {
    const auto lose_connection = [this] {
        outgoing.reset();
        incoming.reset();
        notes();
        return bridge.next_due().value() - now;
    };
    for (const Duration pause : {100ms, 200ms, 400ms, 400ms}) {
        dial();
        EXPECT_EQ(lose_connection(), pause);
        turn_after(pause);
    }
    connect();
    EXPECT_EQ(lose_connection(), options.reconnect);
}

TEST_F(Bridge, AHandshakeThatDoesNotCompleteEndsBothConnections) {
    dial();
    turn_after(options.handshake_timeout);
    EXPECT_TRUE(outgoing->abandoned());
    EXPECT_TRUE(incoming->abandoned());
}

TEST_F(Bridge, TheBusLearnsOfAnotherProtocol) {
    dial();
    EXPECT_EQ(outgoing->send("HTTP/1.1 400 Bad Request\r\n"), -1);
    outgoing.reset();
    EXPECT_THAT(notes(), ElementsAre(RelayNote::dialled, RelayNote::accepted, RelayNote::garbled,
                                     RelayNote::lost));
}

TEST_F(Bridge, AllConnectionsEndWithTheNode) {
    connect();
    bus.send(RelayNote::disconnect, kLink);
    bus.send(RelayNote::port_closed);
    turn_after(0s);
    EXPECT_TRUE(outgoing->abandoned());
    EXPECT_TRUE(incoming->abandoned());
    outgoing.reset();
    incoming.reset();
    EXPECT_THAT(notes(), IsEmpty());
    EXPECT_EQ(bridge.accept(3, /*descriptor=*/9), nullptr);
    EXPECT_EQ(bridge.next_due(), std::nullopt);
}

TEST(LinkOptions, RarerPingsFindADeadLinkAsSoon) {
    for (const Duration election_timeout : {60ms, 300ms, 1'000ms, 5'000ms}) {
        const LinkOptions link = link_options_for(election_timeout, /*tunnelled=*/false);
        EXPECT_EQ(link.heartbeat, std::max<Duration>(250ms, election_timeout));
        EXPECT_EQ(link.heartbeat + link.heartbeat_timeout,
                  250ms + std::max<Duration>(1s, 3 * election_timeout));
        EXPECT_GT(link.heartbeat_timeout, 2 * election_timeout);
    }
}

}  // namespace peer_bridge_test
}  // namespace raftbus
