// SPDX-License-Identifier: MPL-2.0
// What peers can fill in a node's election and replicator: what happens at each limit.

#include <gtest/gtest.h>

#include "actors/election/election.hpp"
#include "actors/replicator/replicator.hpp"
#include "storage/commands/command_body.hpp"
#include "tests/testing/fake_context.hpp"
#include "tests/testing/makers.hpp"
#include "tests/testing/stage.hpp"

namespace raftbus::testing {
namespace raft_bounds_test {

constexpr std::uint64_t kBatchBytes = 100;

Batch batch_at(std::uint64_t index, std::uint64_t term) {
    Batch one = batch(index, 1, term, std::string(36, 'x'));
    EXPECT_EQ(one.bytes(), kBatchBytes);
    return one;
}

// A replicator alone: the test plays all other actors.
class ReplicatorBounds : public ::testing::Test {
protected:
    void begin(const RecoveredLog& log = {}) {
        replicator_.emplace(context_, options_, kCommandPolicy, log, LogIndex(0), WallTime());
        replicator_->start();
    }
    template <class M>
    void give(const M& message, Address sender) {
        ASSERT_TRUE(replicator_->receive(from(sender), message));
        replicator_->on_drained();
    }
    void enter(std::uint64_t term) {
        give(Fence{Term(term)}, election(1));
        give(TermSaved{Term(term)}, election(1));
    }
    // Node 2 leads term 1, and sends entries 1 to `last`, which become durable.
    void follow(std::uint64_t last) {
        enter(1);
        AppendEntries entries{.term = Term(1)};
        for (std::uint64_t i = 1; i <= last; ++i) entries.batches.push_back(batch_at(i, 1));
        give(entries, replicator(2));
        for (const Append& append : context_.take<Append>())
            give(Appended{append.request}, storage(1));
    }
    void commit(std::uint64_t index) {
        round_ = round_.next();
        give(Heartbeat{Term(1), LogIndex(index), round_}, replicator(2));
    }
    void applied(std::uint64_t index) {
        give(Applied{.index = LogIndex(index)}, {NodeId(1), ActorName::state_machine});
    }
    // The indexes that the state machine was given since the last call, which have one batch each.
    std::vector<std::uint64_t> given() {
        std::vector<std::uint64_t> indexes;
        for (const Apply& apply : context_.take<Apply>())
            for (const Batch& one : apply.batches) indexes.push_back(one.header.first.value);
        return indexes;
    }
    template <class M>
    M only() {
        const auto all = context_.take<M>();
        EXPECT_EQ(all.size(), 1u) << M::kName;
        return all.empty() ? M{} : all.front();
    }
    using Indexes = std::vector<std::uint64_t>;

