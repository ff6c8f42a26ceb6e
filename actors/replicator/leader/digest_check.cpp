// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/leader/digest_check.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace raftbus {
namespace {

constexpr Duration kEvery = std::chrono::seconds(1);

}  // namespace

void DigestCheck::ask_if_due(const View& view) {
    const Moment now = context_.now();
    if (!view.applied || (asked_at_ && now - *asked_at_ < kEvery)) return;
    if (question_) judge(view, true);
    if (question_ != view.applied) answers_.clear();
    question_ = view.applied;
    asked_at_ = now;
    told_.clear();
    for (const auto& [node, peer] : view.peers)
        if (peer.connected && !agrees(node))
            context_.send({node, ActorName::state_machine},
                          CompareDigest{term_, question_->index, question_->digest, of_machine_});
}

void DigestCheck::on(const CompareDigestReply& reply, NodeId from, const View& view) {
    if (!question_ || reply.index != question_->index) return;  // of an earlier question
    if (!view.peers.contains(from)) return;
    answers_[from] = {reply.digest, reply.diverged, reply.upheld};
    if (reply.diverged) differing_.insert(from);
    const auto answered = [&](NodeId voter) {
        return voter == context_.self().node || answers_.contains(voter);
    };
    const bool complete = std::ranges::all_of(
        view.voter_sets,
        [&](const std::vector<NodeId>& voters) { return std::ranges::all_of(voters, answered); });
    judge(view, complete);
}

bool DigestCheck::agrees(NodeId peer) const {
    const auto said = answers_.find(peer);
    return said != answers_.end() && said->second.digest == question_->digest &&
           !said->second.diverged;
}

bool DigestCheck::majorities_have(std::uint64_t digest, const View& view) const {
    const auto has_it = [&](NodeId voter) {
        if (voter == context_.self().node) return question_->digest == digest;
        const auto said = answers_.find(voter);
        return said != answers_.end() && said->second.digest == digest;
    };
    return std::ranges::all_of(view.voter_sets, [&](const std::vector<NodeId>& voters) {
        const auto count = std::ranges::count_if(voters, has_it);
        return static_cast<std::size_t>(count) * 2 > voters.size();
    });
}

// Without a majority the missing answers are waited for, until the question is due again.
std::optional<DigestCheck::Verdict> DigestCheck::verdict(const View& view, bool complete) const {
    const NodeId self = context_.self().node;
    if (majorities_have(question_->digest, view)) return Verdict{question_->digest, true, self};
    for (const auto& [node, said] : answers_)
        if (majorities_have(said.digest, view)) return Verdict{said.digest, true, node};
    if (!complete) return std::nullopt;
    // A leader of an older release forgets at a restart that it had diverged.
    for (const auto& [node, said] : answers_)
        if (said.upheld && !said.diverged) return Verdict{said.digest, false, node};
    if (view.diverged) return std::nullopt;
    return Verdict{question_->digest, false, self};
}

void DigestCheck::judge(const View& view, bool complete) {
    CHECK(question_, "a verdict answers a question");
    const auto verdict = this->verdict(view, complete);
    if (!verdict) return;
    const bool disputed = std::ranges::any_of(
        answers_, [&](const auto& one) { return one.second.digest != question_->digest; });
    for (const auto& [node, said] : answers_) tell(node, said, *verdict, disputed);
    tell(context_.self().node, {question_->digest, view.diverged}, *verdict, disputed);
}

void DigestCheck::tell(NodeId node, const Said& said, const Verdict& verdict, bool disputed) {
    const bool same = said.digest == verdict.expected;
    if (same && !said.diverged)
        differing_.erase(node);
    else
        differing_.insert(node);
    if (same && !said.diverged && (!disputed || said.upheld)) return;
    const auto told = told_.find(node);
    if (told != told_.end() && told->second == verdict) return;
    told_[node] = verdict;
    context_.send({node, ActorName::state_machine},
                  DigestVerdict{.index = question_->index,
                                .expected = verdict.expected,
                                .by_majority = verdict.by_majority,
                                .holder = verdict.holder,
                                .upheld = same && !said.diverged,
                                .of_machine = of_machine_});
}

}  // namespace raftbus
