// SPDX-License-Identifier: MPL-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>

#include "observe/trace/path.hpp"
#include "tests/observe/trace_events.hpp"

namespace raftbus::observe {
namespace trace_path_test {

const RequestId kRequest{NodeId(1), (std::uint64_t(0x7f3a) << 32) | 42};

constexpr Address actor(std::uint32_t node, ActorName name) {
    return {NodeId(node), name};
}

// Builds the trace of a request, message by message.
class Story {
public:
    // Adds a message that is sent and handled at these times. Returns its id, as a cause for
    // others.
    MessageId tell(std::int64_t sent_us, std::int64_t handled_us, Address from, Address to,
                   const std::string& type, MessageId cause, const std::string& details = {}) {
        const std::uint64_t number = ++number_;
        TraceEvent out = sent(number, sent_us, from, to, number, type);
        TraceEvent in = handled(number, handled_us + skew_us(to), from, to, number, type);
        out.wall.value += skew_us(from);
        for (TraceEvent* event : {&out, &in}) {
            event->cause = cause;
            event->request = kRequest;
            if (!details.empty()) event->text = type + " " + details;
            event->took_us = handled_us - sent_us;
        }
        events.push_back(out);
        if (handled_us > 0) events.push_back(in);
        return out.message;
    }
    void mark(std::int64_t at_us, Address where, MessageId handling, const std::string& text) {
        TraceEvent event = event_at(++number_, at_us, where.node, "Mark");
        event.actor = where.actor;
        event.message = handling;
        event.request = kRequest;
        event.text = text;
        events.push_back(event);
    }

