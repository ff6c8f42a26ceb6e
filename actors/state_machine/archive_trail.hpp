// SPDX-License-Identifier: MPL-2.0
// archive_trail: writes every change to the archive (storage/audit/changes.hpp), as it is applied.
// Must not know: who else listens to the changes.
#pragma once

#include "actors/state_machine/ids.hpp"
#include "actors/state_machine/trail_writer.hpp"
#include "storage/audit/changes.hpp"

namespace raftbus {

class ArchiveTrail final : private ChangeSink {
public:
    explicit ArchiveTrail(Context& context)
        : writer(context, state_job::kWriteArchive, state_timer::kGatherArchive),
          context_(context) {}

    TrailWriter writer;

    // Returns what is to be told the batch's changes: they reach `next`, which may be null, too.
    // `fresh`: none of the batch is applied yet.
    ChangeSink* sink(const BatchHeader& batch, bool fresh, ChangeSink* next) {
        if (!writer.wants(batch)) return next;
        if (fresh) {
            writer.begin_batch();
            lines_.clear();
            now_ = context_.wall_time();
            renewed_.clear();
            append_time(lines_, batch, now_);
        }
        next_ = next;
        return this;
    }
    // The batch continues in a later turn. Only a configuration changes the state's `incarnation`.
    void paused(const BatchHeader& batch, std::uint64_t incarnation) {
        if (!writer.wants(batch) || lines_.size() < TrailWriter::kPartBytes ||
            batch.kind == BatchKind::config)
            return;
        writer.add_part(batch, std::exchange(lines_, {}), head_of(incarnation));
    }
    // `incarnation`: of the state, after the batch.
    void applied(const BatchHeader& batch, std::uint64_t incarnation) {
        if (!writer.wants(batch)) return;
        add_renewals();
        if (std::exchange(incarnation_, incarnation) != incarnation) writer.write();
        writer.add(batch, std::exchange(lines_, {}), head_of(incarnation));
    }

private:
    static std::string head_of(std::uint64_t incarnation) {
        std::string head;
        append_incarnation(head, incarnation);
        return head;
    }
    void on_change(const Change& change) override {
        add_renewals();
        append_change(lines_, change, now_);
        if (next_) next_->on_change(change);
    }
    // The renewals of one revision share a line.
    void on_part(const PartChange& change) override {
        const bool renews = change.kind == PartChange::Kind::renew;
        if (!renews || change.revision != renewed_at_) add_renewals();
        if (!renews) return append_part(lines_, change, now_);
        renewed_at_ = change.revision;
        renewed_.insert(renewed_.end(), change.numbers.begin(), change.numbers.end());
    }
    void add_renewals() {
        if (renewed_.empty()) return;
        append_part(lines_, {PartChange::Kind::renew, renewed_at_, renewed_, {}}, now_);
        renewed_.clear();
    }

    Context& context_;
    ChangeSink* next_ = nullptr;
    std::string lines_;  // of the batch under way
    WallTime now_;       // when it began
    std::uint64_t incarnation_ = 0;
    std::vector<std::uint64_t> renewed_;  // leases that have no line yet,
    std::uint64_t renewed_at_ = 0;        // and the revision of their renewal
};

}  // namespace raftbus
