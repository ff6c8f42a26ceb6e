// SPDX-License-Identifier: MPL-2.0
// one_piece_node: Raft as its paper has it (Figure 2): one node with one term, one vote and one
// log, which change together. It does not act: it is told what a real node did, and says whether it
// may do the same. So it checks the claim on which the split into actors rests: that the fence
// makes them one Raft node.
//
// Owns: that state, and what it has heard from its peers and its disk. Messages may be lost and
// come late, so it may act on anything that it has heard in a term, and need not act at all: it
// judges safety, not progress. Must not know: actors, the fence and its messages, time, and so
// leases.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <stdexcept>

#include "messages/catalog.hpp"
#include "storage/log/log.hpp"

namespace raftbus::recording {

class NotRaft : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

// A log, by the terms of its entries: that is all that tells logs apart (Raft §5.3).
struct LogTerms {
    EntryId before_first;
    std::vector<EntryId> starts;  // of each run of equal terms, ascending
    EntryId last;

    // nullopt if the log does not reach there.
    std::optional<Term> at(LogIndex index) const;
    // The last entry of `term` that is not after `index`; 0 if it knows none.
    LogIndex last_of(Term term, LogIndex index) const;
};

// What the real node has after a turn. Term and vote are not here: it says them to its disk.
struct Observed {
    LogTerms log;
    LogIndex commit;
    bool leads = false;
    const Configuration* configuration = nullptr;  // in force; valid during the call
};

// Where the check begins. It is believed, and the whole log is taken to be durable.
struct Outset {
    NodeId self;
    HardState hard_state;
    Observed observed;
    LogIndex matched;                         // at a follower: with the leader's log
    std::map<NodeId, LogIndex> acknowledged;  // at a leader: by each peer
};

// Its functions throw NotRaft, which names the rule.
class OnePieceNode {
public:
    explicit OnePieceNode(const Outset& outset);

    // For each turn, in this order.
    void hears(Address from, const AnyMessage& message);
    void becomes(const Observed& now);
    void says(Address to, const AnyMessage& message);

private:
    struct Heard {                             // in one term
        std::map<Term, LogIndex> leaders_log;  // has an entry of that term there
        LogIndex leaders_commit;
        std::multimap<NodeId, EntryId> candidates;  // and the ends of their logs
        std::set<NodeId> votes;
        std::map<NodeId, LogIndex> acknowledged;
        std::map<NodeId, Round> answered;
    };
    struct Write {  // that the disk has not answered
        StorageNumber request;
        LogIndex first, last;
    };
    struct Read {
        LogIndex commit;  // when it came
        Round round;      // the last one that was sent before it came
        ReadMode mode = ReadMode::confirm;
        NodeId asker;  // It forwarded the read in this leader's term; 0: no node did.
        std::uint64_t asker_disk = 0;
    };

    void leader_has(Term term, EntryId entry);
    void written(StorageNumber request, bool durably);
    void asked_to_read(NodeId by, const ReadIndex& read);

    void lead();
    void change_log(const LogTerms& next);
    void install(const LogTerms& next);
    void commit(const Observed& now);

    void save(const SaveHardState& wanted);
    void ask_for_vote(const RequestVote& request);
    void send_entries(const AppendEntries& append);
    void acknowledge(Term term, LogIndex index);
    void answer_read(Address to, const ReadIndexReply& reply);

    void demand_term(Term term, std::string_view deed) const;
    void demand_leader(Term term, std::string_view deed) const;
    LogIndex matched(const LogTerms& log) const;
    template <class Counts>
    bool majority(const std::vector<std::vector<NodeId>>& voter_sets, Counts counts) const;
    Heard& heard() { return heard_[hard_state_.term]; }

    const NodeId self_;
    HardState hard_state_;
    HardState saved_;  // on the disk
    LogTerms log_;
    LogIndex durable_, commit_;
    Term led_;  // 0: it does not lead
    Configuration configuration_;
    std::vector<std::vector<NodeId>> voter_sets_;
    // The log's ends with which it may have entered its term. A snapshot, and the entries of the
    // term's own leader, may change the log while a vote is being decided; they count as later.
    std::vector<EntryId> ends_;
    std::vector<EntryId> before_snapshots_;  // its ends, since it last took entries

    std::map<Term, Heard> heard_;
    std::set<std::pair<LogIndex, Term>> snapshots_;  // their last entries
    std::deque<Write> writes_;
    Round round_;  // the last that it has sent
    std::map<std::pair<NodeId, ReadNumber>, Read> reads_;
    std::optional<ReadIndexReply> to_pass_on_;  // Another node has given this answer.
};

}  // namespace raftbus::recording
