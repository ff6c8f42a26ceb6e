// SPDX-License-Identifier: MPL-2.0
// state_machine_damage: the part of the state machine that deals with a state that is wrong or
// cannot be read: it reports it, answers nothing from it, and waits for another node's state.
#include <utility>

#include "actors/state_machine/state_machine.hpp"
#include "messages/check.hpp"

namespace raftbus {

// From now on the state is not used: what was carried out of an unfinished batch is worthless, and
// a flush would write the damage. Does nothing if `what` is empty.
void StateMachine::damaged(const std::string& what) {
    if (what.empty() || damage_) return;
    if (untold_ || mid_batch_) tell_of_whole_batches();
    damage_ = {state_.applied().index, what};
    to_apply_.clear();
    audit_.abandon();
    outcomes_.clear();
    answer_bytes_ = 0;
    mid_batch_ = untold_ = apply_explores_ = reads_explore_ = false;
    if (std::exchange(log_read_due_, nullptr)) watches_.forget_read();
    snapshots_.drop();
    backups_.drop();
    tell_judged();
    for (const auto& [at, waited] : std::exchange(waiting_, {}))
        answer_damaged(waited.read, waited.envelope);
    for (auto* reads : {&long_reads_, &disk_reads_})
        for (const WaitingRead& waited : std::exchange(*reads, {}))
            answer_damaged(waited.read, waited.envelope);
    for (const EarlyRequest& early : std::exchange(early_, {}))
        std::visit([&](const auto& request) { on(request, early.envelope); }, early.request);
}

// A node without peers cannot get another state. It keeps serving until a client reads that value.
void StateMachine::collector_found(const std::string& damage) {
    if (damage.empty()) return;
    const auto configuration = decode_configuration(state_.configuration().body.view());
    if (configuration && configuration->members.size() > 1) return damaged(damage);
    context_.log(LogLevel::error, damage +
                                      ". No other node has a copy: find its key with raftbus scan "
                                      "--keys-only -o json, and set it again or delete it");
}

// The batches before an unfinished one were applied: their outcomes count, and clients get them.
void StateMachine::tell_of_whole_batches() {
    maybe_tell_keyring();
    OutcomesReady ready = std::exchange(done_, {});
    ready.index = state_.applied().index;
    ready.term = state_.applied().term;
    context_.tell(ActorName::gateway, std::move(ready));
    watches_.applied(state_.applied().index);  // not sent: part may be of the unfinished batch
}

void StateMachine::answer_damaged(const ReadState& read, const Envelope& envelope) {
    CHECK(damage_.has_value(), "a sound state answers");
    StateRead reply;
    reply.read = read.read;
    reply.applied = state_.applied().index;
    reply.answers.resize(read.queries.size(), NoAnswer{});
    context_.reply(envelope, std::move(reply));
}

void StateMachine::tell_judged() {
    const std::optional<Divergence>& diverged = digests_.diverged();
    if (damage_)
        context_.report(
            LogLevel::error, {Incident::state_wrong},
            damage_->what +
                ". This node serves no data until it has received an intact state from the leader; "
                "check its disk. If raftbus status shows no node with an intact state, keep all "
                "directories and restore the last backup into a new cluster (raftbus restore)");
    else if (diverged)
        context_.report(
            LogLevel::error, {Incident::state_wrong},
            "the state of this node differs from the others': at index " +
                std::to_string(diverged->index.value) + " its digest is " + hex(diverged->digest) +
                ", " + (diverged->by_majority ? "a majority has " : "the leader has ") +
                hex(diverged->expected) +
                ". It no longer serves clients: stop it and run raftbus repair --force, "
                "so that it gets its state from the others again");
    else
        context_.log(LogLevel::info, "the state of this node is intact again");
    for (const ActorName actor : {ActorName::replicator, ActorName::gateway})
        context_.tell(actor, StateJudged{diverged, damage_});
}

}  // namespace raftbus
