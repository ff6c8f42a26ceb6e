// SPDX-License-Identifier: MPL-2.0
// applier: applies committed batches in order, over as many turns as they need, and records them in
// the digest history, the audit, the archive and the trace.
//
// Owns: the queue of batches, and the outcomes of this node's proposals until they are reported.
// Must not know: reads, flushes, who receives the outcomes.
#pragma once

#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "actors/state_machine/archive_trail.hpp"
#include "actors/state_machine/audit_trail.hpp"
#include "actors/state_machine/digest_history.hpp"
#include "actors/state_machine/expiry_marks.hpp"
#include "actors/state_machine/lookups/prefetcher.hpp"
#include "actors/state_machine/pacer.hpp"
#include "actors/state_machine/value_reader.hpp"

namespace raftbus {

class Applier {
public:
    // All references must outlive the applier. `answer_bytes_max` bounds the answers of
    // transactions that wait to be reported.
    Applier(NodeId self, KvApplying& state, Pacer& pacer, ValueReader& reader,
            Prefetcher& prefetcher, DigestHistory& digests, AuditTrail& audit,
            ArchiveTrail& archive, ExpiryMarks expiry_marks, std::uint64_t answer_bytes_max)
        : self_(self),
          state_(state),
          pacer_(pacer),
          reader_(reader),
          prefetcher_(prefetcher),
          digests_(digests),
          audit_(audit),
          archive_(archive),
          expiry_marks_(expiry_marks),
          answer_bytes_max_(answer_bytes_max) {
        state.detach_deletions();
    }

    void enqueue(const Apply& apply);
    // Applies batches until none is left, the work runs out, or a job has to be awaited, and
    // reports the changes to `sink` unless that is null. Returns true if it stopped early, after a
    // configuration or, if `reads_wait`, after a batch that took several turns. Turns seldom end
    // between two batches, so a long queue would starve the reads otherwise. Throws StateDamaged.
    bool run(ChangeSink* sink, bool reads_wait);
    // Requests another turn if run() can make progress without waiting for a job.
    void resume_if_ready();
    void tombstones_skipped();

    // Lets a long deletion take one step in the next run(). Call it once in each turn.
    void begin_turn() { deletion_turn_ = true; }

    // Returns a number that changes whenever the work on a batch or a deletion advances.
    std::uint64_t advances() const { return advances_ + prefetcher_.keys_loaded(); }
    // Describes the unfinished entry, and what it waits for. The applier must not be idle.
    std::string describe_wait() const;

    bool idle() const { return queue_.empty() && !deleting(); }
    // Returns true while a range deletion runs beside the batches.
    bool deleting() const;
    // While a batch is half done the state is between two indexes, and must not be shown.
    bool mid_batch() const { return stage_ == Stage::mid_batch || stage_ == Stage::awaits_skip; }
    // Returns true if anything was applied, even in part, since the last take_outcomes().
    bool unreported() const { return stage_ != Stage::reported; }
    // Returns the outcomes of the complete batches, and discards those of a half-done batch.
    OutcomesReady take_outcomes();
    // Drops all batches, because the state is damaged.
    void abandon();
    void state_replaced();

private:
    enum class Stage : std::uint8_t {
        reported,     // Everything that was applied has been reported.
        applied,      // Whole batches wait to be reported.
        mid_batch,    // The first batch of the queue is half done.
        awaits_skip,  // The half-done batch waits for the job that skips tombstones.
    };

    std::array<ChangeTrail*, 2> trails() const { return {&audit_, &archive_}; }
    bool awaits_disk() const;
    bool may_apply() const;
    bool may_delete() const;
    std::string_view awaited() const;
    void delete_some();
    bool execute(const Batch& batch, ChangeSink* sink);
    void bound_answers(std::size_t first);

    const NodeId self_;
    KvApplying& state_;
    Pacer& pacer_;
    ValueReader& reader_;
    Prefetcher& prefetcher_;
    DigestHistory& digests_;
    AuditTrail& audit_;
    ArchiveTrail& archive_;
    ExpiryMarks expiry_marks_;
    std::deque<Batch> queue_;  // The replicator's credit bounds the queue.
    Stage stage_ = Stage::reported;
    ScanStops batch_stops_, deletion_stops_;
    std::uint64_t advances_ = 0;            // The complete batches, and the useful partial steps.
    bool abandoned_ = false;                // The state is damaged.
    bool deletion_turn_ = false;            // See begin_turn().
    bool deletion_awaits_skip_ = false;     // The deletion waits for the pacer's job.
    std::vector<CommandOutcome> outcomes_;  // The outcomes of the first batch so far.
    OutcomesReady ready_;                   // The outcomes of complete batches.
    std::uint64_t answer_bytes_ = 0;        // The size of the transactions' answers in both.
    const std::uint64_t answer_bytes_max_;
};

}  // namespace raftbus
