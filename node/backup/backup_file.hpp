// SPDX-License-Identifier: MPL-2.0
// backup_file: a backup as a file (node/backup/format.md).
//
// Owns: the header, the checksums, and the rule that a file under its final name is complete. Must
// not know: how the bytes are requested.
#pragma once

#include <chrono>
#include <cstdint>
#include <fstream>
#include <functional>
#include <ostream>
#include <string>
#include <string_view>

#include "base/os/posix_calls.hpp"
#include "base/program/whole_file.hpp"
#include "base/result.hpp"
#include "base/value.hpp"
#include "storage/kv/rocksdb/archive.hpp"
#include "storage/kv/rocksdb/snapshot_files.hpp"

namespace raftbus::node {

struct BackupHead {
    std::string cluster;
    std::uint64_t node = 0;      // whose state this is
    std::uint64_t revision = 0;  // the newest in it
    std::uint64_t term = 0;      // of that entry
    std::string digest;          // of the state, hex
    std::uint64_t time_us = 0;   // the cluster's clock at that entry
    std::uint64_t made_ms = 0;   // when the backup was made: milliseconds since 1970
    std::uint64_t size = 0;      // bytes of the state
    std::string version;         // of the program that made it
    std::uint64_t at = 0;        // it stands for this earlier revision; 0: for `revision`
    bool local = false;          // no quorum has confirmed that the node was up to date
    // The name for people; `cluster` is the ID. The name is empty in an older backup.
    std::string cluster_name = {};
    std::uint64_t epoch = 0;  // The cluster's epoch, in microseconds since 1970; 0 if it has none.
};

// Returns the fields that commands print as JSON. The file also stores the last two.
Value::Map fields_of(const BackupHead& head);

// Returns the header for the first reply to BACKUP. `status` is the same node's reply to STATUS.
BackupHead head_of(const Value& piece, const Value& status, bool local);
// Returns the bytes of a reply to BACKUP. Throws Failure unless they are intact, and are those at
// `offset` of a state of that size.
std::string_view checked_bytes(const Value& piece, std::uint64_t offset, std::uint64_t size);

// What the user must know about a backup that is `local`.
std::string local_warning(const BackupHead& head);

// In version 1 the state has no attachments. Only a backup with `at` is of version 3.
inline constexpr std::uint32_t kBackupVersion = 3;

// Writes a backup as a WholeFile; "-" is stdout. Throws Failure.
class BackupWriter {
public:
    // `out` is where "-" writes to. `replaces` is as for WholeFile.
    BackupWriter(std::string path, std::ostream& out, bool replaces = false)
        : path_(std::move(path)), out_(out), replaces_(replaces) {}

    void begin(const BackupHead& head);
    void add(std::string_view bytes);
    void finish();

private:
    bool to_stdout() const { return path_ == "-"; }
    void write(std::string_view bytes);

    const std::string path_;
    std::ostream& out_;
    const bool replaces_;
    std::optional<WholeFile> file_;
    std::uint64_t left_ = 0;  // of the state
    std::uint32_t crc_ = 0;
};

// Returns how long the node with this status may take until the first piece of a backup. The node
// first flushes its state, and sorts the references of all large values.
std::chrono::microseconds backup_begin_timeout(const Value& status);

// Reads only the header. True if the file has a format of a newer release.
bool is_newer_backup(const std::string& path);

// Reads the whole file and checks its checksums, without unpacking it. Calls `checkpoint` after
// each piece. The error also covers a file that cannot be read, or is of another kind.
Result<BackupHead> check_backup_bytes(const std::string& path,
                                      const std::function<void()>& checkpoint);

// Unpacks the state's files into an empty directory, and checks everything that can be checked
// without opening the state. Calls `done` with the bytes unpacked so far and their total.
// The path "-" means stdin. Throws Failure if the file cannot be read, or is of another kind.
Result<BackupHead> unpack_backup(const std::string& path, DirectoryIntake& into,
                                 const std::function<void(std::uint64_t, std::uint64_t)>& done);

// Checks every block and record of an unpacked state, and that the header describes that state.
// Calls `done` with the bytes checked so far.
Result<ArchiveCounts> verify_state(KvArchive& state, const BackupHead& head,
                                   const std::function<void(std::uint64_t)>& done);

}  // namespace raftbus::node
