// SPDX-License-Identifier: MPL-2.0
// Recordings of a simulated node: what replays, and what a replay notices.
#include "recording/replay.hpp"

#include <gtest/gtest.h>

#include "recording/chapters.hpp"
#include "sim/simulation.hpp"

namespace raftbus::recording {
namespace replay_test {

sim::RunOptions short_run() {
    return {.seed = 3, .nodes = 3, .duration = std::chrono::seconds(8), .faults = sim::Faults()};
}

// The steps of node 1.
const std::vector<std::string>& steps() {
    static struct : sim::Observer {
        bool records() const override { return true; }
        void on_recorded(NodeId node, std::string_view step) override {
            if (node == NodeId(1)) all.emplace_back(step);
        }
        std::vector<std::string> all;
    } recorded;
    sim::RunOptions options = short_run();
    options.observer = &recorded;
    if (recorded.all.empty()) sim::simulate(options);
    return recorded.all;
}

template <class Kind>
std::size_t place_of(std::size_t from) {
    while (!std::holds_alternative<Kind>(*decode_step(steps().at(from)))) ++from;
    return from;
}

std::string joined(std::size_t begin, std::size_t end) {
    std::string bytes;
    for (std::size_t i = begin; i < end; ++i) bytes += steps()[i];
    return bytes;
}

std::optional<ReplayFault> played(const std::string& bytes) {
    return Replay(true).play(bytes, Replay::End::anywhere);
}

// The first such step after the start is changed.
template <class Kind, class Change>
std::optional<ReplayFault> played_with(Change change) {
    const std::size_t place = place_of<Kind>(1);
    Step step = *decode_step(steps()[place]);
    change(std::get<Kind>(step));
    std::string bytes = joined(0, place);
    append_step(bytes, step);
    return played(bytes + joined(place + 1, place + 20));
}

TEST(Replay, RefiningChangesNoRun) {
    sim::RunOptions options = short_run();
    options.faults.reset();
    const std::uint64_t hash = sim::simulate(options).hash;
    options.refine = true;
    EXPECT_EQ(sim::simulate(options).hash, hash);
}

TEST(Replay, BeginsAtAnyPictureAndEndsAnywhere) {
    const std::size_t later = place_of<Picture>(1);
    const std::string bytes = joined(later, later + 400);
    for (std::size_t size = bytes.size(); size > bytes.size() - 300; size -= 29) {
        Replay replay(true);
        EXPECT_FALSE(replay.play(bytes.substr(0, size), Replay::End::anywhere));
        EXPECT_GT(replay.judged(), 50U);
    }
    EXPECT_EQ(played(joined(later + 1, later + 9)).value().kind, ReplayFault::unreadable);
}

TEST(Replay, NoticesAnotherMessageTimeOrState) {
    const auto fault = played_with<Sent>([](Sent& sent) { sent.message = NewerTerm{Term(9)}; });
    EXPECT_EQ(fault.value().kind, ReplayFault::differs);
    EXPECT_NE(fault->what.find("NewerTerm term=9\nreplayed: -> "), std::string::npos);
    EXPECT_EQ(played_with<Drawn>([](Drawn& drawn) { ++drawn.number; }).value().kind,
              ReplayFault::differs);
    EXPECT_EQ(
        played_with<Picture>([](Picture& picture) { picture.replicator += '0'; }).value().what,
        "the replicator's state is not the recorded one");
}

TEST(Replay, FailsTheCheckThatTheNodeFailed) {
    std::string bytes = joined(0, place_of<Picture>(1));
    append_turn(bytes, {}, {.to = {NodeId(1), ActorName::election}}, HardStateSaved{});
    EXPECT_EQ(played(bytes).value().kind, ReplayFault::crashes);
}

TEST(Replay, ChaptersAreBoundedAndStillReplay) {
    Chapters chapters(1);
    for (const std::string& step : steps())
        if (std::holds_alternative<Picture>(*decode_step(step)))
            chapters.add_picture(step);
        else
            chapters.add(step);
    std::string kept;
    for (const SharedBytes& chapter : chapters.all()) kept += chapter.view();
    EXPECT_EQ(chapters.all().size(), 2U);
    EXPECT_LT(kept.size(), joined(0, steps().size()).size());
    EXPECT_FALSE(played(kept));
}

}  // namespace replay_test
}  // namespace raftbus::recording
