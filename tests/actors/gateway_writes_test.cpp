// SPDX-License-Identifier: MPL-2.0
// Writes between client and leader. The test plays all other actors.
#include <gtest/gtest.h>

#include "base/crc32c.hpp"
#include "storage/commands/command.hpp"
#include "tests/testing/gateway_scene.hpp"

namespace raftbus {
namespace gateway_writes_test {

using namespace testing;

std::vector<std::string> keys_in(const Propose& propose) {
    std::vector<std::string> keys;
    for (CommandReader commands(propose.body.view()); !commands.done();)
        keys.emplace_back(commands.next()->key);
    return keys;
}

TEST(GatewayWrites, WaitingWritesAreProposedInOneBatchAndAnsweredWithTheirOutcomes) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask_all({set(1, "a"), {{"op", "DELETE"}, {"id", 2}, {"key", "b"}}, {{"op", "NOOP"}}});

    ASSERT_EQ(node.context.sent.size(), 1u);
    EXPECT_EQ(node.context.sent[0].to, (Address{NodeId(2), ActorName::replicator}));
    const auto propose = node.sent<Propose>();
    EXPECT_EQ(propose.term, Term(7));
    EXPECT_EQ(propose.count, 3u);
    EXPECT_EQ(propose.body_crc, crc32c(propose.body.view()));
    EXPECT_EQ(keys_in(propose), (std::vector<std::string>{"a", "b", ""}));

    node.applied(12, 7, {{propose.proposal, {Written{10, false}, Written{11, true}, Written{12}}}});
    const auto replies = node.take_replies();
    ASSERT_EQ(replies.size(), 3u);
    EXPECT_EQ(replies[0].second, (Json{{"ok", true}, {"id", 1}, {"revision", 10}}));
    EXPECT_EQ(replies[1].second,
              (Json{{"ok", true}, {"id", 2}, {"revision", 11}, {"found", true}}));
    EXPECT_EQ(replies[2].second, (Json{{"ok", true}, {"revision", 12}}));
    EXPECT_EQ(node.gateway.in_flight().size(), 0u);
}

TEST(GatewayWrites, AFailedConditionNamesTheKeysRevision) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask(set(1, "a"));
    node.applied(9, 7, {{node.sent<Propose>().proposal, {ConditionFailed{true, 4}}}});
    const Json reply = node.reply();
    expect_failure(reply, "CONDITION_FAILED", "no");
    EXPECT_EQ(reply.at("revision"), 4);
    EXPECT_EQ(reply.at("found"), true);
}

// A snapshot replaced the entries, and nothing tells whether the write is among them. If it were
// proposed again in the next term, it might be executed twice.
TEST(GatewayWrites, AWriteThatASnapshotMayCoverIsUnknownAndNeverProposedAgain) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask(set(1, "a"));
    ASSERT_EQ(node.context.take<Propose>().size(), 1u);
    OutcomesReady ready;
    ready.index = LogIndex(90);
    ready.term = Term(8);
    ready.skipped = true;
    node.deliver(ready, {NodeId(1), ActorName::state_machine});
    expect_failure(node.reply(), "TIMEOUT", "unknown");
    node.leader(8, 3);
    EXPECT_EQ(node.count<Propose>(), 0u);
}

TEST(GatewayWrites, LargeOnesAreSpreadOverBatches) {
    GatewayScene node({.batch_bytes_max = 1000});
    node.leader(7, 2);
    const std::string large(600, 'x');
    node.ask_all({set(1, "a", large), set(2, "b", large), set(3, "c", std::string(5000, 'y'))});
    const auto batches = node.context.take<Propose>();
    ASSERT_EQ(batches.size(), 3u);
    EXPECT_EQ(keys_in(batches[2]), std::vector<std::string>{"c"});
}

TEST(GatewayWrites, TheyWaitUntilThereIsALeader) {
    GatewayScene node;
    node.ask(set(1, "a"));
    EXPECT_EQ(node.count<Propose>(), 0u);
    node.leader(7, 0);
    EXPECT_EQ(node.count<Propose>(), 0u);
    node.leader(7, 3);
    EXPECT_EQ(node.count<Propose>(), 1u);
}

