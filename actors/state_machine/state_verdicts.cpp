// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/state_verdicts.hpp"

#include <algorithm>

#include "messages/text.hpp"
#include "storage/commands/numbers.hpp"
#include "storage/kv/metadata/parts.hpp"

namespace raftbus {
namespace {

SharedBytes packed_checksums(const Checksums& checksums) {
    std::string bytes;
    LogIndex before;
    for (const auto& [index, checksum] : checksums) {
        append_varint(bytes, index.distance_from(std::exchange(before, index)));
        append_varint(bytes, checksum);
    }
    return SharedBytes::own(std::move(bytes));
}

// Both members are 0 if the two lists have no such index in common.
struct FirstDifference {
    LogIndex equal;    // The last index with equal checksums before `unequal`.
    LogIndex unequal;  // The first index with different checksums.
};

// `packed` comes from a peer, and may hold any bytes.
FirstDifference first_difference(const Checksums& own, std::string_view packed) {
    FirstDifference found;
    std::uint64_t index = 0;
    for (VarintReader in(packed); !in.done() && !found.unequal;) {
        index += in.number();
        const std::uint64_t checksum = in.number();
        const auto same =
            std::ranges::lower_bound(own, LogIndex(index), {}, &Checksums::value_type::first);
        if (!in.ok() || same == own.end() || same->first.value != index) continue;
        (same->second == checksum ? found.equal : found.unequal) = same->first;
    }
    return found;
}

}  // namespace

void StateVerdicts::begin() {
    digests_.begin(state_.applied().index, state_.digest());
    hashes_ = {};
    save_if_changed();
}

void StateVerdicts::on(const DivergenceLoaded& loaded) {
    saved_ = loaded.diverged;
    history(loaded.diverged.of_machine).resume(loaded.diverged);
}

void StateVerdicts::save_if_changed() {
    if (std::exchange(saved_, diverged()) != diverged())
        context_.tell(ActorName::storage, SaveDivergence{saved_});
}

void StateVerdicts::hashed(const MachineHashed& hashed) {
    hashes_.applied(hashed.index, hashed.hash);
    if (auto due = hashes_.due()) answer(*due);
}

void StateVerdicts::on(const CompareDigest& question, const Envelope& envelope) {
    if (auto known = history(question.of_machine).on(question, envelope)) answer(*known);
}

void StateVerdicts::answer(DigestHistory::Answer answer) {
    answer.reply.diverged = diverged().has_value();
    context_.reply(answer.asked, answer.reply);
}

bool StateVerdicts::on(const DigestVerdict& verdict) {
    const std::optional<Divergence> before = diverged();
    history(verdict.of_machine).on(verdict);
    ask_for_first_entry(verdict);
    save_if_changed();
    return diverged() != before;
}

// The leader repeats its verdict, so a lost question is asked again.
void StateVerdicts::ask_for_first_entry(const DigestVerdict& verdict) {
    const std::optional<Divergence>& now = diverged();
    if (!now || now->to || now->of_machine != verdict.of_machine || !verdict.holder ||
        verdict.holder == context_.self().node)
        return;
    context_.send({verdict.holder, ActorName::state_machine},
                  FindDivergence{now->index, now->of_machine,
                                 packed_checksums(history(now->of_machine).known()),
                                 packed_checksums(state_.parts().machine.recent_replies())});
}

// Digests are known only at the ends of batches, but the machine's replies for each entry.
void StateVerdicts::on(const FindDivergence& question, const Envelope& envelope) {
    const FirstDifference states =
        first_difference(history(question.of_machine).known(), question.digests.view());
    const FirstDifference replies =
        first_difference(state_.parts().machine.recent_replies(), question.replies.view());
    DivergenceFound found{question.index, states.equal.next(), question.index};
    if (states.unequal) found.to = std::min(found.to, states.unequal);
    found.in_reply = replies.unequal && replies.unequal <= found.to && !question.of_machine;
    if (found.in_reply) found.to = replies.unequal;
    if ((found.in_reply && (states.equal || replies.equal)) || found.from > found.to)
        found.from = found.to;
    context_.reply(envelope, found);
}

void StateVerdicts::on(const DivergenceFound& found, const Envelope& envelope) {
    if (!diverged() || !history(diverged()->of_machine).on(found)) return;
    save_if_changed();
    const std::string to = std::to_string(found.to.value), peer = to_text(envelope.from.node);
    std::string text = "the state of this node differs from the others'" + machine_text() +
                       ": the first unequal entry is ";
    if (found.from == found.to)
        text += to;
    else if (found.from.value > 1)
        text += "between " + std::to_string(found.from.value) + " and " + to;
    else
        text += to + " or an earlier one";
    if (found.in_reply)
        text += ", which the machine answered differently on " + peer +
                ". Either apply() is not deterministic, save() omits a field, or the nodes run "
                "different programs with the same version";
    else if (diverged()->of_machine)
        text += ", after which hash() differs from that on " + peer +
                ". Either apply() is not deterministic, save() omits a field, query() changes the "
                "state, or hash() depends on the order in memory";
    context_.log(LogLevel::error,
                 text + ". raftbus log --from " + to + " shows the entry while the log has it");
}

std::string StateVerdicts::machine_text() const {
    const MachineState& machine = state_.parts().machine;
    return machine.exists() ? " (machine \"" + machine.type().name + "\")" : "";
}

std::string StateVerdicts::explanation() const {
    const Divergence& found = diverged().value();
    return "the state of this node differs from the others'" + machine_text() + ": at index " +
           std::to_string(found.index.value) +
           (found.of_machine ? " its machine's hash is " : " its digest is ") + hex(found.digest) +
           (found.by_majority ? ", a majority has " : ", the node that prevails has ") +
           hex(found.expected) +
           ". It no longer serves clients. To get its state from the others again, " +
           repair_advice_;
}

}  // namespace raftbus
