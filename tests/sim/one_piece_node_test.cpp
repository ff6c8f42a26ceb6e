// SPDX-License-Identifier: MPL-2.0
// Each rule of the one-piece node, against a node that breaks it.
#include "node/recording/one_piece_node.hpp"

#include <gtest/gtest.h>

namespace raftbus::recording {
namespace one_piece_node_test {

constexpr EntryId entry(std::uint64_t index, std::uint64_t term) {
    return {LogIndex(index), Term(term)};
}
constexpr Address kTwo{NodeId(2), ActorName::replicator}, kDisk{NodeId(1), ActorName::storage};

// Node 1 of three, in term 1. Its log has the entries 1 to 3 of that term, and 2 is committed.
class OnePiece : public ::testing::Test {
protected:
    void enter(std::uint64_t term, std::uint32_t vote) {
        node_.says(kDisk, SaveHardState{StorageNumber(1), Term(term), NodeId(vote)});
        node_.hears(kDisk, HardStateSaved{});
    }
    static Batch batch(EntryId id) {
        return {{.first = id.index, .count = 1, .term = id.term}, {}};
    }
    // The log gets this entry, in place of all from its index on.
    void take(EntryId id) {
        std::erase_if(now_.log.starts, [&](EntryId start) { return start.index >= id.index; });
        if (now_.log.starts.back().term != id.term) now_.log.starts.push_back(id);
        now_.log.last = id;
        node_.becomes(now_);
        node_.says(kDisk, Append{StorageNumber(id.index.value), {}, {batch(id)}});
    }
    void sync() { node_.hears(kDisk, Appended{StorageNumber(now_.log.last.index.value)}); }
    void commit(std::uint64_t index) {
        now_.commit = LogIndex(index);
        node_.becomes(now_);
    }
    void acknowledge(std::uint64_t term, std::uint64_t index) {
        node_.says(kTwo, AppendEntriesReply{Term(term), Matched{LogIndex(index)}});
    }
    void lead_term_2() {
        enter(2, 1);
        node_.hears(kTwo, RequestVoteReply{Term(2), true});
        now_.leads = true;
        take(entry(4, 2));
        sync();
    }

