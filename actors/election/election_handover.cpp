// SPDX-License-Identifier: MPL-2.0
// election_handover: the part of election that changes the leader on request: of a leader that
// hands over, of an operator, or of a process that stops (Diss. §3.10).
#include "actors/election/election.hpp"

namespace raftbus {

// Diss. §3.10. One that arrives late, in another term, must not depose a leader.
void Election::on(const TimeoutNow& now, const Envelope& envelope) {
    if (now.term != term() || envelope.from.node != leader_ || !may_campaign()) return;
    context_.note({Incident::told_to_campaign, term(), leader_}, {});
    enqueue(StartElection{.forced = true, .asked_in = term()});
}

void Election::on(const Campaign&, const Envelope& envelope) {
    context_.reply(envelope, CampaignReply{term(), is<Leader>()});
    if (is<Leader>() || !may_campaign()) return;
    context_.note({Incident::asked_to_lead, term(), envelope.from.node}, {});
    if (!leader_) return campaign_on_request();
    // The leader hands over once this node has all entries.
    context_.send({leader_, ActorName::replicator}, TransferLeadership{self_});
    transfer_timeout_.start(options_.election_timeout_min);
}

// No leader has handed over. With leases one may still be in force, so the voters are asked first.
void Election::campaign_on_request() {
    if (options_.lease)
        enqueue(StartPreVote{});
    else
        enqueue(StartElection{.forced = true, .asked_in = term()});
}

void Election::on(const Stop&, const Envelope&) {
    stopping_ = true;
    if (is<Leader>() && voters_.size() > 1) {
        context_.report(LogLevel::info, {Incident::stopping, term()},
                        "stopping: handing leadership over");
        context_.tell(ActorName::replicator, TransferLeadership{});
        stop_timeout_.start(options_.election_timeout_max);
    } else {
        context_.tell(ActorName::bus, Stopped{});
    }
}

void Election::maybe_stopped() {
    if (!stop_timeout_.running() || is<Leader>()) return;
    stop_timeout_.stop();
    context_.tell(ActorName::bus, Stopped{});
}

}  // namespace raftbus
