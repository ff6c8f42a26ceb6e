// SPDX-License-Identifier: MPL-2.0
// change_history: the changes that a batch made, told from the log and the outcome notes.
//
// One revision may hold millions of changes, so a reader can stop and continue inside it.
// Must not know: who listens.
#pragma once

#include <functional>

#include "messages/raft/batch.hpp"
#include "storage/commands/changes.hpp"
#include "storage/kv/metadata/outcome_notes.hpp"

namespace raftbus {

// Changes are told in groups: one change, or the few KiB of keys that one outcome note lists. This
// function gets the position of each group's first change. False stops the reading there.
using ContinueAt = std::function<bool(const ChangePosition&)>;

// Tells the sink the batch's changes from the group with `from` on, in the order in which they
// happened. Returns the position of the first change that was not told. The notes on the batch must
// be complete (CHECKed).
ChangePosition tell_changes(const Batch& batch, const OutcomeNotes& notes, ChangeSink& sink,
                            const ChangePosition& from = {}, const ContinueAt& continue_at = {});

}  // namespace raftbus