TEST(GatewayWrites, WithoutALeaderTheyAreCertainlyNotExecuted) {
    GatewayScene node;
    node.ask(Json{{"op", "SET"}, {"key", "a"}, {"value", "v"}, {"timeout_ms", 200}});
    node.pass(200ms);
    expect_failure(node.reply(), "NO_LEADER", "no");
    node.leader(7, 2);
    EXPECT_EQ(node.count<Propose>(), 0u) << "a write that was answered is not proposed";
}

TEST(GatewayWrites, AtTheDeadlineAProposalMayStillBeExecuted) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask(set(1, "a"));
    const auto propose = node.sent<Propose>();
    node.pass(5s);
    expect_failure(node.reply(), "TIMEOUT", "unknown");
    node.applied(10, 7, {written(propose.proposal, 10)});
    EXPECT_TRUE(node.take_replies().empty()) << "it was answered already";
}

TEST(GatewayWrites, AfterARefusalTheyAreProposedAgainWithANewNumber) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask(set(1, "a"));
    const auto first = node.sent<Propose>();
    node.refuse(first.proposal, Refusal::transferring);
    EXPECT_EQ(node.count<Propose>(), 0u) << "not at once";
    node.pass(20ms);
    const auto second = node.sent<Propose>();
    EXPECT_NE(second.proposal, first.proposal);
    EXPECT_EQ(second.body, first.body);
    node.applied(10, 7, {written(second.proposal, 10)});
    EXPECT_EQ(node.reply().at("revision"), 10);
}

TEST(GatewayWrites, ANewLeaderEndsTheWaitAfterARefusal) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask(set(1, "a"));
    node.refuse(node.sent<Propose>().proposal, Refusal::not_leader);
    node.leader(8, 3);
    EXPECT_EQ(node.sent<Propose>().term, Term(8));
}

TEST(GatewayWrites, AlwaysRefusedTheyAreCertainlyNotExecuted) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask(Json{{"op", "NO-OP"}, {"timeout_ms", 100}});
    for (int i = 0; i < 200; ++i) {
        for (const Propose& propose : node.context.take<Propose>())
            node.refuse(propose.proposal, Refusal::not_leader);
        node.pass(1ms);
    }
    expect_failure(node.reply(), "NO_LEADER", "no");
}

TEST(GatewayWrites, BusyAndNoSpaceReachTheClient) {
    for (const auto& [why, error] :
         {std::pair{Refusal::busy, "BUSY"}, std::pair{Refusal::no_space, "NO_SPACE"}}) {
        GatewayScene node;
        node.leader(7, 2);
        node.ask_all({set(1, "a"), set(2, "b")});
        node.refuse(node.sent<Propose>().proposal, why);
        const auto replies = node.take_replies();
        ASSERT_EQ(replies.size(), 2u);
        for (const auto& reply : replies) expect_failure(reply.second, error, "no");
    }
}

TEST(GatewayWrites, DeletionsThatWereRefusedForTheirCompanyAreProposedAlone) {
    GatewayScene node;
    node.leader(7, 2);
    const auto erase = [](int id, const char* key) {
        return Json{{"op", "DELETE"}, {"id", id}, {"key", key}};
    };
    node.ask_all({erase(1, "a"), set(2, "b"), erase(3, "c")});
    node.refuse(node.sent<Propose>().proposal, Refusal::no_space);
    EXPECT_EQ(node.reply().at("id"), 2);
    const auto alone = node.sent<Propose>();
    EXPECT_EQ(keys_in(alone), (std::vector<std::string>{"a", "c"}));

    node.refuse(alone.proposal, Refusal::no_space);
    EXPECT_EQ(node.take_replies().size(), 2u) << "there is no room for them either";
    EXPECT_EQ(node.count<Propose>(), 0u);
}

