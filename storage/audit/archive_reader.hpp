// SPDX-License-Identifier: MPL-2.0
// archive_reader: reports the changes in an archive, from a backup up to a revision or a moment.
//
// Owns: which revision a moment stands for, and the proof that the archive reaches it. Must not
// know: the files, what the changes are applied to.
#pragma once

#include <set>
#include <vector>

#include "storage/audit/changes.hpp"

namespace raftbus {

class ArchiveSink : public ChangeSink {
public:
    // The next changes were applied at `time`. `clock` is the cluster's; an archive of an older
    // release does not have it, and has no changes of leases, quotas and settings either.
    virtual void on_time(WallTime time, std::optional<WallTime> clock) = 0;

protected:
    ~ArchiveSink() = default;
};

struct ArchiveSpan {
    std::uint64_t incarnation = 0;  // that the revisions belong to
    EntryId after;                  // the last entry of the backup,
    WallTime clock, made;           // the cluster's clock there, and the backup's time of day
    std::optional<LogIndex> up_to;  // inclusive
    std::optional<WallTime> until;  // inclusive; with neither: all that there is
};

struct ArchiveEnd {
    LogIndex revision;
    WallTime time;  // when the last batch was applied
    // Only an orderly stop of the node, and no later entry, shows that `until` is reached.
    bool by_stop = false;
};

// Returns the revisions that one of these moments can stand for, with changes between any two of
// them. A moment has several such revisions if the node's clock was corrected around that time.
std::set<LogIndex> revisions_of_moments(const std::string& directory, const ArchiveSpan& span,
                                        const std::vector<WallTime>& moments);

// Reports the changes in the span, in order. An error if the archive lacks any of them, or cannot
// show that it has them all.
Result<ArchiveEnd> read_archive(const std::string& directory, const ArchiveSpan& span,
                                ArchiveSink& sink);

}  // namespace raftbus
