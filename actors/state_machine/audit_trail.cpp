// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/audit_trail.hpp"

#include "actors/options.hpp"
#include "storage/audit/records.hpp"

namespace raftbus {
namespace {

constexpr StorageNumber kAuditRequest{kIndexEnd};  // far from those of watches
constexpr Duration kGatherFor = 200ms;
constexpr std::size_t kGatherBytes = 1 << 20;
constexpr std::uint64_t kWritingBytesMax = 64 << 20;

}  // namespace

// ---- writing

void AuditTrail::keep_in(AuditFiles& files) {
    files_ = &files;
    last_ = files.through();
}

void AuditTrail::applied(const Batch& batch, const OutcomeNotes& notes) {
    if (!files_ || batch.header.first <= last_) return;  // applied again after a start
    if (batch.header.first != last_.next()) write();
    if (!first_) first_ = batch.header.first;
    last_ = batch.header.last();
    for (const AuditRecord& record : audit_records(batch, notes)) append_line(lines_, record);
    if (lines_.size() >= kGatherBytes) return write();
    if (!gather_.running()) gather_.start(kGatherFor);
}

void AuditTrail::on_timer(TimerId id) {
    if (gather_.fired(id) && writing_.empty()) write();
}

void AuditTrail::write() {
    if (!first_) return;
    const LogIndex first = std::exchange(first_, {});
    const auto writing = std::make_shared<Writing>(Writing{std::exchange(lines_, {})});
    if (writing_bytes_ > kWritingBytesMax) return report(Error{"the audit's disk is too slow"});
    writing_bytes_ += writing->lines.size();
    writing_.push_back(writing);
    context_.run_in_background(
        ids_.write, [writing, files = files_, first, last = last_, now = context_.wall_time()] {
            writing->done = files->append(first, last, writing->lines, now);
        });
}

bool AuditTrail::on_job_done(JobId id) {
    if (id == ids_.read) answer(std::move(*page_));
    if (id != ids_.write) return id == ids_.read;
    report(writing_.front()->done);
    writing_bytes_ -= writing_.front()->lines.size();
    writing_.pop_front();
    if (first_ && !gather_.running()) gather_.start(kGatherFor);
    return true;
}

void AuditTrail::report(const Status& status) {
    if (std::exchange(failing_, !status) == !status) return;
    if (status) return context_.log(LogLevel::info, "the audit is written again");
    context_.log(LogLevel::error, status.error().message +
                                      "; the node continues, and its audit will show a gap: check "
                                      "that disk, and read the gap at another node");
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
    AuditRead page{.next = query.from};
    for (const Batch& batch : read.batches) {
        if (!notes || batch.header.last() > applied) break;
        for (AuditRecord& record : audit_records(batch, *notes))
            if (matches(record, query)) page.records.push_back(std::move(record));
        page.next = batch.header.end();
    }
    answer(std::move(page));
    return true;
}

// The log tells nothing before `first`.
void AuditTrail::read_before(LogIndex first) {
    const ReadAudit& query = questions_.front().query;
    const AuditRead gap{.records = {audit_gap(query.from, first.previous())}, .next = first};
    if (!files_) return answer(gap);
    write();
    page_ = std::make_shared<AuditRead>(gap);
    context_.run_in_background(ids_.read, [page = page_, files = files_, query] {
        auto read = read_audit_files(files->directory(), query);
        SharedBytes& why = page->records.front().subject;
        if (!read)
            why = SharedBytes::own(std::string(why.view()) + ": " + read.error().message);
        else if (read->next > query.from)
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
