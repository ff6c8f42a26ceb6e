// SPDX-License-Identifier: MPL-2.0
// proposals: a gateway's writes between their arrival and their outcome.
//
// Owns: the batch that is being gathered, those that wait to be proposed, and those that were
// proposed and whose outcomes are not known yet. The rule that makes failover seamless is here: a
// proposal names its term, and terms in a log never decrease; so once this node has applied an
// entry of a later term, a proposal without an outcome is certainly not in the log, and is proposed
// again. Must not know: who leads now, clients, timers, how a message is sent.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "actors/gateway/requests/in_flight.hpp"
#include "messages/local/local.hpp"
#include "messages/raft/raft.hpp"
#include "storage/commands/command.hpp"

namespace raftbus {

class Proposals {
public:
    // `in_flight` tells which clients still wait. A body holds at most `batch_bytes_max`, or one
    // command. Proposals are numbered from `before` on, which must be drawn anew each time the
    // process starts: outcomes and refusals of earlier proposals may still arrive.
    Proposals(const InFlight& in_flight, std::uint64_t batch_bytes_max, ProposalNumber before)
        : in_flight_(in_flight), batch_bytes_max_(batch_bytes_max), last_proposal_(before) {}

    void limit(std::uint64_t batch_bytes_max) { batch_bytes_max_ = batch_bytes_max; }

    // Adds a request's command to the batch that is being gathered. Copies the command's bytes.
    // Returns the batch, for expired() and proposed().
    BatchNumber add(RequestKey key, const Command& command);

    struct Growing {
        std::size_t commands, bytes;
        RequestId request;  // Traces follow this request; zero if they follow none.
    };
    // Describes the batch that propose() would take, if that batch is still being gathered.
    std::optional<Growing> next_if_growing() const {
        if (!waiting_.empty() || gathering_.commands.empty()) return std::nullopt;
        return Growing{gathering_.commands.size(), gathering_body_.size(), gathering_.request};
    }

    struct Outgoing {
        Propose message;
        RequestId request;  // the one in it that traces follow
        RAFTBUS_STATE(message, request);
    };
    // The oldest waiting batch, as a proposal to `leader` of `term` with a new number; nullopt if
    // none waits. Commands whose clients were answered meanwhile are left out. CHECKs that `term`
    // is not below that of an earlier call.
    std::optional<Outgoing> propose(Term term, NodeId leader);

    // All proposals to `leader` of `term` without an outcome, oldest first, with their old numbers:
    // however often one arrives, that node appends it at most once, and always gives the same
    // answer. A second node that claims to lead the term might refuse what the first has appended.
    std::vector<Outgoing> repeat(Term term, NodeId leader);
    // Returns a proposal that is outstanding.
    Propose message_of(ProposalNumber proposal) const {
        return outgoing(batches_.at(proposed_.at(proposal))).message;
    }
    ProposalNumber newest() const { return last_proposal_; }
    bool outstanding(ProposalNumber proposal) const { return proposed_.contains(proposal); }
    std::size_t outstanding_count() const { return proposed_.size(); }

    // The proposal was refused: its batch waits again. Unknown numbers are ignored.
    void wait_again(ProposalNumber proposal);
    // The proposal was refused for good: drops it, and returns its requests.
    std::vector<RequestKey> give_up(ProposalNumber proposal);
    // The same, for want of room. But deletions that were refused only for their company wait
    // again, and are not returned. The caller answers the others before the next propose().
    std::vector<RequestKey> give_up_all_but_deletions(ProposalNumber proposal);

    struct Decided {
        RequestKey key;
        const CommandOutcome* outcome = nullptr;
        StoreRevision last_change;  // The store's revision after the command.

        static Decided of(RequestKey key, const BatchOutcome& batch, std::size_t position) {
            const bool known = position < batch.last_changes.size();
            return {key, &batch.outcomes[position],
                    known ? batch.last_changes[position] : StoreRevision()};
        }
    };
    // The state machine has applied entries: returns the requests in them with their outcomes,
    // which point into `ready`. Proposals that are certainly not in the log wait again.
    std::vector<Decided> applied(const OutcomesReady& ready);

    // A snapshot replaced entries of terms up to `term`, whose outcomes are lost: drops the
    // proposals of these terms, and returns their requests.
    std::vector<RequestKey> lose(Term term);

    // The proposal by which the batch may be in the log; zero if the batch waits or is gone.
    ProposalNumber proposed(BatchNumber batch) const;
    // True until the batch has its outcomes or is dropped.
    bool pending(BatchNumber batch) const {
        return batch == gathering_number_ ? !gathering_.commands.empty() : batches_.contains(batch);
    }
    // One of the batch's requests was answered without an outcome. A batch for which no client
    // waits is dropped.
    void expired(BatchNumber batch);

private:
    struct Entry {
        RequestKey key;
        std::size_t end;  // of its command, in the body
        RAFTBUS_STATE(key, end);
    };
    struct Batch {
        std::vector<Entry> commands;
        SharedBytes body;
        std::uint32_t body_crc = 0;
        std::size_t unanswered = 0;  // commands whose clients still wait
        RequestId request;           // the first that asked for a trace, or else the last
        bool traced = false;         // `request` asked for a trace
        Term term;                   // of the proposal
        NodeId leader;               // to which it was sent
        ProposalNumber proposal;     // 0: the batch waits to be proposed
        RAFTBUS_STATE(commands, body, body_crc, unanswered, request, traced, term, leader,
                      proposal);
    };

    void sum_up_to(std::size_t end);
    void seal();
    void rebuild(Batch& batch) const;
    static Outgoing outgoing(const Batch& batch);
    std::optional<Batch> take(ProposalNumber proposal);

    const InFlight& in_flight_;
    std::uint64_t batch_bytes_max_;

    BatchNumber gathering_number_{1};
    Batch gathering_;             // without its body,
    std::string gathering_body_;  // which is still being written
    std::size_t summed_ = 0;      // bytes of that body which its checksum covers so far

    std::map<BatchNumber, Batch> batches_;            // waiting or proposed
    std::set<BatchNumber> waiting_;                   // oldest first
    std::map<ProposalNumber, BatchNumber> proposed_;  // their terms never decrease
    ProposalNumber last_proposal_;
    Term last_term_;
    RAFTBUS_STATE(batch_bytes_max_, gathering_number_, gathering_, gathering_body_, summed_,
                  batches_, waiting_, proposed_, last_proposal_, last_term_);
};

}  // namespace raftbus
