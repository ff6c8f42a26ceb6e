// SPDX-License-Identifier: MPL-2.0
// files: the audit as text files, which outlive the log.
//
// A line is a record: revision, time in ms, name, what, subject, with tabs between; bytes that are
// not printable are written as \xNN. Each write ends with a line "# through REVISION", and what
// follows the last such line is an unfinished write. A file is named by the first revision that it
// covers.
//
// Owns: that form, rotation and retention. For one thread at a time. Must not know: the log.
#pragma once

#include <deque>
#include <filesystem>

#include "messages/access/messages.hpp"
#include "messages/result.hpp"
#include "storage/disk/posix_calls.hpp"

namespace raftbus {

struct AuditOptions {
    std::string directory;              // empty: no files are written
    std::uint64_t bytes_max = 1 << 30;  // of all files; the oldest are removed
    Duration keep{0};                   // files that are older are removed; 0: no limit
};

// Appends the record as a line.
void append_line(std::string& lines, const AuditRecord& record);

// The next page, of at most a few thousand records. Its `next` is the query's `from` if the files
// end before that. They may be written meanwhile.
Result<AuditRead> read_audit_files(const std::string& directory, const ReadAudit& query);

class AuditFiles {
public:
    // Creates and locks the directory, and drops an unfinished write. `owner`: names the node and
    // its cluster; the directory of another one is refused.
    static Result<AuditFiles> open(const AuditOptions& options, const std::string& owner);

    const std::string& directory() const { return options_.directory; }
    // The last revision that the files cover.
    LogIndex through() const { return through_; }
    // The node's history ends at `end`, for example after a restore: moves the files that go beyond
    // it into a new subdirectory, and returns that; empty if there were none.
    Result<std::string> set_aside_beyond(LogIndex end);
    // Adds the lines of the revisions from `first`, which is above through(), to `last`, durably.
    // Revisions that were skipped, or lost to an error, are recorded as a gap.
    Status append(LogIndex first, LogIndex last, std::string_view lines, WallTime now);

private:
    struct File {
        std::filesystem::path path;
        std::uint64_t bytes = 0;
    };

    explicit AuditFiles(AuditOptions options) : options_(std::move(options)) {}
    Status claim(const std::string& owner);
    void remove_old(WallTime now);

    AuditOptions options_;
    posix::Fd directory_;
    std::deque<File> files_;  // oldest first
    std::uint64_t bytes_ = 0;
    LogIndex through_;
};

}  // namespace raftbus
