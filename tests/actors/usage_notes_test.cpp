// SPDX-License-Identifier: MPL-2.0
// Hot keys, large scans, floods and the ends of watches reach the journal; ordinary use does not.
#include <gtest/gtest.h>

#include "actors/gateway/requests/replies.hpp"
#include "actors/gateway/watches/watch_failures.hpp"
#include "tests/testing/fake_context.hpp"

namespace raftbus {
namespace usage_notes_test {

using namespace std::chrono_literals;

class Usage : public ::testing::Test {
protected:
    Usage() {
        replies.marks().know_users({.may_see_keys = [] { return true; }});
    }

    RequestKey begin(const client::Operation& operation, const std::string& route = "client") {
        const RequestKey key = in_flight.add({.route = SharedBytes::copy(route),
                                              .op = client::op_of(operation),
                                              .deadline = context.now() + 5s,
                                              .taken = context.now()});
        in_flight.keys(key).describe(operation);
        return key;
    }
    void write(std::string_view key, bool succeeds) {
        const RequestKey request = begin(client::Set{.key = key, .value = ""});
        if (succeeds)
            replies.give(request, client::WriteReply{7, std::nullopt});
        else
            replies.give(request, client::Failure{client::ErrorCode::condition_failed, "", {}});
    }

    testing::FakeContext context{{NodeId(1), ActorName::gateway}};
    InFlight in_flight{{100'000, 100'000, 1 << 30}};
    Replies replies{context, in_flight, {1 << 30, 1 << 30}};
};

TEST_F(Usage, AKeyIsHotOnlyIfMostOfItsWritesFail) {
    for (int i = 0; i < 500; ++i) write("fair", i % 2 == 1);
    context.pass(UsageNotes::kWindow);
    for (int i = 0; i < 500; ++i) write("new/" + std::to_string(i), false);
    context.pass(UsageNotes::kWindow);
    EXPECT_TRUE(context.noted.empty());
    for (int i = 0; i < 500; ++i) {
        write("hot", i % 4 == 3);
        write("other", true);
    }
    ASSERT_EQ(context.noted.size(), 1U);
    EXPECT_EQ(context.noted[0].kind, Incident::hot_key);
    EXPECT_EQ(context.noted[0].keys, "hot");
}

TEST_F(Usage, OnlyTheLargeScansOfOneClientAddUp) {
    UsageNotes notes(context, replies.marks());
    const auto scan = [&](const std::string& route, std::size_t bytes) {
        const RequestKey key = begin(client::Scan{.keys = client::Prefix{"big/"}}, route);
        notes.add_scan(*in_flight.find(key), in_flight.keys(key), bytes);
    };
    for (int i = 0; i < 2'000; ++i) scan("small", 10'000);
    for (int i = 0; i < 20; ++i) scan("one of many " + std::to_string(i), 1 << 20);
    context.pass(UsageNotes::kWindow);
    EXPECT_TRUE(context.noted.empty());
    for (int i = 0; i < 20; ++i) scan("large", 1 << 20);
    ASSERT_EQ(context.noted.size(), 1U);
    EXPECT_EQ(context.noted[0].keys, "big/*");
}

TEST_F(Usage, ASlowRequestIsPartOfAFloodOnlyIfItsOwnClientHasThousandsInFlight) {
    const client::Set set{.key = "k", .value = ""};
    const RequestKey victim = begin(set, "modest"), culprit = begin(set, "flooding");
    for (int i = 0; i < 3'000; ++i) begin(set, "flooding");
    for (const RequestKey key : {victim, culprit}) {
        context.pass(1s);
        replies.give(key, client::WriteReply{7, std::nullopt});
    }
    ASSERT_EQ(context.noted.size(), 3U);
    EXPECT_EQ(context.noted[2].kind, Incident::flood);
}

TEST_F(Usage, TheEndOfAWatchIsARefusal) {
    replies.report_end_of_watch({.op = client::kOp<client::Watch>, .taken = context.now()}, {},
                                watch_failures::over(watch_failures::kFellBehind, LogIndex(3)));
    ASSERT_EQ(context.noted.size(), 1U);
    EXPECT_EQ(context.noted[0].reason, Incident::Reason::fell_behind);
}

}  // namespace usage_notes_test
}  // namespace raftbus
