// SPDX-License-Identifier: MPL-2.0
// change_trail: turns the changes of each batch into lines for a TrailWriter, as they are applied.
// The audit and the archive differ only in what their lines say.
//
// Invariant: the writer gets the lines in the order of the changes, also if later commands overtake
// a long deletion. Must not know: who else listens to the changes.
#pragma once

#include "actors/state_machine/trail_writer.hpp"
#include "messages/raft/batch.hpp"
#include "storage/commands/changes.hpp"
#include "storage/kv/work.hpp"

namespace raftbus {

class ChangeTrail : private ChangeSink {
public:
    ChangeTrail(Context& context, TimerTable& timers, StateJobs& jobs, JobId job, TimerId gather)
        : writer_(context, timers, jobs, job, gather) {}
    virtual ~ChangeTrail() = default;

    TrailWriter& writer() { return writer_; }
    const TrailWriter& writer() const { return writer_; }

    // Returns the sink for the batch's changes, which also reach `next` unless that is null.
    // `fresh` means that none of the batch is applied yet. `incarnation` is the state's. Writing
    // the line of a change spends from `work`, which must outlive the turn.
    ChangeSink* sink(const Batch& batch, bool fresh, std::uint64_t incarnation, Work& work,
                     ChangeSink* next);
    // Call one of these two methods after each turn of that batch.
    void paused();
    void applied(std::uint64_t incarnation);

    // These methods take the place of those above for one step of a long deletion.
    ChangeSink* late_sink(ChangeSink* next);
    void deletion_paused();
    void deletion_ended();

    // The state is damaged, so the unfinished batches become a gap.
    void abandon();

protected:
    // These methods describe the current batch. Each appends to `lines`.
    virtual void begin_batch(const Batch& batch, std::string& lines) = 0;
    virtual void add_change(const Change& change, std::string& lines) = 0;
    virtual void add_part_change(const PartChange& change, std::string& lines) = 0;
    virtual void add_audited_command(std::uint64_t /* revision */, std::string& /* lines */) {}
    virtual void end_batch(std::string& lines) = 0;
    // Returns a function that describes the batch's changes, even after the batch has ended.
    using Describe = std::function<void(const Change& change, std::string& lines)>;
    virtual Describe describer() const = 0;
    // Returns the text with which a write begins.
    virtual std::string head(std::uint64_t /* incarnation */) const { return {}; }

private:
    void on_change(const Change& change) override;
    void on_part(const PartChange& change) override;
    void on_audited_command(std::uint64_t revision) override;
    bool needs_previous(std::string_view key) override {
        return next_ && next_->needs_previous(key);
    }
    void on_large_deletion(const KeyInterval& keys, std::uint64_t revision) override;
    void on_detached(const KeyInterval& keys, std::uint64_t revision) override;
    void on_late_change(const Change& change) override;

    TrailWriter writer_;
    ChangeSink* next_ = nullptr;
    Work* work_ = nullptr;              // It is set while a batch is being applied.
    std::optional<BatchHeader> batch_;  // The batch that is being applied, if the writer wants it.
    std::uint64_t incarnation_ = 0;     // The state's incarnation before that batch.
    std::string lines_, late_lines_;    // The writer has not taken these yet.
    Describe describe_late_;            // It is set while the writer holds a batch.
};

}  // namespace raftbus
