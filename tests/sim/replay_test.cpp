// SPDX-License-Identifier: MPL-2.0
// Recordings of a simulated node: what replays, and what a replay notices.
#include "node/recording/replay.hpp"

#include <gtest/gtest.h>

#include "node/recording/chapters.hpp"
#include "sim/simulation.hpp"

namespace raftbus::recording {
namespace replay_test {

sim::RunOptions short_run() {
    return {.seed = 3, .nodes = 3, .duration = std::chrono::seconds(8), .faults = sim::Faults()};
}

// The steps of node 1, one by one.
const std::vector<std::string>& steps(Part of = Part::raft) {
    static struct : sim::Observer {
        bool records() const override { return true; }
        void on_recorded(NodeId node, Part part, std::string_view more) override {
            while (node == NodeId(1) && !more.empty())
                more.remove_prefix(all[part].emplace_back(first_step(more)).size());
        }
        std::map<Part, std::vector<std::string>> all;
    } recorded;
    sim::RunOptions options = short_run();
    options.observer = &recorded;
    if (recorded.all.empty()) sim::simulate(options);
    return recorded.all[of];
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
    return played(joined(0, place) + bytes_of(step) + joined(place + 1, place + 20));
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
    std::string bytes = joined(0, place_of<Picture>(1)), memory;
    bytes +=
        write_turn(memory, {}, {.to = {NodeId(1), ActorName::election}}, HardStateSaved{}).bytes;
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
    std::size_t pictures = 0;
    for (std::string_view rest = kept; !rest.empty(); rest.remove_prefix(first_step(rest).size()))
        pictures += std::holds_alternative<Picture>(*decode_step(first_step(rest)));
    EXPECT_EQ(pictures, 2U);
    EXPECT_LT(kept.size(), joined(0, steps().size()).size());
    EXPECT_FALSE(played(kept));
}

TEST(Replay, AChapterThatWasGivenOutIsNotWrittenOver) {
    Chapters chapters(1 << 20);
    const auto fill = [&](char letter) {
        for (int i = 0; i < 40; ++i) {
            chapters.add_picture("p");
            while (!chapters.wants_picture()) chapters.add(std::string(1'000, letter));
        }
    };
    fill('a');
    const std::vector<SharedBytes> given = chapters.all();
    fill('b');
    for (const SharedBytes& chapter : given) EXPECT_EQ(chapter.view().find('b'), std::string::npos);
    std::size_t kept = 0;
    for (const SharedBytes& chapter : chapters.all()) kept += chapter.size();
    EXPECT_TRUE(kept <= 1 << 20 && kept > 3 << 18) << kept;
}

// ---- the data actors

// All steps of the part; the first question of that name is changed.
std::string with_asked(Part part, std::string_view call,
                       const std::function<void(Asked&)>& change) {
    std::string bytes;
    bool changed = call.empty();
    for (const std::string& one : steps(part)) {
        Step step = *decode_step(one);
        auto* asked = std::get_if<Asked>(&step);
        if (!asked || asked->call != call || std::exchange(changed, true)) {
            bytes += one;
            continue;
        }
        change(*asked);
        bytes += bytes_of(step);
    }
    EXPECT_TRUE(changed) << call;
    return bytes;
}

std::string whole(Part part) {
    return with_asked(part, {}, {});
}

TEST(Replay, EachDataActorReplaysWithoutADiskAndEndsAnywhere) {
    for (const Part part : {Part::storage, Part::state_machine, Part::gateway}) {
        const std::string bytes = whole(part);
        Replay replay(true);
        EXPECT_FALSE(replay.play(bytes, Replay::End::after_a_turn));
        EXPECT_GT(replay.turns(), 100U);
        EXPECT_EQ(part_of(replay.described().at(0).first), part);
        for (std::size_t size = 0; size < 3'000; size += 97)
            EXPECT_FALSE(played(bytes.substr(0, size))) << size;
    }
    const std::string machine = whole(Part::state_machine);
    EXPECT_EQ(played(machine.substr(first_step(machine).size())).value().kind,
              ReplayFault::unreadable);
}

TEST(Replay, StorageAndGatewayBeginAtAnyPicture) {
    for (const Part part : {Part::storage, Part::gateway}) {
        const std::string bytes = whole(part);
        std::size_t begin = 0, pictures = 0;
        for (const std::string& step : steps(part)) {
            if (std::holds_alternative<DataPicture>(*decode_step(step)) && ++pictures > 1) {
                EXPECT_FALSE(played(bytes.substr(begin, step.size() + 20'000)));
            }
            begin += step.size();
        }
        EXPECT_GT(pictures, 1U) << name_of_part(part);
    }
}

TEST(Replay, NoticesAnotherStateOfTheGateway) {
    std::string bytes, earlier;
    for (const std::string& one : steps(Part::gateway)) {
        Step step = *decode_step(one);
        auto* picture = std::get_if<DataPicture>(&step);
        if (picture && earlier.empty()) earlier = picture->members;
        if (picture) picture->members = earlier;
        bytes += picture ? bytes_of(step) : one;
    }
    EXPECT_EQ(played(bytes).value().what, "its state is not the recorded one");
}

TEST(Replay, NoticesThatOtherBytesGoToTheDisk) {
    const auto fault =
        played(with_asked(Part::storage, "log.stage", [](Asked& asked) { ++asked.arguments; }));
    EXPECT_EQ(fault.value().kind, ReplayFault::differs);
    EXPECT_NE(fault->what.find("replayed: asks log.stage"), std::string::npos);
}

TEST(Replay, AnActorActsOnWhatTheDiskHasAnswered) {
    const auto no_room = [](Asked& asked) { asked.answer = SharedBytes::copy("\xc2"); };
    EXPECT_NE(
        played(with_asked(Part::storage, "log.stage", no_room)).value().what.find("no disk space"),
        std::string::npos);
    // A job has asked this one.
    EXPECT_EQ(played(with_asked(Part::state_machine, "base.write", no_room)).value().kind,
              ReplayFault::differs);
    const auto nonsense = [](Asked& asked) { asked.answer = SharedBytes::copy("\x01"); };
    EXPECT_EQ(played(with_asked(Part::state_machine, "base.progress", nonsense)).value().kind,
              ReplayFault::unreadable);
}

TEST(Replay, ADiskThatFailedEndsTheActorAgain) {
    Replay replay(false);
    const auto fails = [](Asked& asked) {
        asked.ending = Asked::disk_failed;
        asked.answer = SharedBytes::copy("input/output error");
    };
    EXPECT_FALSE(replay.play(with_asked(Part::storage, "log.sync", fails), Replay::End::anywhere));
    EXPECT_EQ(replay.disk_failure(), "input/output error");
}

TEST(Replay, TheStepsOfTwoPartsDoNotMix) {
    const std::string& a_turn = steps()[place_of<Turn>(1)];
    EXPECT_EQ(played(whole(Part::gateway) + a_turn).value().kind, ReplayFault::unreadable);
    EXPECT_EQ(played(whole(Part::gateway) + steps()[0]).value().kind, ReplayFault::unreadable);
    const std::string storage = whole(Part::storage);
    for (const std::string& step : steps(Part::gateway))
        if (std::holds_alternative<DataPicture>(*decode_step(step))) {
            EXPECT_EQ(played(storage + step).value().kind, ReplayFault::unreadable);
        }
}

}  // namespace replay_test
}  // namespace raftbus::recording
