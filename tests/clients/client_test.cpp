// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/blocking/client.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <functional>

#include "base/program/interrupt.hpp"
#include "clients/cpp/blocking/watch_feed.hpp"
#include "tests/clients/test_server.hpp"

namespace raftbus::blocking {
namespace client_test {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

const client::Get kGet{.key = "k"};
const client::Set kSet{.key = "k", .value = "v"};

Reaction fine(const Value&) {
    return reply({{"ok", true}, {"revision", std::uint64_t(7)}});
}

// The failure that a call throws.
Failure failure_of(Client& client, const NativeRequest& request, Effect effect) {
    try {
        const Reply reply = client.call(request, effect);
        return Failure(Exit::done, "answered: " + std::string(reply.error_name()));
    } catch (const Failure& failure) {
        return failure;
    }
}

// The timeout can also end while an attempt is in flight. The call then has another result.
bool ends_with_no_leader(Client& client, Effect effect) {
    return std::string_view(failure_of(client, kSet, effect).what()) == "answered: NO_LEADER";
}

// A test that waits for a timeout wants a short one, but on a busy machine a short timeout can end
// before the request has arrived. `attempt` returns false in that case, and gets twice the time.
void with_growing_timeout(const std::function<bool(Duration)>& attempt) {
    for (Duration timeout = 100ms; !attempt(timeout); timeout *= 2)
        ASSERT_LT(timeout, 20s) << "the server never received the expected requests";
}

TEST(Client, GoesOnToTheNextEndpointAndRemembersIt) {
    DeadEndpoint down;
    TestServer up(fine);
    Client client({down.endpoint(), up.endpoint()}, 5s);
    EXPECT_EQ(client.call(kSet, Effect::writes).body["revision"].number(), 7U);
    EXPECT_EQ(client.preferred(), up.endpoint());
    EXPECT_TRUE(client.call(kGet, Effect::reads).ok());
    EXPECT_THAT(up.ops(), ElementsAre("SET", "GET"));
}

TEST(Client, SaysThatNobodyIsReachable) {
    DeadEndpoint one, two;
    Client client({one.endpoint(), two.endpoint()}, 5s);
    const Failure failure = failure_of(client, kGet, Effect::reads);
    EXPECT_EQ(failure.exit, Exit::unreachable);
    EXPECT_THAT(failure.what(), HasSubstr(one.endpoint().substr(6)));
    EXPECT_THAT(failure.what(), HasSubstr("connection refused"));
    EXPECT_THAT(failure.next, HasSubstr("cluster.sh up"));
}

TEST(Client, AWriteWhoseOutcomeIsUnknownIsNotRepeated) {
    TestServer breaks([](const Value&) { return hang_up(); });
    TestServer other(fine, breaks);
    Client client({breaks.endpoint(), other.endpoint()}, 5s);
    const Failure failure = failure_of(client, kSet, Effect::writes);
    EXPECT_EQ(failure.exit, Exit::unknown);
    EXPECT_THAT(failure.what(), HasSubstr("whether the request was executed is unknown"));
    EXPECT_THAT(breaks.ops(), ElementsAre("SET"));
    EXPECT_THAT(other.ops(), IsEmpty());
}

TEST(Client, AWriteThatABusyNodeMayHaveExecutedIsNotRepeated) {
    TestServer busy([](const Value&) {
        return reply({{"ok", false}, {"error", "BUSY"}, {"executed", "unknown"}});
    });
    TestServer other(fine, busy);
    Client client({busy.endpoint(), other.endpoint()}, 5s);
    const Reply answer = client.call(kSet, Effect::writes);
    EXPECT_EQ(answer.error(), ErrorCode::busy);
    EXPECT_EQ(exit_of(answer.body), Exit::unknown);
    EXPECT_THAT(other.ops(), IsEmpty());
}

TEST(Client, AReadIsAskedOfTheNextNode) {
    TestServer breaks([](const Value&) { return hang_up(); });
    TestServer other(fine, breaks);
    Client client({breaks.endpoint(), other.endpoint()}, 5s);
    EXPECT_TRUE(client.call(kGet, Effect::reads).ok());
    EXPECT_THAT(other.ops(), ElementsAre("GET"));
}

TEST(Client, AWriteWithoutAnAnswerIsUnknownToo) {
    with_growing_timeout([](Duration timeout) {
        TestServer mute([](const Value&) { return silence(); });
        Client client({mute.endpoint()}, timeout);
        const Failure failure = failure_of(client, kSet, Effect::writes);
        if (mute.ops().empty()) return false;
        EXPECT_EQ(failure.exit, Exit::unknown);
        EXPECT_THAT(mute.ops(), ElementsAre("SET"));
        return true;
    });
}

TEST(Client, WhatWasNotExecutedIsTriedAgainElsewhere) {
    TestServer lost([](const Value&) { return refuse_with("NO_LEADER"); });
    TestServer led(fine, lost);
    Client client({lost.endpoint(), led.endpoint()}, 5s);
    EXPECT_TRUE(client.call(kSet, Effect::writes).ok());
    // The client repeats the request there until its connection to the other node is ready.
    EXPECT_THAT(lost.ops(), ::testing::Contains("SET"));
    EXPECT_THAT(led.ops(), ElementsAre("SET"));
}

TEST(Client, TriesAgainOnlyUntilTheTimeout) {
    with_growing_timeout([](Duration timeout) {
        TestServer lost([](const Value&) { return refuse_with("NO_LEADER"); });
        Client client({lost.endpoint()}, timeout);
        return ends_with_no_leader(client, Effect::writes) && lost.ops().size() > 1;
    });
}

TEST(Client, ATimeoutEndsAWriteButNotARead) {
    int asked = 0;
    TestServer slow([&](const Value& request) {
        return ++asked == 1 ? refuse_with("TIMEOUT", "unknown") : fine(request);
    });
    Client client({slow.endpoint()}, 5s);
    EXPECT_EQ(client.call(kSet, Effect::writes).error(), ErrorCode::timeout);
    asked = 0;
    EXPECT_TRUE(client.call(kGet, Effect::reads).ok());
}

// A node that opens session 40, and leaves all other requests to `handler`.
TestServer::Handler with_session(const TestServer::Handler& handler) {
    return [handler](const Value& request) {
        if (request["op"].text() == "SESSION")
            return reply({{"ok", true}, {"session", std::uint64_t(40)}});
        return handler(request);
    };
}

// "40/1": session and number.
std::string place(const Value& request) {
    return std::to_string(request["session"].number()) + "/" +
           std::to_string(request["seq"].number());
}

TEST(ClientSession, IsOpenedBeforeTheFirstWriteAndNumbersAll) {
    std::vector<std::string> places;
    TestServer node(with_session([&](const Value& request) {
        places.push_back(place(request));
        return fine(request);
    }));
    Client client({node.endpoint()}, 5s);
    EXPECT_TRUE(client.call(kGet, Effect::reads).ok());
    EXPECT_TRUE(client.call(kSet, Effect::writes_once).ok());
    EXPECT_TRUE(client.call(kSet, Effect::writes_once).ok());
    EXPECT_TRUE(client.call(kSet, Effect::writes).ok());
    EXPECT_THAT(node.ops(), ElementsAre("GET", "SESSION", "SET", "SET", "SET"));
    EXPECT_THAT(places, ElementsAre("0/0", "40/1", "40/2", "0/0"));
}

TEST(ClientSession, AWriteWithoutAnAnswerIsRepeatedElsewhereUnderItsNumber) {
    std::vector<std::string> places;
    TestServer breaks(with_session([&](const Value& request) {
        places.push_back(place(request));
        return hang_up();
    }));
    TestServer other(
        [&](const Value& request) {
            places.push_back(place(request));
            return fine(request);
        },
        breaks);
    Client client({breaks.endpoint(), other.endpoint()}, 5s);
    EXPECT_TRUE(client.call(kSet, Effect::writes_once).ok());
    EXPECT_THAT(other.ops(), ElementsAre("SET"));
    EXPECT_THAT(places, ElementsAre("40/1", "40/1"));
}

TEST(ClientSession, AWriteThatTimesOutIsRepeated) {
    int asked = 0;
    TestServer slow(with_session([&](const Value& request) {
        return ++asked == 1 ? refuse_with("TIMEOUT", "unknown") : fine(request);
    }));
    Client client({slow.endpoint()}, 5s);
    EXPECT_TRUE(client.call(kSet, Effect::writes_once).ok());
    EXPECT_THAT(slow.ops(), ElementsAre("SESSION", "SET", "SET"));
}

TEST(ClientSession, ThatIsGoneIsReplacedIfNothingMayHaveHappenedUnderIt) {
    int asked = 0;
    TestServer node(with_session([&](const Value& request) {
        return ++asked == 2 ? refuse_with("SESSION_EXPIRED") : fine(request);
    }));
    Client client({node.endpoint()}, 5s);
    EXPECT_TRUE(client.call(kSet, Effect::writes_once).ok());
    EXPECT_TRUE(client.call(kSet, Effect::writes_once).ok());
    EXPECT_THAT(node.ops(), ElementsAre("SESSION", "SET", "SET", "SESSION", "SET"));
}

TEST(ClientSession, C2_ThatIsGoneAfterAnAttemptWithoutAnAnswerLeavesTheWriteUnknown) {
    TestServer breaks(with_session([](const Value&) { return hang_up(); }));
    TestServer other([](const Value&) { return refuse_with("SESSION_EXPIRED"); }, breaks);
    Client client({breaks.endpoint(), other.endpoint()}, 5s);
    const Failure failure = failure_of(client, kSet, Effect::writes_once);
    EXPECT_EQ(failure.exit, Exit::unknown);
    EXPECT_THAT(failure.what(), HasSubstr("SESSION_EXPIRED"));
    EXPECT_THAT(other.ops(), ElementsAre("SET"));
}

TEST(ClientSession, ARefusalAfterAnAttemptWithoutAnAnswerLeavesTheWriteUnknown) {
    with_growing_timeout([](Duration timeout) {
        TestServer breaks(with_session([](const Value&) { return hang_up(); }));
        TestServer other([](const Value&) { return refuse_with("NO_LEADER"); }, breaks);
        Client client({breaks.endpoint(), other.endpoint()}, timeout);
        const Failure failure = failure_of(client, kSet, Effect::writes_once);
        if (!std::ranges::contains(other.ops(), "SET")) return false;
        EXPECT_EQ(failure.exit, Exit::unknown);
        return true;
    });
    TestServer breaks_too(with_session([](const Value&) { return hang_up(); }));
    TestServer knows([](const Value&) { return refuse_with("CONDITION_FAILED"); }, breaks_too);
    Client lucky({breaks_too.endpoint(), knows.endpoint()}, 5s);
    EXPECT_EQ(lucky.call(kSet, Effect::writes_once).error(), ErrorCode::condition_failed)
        << "the session's answer";
}

TEST(ClientSession, ARefusalThatPrecedesTheSessionDoesNotSettleAnEarlierAttempt) {
    for (const char* code :
         {"TOO_LARGE", "BAD_REQUEST", "UNSUPPORTED", "UNAUTHORIZED", "NO_SPACE"}) {
        TestServer breaks(with_session([](const Value&) { return hang_up(); }));
        TestServer refuses([code](const Value&) { return refuse_with(code); }, breaks);
        Client client({breaks.endpoint(), refuses.endpoint()}, 5s);
        const Failure failure = failure_of(client, kSet, Effect::writes_once);
        EXPECT_EQ(failure.exit, Exit::unknown) << code;
        EXPECT_THAT(failure.what(), HasSubstr(code));
    }
}

TEST(ClientSession, AWriteWhoseLastNodeDiesUnderItIsUnknownRatherThanUnreachable) {
    TestServer breaks(with_session([](const Value&) { return hang_up(); }));
    Client client({breaks.endpoint()}, 5s);
    EXPECT_EQ(failure_of(client, kSet, Effect::writes_once).exit, Exit::unknown);
}

TEST(ClientSession, AnInterruptedWriteIsNotRepeatedDuringTheNextCall) {
    watch_interrupts();
    TestServer node(with_session([](const Value& request) {
        if (request["seq"].number() != 1) return fine(request);
        (void)std::raise(SIGINT);
        return silence();
    }));
    Client client({node.endpoint()}, 5s);
    const Failure failure = failure_of(client, kSet, Effect::writes_once);
    clear_interrupt();
    EXPECT_EQ(failure.exit, Exit::interrupted);
    EXPECT_THAT(failure.what(), HasSubstr("a write may still be executed"));
    EXPECT_TRUE(client.call(kSet, Effect::writes_once).ok());
    EXPECT_THAT(node.ops(), ElementsAre("SESSION", "SET", "SET"));
}

TEST(ClientSession, ThatCannotBeOpenedMeansThatNothingWasWritten) {
    with_growing_timeout([](Duration timeout) {
        TestServer mute([](const Value&) { return silence(); });
        Client client({mute.endpoint()}, timeout);
        const Failure failure = failure_of(client, kSet, Effect::writes_once);
        if (mute.ops().empty()) return false;
        EXPECT_EQ(failure.exit, Exit::not_executed);
        EXPECT_THAT(mute.ops(), ::testing::Each("SESSION"));
        return true;
    });
    with_growing_timeout([](Duration timeout) {
        TestServer lost([](const Value&) { return refuse_with("NO_LEADER"); });
        Client client({lost.endpoint()}, timeout);
        return ends_with_no_leader(client, Effect::writes_once);
    });
}

TEST(ClientSession, AReplyThatNamesNoneIsNotTakenForSilence) {
    TestServer stranger(fine);
    Client client({stranger.endpoint()}, 5s);
    EXPECT_THAT(failure_of(client, kSet, Effect::writes_once).what(),
                HasSubstr("contains no session ID"));
}

TEST(ClientSession, AWriteIsNotSentWithoutTheSessionThatWasRefused) {
    TestServer server([](const Value& request) {
        return request["op"].text() == "SESSION" ? refuse_with("UNSUPPORTED") : fine(request);
    });
    Client client({server.endpoint()}, 5s);
    EXPECT_EQ(client.call(kSet, Effect::writes_once).error(), ErrorCode::unsupported);
    EXPECT_THAT(server.ops(), ElementsAre("SESSION"));
}

TEST(Client, AnswersToOlderRequestsAreDropped) {
    TestServer stutters([](const Value&) {
        return Reaction{{{{"ok", true}, {"revision", std::uint64_t(1)}, {"id", std::uint64_t(999)}},
                         {{"ok", true}, {"revision", std::uint64_t(2)}}}};
    });
    Client client({stutters.endpoint()}, 5s);
    EXPECT_EQ(client.call(kGet, Effect::reads).body["revision"].number(), 2U);
}

TEST(Client, TellsTheNodeHowLongItWillWait) {
    TestServer echo([](const Value& request) {
        return reply({{"ok", true}, {"told", request["timeout_ms"]}});
    });
    Client client({echo.endpoint()}, 7s);
    const std::uint64_t told = client.call(kSet, Effect::writes).body["told"].number();
    EXPECT_GT(told, 0U);
    EXPECT_LE(told, 7000U);
}

TEST(Client, AsksEachOnce) {
    DeadEndpoint down;
    TestServer one(fine), two(fine);
    Client client({one.endpoint()}, 5s);
    const auto answers =
        client.ask_each({one.endpoint(), down.endpoint(), two.endpoint()}, client::Status{}, 2s);
    ASSERT_EQ(answers.size(), 3U);
    EXPECT_TRUE(answers[0].reply && answers[2].reply);
    EXPECT_FALSE(answers[1].reply);
    EXPECT_EQ(answers[1].reason, "connection refused");
}

// A node that sends that many changes of one revision from its first part on, and then stops.
Reaction brief_watch(std::size_t changes) {
    Reaction reaction = reply({{"ok", true}, {"watching", true}, {"revision", 4}});
    for (const char* key : {"a", "b", "c"})
        if (reaction.replies.size() <= changes)
            reaction.replies.push_back({{"ok", true},
                                        {"event", "set"},
                                        {"key", key},
                                        {"revision", 5},
                                        {"part", std::uint64_t(*key - 'a')},
                                        {"more", *key < 'c'}});
    reaction.replies.push_back({{"ok", false}, {"error", "BUSY"}, {"message", "it stops"}});
    return reaction;
}

TEST(WatchFeed, ContinuesWithinARevisionAndKnowsThePlaceOfWhatWasTaken) {
    TestServer first([](const Value&) { return brief_watch(2); });
    TestServer second([](const Value&) { return brief_watch(3); }, first);
    const Client client({first.endpoint(), second.endpoint()}, 5s);
    std::vector<std::string> notes, seen;
    WatchFeed feed(client, {.prefix = true},
                   [&](std::string_view note) { notes.emplace_back(note); });
    while (seen.size() < 3) {
        const Value change = feed.next(WatchFeed::Clock::time_point::max()).value();
        seen.push_back(std::string(change["key"].text()) + std::to_string(*feed.position().from) +
                       std::to_string(feed.position().from_part));
    }
    EXPECT_THAT(seen, ElementsAre("a51", "b52", "c60"));
    EXPECT_EQ(notes.at(0),
              "resuming on another node: " + first.endpoint().substr(6) + " (it stops)");
}

TEST(Client, RefusalsHaveTheirExitCodes) {
    const auto exit = [](const char* code, const char* executed = "no") {
        return exit_of(Value::Map{{"ok", false}, {"error", code}, {"executed", executed}});
    };
    EXPECT_EQ(exit("CONDITION_FAILED"), Exit::answered_no);
    EXPECT_EQ(exit("BAD_REQUEST"), Exit::refused);
    EXPECT_EQ(exit("TOO_LARGE"), Exit::refused);
    EXPECT_EQ(exit("UNSUPPORTED"), Exit::refused);
    EXPECT_EQ(exit("NO_LEADER"), Exit::not_executed);
    EXPECT_EQ(exit("BUSY"), Exit::not_executed);
    EXPECT_EQ(exit("NO_SPACE"), Exit::not_executed);
    EXPECT_EQ(exit("TIMEOUT", "unknown"), Exit::unknown);
    EXPECT_EQ(exit("UNAUTHORIZED"), Exit::unauthorized);
    EXPECT_EQ(exit("SOMETHING_NEW", "unknown"), Exit::unknown);
}

}  // namespace client_test
}  // namespace raftbus::blocking
