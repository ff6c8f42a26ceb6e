// SPDX-License-Identifier: MPL-2.0
// A snapshot is installed while storage still owes answers to appends, some of which it refuses.
#include <gtest/gtest.h>

#include "actors/replicator/raft_log.hpp"
#include "tests/testing/fake_context.hpp"
#include "tests/testing/makers.hpp"
#include "tests/testing/old_versions.hpp"

namespace raftbus::testing {
namespace install_on_full_disk_test {

constexpr std::size_t kAppends = 3;

// Storage accepts the first `accepted` appends, and its first `early` answers precede the install.
void expect_recovery(EntryId snapshot_last, std::size_t accepted, std::size_t early) {
    FakeContext context{{NodeId(1), ActorName::replicator}};
    RaftOptions options{.versions = kWithoutFloor};
    options.members = {{NodeId(1)}};
    RaftLog log(context, options, RecoveredLog{}, LogIndex(), WallTime(), StoredConfiguration{});
    for (std::uint64_t index = 1; index <= kAppends; ++index) {
        log.append(batch(index, 1, 1));
        log.flush();
    }
    const std::vector<Append> appends = context.take<Append>();
    const auto answer = [&](std::size_t first, std::size_t end) {
        for (std::size_t i = first; i < end; ++i) {
            if (i < accepted)
                log.on(Appended{appends.at(i).request});
            else
                log.on(AppendRefused{appends.at(i).request});
        }
    };

    answer(0, early);
    const SnapshotName snapshot{snapshot_last, 1, 100};
    log.install(snapshot);
    log.on(StateInstalled{snapshot, true});
    answer(early, kAppends);
    for (const RestartLog& restart : context.take<RestartLog>()) log.on(Appended{restart.request});

    // The disk has space again.
    log.append(batch(log.last().index.value + 1, 1, 2));
    log.flush();
    log.retry_after_refusal();
    for (auto next = context.take<Append>(); !next.empty(); next = context.take<Append>())
        for (const Append& append : next) log.on(Appended{append.request});
    EXPECT_GT(log.last().index, snapshot_last.index);
    EXPECT_EQ(log.durable(), log.last().index);
    EXPECT_FALSE(log.out_of_space());
}

TEST(InstallOnFullDisk, TheLogContinuesInEveryOrderOfAnswers) {
    // The snapshot ends beyond the log, conflicts with the log, or matches the log.
    for (const EntryId last : {entry(9, 2), entry(2, 2), entry(2, 1)}) {
        for (std::size_t accepted = 0; accepted <= kAppends; ++accepted) {
            for (std::size_t early = 0; early <= kAppends; ++early) {
                SCOPED_TRACE(::testing::Message()
                             << "snapshot " << last.index.value << "/" << last.term.value << ", "
                             << accepted << " accepted, " << early << " early");
                EXPECT_NO_THROW(expect_recovery(last, accepted, early));
            }
        }
    }
}

}  // namespace install_on_full_disk_test
}  // namespace raftbus::testing
