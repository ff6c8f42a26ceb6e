// SPDX-License-Identifier: MPL-2.0
// digest_history: what this node's state was, and whether the other nodes had the same. The state
// has a running digest of everything that was applied, equal on all nodes at equal index.
//
// Owns: the digests at the ends of the last batches, a question about an index that is not applied
// yet, and the verdict on the state. A value: takes values, returns values. Must not know: which
// node leads, which one asks. If the digest at an index is not remembered, a question about it gets
// no answer.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.hpp"
#include "messages/envelope.hpp"
#include "messages/local/local.hpp"
#include "storage/machine/machine_state.hpp"

namespace raftbus {

class DigestHistory {
public:
    struct Answer {
        Envelope asked;
        CompareDigestReply reply;
    };

    // The state at start, or one that was just installed. It is sound until a verdict says
    // otherwise.
    void begin(LogIndex index, std::uint64_t digest) {
        known_ = {{index, digest}};
        diverged_.reset();
        upheld_ = false;
    }
    // Takes the verdict of an earlier process, unless there is a newer one.
    void resume(const Divergence& earlier) { diverged_ = diverged_.value_or(earlier); }
    // A batch that ends at `index` was applied.
    void applied(LogIndex index, std::uint64_t digest) {
        CHECK(known_.empty() || index > known_.back().first, "batches are applied in order");
        known_.push_back({index, digest});
        if (known_.size() > kKnownMax) known_.pop_front();
    }

    // A question about an index that is not applied yet waits for due(), and replaces an older one.
    std::optional<Answer> on(const CompareDigest& question, const Envelope& envelope) {
        if (known_.empty() || question.index > known_.back().first) {
            waiting_ = {envelope, question};
            return std::nullopt;
        }
        const auto digest = at(question.index);
        if (!digest) return std::nullopt;
        return Answer{envelope,
                      {question.term, question.index, *digest, diverged_.has_value(), upheld_,
                       question.of_machine}};
    }
    // The answer to the question that waited, if its index is applied now.
    std::optional<Answer> due() {
        if (!waiting_ || known_.empty() || waiting_->second.index > known_.back().first)
            return std::nullopt;
        const auto [envelope, question] = *std::exchange(waiting_, std::nullopt);
        return on(question, envelope);
    }

    // True if it changes the verdict on the state. A majority's verdict outweighs that of a leader
    // alone.
    bool on(const DigestVerdict& verdict) {
        const auto digest = at(verdict.index);
        if (!digest) return false;
        upheld_ = *digest == verdict.expected && (upheld_ || verdict.upheld);
        if (*digest == verdict.expected) {
            if (!diverged_ || (diverged_->by_majority && !verdict.by_majority)) return false;
            diverged_.reset();
            return true;
        }
        if (diverged_ && (diverged_->by_majority || !verdict.by_majority)) return false;
        diverged_ = {verdict.index, *digest, verdict.expected, verdict.by_majority,
                     verdict.of_machine};
        return true;
    }
    // Returns true if the message adds the first unequal entry to the current divergence.
    bool on(const DivergenceFound& found) {
        if (!diverged_ || diverged_->to || diverged_->index != found.index || !found.to)
            return false;
        diverged_->from = found.from;
        diverged_->to = found.to;
        diverged_->in_reply = found.in_reply;
        return true;
    }

    const Checksums& known() const { return known_; }
    const std::optional<Divergence>& diverged() const { return diverged_; }

    // Of the last batch that was applied completely.
    std::uint64_t newest() const { return known_.empty() ? 0 : known_.back().second; }
    // The digest that a sound state has at this index; nullopt if it is not remembered, or this
    // state is not sound.
    std::optional<std::uint64_t> sound_at(LogIndex index) const {
        return diverged_ ? std::nullopt : at(index);
    }

private:
    static constexpr std::size_t kKnownMax = 4'096;
    using Known = Checksums::value_type;

    std::optional<std::uint64_t> at(LogIndex index) const {
        const auto found = std::lower_bound(
            known_.begin(), known_.end(), index,
            [](const Known& known, LogIndex wanted) { return known.first < wanted; });
        if (found == known_.end() || found->first != index) return std::nullopt;
        return found->second;
    }

    Checksums known_;
    std::optional<std::pair<Envelope, CompareDigest>> waiting_;
    std::optional<Divergence> diverged_;
    bool upheld_ = false;  // The state was found right while that of another node was wrong.
};

}  // namespace raftbus