// A proposal names its term, and terms in a log never decrease: once an entry of a later term is
// applied, a proposal without an outcome is not in the log.
TEST(GatewayWrites, ALaterTermInTheLogShowsThatAProposalWasLost) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask_all({set(1, "a"), set(2, "b")});
    const auto lost = node.sent<Propose>();
    node.leader(8, 3);
    EXPECT_EQ(node.count<Propose>(), 0u) << "it may be in the log";
    node.applied(10, 7);
    EXPECT_EQ(node.count<Propose>(), 0u) << "it may come later in the term";
    node.applied(11, 8);
    const auto again = node.sent<Propose>();
    EXPECT_EQ(again.term, Term(8));
    EXPECT_NE(again.proposal, lost.proposal);
    EXPECT_EQ(again.body, lost.body);
}

TEST(GatewayWrites, AProposalThatIsInTheLogOfTheOldTermIsNotProposedAgain) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask(set(1, "a"));
    const auto propose = node.sent<Propose>();
    node.leader(8, 3);
    node.applied(11, 8, {written(propose.proposal, 10)});
    EXPECT_EQ(node.count<Propose>(), 0u);
    EXPECT_EQ(node.reply().at("revision"), 10);
}

TEST(GatewayWrites, ALaterTermIsAppliedBeforeItsLeaderIsKnown) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask(set(1, "a"));
    node.sent<Propose>();
    node.applied(11, 8);
    EXPECT_EQ(node.count<Propose>(), 0u) << "the leader of term 7 can no longer append it";
    node.leader(8, 3);
    EXPECT_EQ(node.sent<Propose>().term, Term(8));
}

TEST(GatewayWrites, AfterALostConnectionTheSameProposalIsSentAgain) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask(set(1, "a"));
    const auto first = node.sent<Propose>();
    node.deliver(PeerLost{NodeId(2)});
    EXPECT_EQ(node.count<Propose>(), 0u);
    node.deliver(PeerUp{NodeId(3)});
    EXPECT_EQ(node.count<Propose>(), 0u) << "another node's connection";
    node.deliver(PeerUp{NodeId(2)});
    EXPECT_EQ(node.sent<Propose>(), first) << "the number tells the leader whether it has it";
    node.applied(10, 7, {written(first.proposal, 10)});
    EXPECT_EQ(node.reply().at("revision"), 10);
}

TEST(GatewayWrites, ARefusalIsBelievedHoweverOftenTheProposalWasSent) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask(set(1, "a"));
    const auto first = node.sent<Propose>();
    node.deliver(PeerUp{NodeId(2)});
    node.sent<Propose>();
    node.refuse(first.proposal, Refusal::not_leader);
    node.pass(20ms);
    const auto again = node.sent<Propose>();
    EXPECT_NE(again.proposal, first.proposal) << "all copies got the same answer";
    node.refuse(first.proposal, Refusal::not_leader);
    node.applied(11, 7, {written(again.proposal, 10)});
    EXPECT_EQ(node.reply().at("revision"), 10);
}

TEST(GatewayWrites, WhatWasSentIsRepeatedWhenTheSameLeaderIsHeardAgain) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask(set(1, "a"));
    const auto first = node.sent<Propose>();
    node.leader(7, 0);
    node.deliver(PeerUp{NodeId(2)});
    EXPECT_EQ(node.count<Propose>(), 0u) << "no leader is known";
    node.leader(7, 2);
    EXPECT_EQ(node.sent<Propose>(), first) << "it may have been lost with the connection";
}

// That node would refuse it, and the write would be proposed and executed a second time.
TEST(GatewayWrites, WhatWasSentIsNotRepeatedToASecondNodeThatClaimsTheTerm) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask(set(1, "a"));
    const auto first = node.sent<Propose>();
    node.leader(7, 3);
    node.deliver(PeerUp{NodeId(3)});
    EXPECT_EQ(node.count<Propose>(), 0u);
    node.leader(7, 2);
    EXPECT_EQ(node.sent<Propose>(), first);
}

TEST(GatewayWrites, NothingIsSentWhileNobodyLeads) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask(set(1, "a"));
    const auto first = node.sent<Propose>();
    node.deliver(PeerUp{NodeId(2)});
    node.sent<Propose>();
    node.leader(7, 0);
    node.refuse(first.proposal, Refusal::not_leader);
    node.pass(100ms);
    EXPECT_EQ(node.count<Propose>(), 0u);
}

