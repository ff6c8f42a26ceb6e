// SPDX-License-Identifier: MPL-2.0
#include "storage/audit/page.hpp"

namespace raftbus {

bool AuditPage::add(AuditRecord record) {
    constexpr std::uint64_t kFieldBytes = 64;  // the names and numbers of a record in a reply
    if (full()) return false;
    if (!matches(record, query_)) return true;
    if (record.revision == query_.from && record.what != "gap" &&
        skipped_ < query_.offset.value_or(0)) {
        ++skipped_;
        return true;
    }
    if (!page_.records.empty()) {
        if (record.revision > page_.records.back().revision) {
            if (bytes_ >= kBytes) page_.next = record.revision;
        } else if (bytes_ >= revision_bytes_max_) {
            end_within(record.revision);
        }
    }
    if (full()) return false;
    bytes_ += kFieldBytes + record.by.size() + record.subject.size();
    page_.records.push_back(std::move(record));
    return true;
}

void AuditPage::end_within(LogIndex revision) {
    std::vector<AuditRecord>& records = page_.records;
    page_.next = revision;
    if (records.front().revision < revision) {  // The revision gets a page of its own.
        std::erase_if(records, [&](const AuditRecord& one) { return one.revision == revision; });
    } else if (query_.offset) {
        page_.offset = (revision == query_.from ? skipped_ : 0) + records.size();
    } else {  // This client cannot continue within a revision.
        records.push_back({.revision = revision,
                           .what = "gap",
                           .subject = SharedBytes::own(
                               "this revision has more records than fit into one reply; read them "
                               "with the field 'offset', or with a current raftbus audit")});
        page_.next = revision.next();
    }
}

AuditRead AuditPage::finish(LogIndex next) && {
    if (!full()) page_.next = next;
    page_.ask = query_.ask;
    return std::move(page_);
}

}  // namespace raftbus
