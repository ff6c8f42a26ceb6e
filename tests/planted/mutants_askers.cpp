// SPDX-License-Identifier: MPL-2.0
// mutants_askers: mutants that count the follower that asks for a read when they must not. Each
// omits one condition, and has a script in which node 1 then answers with an old commit index.
#include "actors/replicator/replicator.hpp"
#include "tests/planted/bug.hpp"

namespace raftbus::planted {
namespace {

using namespace std::chrono_literals;

// The node's gateway believes that node 1 leads.
void read_at(Script& script, std::uint32_t node) {
    script.cluster().send({NodeId(node), ActorName::gateway}, replicator(node),
                          ReadIndex{.read = ReadNumber(1), .recipient = NodeId(1)});
    script.settle();
}

void lead_first_term(Script& script) {
    script.cluster().run(5s);  // Nodes with new directories first wait for their peers.
    script.time_out(1);
    script.settle();
    script.beat(1);
    script.settle();
    CHECK(script.cluster().leader() == NodeId(1), "the script needs a leader");
}

// The node campaigns for term 2, and the nodes in `unaware` no longer hear from it.
void campaign_unnoticed(Script& script, std::uint32_t node,
                        std::initializer_list<std::uint32_t> unaware) {
    for (const std::uint32_t other : unaware) script.hold(election(node), election(other));
    script.hold_entries(node, unaware);
    script.time_out(node);
    script.settle();
}

void asks_from_the_next_term(Script& script) {
    lead_first_term(script);
    campaign_unnoticed(script, 2, {1});
    read_at(script, 3);
}

// Node 3 has voted, but its replicator has not yet received TermSaved.
void asks_just_after_its_vote(Script& script) {
    lead_first_term(script);
    script.hold(election(3), replicator(3));
    campaign_unnoticed(script, 2, {1});
    for (int fence = 0; fence < 2; ++fence) {  // for the pre-vote, and for the vote
        script.deliver(election(3), replicator(3));
        script.settle();
    }
    CHECK(script.cluster().leader() == NodeId(2), "the script needs the vote");
    read_at(script, 3);
}

// The question comes from a second directory of node 3, which does not know the first one's vote.
void asks_from_another_directory(Script& script) {
    lead_first_term(script);
    campaign_unnoticed(script, 2, {1});
    sim::Cluster& cluster = script.cluster();
    cluster.send(replicator(3), replicator(1),
                 ReadIndex{.read = ReadNumber(1),
                           .recipient = NodeId(1),
                           .asker_term = Term(1),
                           .disk = cluster.node(3).directory_id() + 2});
    script.settle();
}

void asks_before_the_no_op(Script& script) {
    script.hold_entries(1, {2, 3});
    script.time_out(1);
    script.settle();
    read_at(script, 2);
}

void asks_in_a_minority(Script& script) {
    lead_first_term(script);
    campaign_unnoticed(script, 3, {1, 2});
    read_at(script, 2);
}

// Node 4 asks, and then votes for node 3. Its question arrives after a much later read.
void question_arrives_late(Script& script) {
    lead_first_term(script);
    script.hold_entries(4, {1});
    read_at(script, 4);
    campaign_unnoticed(script, 3, {1, 2});
    read_at(script, 1);
    script.deliver(replicator(4), replicator(1));
}

Bug by_script(std::string_view name, std::string_view what, std::string_view planted,
              std::size_t nodes, void (*script)(Script&), sim::RunOptions options = {}) {
    options.nodes = nodes;
    return {name, what, planted, 1, options, {}, script};
}

}  // namespace

std::vector<Bug> mutants_of_askers() {
    constexpr std::string_view kLeaderByScript = "leader.cpp, by script";
    return {
        by_script("asker_term_ignored", "a follower of a later term confirms its own read",
                  kLeaderByScript, 3, asks_from_the_next_term),
        by_script("asker_names_saved_term", "a question carries a term that a vote has ended",
                  "replicator.cpp, by script", 3, asks_just_after_its_vote),
        by_script("asker_directory_ignored", "a replaced directory confirms its own read",
                  "leader.hpp, by script", 3, asks_from_another_directory,
                  only({sim::Fault::lost_disk})),
        by_script("asker_skips_no_op", "a new leader answers a follower before its first commit",
                  kLeaderByScript, 3, asks_before_the_no_op),
        by_script("asker_is_enough", "the leader and the asker count as a quorum of five",
                  kLeaderByScript, 5, asks_in_a_minority),
        by_script("asker_confirms_others", "an old question confirms a read that began after it",
                  "heartbeat_rounds.cpp, by script", 5, question_arrives_late),
    };
}

}  // namespace raftbus::planted