TEST(GatewayWrites, OutstandingProposalsHaveALimit) {
    GatewayOptions options;
    options.batch_bytes_max = 1;  // one write in each batch
    GatewayScene node(options);
    node.leader(7, 2);
    std::vector<Json> requests;
    for (int i = 0; i < 600; ++i) requests.push_back(set(i, "a"));
    node.ask_all(requests);
    EXPECT_EQ(node.count<Propose>(), kProposalsOutstandingMax);
}

TEST(GatewayWrites, AWriteThatTimedOutIsLeftOutOfTheNextProposal) {
    GatewayScene node;
    node.leader(7, 2);
    Json hasty = set(2, "b");
    hasty["timeout_ms"] = 50;
    node.ask_all({set(1, "a"), hasty, set(3, "c")});
    node.sent<Propose>();
    node.pass(100ms);
    expect_failure(node.reply(), "TIMEOUT", "unknown");
    node.leader(8, 2);
    node.applied(11, 8);
    const auto again = node.sent<Propose>();
    EXPECT_EQ(again.count, 2u);
    EXPECT_EQ(again.body_crc, crc32c(again.body.view()));
    EXPECT_EQ(keys_in(again), (std::vector<std::string>{"a", "c"}));
    node.applied(13, 8, {written(again.proposal, 12, 2)});
    const auto replies = node.take_replies();
    ASSERT_EQ(replies.size(), 2u);
    EXPECT_EQ(replies[0].second.at("id"), 1);
    EXPECT_EQ(replies[1].second.at("revision"), 13);
}

TEST(GatewayWrites, OutcomesOfProposalsFromBeforeARestartAreIgnored) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask(set(1, "a"));
    const auto propose = node.sent<Propose>();
    node.applied(10, 7, {written(ProposalNumber(propose.proposal.value + 1000), 9, 5)});
    EXPECT_TRUE(node.take_replies().empty());
}

// ---- long replies

Json txn(int id) {
    return {{"op", "TXN"}, {"id", id}, {"then", {{{"op", "GET"}, {"key", "k"}}}}};
}
CommandOutcome answer_of(std::size_t bytes) {
    client::TxnReplyWriter writer(true, 9, 1);
    writer.got(std::string(bytes, 'v'), 5);
    return writer.finish();
}

TEST(GatewayWrites, LongRepliesAreSentInSeveralTurns) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask_all({txn(1), txn(2), txn(3)});
    const ProposalNumber proposal = node.sent<Propose>().proposal;
    node.applied(12, 7, {{proposal, {answer_of(3 << 20), answer_of(3 << 20), answer_of(3 << 20)}}});
    auto replies = node.take_replies();
    ASSERT_EQ(replies.size(), 1u);
    EXPECT_EQ(replies[0].second.at("id"), 1);
    node.pass(Duration(1));
    replies = node.take_replies();
    ASSERT_EQ(replies.size(), 2u);
    EXPECT_EQ(replies[1].second.at("id"), 3);
    EXPECT_EQ(replies[1].second.at("results")[0].at("value").get_binary().size(), 3u << 20);
    EXPECT_EQ(node.gateway.in_flight().size(), 0u);
}

