// SPDX-License-Identifier: MPL-2.0
// Clients at their port: every shape of envelope comes back, and no client delays the others.
#include "bus/client_port/client_port.hpp"

#include <future>

#include "messages/protocol/route.hpp"
#include "tests/bus/toy_node.hpp"
#include "tests/bus/wire.hpp"
#include "tests/testing/routes.hpp"

namespace raftbus::testing {
namespace client_port_test {

using Message = std::vector<std::string>;

// Answers each frame with its body, or says that there was none.
void echo(Context& me, const Envelope& from, const AnyMessage& message) {
    const auto* requests = message.get_if<ClientRequests>();
    if (requests == nullptr) return;
    ClientReplies replies;
    for (const ClientFrame& frame : requests->frames)
        replies.frames.push_back(
            {frame.route, frame.body.value_or(SharedBytes::own(
                              frame.fault == ClientFault::frames        ? "frames"
                              : frame.fault == ClientFault::route_bytes ? "route"
                                                                        : "no body"))});
    me.send(from.from, replies);
}

class ClientPortTest : public ::testing::Test {
protected:
    ToyNode node{1, {free_port()}};

    void SetUp() override { node.scripts[ActorName::gateway].receive = echo; }
    std::optional<Message> answer_to(zmq::socket_type type, const Message& message) {
        Wire client(type, node.config.client_bind);
        client.send(message);
        return client.receive();
    }
};

TEST_F(ClientPortTest, ReqAndDealerAreAnswered) {
    node.start();
    EXPECT_EQ(answer_to(zmq::socket_type::req, {"body"}), (Message{"body"}));
    EXPECT_EQ(answer_to(zmq::socket_type::dealer, {"", "body"}), (Message{"", "body"}));
}

// A leader that scanned for seconds, in short turns, heard no peer meanwhile and stepped down.
TEST_F(ClientPortTest, AWorkerWhoseTimerIsAlwaysDueHearsItsSockets) {
    Script& busy = node.scripts[ActorName::state_machine];
    busy.start = [](Context& me) { me.set_timer(1, Duration(0)); };
    busy.timer = [](Context& me, TimerId id) { me.set_timer(id, Duration(0)); };
    node.start();
    EXPECT_EQ(answer_to(zmq::socket_type::req, {"body"}), (Message{"body"}));
}

TEST_F(ClientPortTest, AWorkerWhoseMailboxIsNeverEmptyHearsItsSockets) {
    Script& busy = node.scripts[ActorName::state_machine];
    busy.drained = [](Context& me) { me.send(me.self(), AskReport{}); };
    node.start();
    EXPECT_EQ(answer_to(zmq::socket_type::req, {"body"}), (Message{"body"}));
}

TEST_F(ClientPortTest, AClientsOwnFramesComeBackUnchanged) {
    node.start();
    EXPECT_EQ(answer_to(zmq::socket_type::dealer, {"mine", "42", "", "body"}),
              (Message{"mine", "42", "", "body"}));
}

TEST_F(ClientPortTest, WhatIsNoRequestIsAnsweredAllTheSame) {
    node.start();
    EXPECT_EQ(answer_to(zmq::socket_type::dealer, {"body"}), (Message{"", "no body"}));
    EXPECT_EQ(answer_to(zmq::socket_type::dealer, {"a", "b"}), (Message{"", "no body"}));
    EXPECT_EQ(answer_to(zmq::socket_type::dealer, {""}), (Message{"", "no body"}));
    EXPECT_EQ(answer_to(zmq::socket_type::dealer, {"a", ""}), (Message{"a", "", "no body"}));
    EXPECT_EQ(answer_to(zmq::socket_type::dealer, {"", "one", "two"}), (Message{"", "no body"}));
    EXPECT_EQ(node.node().counts().client_malformed.value(), 5u);
}

TEST_F(ClientPortTest, LimitsOfFramesAndOfTheRouteAreToldAlongTheRoute) {
    node.start();
    const Message own(40, "proxy");
    Message message = own, answer = own;
    message.insert(message.end(), {"", "body"});
    answer.insert(answer.end(), {"", "frames"});
    EXPECT_EQ(answer_to(zmq::socket_type::dealer, message), answer);
    message = {"mine", ""};
    message.insert(message.end(), 40, "body");
    EXPECT_EQ(answer_to(zmq::socket_type::dealer, message), (Message{"mine", "", "frames"}));
    EXPECT_EQ(answer_to(zmq::socket_type::dealer, Message(2'000, "x")), (Message{"", "frames"}));
    const std::string large(20'000, 'r');
    EXPECT_EQ(answer_to(zmq::socket_type::dealer, {large, "", "body"}),
              (Message{large, "", "route"}));
}

std::string parcel_of(const Message& bodies) {
    Parcel parcel;
    for (const std::string& body : bodies) parcel.add(body);
    return std::string(parcel.packed());
}

TEST_F(ClientPortTest, AParcelIsTakenApartAndItsRepliesShareOne) {
    node.start();
    EXPECT_EQ(answer_to(zmq::socket_type::dealer, {"mine", "", parcel_of({"a", "b", "c"})}),
              (Message{"mine", "", parcel_of({"a", "b", "c"})}));
    EXPECT_EQ(answer_to(zmq::socket_type::req, {parcel_of({"a"})}), (Message{"a"}));
}

// Short messages that a client leaves unread are limited by their number only.
TEST_F(ClientPortTest, AParcelOfRepliesIsAShortMessage) {
    node.start();
    const std::string some = "\xc4\xfa" + std::string(250, 's');
    const std::string lengthy = "\xc5\x08\x01" + std::string(0x801, 'l');
    Wire client(zmq::socket_type::dealer, node.config.client_bind);
    client.send({"", parcel_of({some, some, some, some, some, lengthy, "z"})});
    for (const std::string& body :
         {parcel_of({some, some, some}), parcel_of({some, some}), lengthy, std::string("z")})
        EXPECT_EQ(client.receive(), (Message{"", body}));
}

TEST_F(ClientPortTest, AClientThatSendsNoParcelGetsNone) {
    node.start();
    Wire client(zmq::socket_type::dealer, node.config.client_bind);
    client.send({"", parcel_of({"a", "b"})});
    ASSERT_EQ(client.receive(), (Message{"", parcel_of({"a", "b"})}));
    for (int i = 0; i < 500; ++i) client.send({"", "c"});
    for (int i = 0; i < 500; ++i) ASSERT_EQ(client.receive(), (Message{"", "c"}));
}

TEST_F(ClientPortTest, AnEmptyBodyIsABody) {
    node.start();
    EXPECT_EQ(answer_to(zmq::socket_type::dealer, {"", ""}), (Message{"", ""}));
}

TEST_F(ClientPortTest, LargeBodiesGoBothWays) {
    node.start();
    const std::string body((16 << 20) - 100, 'x');
    EXPECT_EQ(answer_to(zmq::socket_type::req, {body}), (Message{body}));
}

TEST_F(ClientPortTest, AGatewayOnAnotherThreadIsServedJustTheSame) {
    node.config.layout = {{"net", {ActorName::election}}, {"gate", {ActorName::gateway}}};
    node.start();
    EXPECT_EQ(answer_to(zmq::socket_type::req, {"body"}), (Message{"body"}));
}

TEST_F(ClientPortTest, FiveThousandRequestsOnOneSocketAreAllAnsweredInBursts) {
    node.start();
    Wire client(zmq::socket_type::dealer, node.config.client_bind);
    client.socket().set(zmq::sockopt::sndhwm, 0);
    client.socket().set(zmq::sockopt::rcvhwm, 0);
    for (int i = 0; i < 5000; ++i) client.send({"", std::to_string(i)});
    for (int i = 0; i < 5000; ++i) ASSERT_EQ(client.receive(), (Message{"", std::to_string(i)}));
}

TEST_F(ClientPortTest, AClientThatReadsNothingHoldsUpNobody) {
    node.config.client_port.replies_waiting_max = 10;
    node.scripts[ActorName::gateway].receive = [](Context& me, const Envelope& from,
                                                  const AnyMessage& message) {
        const auto* requests = message.get_if<ClientRequests>();
        if (requests == nullptr) return;
        ClientReplies replies;
        for (const ClientFrame& frame : requests->frames) {
            const bool big = frame.body && frame.body->view() == "big";
            replies.frames.push_back(
                {frame.route, SharedBytes::own(big ? std::string(1 << 20, 'x') : "small")});
        }
        me.send(from.from, replies);
    };
    node.start();
    Wire deaf(zmq::socket_type::dealer, node.config.client_bind);
    deaf.socket().set(zmq::sockopt::rcvhwm, 1);
    for (int i = 0; i < 200; ++i) deaf.send({"", "big"});
    node.logged("disconnected a client that is not reading its replies");
    EXPECT_EQ(answer_to(zmq::socket_type::req, {"hello"}), (Message{"small"}));
    EXPECT_GT(node.node().counts().client_unsent.value(), 0u);
}

// One request reaches a limit of one, in number or in bytes.
TEST_F(ClientPortTest, TheGatewayIsHandedNoMoreRequestsAtOnceThanItMayBe) {
    for (const bool bytes : {false, true}) {
        ToyNode limited{1, {free_port()}};
        (bytes ? limited.config.client_port.burst_bytes_max
               : limited.config.client_port.burst_max) = 1;
        limited.start();
        Wire client(zmq::socket_type::dealer, limited.config.client_bind);
        for (int i = 0; i < 500; ++i) client.send({"", std::to_string(i)});
        for (int i = 0; i < 500; ++i) {
            const auto requests = limited.received<ClientRequests>(ActorName::gateway).second;
            ASSERT_EQ(requests.frames.size(), 1u) << i;
            ASSERT_EQ(requests.frames[0].body->view(), std::to_string(i));
        }
    }
}

// What is not read waits at the client, which notices it.
TEST_F(ClientPortTest, OfAClientThatIsNotServedOnlySomeRequestsAreReadAndNoneIsLost) {
    node.config.client_port.requests_waiting_max = 10;
    std::promise<void> served;  // destroyed before `node`, whose thread waits for it
    node.scripts[ActorName::gateway].receive = [begin = served.get_future().share()](
                                                   Context& me, const Envelope& from,
                                                   const AnyMessage& message) {
        if (message.is<ClientRequests>()) begin.wait();
        echo(me, from, message);
    };
    node.start();
    Wire client(zmq::socket_type::dealer, node.config.client_bind);
    client.socket().set(zmq::sockopt::sndhwm, 10);
    client.socket().set(zmq::sockopt::sndtimeo, 500);
    const std::string delimiter, body(100'000, 'x');
    const auto send = [&] {
        return client.socket().send(zmq::buffer(delimiter), zmq::send_flags::sndmore) &&
               client.socket().send(zmq::buffer(body), zmq::send_flags::none);
    };
    int sent = 0;
    while (sent < 1'000 && send()) ++sent;
    EXPECT_LT(sent, 1'000);
    served.set_value();
    for (int i = 0; i < sent; ++i) ASSERT_EQ(client.receive(), (Message{"", body})) << i;
}

TEST_F(ClientPortTest, AConnectionIsClosedAtTheFirstReplyThatCannotBeQueued) {
    constexpr std::uint64_t kReplies = 50'000;
    node.config.client_port.replies_waiting_max = 10;
    node.scripts[ActorName::gateway].receive = [](Context& me, const Envelope&,
                                                  const AnyMessage& message) {
        const auto* requests = message.get_if<ClientRequests>();
        if (requests == nullptr) return;
        ClientReplies replies;
        for (std::uint64_t i = 0; i < kReplies; ++i) {
            std::string body = std::to_string(i);
            body.resize(900, ' ');
            replies.frames.push_back(
                {requests->frames.front().route, SharedBytes::own(std::move(body))});
        }
        me.tell(ActorName::bus, std::move(replies));
        me.tell(ActorName::bus, StreamReplies{1, {}});  // answered when the replies were sent
    };
    node.start();
    Wire late(zmq::socket_type::dealer, node.config.client_bind);
    zmq::monitor_t monitor;
    monitor.init(late.socket(), "inproc://late-client", ZMQ_EVENT_DISCONNECTED);
    late.send({"", "begin"});
    node.received<StreamsTaken>(ActorName::gateway);
    EXPECT_GT(node.node().counts().client_unsent.value(), 0u);
    // libzmq sees the end of the connection only after the replies that were queued.
    bool closed = false;
    zmq::message_t frame;
    for (int waits = 0; !closed && waits < 3'000; ++waits) {
        while (late.socket().recv(frame, zmq::recv_flags::dontwait)) continue;
        closed = monitor.check_event(10);
    }
    EXPECT_TRUE(closed);
}

TEST_F(ClientPortTest, AReplyToAClientThatHasGoneIsDropped) {
    auto kept = std::make_shared<std::vector<ClientFrame>>();
    node.scripts[ActorName::gateway].receive = [=](Context& me, const Envelope& from,
                                                   const AnyMessage& message) {
        if (const auto* requests = message.get_if<ClientRequests>()) {
            // The first request is answered only when the second comes, by then to a client that
            // has gone.
            for (const ClientFrame& frame : requests->frames)
                kept->push_back({frame.route, frame.body});
            if (kept->size() < 2) return;
            me.send(from.from, ClientReplies{*kept});
        }
    };
    node.start();
    {
        Wire gone(zmq::socket_type::dealer, node.config.client_bind);
        gone.send({"", "first"});
        node.received<ClientRequests>(ActorName::gateway);
    }
    EXPECT_EQ(answer_to(zmq::socket_type::req, {"second"}), (Message{"second"}));
}

class ClientStreamTest : public ClientPortTest {
protected:
    // One limit alone stops the stream.
    ClientStreamTest() {
        auto& options = node.config.client_port;
        options.stream_bytes_per_client_max = options.stream_bytes_max = UINT64_MAX;
    }
    void expect_that_one_stops_and_loses_nothing();
};

// The gateway tries what was not taken again, and nothing overtakes it: a client that begins to
// read late gets all of it, in order.
void ClientStreamTest::expect_that_one_stops_and_loses_nothing() {
    constexpr std::uint64_t kFrames = 300;
    auto route = std::make_shared<SharedBytes>();
    auto sent = std::make_shared<std::uint64_t>(0);
    const auto send = [=](Context& me) {
        StreamReplies replies{*sent + 1, {}};
        for (std::uint64_t i = *sent; i < kFrames; ++i) {
            std::string body = std::to_string(i);
            body.resize(100'000, ' ');
            replies.frames.push_back({1, *route, SharedBytes::own(std::move(body))});
        }
        me.tell(ActorName::bus, std::move(replies));
    };
    auto& script = node.scripts[ActorName::gateway];
    script.receive = [=](Context& me, const Envelope&, const AnyMessage& message) {
        if (const auto* requests = message.get_if<ClientRequests>()) {
            *route = requests->frames.front().route;
            send(me);
        } else if (const auto* taken = message.get_if<StreamsTaken>()) {
            if (taken->stopped.empty()) return;
            *sent += taken->stopped.front().taken;
            me.set_timer(1, Duration(1'000));
        }
    };
    script.timer = [=](Context& me, TimerId) { send(me); };
    node.start();
    Wire late(zmq::socket_type::dealer, node.config.client_bind);
    late.socket().set(zmq::sockopt::rcvhwm, 1);
    late.send({"", "begin"});
    const auto [envelope, first] = node.received<StreamsTaken>(ActorName::gateway);
    ASSERT_EQ(first.stopped.size(), 1U);
    EXPECT_FALSE(first.stopped.front().gone);
    for (std::uint64_t i = 0; i < kFrames; ++i) {
        const auto message = late.receive();
        ASSERT_TRUE(message.has_value()) << i;
        ASSERT_EQ(std::stoull(message->at(1)), i);
    }
}

TEST_F(ClientStreamTest, StopAtTheNumberOfMessagesThatMayWaitForAClient) {
    node.config.client_port.replies_waiting_max = 10;
    expect_that_one_stops_and_loses_nothing();
}

TEST_F(ClientStreamTest, StopAtTheBytesThatMayWaitForAClient) {
    node.config.client_port.stream_bytes_per_client_max = 1'000'000;
    expect_that_one_stops_and_loses_nothing();
}

TEST_F(ClientStreamTest, StopAtTheBytesThatMayWaitForAllClients) {
    node.config.client_port.stream_bytes_max = 1'000'000;
    expect_that_one_stops_and_loses_nothing();
}

TEST_F(ClientPortTest, AStreamToAClientThatHasGoneIsToldSo) {
    node.scripts[ActorName::gateway].receive = [](Context& me, const Envelope& from,
                                                  const AnyMessage& message) {
        if (!message.is<ClientRequests>()) return;
        const std::string_view nobody[] = {"nobody", ""};
        const SharedBytes route = SharedBytes::own(pack_route(nobody));
        me.send(from.from, StreamReplies{7, {{3, route, SharedBytes::own("x")}}});
    };
    node.start();
    Wire client(zmq::socket_type::dealer, node.config.client_bind);
    client.send({"", "begin"});
    const auto [envelope, taken] = node.received<StreamsTaken>(ActorName::gateway);
    EXPECT_EQ(taken.stopped, (std::vector<StreamStop>{{3, 0, true}}));
    EXPECT_EQ(taken.burst, 7U);
}

TEST(RouteCache, SharesTheMemoryOfRoutesThatAreAlike) {
    RouteCache routes;
    const SharedBytes first = routes.shared("one");
    EXPECT_EQ(routes.shared("one").data(), first.data());
    const std::string long_route(100, 'x');
    EXPECT_NE(routes.shared(long_route).data(), routes.shared(long_route).data()) << "not kept";
    for (int i = 0; i < 1'000; ++i) {
        const std::string route = "route " + std::to_string(i);
        ASSERT_EQ(routes.shared(route).view(), route);
    }
    EXPECT_EQ(first.view(), "one");
}

TEST(RouteCache, NoRouteInheritsTheParcelsOfAnother) {
    RouteCache routes;
    routes.arrived("one", /*parcel=*/true);
    EXPECT_TRUE(routes.takes_parcels("one"));
    for (int i = 0; i < 10'000; ++i) ASSERT_FALSE(routes.takes_parcels(std::to_string(i)));
    routes.arrived("one", /*parcel=*/false);
    EXPECT_FALSE(routes.takes_parcels("one"));
}

TEST(RouteCache, AsksForTheSocketAtFirstAndThenRarely) {
    RouteCache routes;
    EXPECT_TRUE(routes.arrived("one", false).socket_unknown);
    int asked = 0;
    for (int i = 0; i < 512; ++i) asked += routes.arrived("one", false).socket_unknown ? 1 : 0;
    EXPECT_EQ(asked, 2);
}

TEST(Route, PacksFramesAndUnpacksThemAgain) {
    const std::vector<std::string_view> frames{std::string_view("\0\1\2\3\4", 5), "", "proxy", ""};
    const std::string packed = pack_route(frames);
    std::string_view rest = packed;
    for (const std::string_view frame : frames) EXPECT_EQ(take_frame(rest), frame);
    EXPECT_TRUE(rest.empty());
    EXPECT_FALSE(take_frame(rest));
    rest = std::string_view(packed).substr(0, 8);
    EXPECT_FALSE(take_frame(rest)) << "cut short";
    rest = "\xff\xff\xff\xff";
    EXPECT_FALSE(take_frame(rest));
}

}  // namespace client_port_test
}  // namespace raftbus::testing
