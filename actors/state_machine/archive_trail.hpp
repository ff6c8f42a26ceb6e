// SPDX-License-Identifier: MPL-2.0
// archive_trail: writes every change to the archive (storage/audit/changes.hpp), as it is applied.
#pragma once

#include "actors/state_machine/change_trail.hpp"
#include "actors/state_machine/ids.hpp"
#include "storage/audit/changes.hpp"

namespace raftbus {

class ArchiveTrail final : public ChangeTrail {
public:
    ArchiveTrail(Context& context, TimerTable& timers, StateJobs& jobs)
        : ChangeTrail(context, timers, jobs, state_job::kWriteArchive, state_timer::kGatherArchive),
          context_(context) {}

private:
    void begin_batch(const Batch& batch, std::string& lines) override {
        now_ = context_.wall_time();
        renewed_.clear();
        append_time(lines, batch.header, now_);
    }

    void add_change(const Change& change, std::string& lines) override {
        add_renewals(lines);
        append_change(lines, change, now_);
    }

    // The renewals of one revision share a line.
    void add_part_change(const PartChange& change, std::string& lines) override {
        const bool renews = change.kind == PartChange::Kind::renew;
        if (!renews || change.revision != renewed_at_) add_renewals(lines);
        if (!renews) return append_part(lines, change, now_);
        renewed_at_ = change.revision;
        renewed_.append_range(change.numbers);
    }

    void end_batch(std::string& lines) override { add_renewals(lines); }

    Describe describer() const override {
        return [now = now_](const Change& change, std::string& lines) {
            append_change(lines, change, now);
        };
    }

    std::string head(std::uint64_t incarnation) const override {
        std::string text;
        append_incarnation(text, incarnation);
        return text;
    }

    void add_renewals(std::string& lines) {
        if (renewed_.empty()) return;
        append_part(lines, {PartChange::Kind::renew, renewed_at_, renewed_, {}}, now_);
        renewed_.clear();
    }

    Context& context_;
    WallTime now_;                        // The time at which the current batch began.
    std::vector<std::uint64_t> renewed_;  // These leases have no line yet.
    std::uint64_t renewed_at_ = 0;        // The revision of their renewal.
};

}  // namespace raftbus
