// SPDX-License-Identifier: MPL-2.0
// changes: the lines of the archive, which keeps every change in files that outlive the log. With a
// backup, the archive restores the state as of any later revision or moment.
//
// The files are like the audit's (files.hpp). Each write begins with "# incarnation ID". A line has
// these fields: revision, time of day in ms, time to live in ms (with "/LEASE" for a leased key),
// event, key, value, and the CRC32C of all that. A line without a key describes a batch, a lease, a
// quota or a setting: its value is numbers, a semicolon and a name.
//
// Owns: the form of those lines. Must not know: the log, backups, which lines must be present.
#pragma once

#include "messages/raft/batch.hpp"
#include "storage/audit/files.hpp"
#include "storage/commands/changes.hpp"

namespace raftbus {

inline constexpr std::string_view kArchiveName = "archive";
inline constexpr std::string_view kIncarnationMark = "# incarnation ";

void append_incarnation(std::string& lines, std::uint64_t incarnation);
// The first line of each batch: its term, and the cluster's clock.
void append_time(std::string& lines, const BatchHeader& batch, WallTime now);
void append_change(std::string& lines, const Change& change, WallTime now);
void append_part(std::string& lines, const PartChange& change, WallTime now);

// The number at the start of the text; 0 if there is no number.
std::uint64_t leading_number(std::string_view text);

// A line that was read. Its views point into the text of the file.
struct ArchiveLine {
    struct BatchTime {
        Term term;
        WallTime clock;  // of the cluster
    };

    LogIndex revision;
    WallTime time;  // when the node applied it; 0: not known
    std::string_view lifetime, event, key, value;
    // False for a line of a release that archived only keys, and no times of batches.
    bool complete = false;

    // Nullopt if the line is damaged.
    static std::optional<ArchiveLine> parse(std::string_view line);
    // False for an event that only a newer release knows.
    bool known() const;
    // Nullopt unless it is the first line of a batch.
    std::optional<BatchTime> batch_time() const;
    // Reports the change in the line, if it has one.
    void tell(ChangeSink& sink) const;
};

}  // namespace raftbus
