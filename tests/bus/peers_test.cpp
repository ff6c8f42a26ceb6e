// SPDX-License-Identifier: MPL-2.0
// Two nodes over TCP: which messages arrive, how the loss of a peer is reported, and which peers
// are refused.
#include "messages/peers/preamble.hpp"
#include "tests/bus/toy_node.hpp"
#include "tests/bus/wire.hpp"

namespace raftbus::testing {
namespace peers_test {

constexpr auto A = ActorName::election;
constexpr auto B = ActorName::replicator;
constexpr auto C = ActorName::storage;

class TwoNodes : public ::testing::Test {
protected:
    std::vector<std::uint16_t> ports{free_port(), free_port()};
    ToyNode one{1, ports};
    ToyNode two{2, ports};

    void start_both() {
        one.start();
        two.start();
        one.received<PeerUp>(A);
        two.received<PeerUp>(A);
    }
    // Sends to node 2 as soon as, and as often as, node 1 is connected to it.
    template <class M>
    void send_when_up(ActorName to, M message) {
        one.scripts[A].receive = [=](Context& me, const Envelope&, const AnyMessage& m) {
            if (m.is<PeerUp>()) me.send({NodeId(2), to}, message);
        };
    }
};

TEST_F(TwoNodes, AMessageReachesTheActorWithItsBodies) {
    AppendEntries entries{.term = Term(3)};
    for (int i = 0; i < 3; ++i)
        entries.batches.push_back(
            {BatchHeader{.first = LogIndex(i + 1u), .count = 1},
             SharedBytes::own(std::string(5000, static_cast<char>('a' + i)))});
    send_when_up(B, entries);
    start_both();
    const auto [envelope, got] = two.received<AppendEntries>(B);
    EXPECT_EQ(got, entries);
    EXPECT_EQ(envelope.from, one.at(A));
    EXPECT_EQ(envelope.to, two.at(B));
    EXPECT_TRUE(envelope.cause) << "PeerUp caused it";
}

TEST_F(TwoNodes, AMessageReachesAnActorOfAnotherWorker) {
    send_when_up(C, Heartbeat{.term = Term(3)});
    start_both();
    EXPECT_EQ(two.received<Heartbeat>(C).second.term, Term(3));
}

TEST_F(TwoNodes, AnActorWithoutNetworkSocketsSendsThroughTheWorkerThatHasThem) {
    const SharedBytes body = SharedBytes::own(std::string(5000, 'x'));
    one.scripts[A].receive = [](Context& me, const Envelope&, const AnyMessage& m) {
        if (m.is<PeerUp>()) me.tell(C, TermSaved{});
    };
    one.scripts[C].receive = [=](Context& me, const Envelope&, const AnyMessage&) {
        me.send({NodeId(2), B}, Propose{.term = Term(1), .body = body});
    };
    start_both();
    const auto [envelope, propose] = two.received<Propose>(B);
    EXPECT_EQ(propose.body, body);
    EXPECT_EQ(envelope.from, one.at(C));
}

TEST_F(TwoNodes, OrderIsKeptOnTheWay) {
    constexpr std::uint64_t count = 500;
    one.scripts[A].receive = [](Context& me, const Envelope&, const AnyMessage& m) {
        if (!m.is<PeerUp>()) return;
        for (std::uint64_t i = 1; i <= count; ++i)
            me.send({NodeId(2), B}, Heartbeat{.round = Round(i)});
    };
    start_both();
    for (std::uint64_t i = 1; i <= count; ++i)
        ASSERT_EQ(two.received<Heartbeat>(B).second.round, Round(i));
}

TEST_F(TwoNodes, ThoseWhoCareHearOfAPeersDeathAndReturn) {
    const auto those = {A, B, ActorName::gateway};
    one.start();
    for (int life = 0; life < 3; ++life) {
        two.start();
        for (const ActorName actor : those) {
            const auto [envelope, up] = one.received<PeerUp>(actor);
            EXPECT_EQ(up.peer, NodeId(2));
            EXPECT_EQ(envelope.from, one.at(ActorName::bus));
        }
        two.kill();
        for (const ActorName actor : those)
            EXPECT_EQ(one.received<PeerLost>(actor).second.peer, NodeId(2));
    }
    EXPECT_EQ(one.count<PeerUp>(C), 0u);
}

TEST_F(TwoNodes, NothingIsQueuedForAPeerThatIsNotThere) {
    one.scripts[A].start = [](Context& me) {
        for (int i = 0; i < 100; ++i) me.send({NodeId(2), B}, Heartbeat{});
        me.send(me.self(), TermSaved{});
    };
    one.start();
    one.received<TermSaved>(A);
    EXPECT_EQ(one.node().counts().peer_unsent.value(), 100u);
    EXPECT_EQ(one.node().counts().peer_sent.value(), 0u);
}

// Node 2 hangs: it is connected, and reads nothing.
TEST_F(TwoNodes, WhatAPeerDoesNotReadIsDroppedBeyondALimit) {
    // Never closed: libzmq may leak a message that arrives meanwhile, and LeakSanitizer would tell.
    static zmq::context_t& context = *new zmq::context_t;
    static zmq::socket_t& hanging = *new zmq::socket_t(context, zmq::socket_type::router);
    hanging.set(zmq::sockopt::rcvhwm, 1);
    hanging.bind(loopback(ports[1]));
    one.config.link.messages_waiting_max = 10;
    const SharedBytes body = SharedBytes::own(std::string(1 << 20, 'x'));
    one.scripts[A].receive = [=](Context& me, const Envelope&, const AnyMessage& m) {
        if (!m.is<PeerUp>()) return;
        for (int i = 0; i < 100; ++i) me.send({NodeId(2), B}, Propose{.body = body});
        me.send(me.self(), TermSaved{});
    };
    one.start();
    one.received<TermSaved>(A);
    const BusCounts& counts = one.node().counts();
    EXPECT_GE(counts.peer_sent.value(), 10u);
    EXPECT_GT(counts.peer_unsent.value(), 0u);
}

TEST_F(TwoNodes, WhatTheReceiverDoesNotTakeIsDropped) {
    two.scripts[B].takes = [](const AnyMessage& m) { return m.is<PeerLost>(); };
    send_when_up(B, Heartbeat{});
    start_both();
    two.logged("replicator does not accept Heartbeat");
    EXPECT_EQ(two.node().counts().peer_malformed.value(), 1u);
    one.kill();
    two.received<PeerLost>(B);
    EXPECT_EQ(two.count<PeerUp>(B), 0u) << "actors may ignore the bus's news";
}

// ---- unreachable peers

TEST_F(TwoNodes, APeerThatIsNotThereIsNamedWithTheReason) {
    one.start();
    one.logged("peer 2 at " + loopback(ports[1]) + " cannot be reached: connection refused");
    two.start();
    one.logged("peer 2 at " + loopback(ports[1]) + " is reachable again");
}

TEST_F(TwoNodes, APeerWhoseNameIsUnknownIsNamedWithTheReason) {
    one.config.members[1].peer = "tcp://no-such-host.invalid:7239";
    one.start();
    one.logged("cannot be reached: its host name cannot be resolved");
}

// ---- refused peers

TEST_F(TwoNodes, ANodeOfAnotherClusterIsRefusedAndBothSaySo) {
    two.config.cluster = "others";
    send_when_up(B, Heartbeat{});
    one.start();
    two.start();
    two.logged("refused node 1 of another cluster");
    one.logged("it belongs to cluster \"others\", but this node belongs to \"toys\"");
    EXPECT_EQ(two.count<Heartbeat>(B), 0u);
}

TEST_F(TwoNodes, ANodeThatIsMistakenForAnotherSaysWhoItIs) {
    // Node 1's list gives node 2's address to node 3.
    one.config.members = {one.config.members[0], {.node = NodeId(3), .peer = loopback(ports[1])}};
    one.scripts[A].receive = [](Context& me, const Envelope&, const AnyMessage& m) {
        if (m.is<PeerUp>()) me.send({NodeId(3), B}, Heartbeat{});
    };
    one.start();
    two.start();
    two.logged("it connected to this node, 2, but expected node 3");
    one.logged("peer 3 at " + loopback(ports[1]) + " refuses this node: it is node 2");
}

TEST_F(TwoNodes, AStrangerIsRefused) {
    two.config.members.erase(two.config.members.begin());  // it does not know node 1
    send_when_up(B, Heartbeat{});
    one.start();
    two.start();
    two.logged("refused node 1: it is not a known member");
    one.logged("node 1 is not a member of its cluster");
}

TEST_F(TwoNodes, AClientsPortInPlaceOfAPeersIsNamed) {
    two.scripts[ActorName::gateway].receive = [](Context& me, const Envelope& from,
                                                 const AnyMessage& m) {
        const auto* requests = m.get_if<ClientRequests>();
        if (requests == nullptr) return;
        ClientReplies replies;
        for (const ClientFrame& frame : requests->frames)
            replies.frames.push_back({frame.route, SharedBytes::own("BAD_REQUEST")});
        me.send(from.from, replies);
    };
    one.config.members[1].peer = two.config.client_bind;
    two.config.members[0].peer = loopback(free_port());  // Its greeting would correct the address.
    send_when_up(B, Heartbeat{});
    one.start();
    two.start();
    one.logged("does not respond as a raftbus peer; check that --peers lists its peer port");
}

TEST_F(TwoNodes, AnOlderReleaseIsToldSo) {
    two.start();
    Wire old(zmq::socket_type::dealer, two.config.peer_binds[0]);
    old.send(
        {encode_preamble({.version = kVersions.newest + 1, .from = NodeId(1), .to = NodeId(2)}),
         "?"});
    const auto answer = old.receive();
    ASSERT_TRUE(answer);
    const auto refusal = decode_refusal(answer->at(0));
    ASSERT_TRUE(refusal.ok());
    EXPECT_EQ(refusal->cause, RefusalCause::wrong_version);
    EXPECT_EQ(refusal->version, kVersions.newest);
    two.logged("refused node 1, which supports cluster version " +
               std::to_string(kVersions.newest + 1) + ": this node supports " + to_text(kVersions) +
               "; these releases cannot run in one cluster");
}

TEST_F(TwoNodes, OfTwoProcessesWithOneIdTheLaterOneIsTold) {
    two.config.link.takeover = Duration::zero();
    ToyNode twin{1, ports};
    twin.config.peer_binds = {loopback(free_port())};
    for (ToyNode* node : {&one, &twin}) {
        node->scripts[A].start = [](Context& me) { me.set_timer(1, 10ms); };
        node->scripts[A].timer = [](Context& me, TimerId) {
            me.send({NodeId(2), B}, Heartbeat{});
            me.set_timer(1, 10ms);
        };
    }
    two.start();
    one.start();
    two.received<Heartbeat>(B);
    twin.start();
    two.logged("two processes are running with node ID 1");
    twin.logged("another process with node ID 1 is already running in this cluster");
}

TEST_F(TwoNodes, ANodeThatMeetsItselfSaysSo) {
    two.start();
    Wire twin(zmq::socket_type::dealer, two.config.peer_binds[0]);
    twin.send({encode_preamble({.version = kVersions.newest,
                                .cluster = cluster_hash("toys"),
                                .from = NodeId(2),
                                .life = 5,
                                .to = NodeId(2)}),
               "?"});
    two.logged("two processes are running with node ID 2");
}

}  // namespace peers_test
}  // namespace raftbus::testing
