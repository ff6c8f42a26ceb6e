// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/audit_trail.hpp"

#include <map>
#include <string>
#include <utility>

#include "actors/state_machine/limits.hpp"
#include "storage/audit/page.hpp"
#include "storage/commands/command_body.hpp"

namespace raftbus {
namespace {

constexpr StorageNumber kAuditRequest{kIndexEnd};  // far from those of watches

// Tells a client's retries from refusals, because both are entries without an effect. It knows only
// the batches of one read of the log, which bounds its memory.
class RetriedWrites {
public:
    // Batches must be added in the order of the log.
    void add(const Batch& batch) {
        if (batch.header.kind != BatchKind::commands) return;
        CommandBody body(batch.body.view());
        for (LogIndex index = batch.header.first; index <= batch.header.last();
             index = index.next()) {
            const Command command = body.next().value_or(Command());
            if (command.seq == 0) continue;
            const auto [first, is_new] = firsts_.try_emplace({command.session, command.seq}, index);
            if (!is_new) originals_.emplace(index, first->second);
        }
    }

    // Turns the refusal of a retry into a record whose subject is the index of the first attempt.
    AuditRecord labelled(AuditRecord refusal) const {
        if (const auto original = originals_.find(refusal.revision); original != originals_.end()) {
            if (refusal.what != "refused") return refusal;  // The retry itself was executed.
            refusal.what = "retry";
            refusal.subject = SharedBytes::own(std::to_string(original->second.value));
        }
        return refusal;
    }

private:
    // The index of each write's first attempt, by its session and its number.
    std::map<std::pair<std::uint64_t, std::uint64_t>, LogIndex> firsts_;
    std::map<LogIndex, LogIndex> originals_;  // The first attempt of each retry.
};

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
    RetriedWrites retries;
    for (const Batch& batch : read.batches) {
        if (!notes || batch.header.last() > applied || page.full()) break;
        if (query.refused) {
            retries.add(batch);
            BatchAudit(batch).each_refusal(*notes, [&](AuditRecord refusal) {
                return page.add(retries.labelled(std::move(refusal)));
            });
        } else {
            BatchAudit(batch).each_record(*notes, query.from,
                                          std::bind_front(&AuditPage::add, &page));
        }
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
    // The read must see the pending writes, but no later write may wait for the read.
    const auto read = [this, gap] {
        read_files(gap);
        return JobOutcome();
    };
    jobs_.run(
        {.id = state_job::kWriteAudit, .token = StateToken::none(), .work = [] {}, .done = read});
}

// `gap` is the answer if the files have nothing either.
void AuditTrail::read_files(const AuditRead& gap) {
    const ReadAudit& query = questions_.front().query;
    const auto page = std::make_shared<AuditRead>(gap);
    auto work = [page, files = writer().files(), query] {
        auto read = files->read(query);
        SharedBytes& why = page->records.front().subject;
        if (!read)
            why = SharedBytes::own(std::string(why.view()) + ": " + read.error().message);
        else if (read->next > query.from || read->offset > 0)
            *page = std::move(*read);
    };
    auto done = [this, page] {
        answer(std::move(*page));
        return JobOutcome{.unblocks = Unblocks::applying};
    };
    jobs_.run({
        .id = state_job::kReadAudit,
        .token = StateToken::none(),
        .work = std::move(work),
        .done = std::move(done),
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
