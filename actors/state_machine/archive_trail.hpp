// SPDX-License-Identifier: MPL-2.0
// archive_trail: writes every change to the archive (storage/audit/changes.hpp), as it is applied.
// Must not know: who else listens to the changes.
#pragma once

#include "actors/state_machine/trail_writer.hpp"
#include "storage/audit/changes.hpp"

namespace raftbus {

class ArchiveTrail final : private ChangeSink {
public:
    ArchiveTrail(Context& context, JobId job, TimerId gather)
        : writer(context, job, gather), context_(context) {}

    TrailWriter writer;

    // Returns what is to be told the batch's changes: they reach `next`, which may be null, too.
    // `fresh`: none of the batch is applied yet.
    ChangeSink* sink(const BatchHeader& batch, bool fresh, ChangeSink* next) {
        if (!writer.wants(batch)) return next;
        if (fresh) {
            lines_.clear();
            now_ = context_.wall_time();
        }
        next_ = next;
        return this;
    }
    // `incarnation`: of the state, after the batch.
    void applied(const BatchHeader& batch, std::uint64_t incarnation) {
        if (!writer.wants(batch)) return;
        if (std::exchange(incarnation_, incarnation) != incarnation) writer.write();
        std::string head;
        append_incarnation(head, incarnation);
        writer.add(batch, std::exchange(lines_, {}), head);
    }

private:
    void on_change(const Change& change) override {
        append_change(lines_, change, now_);
        if (next_) next_->on_change(change);
    }

    Context& context_;
    ChangeSink* next_ = nullptr;
    std::string lines_;  // of the batch under way
    WallTime now_;       // when it began
    std::uint64_t incarnation_ = 0;
};

}  // namespace raftbus
