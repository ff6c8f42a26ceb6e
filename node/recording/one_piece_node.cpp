// SPDX-License-Identifier: MPL-2.0
#include "node/recording/one_piece_node.hpp"

#include <algorithm>

#include "messages/text.hpp"

namespace raftbus::recording {
namespace {

template <class Number>
std::string shown(Number number) {
    return std::to_string(number.value);
}

template <class T>
void raise_to(T& known, T news) {
    known = std::max(known, news);
}

[[noreturn]] void not_raft(const std::string& what) {
    throw NotRaft(what);
}

// The last index up to which two logs are the same; nullopt if they share no entry.
std::optional<LogIndex> common_end(const LogTerms& a, const LogTerms& b) {
    for (LogIndex index = std::min(a.last.index, b.last.index);;) {
        const auto here = a.at(index), there = b.at(index);
        if (!here || !there) return std::nullopt;
        if (here == there) return index;
        const LogTerms& later = here > there ? a : b;
        const auto run = std::ranges::find(later.starts, std::max(here, there), &EntryId::term);
        if (run == later.starts.end() || run->index > index) return std::nullopt;
        index = run->index.previous();
    }
}

}  // namespace

std::optional<Term> LogTerms::at(LogIndex index) const {
    if (index < before_first.index || index > last.index) return std::nullopt;
    const auto after = std::ranges::upper_bound(starts, index, {}, &EntryId::index);
    return after == starts.begin() ? before_first.term : std::prev(after)->term;
}

LogIndex LogTerms::last_of(Term term, LogIndex index) const {
    const auto next = std::ranges::upper_bound(starts, term, {}, &EntryId::term);
    index = std::min(index, next == starts.end() ? last.index : next->index.previous());
    return at(index) == term ? index : LogIndex();
}

OnePieceNode::OnePieceNode(const Outset& outset)
    : self_(outset.self),
      hard_state_(outset.hard_state),
      saved_(outset.hard_state),
      log_(outset.observed.log),
      durable_(log_.last.index),
      commit_(outset.observed.commit),
      led_(outset.observed.leads ? hard_state_.term : Term()),
      configuration_(*outset.observed.configuration),
      voter_sets_(configuration_.voter_sets()),
      ends_{log_.last} {
    heard().acknowledged = outset.acknowledged;
    leader_has(hard_state_.term, {outset.matched, log_.at(outset.matched).value_or(Term())});
}

// ---- what it hears changes nothing but what it may do

void OnePieceNode::hears(Address from, const AnyMessage& message) {
    if (const auto* append = message.get_if<AppendEntries>()) {
        leader_has(append->term, append->previous);
        for (const Batch& batch : append->batches) leader_has(append->term, batch.last());
        raise_to(heard_[append->term].leaders_commit, append->commit);
    } else if (const auto* heartbeat = message.get_if<Heartbeat>()) {
        raise_to(heard_[heartbeat->term].leaders_commit, heartbeat->commit);
    } else if (const auto* piece = message.get_if<InstallSnapshot>()) {
        snapshots_.emplace(piece->snapshot.last.index, piece->snapshot.last.term);
    } else if (const auto* installed = message.get_if<StateInstalled>()) {
        // What a snapshot covers is committed, and so in the log of the present leader.
        const EntryId last = installed->snapshot.last;
        if (snapshots_.contains({last.index, last.term})) leader_has(hard_state_.term, last);
    } else if (const auto* request = message.get_if<RequestVote>()) {
        heard_[request->term].candidates.emplace(from.node, request->last);
    } else if (const auto* vote = message.get_if<RequestVoteReply>()) {
        if (vote->granted) heard_[vote->term].votes.insert(from.node);
    } else if (const auto* reply = message.get_if<AppendEntriesReply>()) {
        if (const auto* matched = std::get_if<Matched>(&reply->outcome))
            raise_to(heard_[reply->term].acknowledged[from.node], matched->index);
    } else if (const auto* answer = message.get_if<HeartbeatReply>()) {
        raise_to(heard_[answer->term].acknowledged[from.node], answer->matched);
        raise_to(heard_[answer->term].answered[from.node], answer->round);
    } else if (const auto* read = message.get_if<ReadIndex>()) {
        asked_to_read(from.node, *read);
    } else if (const auto* confirmation = message.get_if<ReadIndexReply>()) {
        to_pass_on_ = *confirmation;
    } else if (message.is<HardStateSaved>()) {
        saved_ = hard_state_;
    } else if (const auto* appended = message.get_if<Appended>()) {
        written(appended->request, true);
    } else if (const auto* refused = message.get_if<AppendRefused>()) {
        written(refused->request, false);
    }
}

void OnePieceNode::leader_has(Term term, EntryId entry) {
    raise_to(heard_[term].leaders_log[entry.term], entry.index);
}

void OnePieceNode::written(StorageNumber request, bool durably) {
    const auto write = std::ranges::find(writes_, request, &Write::request);
    if (write == writes_.end()) return;
    if (durably && write->first <= durable_.next()) raise_to(durable_, write->last);
    writes_.erase(write);
}

void OnePieceNode::asked_to_read(NodeId by, const ReadIndex& read) {
    const bool forwards = by == self_ && read.recipient && read.recipient != self_;
    if (!led_ || forwards) return;
    const NodeId asker = read.asker_term == led_ ? by : NodeId();
    reads_.try_emplace({by, read.read}, Read{commit_, round_, read.mode, asker, read.disk});
}

// ---- how its state may change

void OnePieceNode::becomes(const Observed& now) {
    if (!now.leads) led_ = Term();
    if (now.leads && !led_) lead();
    if (now.log.last != log_.last) change_log(now.log);
    log_ = now.log;
    if (now.commit != commit_) commit(now);
    if (configuration_ == *now.configuration) return;
    configuration_ = *now.configuration;
    voter_sets_ = configuration_.voter_sets();
}

// Raft §5.2.
void OnePieceNode::lead() {
    const auto voted = [&](NodeId node) { return node == self_ || heard().votes.contains(node); };
    if (saved_ != hard_state_ || saved_.vote != self_ || !majority(voter_sets_, voted))
        not_raft("it leads without the votes of a majority in its term " + shown(hard_state_.term));
    led_ = hard_state_.term;
    round_ = Round();
    reads_.clear();
}

// Raft §5.3: a leader only appends. A follower takes what the leader of its term has, and drops
// only what conflicts with that.
void OnePieceNode::change_log(const LogTerms& next) {
    if (next.before_first == next.last && snapshots_.contains({next.last.index, next.last.term}))
        return install(next);
    const LogIndex kept = common_end(log_, next).value_or(LogIndex());
    const bool truncates = kept < log_.last.index;
    if (truncates && kept < commit_) not_raft("it drops committed entries after " + shown(kept));
    if (led_) {
        demand_leader(led_, "it appends");
        if (truncates || next.at(kept.next()) != led_)
            not_raft("as a leader it does more to its log than append entries of its term");
    } else {
        demand_term(hard_state_.term, "it takes entries");
        if (next.last.index == kept)
            not_raft("it drops entries after " + shown(kept) + " that conflict with nothing");
        if (matched(next) < next.last.index)
            not_raft("it takes entry " + raftbus::to_text(next.last) +
                     ", which the leader of its term " + shown(hard_state_.term) + " has not sent");
    }
    durable_ = std::min(durable_, kept);
    for (Write& write : writes_) write.last = std::min(write.last, kept);
    before_snapshots_.clear();
}

// Raft §7. The state that the snapshot holds is durable.
void OnePieceNode::install(const LogTerms& next) {
    if (led_ || next.last.index < commit_) not_raft("it gives up its log for an older snapshot");
    before_snapshots_.push_back(log_.last);
    commit_ = durable_ = next.last.index;
    writes_.clear();
}

// Raft §5.4.2 at a leader; Figure 2, step 5 at a follower.
void OnePieceNode::commit(const Observed& now) {
    const LogIndex index = now.commit;
    if (index < commit_) not_raft("its commit index falls to " + shown(index));
    if (led_) {
        demand_leader(led_, "it commits");
        const auto has = [&](NodeId node) {
            return (node == self_ ? durable_ : heard().acknowledged[node]) >= index;
        };
        if (log_.at(index) != led_) not_raft("it commits an older term's entry by counting");
        // The turn may have changed the members before it committed, or after.
        if (!majority(voter_sets_, has) && !majority(now.configuration->voter_sets(), has))
            not_raft("it commits " + shown(index) + ", which no majority has acknowledged");
    } else if (index > std::min(heard().leaders_commit, matched(log_))) {
        not_raft("it commits " + shown(index) + ", which the leader of its term " +
                 shown(hard_state_.term) + " has not said of this log");
    }
    commit_ = index;
}

// ---- what it may say

void OnePieceNode::says(Address to, const AnyMessage& message) {
    if (const auto* wanted = message.get_if<SaveHardState>()) {
        save(*wanted);
    } else if (const auto* request = message.get_if<RequestVote>()) {
        ask_for_vote(*request);
    } else if (const auto* vote = message.get_if<RequestVoteReply>()) {
        if (vote->granted && saved_ != HardState{vote->term, to.node})
            not_raft("it grants a vote in term " + shown(vote->term) + " that is not on its disk");
    } else if (const auto* append = message.get_if<AppendEntries>()) {
        send_entries(*append);
    } else if (const auto* heartbeat = message.get_if<Heartbeat>()) {
        demand_leader(heartbeat->term, "it sends a heartbeat");
        if (heartbeat->commit > commit_) not_raft("it tells of a commit that it has not made");
        raise_to(round_, heartbeat->round);
    } else if (const auto* piece = message.get_if<InstallSnapshot>()) {
        demand_leader(piece->term, "it sends a snapshot");
    } else if (const auto* reply = message.get_if<AppendEntriesReply>()) {
        if (const auto* matched = std::get_if<Matched>(&reply->outcome))
            acknowledge(reply->term, matched->index);
    } else if (const auto* answer = message.get_if<HeartbeatReply>()) {
        acknowledge(answer->term, answer->matched);
    } else if (const auto* question = message.get_if<ReadIndex>()) {
        if (question->asker_term) demand_term(question->asker_term, "it confirms its own read");
    } else if (const auto* read = message.get_if<ReadIndexReply>()) {
        if (std::exchange(to_pass_on_, std::nullopt) != *read) answer_read(to, *read);
    } else if (const auto* refused = message.get_if<ReadRefused>()) {
        reads_.erase({to.node, refused->read});
    } else if (const auto* write = message.get_if<Append>(); write && !write->batches.empty()) {
        writes_.push_back({write->request, write->batches.front().header.first,
                           write->batches.back().header.last()});
    } else if (const auto* apply = message.get_if<Apply>()) {
        for (const Batch& batch : apply->batches)
            if (batch.header.last() > commit_)
                not_raft("it applies " + raftbus::to_text(batch.last()) +
                         ", which is not committed");
    }
}

// Raft §5.1, §5.2, §5.4.1. This is where the one-piece node enters a term, and where it votes.
void OnePieceNode::save(const SaveHardState& wanted) {
    if (wanted.term < hard_state_.term) not_raft("its term falls to " + shown(wanted.term));
    if (wanted.term > hard_state_.term) {
        hard_state_ = {wanted.term, NodeId()};
        heard_.erase(heard_.begin(), heard_.lower_bound(wanted.term));
        ends_ = before_snapshots_;
        ends_.push_back(log_.last);
    }
    const NodeId before = std::exchange(hard_state_.vote, wanted.vote);
    if (before == wanted.vote) return;
    if (before) not_raft("it changes its vote in term " + shown(wanted.term));
    if (wanted.vote == self_) return;
    for (const auto& [candidate, last] : heard().candidates) {
        const auto reaches = [last = last](EntryId end) {
            return last.at_least_as_up_to_date_as(end);
        };
        if (candidate == wanted.vote && (reaches(log_.last) || std::ranges::any_of(ends_, reaches)))
            return;
    }
    not_raft("it votes for " + raftbus::to_text(wanted.vote) + " in term " + shown(wanted.term) +
             ", which has not asked with a log as up to date as its own, " +
             raftbus::to_text(log_.last));
}

void OnePieceNode::ask_for_vote(const RequestVote& request) {
    if (saved_ != HardState{request.term, self_})
        not_raft("it campaigns in term " + shown(request.term) +
                 " without its own vote on its disk");
    if (!std::ranges::contains(ends_, request.last))
        not_raft("it campaigns with " + raftbus::to_text(request.last) +
                 ", but its log ends with " + raftbus::to_text(log_.last));
}

void OnePieceNode::send_entries(const AppendEntries& append) {
    demand_leader(append.term, "it sends entries");
    const EntryId last = append.batches.empty() ? append.previous : append.batches.back().last();
    for (const EntryId entry : {append.previous, last})
        if (entry.index >= log_.before_first.index && log_.at(entry.index) != entry.term)
            not_raft("it sends entry " + raftbus::to_text(entry) + ", which is not in its log");
    if (append.commit > commit_) not_raft("it tells of a commit that it has not made");
}

// The hazard of the split is here: an acknowledgement in a term that a vote has ended.
void OnePieceNode::acknowledge(Term term, LogIndex index) {
    demand_term(term, "it acknowledges");
    if (index > matched(log_))
        not_raft("it acknowledges " + shown(index) + ", which it has not matched with its leader");
    if (index > durable_)
        not_raft("it acknowledges " + shown(index) + ", which is not on its disk");
}

// Raft §8, Diss. §6.4.
void OnePieceNode::answer_read(Address to, const ReadIndexReply& reply) {
    demand_leader(reply.term, "it answers a read");
    if (log_.at(commit_) != led_ || reply.index > commit_)
        not_raft("it answers a read before it knows what is committed");
    const auto asked = reads_.extract({to.node, reply.read});
    if (!asked) return;  // it came before the outset, or twice
    const Read& read = asked.mapped();
    if (reply.index < read.commit) not_raft("it answers a read with less than was committed");
    const auto confirms = [&](NodeId node) {
        const bool asked_itself =
            node == read.asker && configuration_.counts(node, read.asker_disk);
        return node == self_ || asked_itself || heard().answered[node] > read.round;
    };
    if (read.mode == ReadMode::confirm && !majority(voter_sets_, confirms))
        not_raft("it answers a read without a majority's word that it still leads");
}

// ---- what the rules share

void OnePieceNode::demand_term(Term term, std::string_view deed) const {
    if (term == hard_state_.term && term == saved_.term) return;
    not_raft(std::string(deed) + " in term " + shown(term) +
             (term < hard_state_.term ? ", after it has entered term " + shown(hard_state_.term)
                                      : ", which is not on its disk"));
}

void OnePieceNode::demand_leader(Term term, std::string_view deed) const {
    demand_term(term, deed);
    if (term != led_)
        not_raft(std::string(deed) + " in term " + shown(term) + " without leading it");
}

// How far `log` is certain to equal that of the leader of this term. Entries of one term have one
// author, so a log that has one of them has all before it (Raft §5.3).
LogIndex OnePieceNode::matched(const LogTerms& log) const {
    LogIndex matched = commit_;
    if (const auto heard = heard_.find(hard_state_.term); heard != heard_.end())
        for (const auto& [term, index] : heard->second.leaders_log)
            raise_to(matched, log.last_of(term, index));
    return matched;
}

// Of each voter set (Raft §6).
template <class Counts>
bool OnePieceNode::majority(const std::vector<std::vector<NodeId>>& voter_sets,
                            Counts counts) const {
    return std::ranges::all_of(voter_sets, [&](const std::vector<NodeId>& voters) {
        return 2 * std::ranges::count_if(voters, counts) > std::ssize(voters);
    });
}

}  // namespace raftbus::recording
