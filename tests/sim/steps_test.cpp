// SPDX-License-Identifier: MPL-2.0
// The short ways by which frequent steps are written lose nothing.
#include "node/recording/steps.hpp"

#include <gtest/gtest.h>

namespace raftbus::recording {
namespace steps_test {

constexpr Address kGateway{NodeId(300), ActorName::gateway};
constexpr std::uint64_t kNumbers[] = {0, 127, 128, UINT32_MAX, 1ULL << 32, UINT64_MAX};
constexpr std::size_t kSizes[] = {0, 1, 16, 254, 255, 256, 1023, 1024, 5000};

SharedBytes body_of(std::size_t size) {
    std::string body(size, '\0');
    for (std::size_t i = 0; i < size; ++i) body[i] = static_cast<char>(i * 7 + size);
    return SharedBytes::own(body);
}

// With memory that has to grow, and with memory that holds something else.
template <class Message>
void expect_that_it_comes_back(const Message& message) {
    for (std::string memory : {std::string(), std::string(1 << 20, 'x')}) {
        const auto step = decode_step(write_turn(memory, {}, {.to = kGateway}, message).bytes);
        ASSERT_TRUE(step) << step.error().message;
        const Delivery& delivery = std::get<Delivery>(std::get<Turn>(*step).given);
        EXPECT_TRUE(*delivery.message.get_if<Message>() == message);
    }
}

TEST(Steps, AnswersAndQueriesOfAnySizeComeBack) {
    ReadState asked;
    StateRead answered;
    for (const std::uint64_t number : kNumbers) {
        for (const std::size_t size : kSizes) {
            asked.queries.push_back(GetQuery{body_of(size), LogIndex(number)});
            answered.answers.push_back(
                GetAnswer{Item{{}, body_of(size), number}, LogIndex(number)});
        }
        asked.queries.push_back(QuotaQuery{});
        answered.answers.push_back(GetAnswer{});
        answered.answers.push_back(GetAnswer{Item{body_of(3), body_of(4), number}});
        answered.answers.push_back(LaterAnswer{});
    }
    expect_that_it_comes_back(asked);
    expect_that_it_comes_back(answered);
}

TEST(Steps, FramesComeBackHoweverTheyLieAndWhoeverSentThem) {
    const SharedBytes all = body_of(10'000), route = body_of(5);
    ClientRequests requests;
    for (std::size_t i = 0; i < 1500; ++i)  // side by side, but for a gap now and then
        requests.frames.push_back({route, all.part(all.view().substr(3 * i + i / 700, 3))});
    for (const std::size_t size : kSizes) requests.frames.push_back({body_of(5), body_of(size)});
    requests.frames.push_back({route, body_of(2)});
    requests.frames.push_back({route.part(route.view().substr(0, 4)), body_of(2)});
    requests.frames.push_back({route, body_of(2)});
    requests.frames.push_back({route, body_of(2), ClientFault::none, body_of(32)});
    requests.frames.push_back({route, std::nullopt});
    expect_that_it_comes_back(requests);
}

TEST(Steps, TheShortWaysGiveTheBytesOfTheLongOne) {
    std::string memory;
    for (const std::uint64_t number : kNumbers) {
        const Cause cause{{kGateway, number}, {NodeId(1), number}};
        const Moment now{Duration(static_cast<std::int64_t>(number))};
        const Envelope envelope{kGateway,      kGateway,      number,
                                cause.message, cause.request, WallTime(-1)};
        EXPECT_EQ(write_drained(memory, kGateway.actor, now, cause).bytes,
                  bytes_of(Turn{kGateway.actor, now, Drained{cause}}));
        EXPECT_EQ(write_turn(memory, now, envelope, HardStateSaved{}).bytes,
                  bytes_of(Turn{kGateway.actor, now, Delivery{envelope, HardStateSaved{}}}));
        EXPECT_EQ(write_sent(memory, kGateway.actor, kGateway, cause, HardStateSaved{}).bytes,
                  bytes_of(Sent{kGateway, cause, HardStateSaved{}}));
        EXPECT_EQ(std::get<Turn>(*decode_step(bytes_of(Turn{.now = now}))).now, now);
    }
}

}  // namespace steps_test
}  // namespace raftbus::recording
