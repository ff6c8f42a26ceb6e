// SPDX-License-Identifier: MPL-2.0
// files: the audit as text files, which outlive the log.
//
// A line is a record: revision, time in ms, name, what, subject, with tabs between; bytes that are
// not printable are written as \xNN. Each write ends with a line "# through REVISION", and what
// follows the last such line is an unfinished write. A file is named by the first revision that it
// covers. The archive (changes.hpp) keeps other lines in files of the same form.
//
// Owns: that form, rotation and retention. For one thread at a time. Must not know: the log.
#pragma once

#include <deque>
#include <filesystem>
#include <functional>

#include "base/os/posix_calls.hpp"
#include "base/result.hpp"
#include "messages/auth/messages.hpp"

namespace raftbus {

inline constexpr std::string_view kThroughMark = "# through ";
// In a write without revisions: a quorum has confirmed that none is missing up to the write's time.
inline constexpr std::string_view kConfirmedLine = "# confirmed\n";

struct AuditOptions {
    std::string directory;              // empty: no files are written
    std::uint64_t bytes_max = 1 << 30;  // of all files; the oldest are removed
    Duration keep{0};                   // files that are older are removed; 0: no limit
    std::string name = "audit";         // of the files, and of the node's option
    // Each "# through" line continues with the first revision of its write, the time in ms, and the
    // CRC32C of the write up to the last tab.
    bool checksums = false;
};

// The names of the subdirectories that AuditFiles::set_aside_beyond() creates begin with this.
inline constexpr std::string_view kAsidePrefix = "undone-";

// Appends the record as a line.
void append_line(std::string& lines, const AuditRecord& record);

// The next page (page.hpp). It is empty, and its `next` is the query's `from`, if the files end
// before that revision. The files may be written meanwhile.
Result<AuditRead> read_audit_files(const std::string& directory, const ReadAudit& query);

// Calls `use` with the first revision and the content of each file of that name, in order, from the
// one that holds `from` on, until it returns false. A large file comes in parts of whole writes.
Status each_file(const std::string& directory, std::string_view name, LogIndex from,
                 const std::function<bool(LogIndex first, std::string_view text)>& use);
// Removes the next field, which ends with `end`, from the text.
std::string_view take_field(char end, std::string_view& text);
// The bytes that client::printable() has made this of.
std::string from_printable(std::string_view text);

// The lines of one write, or a part of them if they are too many to hold in memory.
struct TrailPiece {
    LogIndex first;  // the first revision of the write
    LogIndex last;   // the last revision of the write
    std::string lines;
    std::uint64_t offset = 0;  // the bytes of the write's earlier pieces
    bool more = false;         // further pieces of the write follow
};

// What the state machine asks of such files.
class TrailFiles {
public:
    virtual ~TrailFiles() = default;
    virtual const std::string& name() const = 0;
    // The last revision that the files cover.
    virtual LogIndex through() const = 0;
    // Adds a piece durably; its `first` is above through(). A write counts only once it has all its
    // pieces. Revisions that were skipped, or lost to an error, are recorded as a gap.
    virtual Status append(const TrailPiece& piece, WallTime now) = 0;
    // As read_audit_files().
    virtual Result<AuditRead> read(const ReadAudit& query) const = 0;
};

class AuditFiles final : public TrailFiles {
public:
    // Creates and locks the directory, and drops an unfinished write. `owner`: names the node and
    // its cluster; the directory of another one is refused.
    static Result<AuditFiles> open(const AuditOptions& options, const std::string& owner);

    const std::string& directory() const { return options_.directory; }
    const std::string& name() const override { return options_.name; }
    LogIndex through() const override { return through_; }
    // The node's history ends at `end`, for example after a restore: moves the files that go beyond
    // it into a new subdirectory, and returns that; empty if there were none.
    Result<std::string> set_aside_beyond(LogIndex end);
    Status append(const TrailPiece& piece, WallTime now) override;
    // Adds a write without revisions, which shows that the node has applied nothing until now.
    Status mark_stop(WallTime now) { return append({through_.next(), through_, {}}, now); }
    Result<AuditRead> read(const ReadAudit& query) const override {
        return read_audit_files(directory(), query);
    }

private:
    struct File {
        std::filesystem::path path;
        std::uint64_t bytes = 0;
    };

    // The part of a write that is in the newest file, after that file's `bytes`.
    struct Unfinished {
        std::uint64_t line_bytes = 0;  // of its pieces
        std::uint64_t file_bytes = 0;  // of its pieces and of a line that reports a gap
        std::uint32_t crc = 0;         // of those file_bytes
    };

    explicit AuditFiles(AuditOptions options) : options_(std::move(options)) {}
    Status claim(const std::string& owner);
    void choose_file(const TrailPiece& piece, WallTime now);
    Status write(std::vector<iovec> parts, std::uint64_t offset);
    void remove_old(WallTime now);

    AuditOptions options_;
    posix::Fd directory_;
    std::deque<File> files_;  // oldest first
    std::uint64_t bytes_ = 0;
    LogIndex through_;
    Unfinished unfinished_;
};

}  // namespace raftbus