    std::vector<TraceEvent> events;
    std::int64_t skew_of_n2_us = 0;

private:
    std::int64_t skew_us(Address address) const {
        return address.node == NodeId(2) ? skew_of_n2_us : 0;
    }
    std::uint64_t number_ = 0;
};

// One SET on three nodes, as n1's client sees it; n3 is slow.
Story set_colour(std::int64_t skew_of_n2_us = 0) {
    using enum ActorName;
    Story s;
    s.skew_of_n2_us = skew_of_n2_us;
    const auto in =
        s.tell(1000'000, 1000'020, actor(1, bus), actor(1, gateway), "ClientRequests", {});
    s.mark(1000'020, actor(1, gateway), in, "Set colour (3 B)");
    const auto propose = s.tell(1000'060, 1000'080, actor(1, gateway), actor(1, replicator),
                                "Propose", in, "term=7 count=1");
    const auto append =
        s.tell(1000'110, 1000'130, actor(1, replicator), actor(1, storage), "Append", propose);
    const auto to2 = s.tell(1000'120, 1000'330, actor(1, replicator), actor(2, replicator),
                            "AppendEntries", propose, "term=7");
    const auto to3 = s.tell(1000'130, 1000'400, actor(1, replicator), actor(3, replicator),
                            "AppendEntries", propose, "term=7");
    const auto append2 =
        s.tell(1000'370, 1000'380, actor(2, replicator), actor(2, storage), "Append", to2);
    s.tell(1001'750, 1001'760, actor(1, storage), actor(1, replicator), "Appended", append);
    const auto saved2 =
        s.tell(1001'850, 1001'860, actor(2, storage), actor(2, replicator), "Appended", append2);
    const auto reply2 = s.tell(1001'900, 1002'010, actor(2, replicator), actor(1, replicator),
                               "AppendEntriesReply", saved2);
    const auto apply =
        s.tell(1002'040, 1002'050, actor(1, replicator), actor(1, state_machine), "Apply", reply2);
    const auto ready = s.tell(1002'150, 1002'160, actor(1, state_machine), actor(1, gateway),
                              "OutcomesReady", apply);
    s.mark(1002'310, actor(1, gateway), ready, "Reply (19 B)");
    s.tell(1003'800, 1003'900, actor(3, replicator), actor(1, replicator), "AppendEntriesReply",
           to3);
    return s;
}

std::string drawn(const Story& story) {
    std::ostringstream out, err;
    Output output{out, err};
    output.unicode = true;
    return draw_path(output, trace_path(story.events, kRequest));
}

TEST(TracePath, DrawsTheWayOfAWrite) {
    EXPECT_EQ(
        drawn(set_colour()),
        R"(time(ms)  step(ms)  node and actor    message              details                                    delays(ms)
    0.00            n1 gateway        Set                  colour (3 B)
    0.04  +0.04     n1 replicator     Propose              term=7 count=1                             queued 0.02
    0.09  +0.03     n1 storage        Append                                                          queued 0.02, synced 1.62
    0.10  +0.04  ↪  n2 replicator     AppendEntries        term=7                                     wire 0.21
    0.11  +0.05  ↪  n3 replicator     AppendEntries        term=7                                     wire 0.27
    0.35  +0.04     n2 storage        Append                                                          queued 0.01, synced 1.47
    1.73  +1.62     n1 replicator     Appended                                                        queued 0.01
    1.83  +1.47     n2 replicator     Appended                                                        queued 0.01
    1.88  +0.04  ↪  n1 replicator     AppendEntriesReply   from n2                                    wire 0.11, ← quorum
    2.02  +0.03     n1 state_machine  Apply                                                           queued 0.01
    2.13  +0.10     n1 gateway        OutcomesReady                                                   queued 0.01
    2.29  +0.15     n1 gateway        Reply                (19 B)
  slowest step: disk sync on n2 (64 %)
  not waited for: n3 (AppendEntriesReply at 3.88 ms)
)");
}

TEST(TracePath, TheQuorumCanBeCompleteBeforeTheClientsNodeHasAcknowledged) {
    using enum ActorName;
    Story s;
    const Address leader = actor(2, replicator), own = actor(1, replicator);
    const Address other = actor(3, replicator);
    const auto in = s.tell(1000, 1010, actor(1, bus), actor(1, gateway), "ClientRequests", {});
    s.mark(1010, actor(1, gateway), in, "Set colour (3 B)");
    const auto propose = s.tell(1100, 1200, actor(1, gateway), leader, "Propose", in);
    const auto to_own = s.tell(1300, 1400, leader, own, "AppendEntries", propose);
    const auto to_other = s.tell(1310, 1410, leader, other, "AppendEntries", propose);
    const auto early = s.tell(2000, 2100, other, leader, "AppendEntriesReply", to_other);
    s.tell(2200, 2210, leader, actor(2, state_machine), "Apply", early);
    const auto late = s.tell(3000, 3100, own, leader, "AppendEntriesReply", to_own);
    const auto commit = s.tell(3200, 3300, leader, own, "Heartbeat", late);
    const auto apply = s.tell(3400, 3410, own, actor(1, state_machine), "Apply", commit);
    const auto ready =
        s.tell(3500, 3510, actor(1, state_machine), actor(1, gateway), "OutcomesReady", apply);
    s.mark(3600, actor(1, gateway), ready, "Reply (19 B)");
    EXPECT_THAT(drawn(s), testing::ContainsRegex("from n3 +wire 0.10, ← quorum"));
}

TEST(TracePath, KnowsWhatTheReplyHadToWaitFor) {
    const TracePath path = trace_path(set_colour().events, kRequest);
    std::vector<std::string> chain;
    for (const Hop& hop : path.hops) {
        if (hop.waited_for) chain.push_back(hop.type + " n" + std::to_string(hop.node.value));
    }
    const std::vector<std::string> expected = {
        "Propose n1", "AppendEntries n2", "Append n2", "Appended n2", "AppendEntriesReply n1",
        "Apply n1",   "OutcomesReady n1", "Reply n1"};
    EXPECT_EQ(chain, expected);
    EXPECT_EQ(path.total_us, 2290);
}

TEST(TracePath, CorrectsAClockThatIsBehind) {
    constexpr std::int64_t kBehindUs = -5000;
    const TracePath path = trace_path(set_colour(kBehindUs).events, kRequest);
    EXPECT_NEAR(static_cast<double>(path.clocks_shifted_us), 5000, 100);
    for (const Hop& hop : path.hops) EXPECT_GE(hop.at_us, 0);
    EXPECT_NEAR(static_cast<double>(path.total_us), 2290, 100);
}

// A write at n1 whose leader is n3. Only the leader talks to n2, and each message takes 0.1 ms.
Story set_at_a_follower(std::int64_t skew_of_n2_us, bool n2_replies) {
    using enum ActorName;
    const Address entrance = actor(1, gateway), leader = actor(3, replicator),
                  follower = actor(2, replicator);
    Story s;
    s.skew_of_n2_us = skew_of_n2_us;
    const auto in = s.tell(200'000'000, 200'000'010, actor(1, bus), entrance, "ClientRequests", {});
    s.mark(200'000'010, entrance, in, "Set colour (3 B)");
    const auto propose = s.tell(200'000'100, 200'000'200, entrance, leader, "Propose", in);
    auto last = s.tell(200'000'300, 200'000'400, leader, follower, "AppendEntries", propose);
    if (n2_replies)
        last = s.tell(200'000'500, 200'000'600, follower, leader, "AppendEntriesReply", last);
    last = s.tell(200'000'700, 200'000'800, leader, actor(1, replicator), "Heartbeat", last);
    s.mark(200'000'900, entrance, last, "Reply (19 B)");
    return s;
}

TEST(TracePath, CorrectsTheClockOfANodeThatTalksOnlyToTheLeader) {
    for (const std::int64_t skew_us : {-90'000'000, -5'000, 5'000, 90'000'000}) {
        const TracePath path = trace_path(set_at_a_follower(skew_us, true).events, kRequest);
        EXPECT_EQ(path.clocks_shifted_us, std::abs(skew_us));
        for (const Hop& hop : path.hops) EXPECT_EQ(hop.transit_us, hop.crosses() ? 100 : 0);
    }
}

TEST(TracePath, ShowsNoWireTimeWithoutAMessageInTheOtherDirection) {
    for (const std::int64_t skew_us : {-90'000'000, 5'000, 90'000'000}) {
        const std::string text = drawn(set_at_a_follower(skew_us, false));
        EXPECT_TRUE(text.contains(" AppendEntries\n")) << text;
        EXPECT_FALSE(text.contains("network n3 to n2")) << text;
    }
}

TEST(TracePath, BeginsWithTheRequestEvenIfASlowFollowerAnswersForAnEarlierOne) {
    Story story = set_colour();
    const Address leader = actor(1, ActorName::replicator), slow = actor(3, ActorName::replicator);
    const std::int64_t arrival_us = story.events.front().wall.value;
    const MessageId earlier =
        story.tell(arrival_us - 900, arrival_us - 800, leader, slow, "AppendEntries", {});
    story.tell(arrival_us + 3'000, arrival_us + 3'100, slow, leader, "AppendEntriesReply", earlier);
    const TracePath path = trace_path(story.events, kRequest);
    EXPECT_EQ(path.hops.front().type, "Set");
    EXPECT_EQ(path.hops.front().at_us, 0);
}

TEST(TracePath, LeavesOthersRequestsOut) {
    Story story = set_colour();
    TraceEvent other = sent(99, 1000'500, actor(1, ActorName::gateway),
                            actor(1, ActorName::replicator), 99, "ReadIndex");
    other.request = {NodeId(1), 43};
    story.events.push_back(other);
    for (const Hop& hop : trace_path(story.events, kRequest).hops) EXPECT_NE(hop.type, "ReadIndex");
}

TEST(TracePath, WithoutEventsThereIsNothingToDraw) {
    EXPECT_EQ(drawn(Story{}), "  no events of this request were received\n");
}

}  // namespace trace_path_test
}  // namespace raftbus::observe