TEST(GatewayWrites, ManyShortRepliesAreSentInSeveralTurns) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask_all(std::vector<Json>(1'000, set(1, "a")));  // These writes widen the pacer's window.
    node.applied(1'001, 7, {written(node.sent<Propose>().proposal, 2, 1'000)});
    node.take_replies();
    node.ask_all(std::vector<Json>(5'000, set(1, "a")));
    const ProposalNumber proposal = node.sent<Propose>().proposal;
    node.applied(6'001, 7, {written(proposal, 1'002, 5'000)});
    EXPECT_EQ(node.take_replies().size(), 4'096u);
    node.pass(Duration(1));
    EXPECT_EQ(node.take_replies().size(), 904u);
}

// It was carried out, although its client was not told in time.
TEST(GatewayWrites, AWriteWhoseReplyIsLateIsNotACertainFailure) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask_all({txn(1), txn(2)});
    const ProposalNumber proposal = node.sent<Propose>().proposal;
    node.applied(12, 7, {{proposal, {answer_of(3 << 20), answer_of(3 << 20)}}});
    EXPECT_EQ(node.take_replies().size(), 1u);
    node.deliver(StateJudged{Divergence{}}, GatewayScene::neighbour(ActorName::state_machine));
    expect_failure(node.reply(), "TIMEOUT", "unknown");
    node.pass(Duration(1));
    EXPECT_TRUE(node.take_replies().empty());
}

TEST(GatewayWrites, ADroppedReplyIsReported) {
    GatewayScene node;
    node.leader(7, 2);
    node.ask(txn(1));
    node.applied(12, 7, {{node.sent<Propose>().proposal, {Transacted{}}}});
    const Json reply = node.reply();
    expect_failure(reply, "BUSY", "unknown");
    EXPECT_NE(reply.value("message", "").find("was executed"), std::string::npos);
}

// All are taken while nothing is unread. Then the client reads nothing.
TEST(GatewayWrites, LongRepliesBeyondTwiceWhatAClientMayLeaveUnreadAreDropped) {
    GatewayOptions options;
    options.unread_bytes_per_client_max = 10'000;
    GatewayScene node(options);
    node.leader(7, 2);
    node.ask_all({txn(1), txn(2), txn(3), set(4, "a")});
    node.applied(12, 7,
                 {{node.sent<Propose>().proposal,
                   {answer_of(15'000), answer_of(15'000), answer_of(15'000), Written{12}}}});
    const auto replies = node.take_replies();
    ASSERT_EQ(replies.size(), 4u);
    for (const std::size_t i : {0, 1, 3}) EXPECT_EQ(replies[i].second.at("ok"), true) << i;
    expect_failure(replies[2].second, "BUSY", "unknown");
    EXPECT_NE(replies[2].second.value("message", "").find("not been read"), std::string::npos);
}

TEST(GatewayChecksums, ALargeValueIsSummedOnce) {
    const std::string value(kSummedOnceFrom, 'v');
    GatewayScene scene;
    scene.leader(1, 1);
    scene.ask_all({set(1, "a", value), set(2, "b"), set(3, "c", value)});
    const auto propose = scene.sent<Propose>();
    EXPECT_EQ(propose.body_crc, crc32c(propose.body.view()));
    EXPECT_EQ(CommandReader(propose.body.view()).next()->value_crc, crc32c(value));
}

TEST(GatewayPieces, AHugeBodyGoesFirstAndOtherProposalsPassIt) {
    GatewayScene scene({.pieces = {100, 1'000}});
    scene.leader(1, 2);
    scene.ask(set(1, "huge", std::string(100, 'v')));
    const auto piece = scene.sent<BodyPiece>();
    scene.ask(set(2, "small"));
    EXPECT_FALSE(scene.sent<Propose>().body.empty());
    scene.pass(BodyTransfer::kPatience);
    EXPECT_EQ(scene.sent<BodyPiece>(), piece) << "it was lost";
    scene.deliver(BodyPieceReply{Term(1), piece.name, piece.size, true});
    EXPECT_TRUE(scene.sent<Propose>().body.empty());
}

TEST(GatewayPieces, AreNotRepeatedWhileASlowLinkCarriesThem) {
    GatewayScene scene({.pieces = {100, 1'000}});
    scene.leader(1, 2);
    scene.ask(set(1, "huge", std::string(100, 'v')));
    scene.sent<BodyPiece>();
    for (int i = 0; i < 20; ++i) {
        scene.deliver(PeerBusy{NodeId(2)}, scene.neighbour(ActorName::bus));
        scene.pass(100ms);
    }
    scene.pass(2 * BodyTransfer::kPatience);  // The reports of the bus have a gap.
    EXPECT_EQ(scene.count<BodyPiece>(), 0U);
}

}  // namespace gateway_writes_test
}  // namespace raftbus
