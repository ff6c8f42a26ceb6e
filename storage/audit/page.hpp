// SPDX-License-Identifier: MPL-2.0
// page: collects the audit records that answer one query.
//
// Owns: the size limits of a page, and the position at which the next page begins. Must not know:
// whether the records come from the log or from files.
#pragma once

#include "storage/audit/records.hpp"

namespace raftbus {

class AuditPage {
public:
    // A page ends between two revisions once it has this many bytes.
    static constexpr std::uint64_t kBytes = 256 << 10;
    // A single revision is split over several pages only if it has more bytes than this.
    static constexpr std::uint64_t kRevisionBytesMax = 15 << 20;

    explicit AuditPage(const ReadAudit& query, std::uint64_t revision_bytes_max = kRevisionBytesMax)
        : query_(query), revision_bytes_max_(revision_bytes_max) {}

    // Takes the records in order. Returns false once the page is full; later records are ignored.
    bool add(AuditRecord record);
    bool full() const { return bool(page_.next); }
    // `next` is the revision after the last one that the caller has read.
    AuditRead finish(LogIndex next) &&;

private:
    void end_within(LogIndex revision);

    const ReadAudit& query_;
    const std::uint64_t revision_bytes_max_;
    AuditRead page_;             // its `next` is set when it is full
    std::uint64_t bytes_ = 0;    // the approximate size of its records in a reply
    std::uint64_t skipped_ = 0;  // records of the first revision that earlier pages have returned
};

}  // namespace raftbus