    const Configuration three_ = configuration_of({{NodeId(1)}, {NodeId(2)}, {NodeId(3)}});
    Observed now_{{{}, {entry(1, 1)}, entry(3, 1)}, LogIndex(2), false, &three_};
    OnePieceNode node_{{NodeId(1), {Term(1), NodeId()}, now_, {}, {}}};
};

#define EXPECT_NOT_RAFT(deed, words)                                                       \
    try {                                                                                  \
        deed;                                                                              \
        ADD_FAILURE() << "it may: " #deed;                                                 \
    } catch (const NotRaft& rule) {                                                        \
        EXPECT_NE(std::string(rule.what()).find(words), std::string::npos) << rule.what(); \
    }

TEST_F(OnePiece, AcknowledgesOnlyWhatIsMatchedAndDurableAndOnlyInItsTerm) {
    EXPECT_NOT_RAFT(acknowledge(1, 3), "not matched");
    node_.hears(kTwo, AppendEntries{Term(1), entry(3, 1), {}, {batch(entry(4, 1))}});
    take(entry(4, 1));
    EXPECT_NOT_RAFT(acknowledge(1, 4), "not on its disk");
    sync();
    acknowledge(1, 4);
    enter(2, 0);
    EXPECT_NOT_RAFT(acknowledge(1, 4), "after it has entered term 2");
}

TEST_F(OnePiece, AWriteOfAnEntryThatWasReplacedSinceMakesNothingDurable) {
    node_.hears(kTwo, AppendEntries{Term(1), entry(3, 1), {}, {batch(entry(4, 1))}});
    take(entry(4, 1));
    enter(2, 0);
    node_.hears(kTwo, AppendEntries{Term(2), entry(3, 1), {}, {batch(entry(4, 2))}});
    take(entry(4, 2));
    sync();
    EXPECT_NOT_RAFT(acknowledge(2, 4), "not on its disk");
    sync();
    acknowledge(2, 4);
}

TEST_F(OnePiece, VotesOnceAndForALogThatIsNotBehind) {
    node_.hears(kTwo, RequestVote{Term(2), entry(2, 1)});
    EXPECT_NOT_RAFT(enter(2, 2), "as up to date");
    node_.hears(kTwo, RequestVote{Term(3), entry(3, 1)});
    EXPECT_NOT_RAFT(node_.says(kTwo, RequestVoteReply{Term(3), true}), "not on its disk");
    enter(3, 2);
    node_.says(kTwo, RequestVoteReply{Term(3), true});
    EXPECT_NOT_RAFT(enter(3, 1), "changes its vote");
    EXPECT_NOT_RAFT(enter(2, 0), "term falls");
}

TEST_F(OnePiece, AFollowerTakesAndCommitsOnlyWhatItsLeaderSays) {
    node_.hears(kTwo, Heartbeat{Term(1), LogIndex(3)});
    EXPECT_NOT_RAFT(commit(3), "has not said of this log");
    EXPECT_NOT_RAFT(node_.says(kDisk, Apply{{batch(entry(3, 1))}}), "not committed");
    EXPECT_NOT_RAFT(take(entry(4, 1)), "has not sent");
    enter(2, 0);
    node_.hears(kTwo, AppendEntries{Term(2), entry(1, 1), {}, {batch(entry(2, 2))}});
    EXPECT_NOT_RAFT(take(entry(2, 2)), "drops committed entries");
}

TEST_F(OnePiece, ALeaderCommitsEntriesOfItsTermThatAMajorityHas) {
    lead_term_2();
    EXPECT_NOT_RAFT(commit(4), "no majority");
    node_.hears(kTwo, AppendEntriesReply{Term(2), Matched{LogIndex(4)}});
    EXPECT_NOT_RAFT(commit(3), "older term's entry");
    commit(4);
    EXPECT_NOT_RAFT(node_.says(kTwo, AppendEntries{Term(2), entry(4, 1), {}, {}}),
                    "not in its log");
}

TEST_F(OnePiece, AReadNeedsARoundThatBeganAfterIt) {
    lead_term_2();
    node_.says(kTwo, Heartbeat{Term(2), {}, Round(1)});
    node_.hears(kTwo, HeartbeatReply{Term(2), Round(1), LogIndex(4), LogIndex(4)});
    commit(4);
    const auto answer = [&](std::uint64_t read, std::uint64_t index) {
        node_.says(kTwo, ReadIndexReply{ReadNumber(read), LogIndex(index), Term(2)});
    };
    for (const std::uint64_t read : {1, 2, 3}) node_.hears(kTwo, ReadIndex{ReadNumber(read)});
    EXPECT_NOT_RAFT(answer(1, 4), "without a majority's word");
    node_.hears(kTwo, HeartbeatReply{Term(2), Round(2), LogIndex(4), LogIndex(4)});
    EXPECT_NOT_RAFT(answer(2, 3), "less than was committed");
    answer(3, 4);
}

TEST_F(OnePiece, AnAskerConfirmsOnlyItsOwnReadAndOnlyInTheLeadersTerm) {
    lead_term_2();
    node_.hears(kTwo, AppendEntriesReply{Term(2), Matched{LogIndex(4)}});
    commit(4);
    const auto ask = [&](std::uint64_t read, std::uint64_t term) {
        node_.hears(kTwo, ReadIndex{.read = ReadNumber(read), .asker_term = Term(term)});
    };
    const auto answer = [&](std::uint64_t read) {
        node_.says(kTwo, ReadIndexReply{ReadNumber(read), LogIndex(4), Term(2)});
    };
    ask(1, 0);
    ask(2, 3);
    ask(3, 2);
    EXPECT_NOT_RAFT(answer(1), "without a majority's word");
    EXPECT_NOT_RAFT(answer(2), "without a majority's word");
    answer(3);
}

TEST_F(OnePiece, AFollowerAsksInItsTermAndPassesOnOnlyWhatItWasAnswered) {
    const ReadIndex question{.read = ReadNumber(1), .asker_term = Term(1)};
    const ReadIndexReply reply{ReadNumber(1), LogIndex(2), Term(1)};
    constexpr Address kGateway{NodeId(1), ActorName::gateway};
    node_.says(kTwo, question);
    EXPECT_NOT_RAFT(node_.says(kGateway, reply), "without leading it");
    node_.hears(kTwo, reply);
    node_.says(kGateway, reply);
    enter(2, 0);
    EXPECT_NOT_RAFT(node_.says(kTwo, question), "after it has entered term 2");
}

#undef EXPECT_NOT_RAFT

}  // namespace one_piece_node_test
}  // namespace raftbus::recording
