// SPDX-License-Identifier: MPL-2.0
// state_verdicts: whether this node's state differs from the others', and from which entry on.
//
// Owns: the history of the state's digests, and that of the hashes of a user's machine.
// Sends: CompareDigestReply (the leader's replicator); FindDivergence, DivergenceFound (peers'
// state machines); SaveDivergence (storage).
// Must not know: what a diverged node does.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "actors/context.hpp"
#include "actors/repair_advice.hpp"
#include "actors/state_machine/digest_history.hpp"
#include "storage/kv/state.hpp"

namespace raftbus {

// The leader judges digests and hashes separately. The state has diverged while either verdict is
// against it, and every reply to the leader reports that.
class StateVerdicts {
public:
    // The context and the state must outlive this object.
    StateVerdicts(Context& context, const KvView& state) : context_(context), state_(state) {}

    // Call it at the start, and after an installation.
    void begin();
    DigestHistory& digests() { return digests_; }
    const DigestHistory& digests() const { return digests_; }
    void hashed(const MachineHashed& hashed);
    // Answers a question that has waited for its index to be applied.
    void answer_due() {
        if (auto due = digests_.due()) answer(*due);
    }

    void on(const CompareDigest& question, const Envelope& envelope);
    // Returns true if the verdict changes diverged().
    bool on(const DigestVerdict& verdict);
    void on(const FindDivergence& question, const Envelope& envelope);
    void on(const DivergenceFound& found, const Envelope& envelope);
    // The verdict from before a restart holds until another one replaces it.
    void on(const DivergenceLoaded& loaded);

    const std::optional<Divergence>& diverged() const {
        return digests_.diverged() ? digests_.diverged() : hashes_.diverged();
    }
    // Returns the line for the log. The state must have diverged.
    std::string explanation() const;
    // Sets the steps with which that line ends.
    void set_repair_advice(std::string advice) { repair_advice_ = std::move(advice); }

private:
    DigestHistory& history(bool of_machine) { return of_machine ? hashes_ : digests_; }
    void answer(DigestHistory::Answer answer);
    void ask_for_first_entry(const DigestVerdict& verdict);
    void save_if_changed();
    std::string machine_text() const;

    Context& context_;
    const KvView& state_;
    DigestHistory digests_, hashes_;
    std::optional<Divergence> saved_;  // The storage actor has this verdict.
    std::string repair_advice_ = kRepairAdvice;
};

}  // namespace raftbus
