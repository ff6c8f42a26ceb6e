// SPDX-License-Identifier: MPL-2.0
// The user's machine inside the state: its commands, its stored form, its versions and its restore.
#include <gmock/gmock.h>

#include <locale>

#include "tests/testing/commands.hpp"
#include "tests/testing/counter_machine.hpp"
#include "tests/testing/old_versions.hpp"
#include "tests/testing/replica.hpp"

namespace raftbus {
namespace machine_state_test {

using testing::Flaw;
using ::testing::HasSubstr;
using testing::Replica;
using ::testing::ThrowsMessage;

MachineType counter(Flaw flaw = Flaw::none, std::uint32_t version = 1) {
    return {.name = "counter",
            .version = version,
            .make = [flaw] { return std::make_unique<testing::CounterMachine>(flaw); },
            .chunk_bytes = 7};
}

Value reply_in(const CommandOutcome& outcome) {
    return unpack(std::get<Transacted>(outcome).reply.view()).value();
}

struct Node : Replica {
    explicit Node(const MachineType& type, std::uint32_t version = kVersions.newest)
        : Replica({.machine = &type}, version) {}

    std::string command(std::string_view bytes) {
        return std::string(reply_in(run({CommandKind::apply, {}, bytes}))["value"].text());
    }
    std::string ask(std::string_view question) {
        return std::string((*this)->parts().machine.query(question).value.view());
    }
    Value load(const MachinePiece& piece) {
        return reply_in(run({CommandKind::load, {}, piece.encode()}));
    }
    void announce(NodeId::rep node, std::uint32_t version) {
        run(testing::encoded(commands::AnnounceMachine{NodeId(node), version}));
    }
    void set_members(std::initializer_list<std::uint32_t> nodes) {
        std::vector<Member> members;
        for (const std::uint32_t node : nodes)
            members.push_back({NodeId(node), true, "tcp://127.0.0.1:" + std::to_string(node), ""});
        Configuration configuration = configuration_of(members);
        configuration.version = kVersions.newest;
        Batch batch = testing::no_op_batch(next(), Term(1));
        batch.header.kind = BatchKind::config;
        batch.body = SharedBytes::own(encode_configuration(configuration));
        apply(batch);
    }
    void tick_after(Duration pause) {
        time = WallTime(time.value + pause.count());
        Batch batch = testing::no_op_batch(next(), Term(1));
        batch.header.kind = BatchKind::tick;
        batch.header.time = time;
        apply(batch);
    }
    std::string stored(MachineRecord wanted) {
        std::string bytes;
        base().each_note(kMachineSpace, [&](std::string_view name, std::string_view content) {
            if (machine_record_kind(name) == wanted) bytes += content;
        });
        return bytes;
    }
    MachineCounts counts() { return (*this)->parts().machine.counts(); }
};

TEST(MachineState, ARetriedCommandGetsItsFirstReply) {
    const MachineType type = counter();
    Node node(type);
    const std::uint64_t session =
        std::get<Written>(node.run({.kind = CommandKind::session, .ttl_ms = 60'000})).revision;
    const Command add{.kind = CommandKind::apply, .value = "add 5", .session = session, .seq = 1};
    const Value first = reply_in(node.run(add));
    node.restart();
    EXPECT_EQ(reply_in(node.run(add)), first);
    EXPECT_EQ(node.ask("total"), "5");
}

TEST(MachineState, ARunningARestartedAndAnInstalledMachineAgree) {
    const MachineType type = counter();
    Node running(type), restarted(type);
    std::mt19937_64 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp)
    for (int step = 0; step < 600; ++step) {
        const std::string command = testing::CounterMachine().random_command(random);
        ASSERT_EQ(restarted.command(command), running.command(command)) << step;
        if (random() % 3 == 0) restarted.flush();
        if (random() % 5 != 0) continue;
        Node installed(type);
        installed.install_from(restarted);
        restarted.restart();
        for (const char* question : {"total", "additions", "ballast"}) {
            ASSERT_EQ(restarted.ask(question), running.ask(question)) << step;
            ASSERT_EQ(installed.ask(question), running.ask(question)) << step;
        }
    }
    EXPECT_EQ(restarted->digest(), running->digest());
}

TEST(MachineState, ItIsSavedAgainOnlyWhenItsJournalIsAsLargeAsTheLastSave) {
    const MachineType type = counter();
    Node node(type);
    node.command("grow 10000");
    node.flush();
    const std::uint64_t image_bytes = node.counts().image_bytes;
    ASSERT_GT(image_bytes, 10'000U);
    std::uint64_t journal_bytes = 0;
    while (node.counts().saves == 1) {
        journal_bytes = node.stored(MachineRecord::journal).size();
        ASSERT_LT(journal_bytes, image_bytes);
        node.command("add 1");
        node.flush();
    }
    EXPECT_GT(journal_bytes, image_bytes - 50);  // At most one record is missing.
    EXPECT_EQ(node.stored(MachineRecord::journal), "");
    node.flush();
    EXPECT_EQ(node.counts().saves, 2U);
}

TEST(MachineState, AnExceptionNamesItsEntryAndACorrectedProgramContinues) {
    MachineType type = counter(Flaw::throws);
    Node node(type);
    node.command("add 2");
    node.flush();
    const Batch boom = node.next_batch({{CommandKind::apply, {}, "boom"}});
    EXPECT_THAT(
        [&] { node.apply(boom); },
        ThrowsMessage<MachineFailed>(HasSubstr(
            "apply() at entry " + std::to_string(boom.header.first.value) + ": it went boom")));
    const MachineType corrected = counter();
    KvLayers state({std::shared_ptr<void>(), &node.base()}, {.machine = &corrected});
    state.apply(boom, nullptr);
    EXPECT_EQ(state.parts().machine.query("total").value.view(), "2");
}

TEST(MachineState, RepliesAndSavesHaveLimits) {
    MachineType type = counter();
    type.reply_bytes_max = 8;
    type.saved_bytes_max = 100;
    Node node(type);
    EXPECT_EQ(node.command("reply 8"), "rrrrrrrr");
    EXPECT_EQ(node.run({CommandKind::apply, {}, "reply 9"}),
              CommandOutcome(Obstructed{Obstacle::reply_too_large, 8, 9}));
    EXPECT_EQ(node->parts().machine.query("reply 9"), (MachineAnswer{.bytes = 9, .bytes_max = 8}));
    EXPECT_TRUE(node->parts().machine.query("throw").threw);
    node.command("grow 100");
    EXPECT_THAT([&] { node.flush(); },
                ThrowsMessage<MachineFailed>(HasSubstr("limit of 100 bytes")));
}

TEST(MachineState, AVersionIsInForceOnceAllMembersHaveAnnouncedIt) {
    const MachineType type = counter(Flaw::none, 3);
    Node node(type);
    node.set_members({1, 2, 3});
    node.announce(1, 1);
    node.announce(2, 2);
    node.announce(1, 3);
    EXPECT_EQ(node.command("version"), "1");
    node.restart();
    node.announce(3, 3);
    EXPECT_EQ(node.command("version"), "2");
    node.announce(1, 1);
    EXPECT_EQ(node.command("version"), "2");
    node.announce(1, 3);
    node.set_members({1, 3});
    EXPECT_EQ(node.command("version"), "3");

    const MachineType older = counter(Flaw::none, 2);
    Node late(older);
    EXPECT_THAT([&] { late.install_from(node); },
                ThrowsMessage<MachineFailed>(HasSubstr("uses version 3")));
}

TEST(MachineState, ARestoreSurvivesRestartsAndReplacesTheMachineInOneStep) {
    const MachineType type = counter();
    Node source(type), target(type);
    source.command("grow 200");
    source.flush();
    source.command("add 7");
    source.flush();
    const std::string image = source.stored(MachineRecord::image);
    const std::string bytes = image + source.stored(MachineRecord::journal);
    ASSERT_GT(bytes.size(), image.size());
    target.command("add 1");
    target.load({0, std::nullopt, "an abandoned restore"});
    for (std::uint64_t offset = 0; offset < bytes.size(); offset += 11) {
        ASSERT_EQ(target.ask("total"), "1");
        ASSERT_FALSE(target.load({offset, {}, bytes.substr(offset, 11)})["rejected"].is_true());
        target.restart();
    }
    EXPECT_TRUE(target.load({3, std::nullopt, "out of order"})["rejected"].is_true());
    EXPECT_FALSE(target.load({bytes.size(), image.size(), {}})["rejected"].is_true());
    target.restart();
    EXPECT_EQ(target.ask("total"), "7");
    EXPECT_EQ(target.ask("ballast"), source.ask("ballast"));
    EXPECT_EQ(target.stored(MachineRecord::restore), "");
}

TEST(MachineState, BytesThatCannotBeLoadedAreRejected) {
    const MachineType type = counter();
    Node node(type);
    node.command("add 1");
    EXPECT_THAT(node.load({0, 7, "garbage"})["value"].text(), HasSubstr("it cannot load"));
    EXPECT_THAT(node.load({0, 5, "1 1 1\x01"})["value"].text(), HasSubstr("ends in a command"));
    EXPECT_TRUE(node.load({0, 99, "short"})["rejected"].is_true());
    EXPECT_EQ(node.ask("total"), "1");
}

// The global locale writes 1200 as "1,200" while this object exists.
class GroupedDigits {
public:
    ~GroupedDigits() { std::locale::global(before_); }

private:
    struct Groups : std::numpunct<char> {
        std::string do_grouping() const override { return "\3"; }
    };
    const std::locale before_ = std::locale::global({std::locale::classic(), new Groups});
};

TEST(MachineState, AnImageIsReadAsItWasWrittenWhateverTheLocaleIs) {
    const MachineType type = counter();
    Node node(type), installed(type);
    {
        const GroupedDigits locale;
        node.command("add 1200");
        node.flush();
    }
    installed.install_from(node);
    node.restart();
    EXPECT_EQ(node.ask("total"), "1200");
    EXPECT_EQ(installed.ask("total"), "1200");
    EXPECT_EQ(node.stored(MachineRecord::image), "1200 1 0");
}

TEST(MachineState, AnImageOfClusterVersion13IsReadWithItsRecordedPunctuation) {
    const MachineType type = counter();
    const std::string info =
        ImageInfo{.version = 1, .punctuation = ImageInfo::Punctuation{'.', ',', "\3"}}.encode();
    Node node(type);
    node.load({0, 9, "1,200 1 0", 0, info});
    EXPECT_EQ(node.ask("total"), "1200");
}

TEST(MachineState, AnImageOfAnOlderReleaseIsReadInTheGlobalLocale) {
    const MachineType type = counter();
    const GroupedDigits locale;
    Node node(type);
    node.load({0, 9, "1,200 1 0"});
    EXPECT_EQ(node.ask("total"), "1200");
}

TEST(MachineState, OnlyTheVersionThatSavedAStateComparesItsHash) {
    const MachineType type = counter(Flaw::omits_field), newer = counter(Flaw::omits_field, 2);
    Node node(type), peer(type), upgraded(newer);
    node.command("add 1");
    upgraded.install_from(node);
    EXPECT_EQ(upgraded.ask("total"), "1");
    const auto refuses = ThrowsMessage<MachineFailed>(HasSubstr("hash() differs after load()"));
    EXPECT_THAT([&] { peer.install_from(node); }, refuses);
    EXPECT_THAT([&] { node.restart(); }, refuses);
    EXPECT_THAT(upgraded.load({0, 5, "1 1 0", 0, "\xff"})["value"].text(), HasSubstr("damaged"));
}

// This machine has the counter's alarm from version `since` on, and publishes nothing.
MachineType with_timer(std::uint32_t version, std::uint32_t since) {
    struct Timed : testing::CounterMachine {
        Timed(bool knows_timer, std::uint32_t first) : knows(knows_timer), since(first) {}
        std::optional<std::chrono::system_clock::time_point> wake_time() const override {
            return knows ? CounterMachine::wake_time() : std::nullopt;
        }
        // The wake time stays as it is, so only the state shows the call.
        void wake(const Entry& entry) override {
            if (entry.version >= since) apply("add 100", entry);
        }
        const bool knows;
        const std::uint32_t since;
    };
    return {.name = "counter", .version = version, .make = [=] {
                return std::make_unique<Timed>(version >= since, since);
            }};
}

TEST(MachineState, AnUpgradedProgramAgreesWithTheOlderOneAboutNewAndOldTimers) {
    for (const std::uint32_t cluster : {kKnowsMachineActions, kKnowsSilentWakes}) {
        for (const std::uint32_t since : {1U, 2U}) {
            const MachineType first = with_timer(1, since), second = with_timer(2, since);
            Node older(first, cluster), upgraded(second, cluster);
            for (Node* const node : {&older, &upgraded}) {
                node->announce(1, 1);
                node->command("alarm 5");
                node->tick_after(std::chrono::seconds(1));
            }
            EXPECT_EQ(upgraded->digest(), older->digest()) << cluster << " " << since;
            EXPECT_EQ(upgraded->machine().recent_replies(), older->machine().recent_replies());
            upgraded.restart();
            upgraded.announce(1, 2);
            upgraded.tick_after(std::chrono::seconds(1));
            EXPECT_EQ(upgraded.ask("total"), since == 1 ? "200" : "100");
        }
    }
}

TEST(MachineState, WithoutAMachineItsCommandsDoNothing) {
    Replica replica;
    EXPECT_EQ(replica.run({CommandKind::apply, {}, "add 1"}), CommandOutcome(ConditionFailed{}));
}

}  // namespace machine_state_test
}  // namespace raftbus
