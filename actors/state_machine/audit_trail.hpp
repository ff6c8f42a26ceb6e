// SPDX-License-Identifier: MPL-2.0
// audit_trail: tells who did what, from the log and from the files that outlive it.
//
// Owns: the questions, which are answered one after the other. Must not know: who asks.
#pragma once

#include <deque>

#include "actors/state_machine/change_trail.hpp"
#include "actors/state_machine/ids.hpp"
#include "storage/audit/records.hpp"

namespace raftbus {

class AuditTrail final : public ChangeTrail {
public:
    AuditTrail(Context& context, TimerTable& timers, StateJobs& jobs)
        : ChangeTrail(context, timers, jobs, state_job::kWriteAudit, state_timer::kGatherAudit),
          context_(context),
          jobs_(jobs) {}

    void on(const ReadAudit& query, LogIndex applied);
    // False: another part has asked for it. `notes`: null while the state cannot be read.
    bool on(const LogRead& read, const OutcomeNotes* notes);

private:
    struct Question {
        ReadAudit query;
        LogIndex applied;  // when it came: the log is committed up to there
    };

    void begin_batch(const Batch& batch, std::string& lines) override;
    void add_change(const Change& change, std::string& lines) override;
    void add_part_change(const PartChange& change, std::string& lines) override;
    void add_audited_command(std::uint64_t revision, std::string& lines) override;
    void end_batch(std::string& lines) override;
    Describe describer() const override;

    void ask_log();
    void read_before(LogIndex first);
    void read_files(const AuditRead& gap);
    void answer(AuditRead page);

    Context& context_;
    StateJobs& jobs_;
    std::deque<Question> questions_;       // bounded by the gateway; the first is under way
    std::optional<BatchAudit> recording_;  // The batch that is being applied.
};

}  // namespace raftbus