    FakeContext context_{replicator(1)};
    RaftOptions options_ = stage_options(3);
    std::optional<Replicator> replicator_;
    Round round_;
};

TEST_F(ReplicatorBounds, TheStateMachineIsGivenMoreOnlyAsItApplies) {
    options_.append_bytes_max = kBatchBytes;  // of one Apply
    options_.apply_bytes_max = 3 * kBatchBytes;
    begin();
    follow(10);
    commit(10);
    EXPECT_EQ(given(), (Indexes{1, 2, 3}));
    applied(2);
    EXPECT_EQ(given(), (Indexes{4, 5}));
    applied(5);
    EXPECT_EQ(given(), (Indexes{6, 7, 8}));
}

TEST_F(ReplicatorBounds, MemoryHoldsNoMoreOfWhatIsCommittedThanItMay) {
    options_.tail_bytes_max = 3 * kBatchBytes;
    begin();
    follow(10);
    const LogTail& tail = replicator_->log().tail();
    EXPECT_EQ(tail.first_held(), LogIndex(1)) << "nothing is committed";
    commit(4);
    EXPECT_EQ(tail.first_held(), LogIndex(5));
    commit(10);
    EXPECT_EQ(tail.first_held(), LogIndex(8));
    EXPECT_EQ(tail.held_bytes(), 3 * kBatchBytes);
}

TEST_F(ReplicatorBounds, ASlowStateMachineIsGivenFromTheDiskWhatLeftMemory) {
    options_.tail_bytes_max = 3 * kBatchBytes;
    options_.append_bytes_max = options_.apply_bytes_max = kBatchBytes;  // one at a time
    begin();
    follow(10);
    commit(10);
    EXPECT_EQ(given(), Indexes{1});
    EXPECT_EQ(replicator_->log().tail().held_bytes(), 3 * kBatchBytes);
    applied(1);
    const auto read = only<ReadLog>();
    EXPECT_EQ(read.from, LogIndex(2));
    give(LogRead{read.request, LogIndex(2), LogIndex(10), {batch_at(2, 1)}}, storage(1));
    EXPECT_EQ(given(), Indexes{2});
}

// Messages of a leader whose term this node has not saved yet. The leader finds out which of them
// were lost.
TEST_F(ReplicatorBounds, Of33MessagesThatComeTooEarlyTheOldestIsForgotten) {
    for (const std::uint64_t count : {32, 33}) {
        begin();
        enter(1);
        for (std::uint64_t i = 1; i <= count; ++i)
            give(AppendEntries{Term(4), i == 1 ? EntryId() : entry(i - 1, 4), {}, {batch_at(i, 4)}},
                 replicator(3));
        EXPECT_EQ(replicator_->log().last(), EntryId());
        context_.sent.clear();
        enter(4);
        const bool all = count == 32;
        EXPECT_EQ(replicator_->log().last(), all ? entry(32, 4) : EntryId());
        const auto replies = context_.take<AppendEntriesReply>();
        EXPECT_EQ(replies.size(), all ? 0u : 32u) << "refused: what comes before them is missing";
    }
}

TEST_F(ReplicatorBounds, APeerThatIsSentEntriesFromTheDiskHasACreditOfItsOwn) {
    options_.catch_up_bytes_max = 2 * kBatchBytes;
    begin({.hard_state = {Term(3), {}}, .last = entry(10, 3), .term_starts = {entry(1, 3)}});
    enter(4);
    give(Lead{Term(4)}, election(1));
    give(AppendEntriesReply{Term(4), Conflict{LogIndex(10), EntryId()}}, replicator(2));
    EXPECT_TRUE(context_.take<ReadLog>().empty()) << "first it looks for where the logs meet";
    give(AppendEntriesReply{Term(4), Matched{LogIndex(0)}}, replicator(2));
    const auto read = only<ReadLog>();
    EXPECT_EQ(read.from, LogIndex(1));
    EXPECT_EQ(read.bytes_max, options_.catch_up_bytes_max);
    give(LogRead{read.request, LogIndex(1), LogIndex(10), {batch_at(1, 3), batch_at(2, 3)}},
         storage(1));
    EXPECT_TRUE(context_.take<ReadLog>().empty()) << "the peer has not acknowledged them";
    give(AppendEntriesReply{Term(4), Matched{LogIndex(2)}}, replicator(2));
    EXPECT_EQ(only<ReadLog>().from, LogIndex(3));
}

TEST_F(ReplicatorBounds, OldConfigurationsAreForgottenWithTheLog) {
    RecoveredLog log{.hard_state = {Term(1), {}},
                     .last = entry(3, 1),
                     .term_starts = {entry(1, 1)},
                     .committed = entry(2, 1)};
    const std::string body =
        encode_configuration(configuration_of({{NodeId(1), true, "tcp://h:1"}}));
    for (const std::uint64_t index : {1, 2, 3})
        log.configurations.push_back({LogIndex(index), SharedBytes::copy(body)});
    begin(log);
    give(Compacted{}, storage(1));
    EXPECT_EQ(replicator_->log().configurations().from(LogIndex()).size(), 2u);
    EXPECT_EQ(replicator_->log().committed_configuration().index, LogIndex(2));
}

// While one fence is under way, of each peer's questions of one kind the newest replaces the
// others, which need no answer.
TEST(ElectionBounds, OneFenceIsUnderWayAndOneQuestionOfEachKindAndPeerWaits) {
    FakeContext context{election(1)};
    const RaftOptions options = stage_options(3);
    Election actor(context, options, HardState{Term(7), {}});
    const auto give = [&](const AnyMessage& message, Address sender) {
        ASSERT_TRUE(actor.receive(from(sender), message));
    };
    for (std::uint64_t term = 8; term <= 1'000; ++term)
        for (const std::uint32_t peer : {2, 3}) {
            give(PreVote{Term(term), entry(1, 7)}, election(peer));
            give(RequestVote{Term(term), entry(1, 7)}, election(peer));
        }
    LogStatus status;
    status.configuration = configuration_of(options.members);
    auto fences = context.take<Fence>();
    while (!fences.empty()) {
        EXPECT_EQ(fences.size(), 1u);
        give(Fenced{fences.front().term, status}, replicator(1));
        for (const SaveHardState& save : context.take<SaveHardState>())
            give(HardStateSaved{save.request}, storage(1));
        fences = context.take<Fence>();
    }
    EXPECT_EQ(context.take<PreVoteReply>().size(), 3u) << "the first, and the last of each peer";
    const auto votes = context.take<RequestVoteReply>();
    ASSERT_EQ(votes.size(), 2u);
    EXPECT_EQ(votes[0].term, Term(1'000));
    EXPECT_NE(votes[0].granted, votes[1].granted);
}

TEST_F(ReplicatorBounds, TheTailKeepsNoReceiveBufferAlive) {
    begin();
    enter(1);
    const auto buffer = std::make_shared<std::string>(8 << 10, 'x');
    Batch one = batch_at(1, 1);
    one.body = SharedBytes(buffer, std::string_view(*buffer).substr(0, one.body.size()));
    give(AppendEntries{.term = Term(1), .batches = {std::move(one)}}, replicator(2));
    EXPECT_EQ(context_.take<Append>().size(), 1U);
    EXPECT_EQ(buffer.use_count(), 1);
}

TEST(SlowFollowers, TheLogWaitsSomeFlushesForOneThatIsHeard) {
    const Moment heard(std::chrono::seconds(1));
    std::map<NodeId, PeerProgress> peers{{NodeId(2), PeerProgress(LogIndex(2), heard)}};
    EXPECT_EQ(SlowFollowers().compact_to(LogIndex(9), peers, heard), LogIndex(9));
    peers.begin()->second.matched(LogIndex(1));
    EXPECT_EQ(SlowFollowers().compact_to(LogIndex(9), peers, heard + Duration(1)), LogIndex(9));
    SlowFollowers slow;
    for (std::uint64_t flush = 1; flush <= SlowFollowers::kFlushesMax; ++flush)
        EXPECT_EQ(slow.compact_to(LogIndex(1 + flush), peers, heard), LogIndex(1));
    EXPECT_EQ(slow.compact_to(LogIndex(9), peers, heard), LogIndex(9));
}

}  // namespace raft_bounds_test
}  // namespace raftbus::testing
