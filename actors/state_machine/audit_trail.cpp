// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/audit_trail.hpp"

#include "actors/state_machine/limits.hpp"
#include "storage/audit/page.hpp"

namespace raftbus {
namespace {

constexpr StorageNumber kAuditRequest{kIndexEnd};  // far from those of watches

}  // namespace

// ---- writing

void AuditTrail::begin_batch(const Batch& batch, std::string&) {
    recording_.emplace(batch);
}

void AuditTrail::add_change(const Change& change, std::string& lines) {
    append_line(lines, recording_->record_of(change));
}

void AuditTrail::add_part_change(const PartChange& change, std::string& lines) {
    if (change.kind == PartChange::Kind::quota || change.kind == PartChange::Kind::setting)
        append_line(lines, recording_->record_of_command(LogIndex(change.revision)));
}

void AuditTrail::add_audited_command(std::uint64_t revision, std::string& lines) {
    append_line(lines, recording_->record_of_command(LogIndex(revision)));
}

void AuditTrail::end_batch(std::string& lines) {
    if (const auto record = recording_->record_of_configuration()) append_line(lines, *record);
    recording_.reset();
}

AuditTrail::Describe AuditTrail::describer() const {
    return [batch = *recording_](const Change& change, std::string& lines) {
        append_line(lines, batch.record_of(change));
    };
}

// ---- reading

void AuditTrail::on(const ReadAudit& query, LogIndex applied) {
    CHECK(bool(query.from), "revisions begin at 1");
    questions_.push_back({query, applied});
    if (questions_.size() == 1) ask_log();
}

void AuditTrail::ask_log() {
    context_.tell(ActorName::storage,
                  ReadLog{kAuditRequest, questions_.front().query.from, kPastPieceBytes});
}

bool AuditTrail::on(const LogRead& read, const OutcomeNotes* notes) {
    if (read.request != kAuditRequest) return false;
    const auto& [query, applied] = questions_.at(0);
    if (const LogIndex first = notes ? std::max(read.first, notes->first()) : LogIndex();
        query.from < first) {
        read_before(first);
        return true;
    }
    AuditPage page(query);
    LogIndex next = query.from;
    for (const Batch& batch : read.batches) {
        if (!notes || batch.header.last() > applied || page.full()) break;
        const auto add = std::bind_front(&AuditPage::add, &page);
        if (query.refused)
            BatchAudit(batch).each_refusal(*notes, add);
        else
            BatchAudit(batch).each_record(*notes, query.from, add);
        next = batch.header.end();
    }
    answer(std::move(page).finish(next));
    return true;
}

// The log tells nothing before `first`.
void AuditTrail::read_before(LogIndex first) {
    const ReadAudit& query = questions_.front().query;
    const AuditRead gap{.records = {audit_gap(query.from, first.previous())}, .next = first};
    if (!writer().files() || query.refused) return answer(gap);  // The files have no refusals.
    writer().write();
    page_ = std::make_shared<AuditRead>(gap);
    context_.run_in_background(
        state_job::kReadAudit, [page = page_, files = writer().files(), query] {
            auto read = files->read(query);
            SharedBytes& why = page->records.front().subject;
            if (!read)
                why = SharedBytes::own(std::string(why.view()) + ": " + read.error().message);
            else if (read->next > query.from || read->offset > 0)
                *page = std::move(*read);
        });
}

void AuditTrail::answer(AuditRead page) {
    page.ask = questions_.front().query.ask;
    page.applied = questions_.front().applied;
    context_.tell(ActorName::gateway, std::move(page));
    questions_.pop_front();
    if (!questions_.empty()) ask_log();
}

}  // namespace raftbus
