// SPDX-License-Identifier: MPL-2.0
// A gateway's recording that is always on: it stays cheap, and still replays.
#include <gtest/gtest.h>

#include "actors/gateway/gateway.hpp"
#include "messages/protocol/value_codec.hpp"
#include "node/recording/data/recorder.hpp"
#include "node/recording/replay.hpp"
#include "tests/testing/fake_context.hpp"

namespace raftbus::recording {
namespace thrift_test {

struct ThriftyTape final : Tape {
    Thrift thrift() const override { return {true, 1 << 20, 1 << 20}; }
    bool wants_picture() override { return std::exchange(due, false); }
    void add(std::string_view more) override { steps.emplace_back(more); }

    bool due = false;
    std::vector<std::string> steps;
};

struct Thrift : ::testing::Test {
    // Without a leader a SET stays in flight, and an unknown op is refused at once.
    void ask(const char* op, std::size_t id_bytes, std::size_t value_bytes = 0) {
        const std::string body = pack(Value::Map{{"op", op},
                                                 {"id", std::string(id_bytes, 'i')},
                                                 {"key", "k"},
                                                 {"timeout_ms", 60'000},
                                                 {"value", std::string(value_bytes, 'v')}});
        gateway->receive({.from = {NodeId(1), ActorName::bus}, .to = world.self()},
                         ClientRequests{{{SharedBytes::copy("client"), SharedBytes::copy(body)}}});
        gateway->on_drained();
    }
    template <class Kind>
    std::vector<Kind> recorded() const {
        std::vector<Kind> all;
        for (const std::string& one : tape.steps)
            if (const Step step = *decode_step(one); std::holds_alternative<Kind>(step))
                all.push_back(std::get<Kind>(step));
        return all;
    }
    std::optional<ReplayFault> played() const {
        std::string steps;
        for (const std::string& step : tape.steps) steps += step;
        return Replay(false).play(steps, Replay::End::after_a_turn);
    }

    ThriftyTape tape;
    testing::FakeContext world{{NodeId(1), ActorName::gateway}};
    DataRecorder recorder{[this](Part) { return &tape; }};
    std::unique_ptr<Actor> gateway = recorder.make_gateway(world, {});
};

TEST_F(Thrift, ALongReplyIsKeptAsItsHashAndStillCompared) {
    ask("NOPE", 500);
    ASSERT_EQ(recorded<Hashed>().size(), 1U);
    EXPECT_FALSE(played());

    Hashed other = recorded<Hashed>()[0];
    ++other.crc;
    *std::ranges::find_if(tape.steps, is_hashed) = bytes_of(other);
    EXPECT_EQ(played().value().kind, ReplayFault::differs);
    EXPECT_NE(played()->what.find("ClientReplies"), std::string::npos);
}

TEST_F(Thrift, LongBodiesAreKeptAndHashedInTheirPlaces) {
    ask("NOPE", 5'000);
    const std::vector<SharedBytes> bodies = bodies_in(recorded<Turn>().end()[-2]);
    ASSERT_FALSE(bodies.empty());
    EXPECT_NE(bodies.back().view().find(std::string(5'000, 'i')), std::string::npos);
    ASSERT_EQ(recorded<Hashed>().size(), 1U);
    EXPECT_GT(recorded<Hashed>()[0].bytes, 5'000U);
    EXPECT_FALSE(played());
}

TEST_F(Thrift, ItRestsUnderLongBodiesAndResumesWithAPicture) {
    for (int i = 0; i < 8; ++i) ask("SET", 1, 100'000);
    EXPECT_EQ(world.take<ClientReplies>().size(), 0U) << "all are in flight";
    const std::size_t resting = tape.steps.size();
    ask("NOPE", 1);
    EXPECT_EQ(world.take<ClientReplies>().size(), 1U) << "the gateway works on";
    EXPECT_EQ(tape.steps.size(), resting);

    world.pass(2s);
    ask("NOPE", 1);
    ASSERT_EQ(recorded<DataPicture>().size(), 1U);
    EXPECT_TRUE(recorded<DataPicture>()[0].after_a_rest);
    world.run(*gateway, 1min);
    EXPECT_EQ(recorder.gateway().in_flight().size(), 0U);
    EXPECT_FALSE(played()) << "also the timeouts of requests that came while it rested";
}

TEST_F(Thrift, APictureWaitsUntilTheRepliesHaveLeft) {
    const std::string body = pack(Value::Map{{"op", "?"}, {"id", std::string(100'000, 'i')}});
    gateway->receive({.from = {NodeId(1), ActorName::bus}, .to = world.self()},
                     ClientRequests{{{SharedBytes::copy("client"), SharedBytes::copy(body)}}});
    const std::size_t before = recorded<DataPicture>().size();
    tape.due = true;
    gateway->on_drained();
    EXPECT_EQ(recorded<DataPicture>().size(), before);
    tape.due = true;
    ask("?", 1);
    ASSERT_EQ(recorded<DataPicture>().size(), before + 1);
    EXPECT_LT(recorded<DataPicture>().back().members.size(), body.size());
}

TEST_F(Thrift, ItRestsAsLongAsAPictureWouldBeTooLarge) {
    for (int i = 0; i < 12; ++i) ask("SET", 1, 100'000), world.pass(1s);
    tape.due = true;
    ask("NOPE", 1);
    world.pass(2s);
    ask("NOPE", 1);
    EXPECT_EQ(recorded<DataPicture>().size(), 0U);

    world.run(*gateway, 2min);
    ask("NOPE", 1);
    EXPECT_EQ(recorded<DataPicture>().size(), 1U);
    EXPECT_FALSE(played());
}

}  // namespace thrift_test
}  // namespace raftbus::recording
