// SPDX-License-Identifier: MPL-2.0
// state_copy: a local copy of the cluster's state, from a running node or from a backup.
//
// Owns: the transfer, and a temporary directory that is removed with the object. Must not know:
// what the copy is for.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "cli/commands/backup_file.hpp"
#include "cli/verb.hpp"
#include "storage/rocksdb/archive.hpp"

namespace raftbus::cli {

// Reads a backup from the cluster piece by piece. It has everything that was acknowledged before
// the call. Calls `begin` once, then `add` with the bytes. Throws Failure.
void fetch_backup(Session& session, const std::function<void(const BackupHead&)>& begin,
                  const std::function<void(std::string_view)>& add);

class StateCopy {
public:
    // Both show progress, and throw Failure. The files go to the directory of --tmp.
    // `at`: see BackupHead. `also`, unless null, is given all that arrives.
    static StateCopy fetched(Session& session, std::uint64_t at = 0, BackupWriter* also = nullptr);
    // Checks the file as a whole: bytes, blocks, records.
    static StateCopy unpacked(Session& session, const std::string& path);

    // That archive() shows: the one that --at, --until and --archive lead to, where the verb has
    // them.
    std::uint64_t revision() const { return revision_; }
    const BackupHead& head() const { return head_; }
    const ArchiveCounts& counts() const { return counts_; }
    KvArchive& archive() const { return *archive_; }

private:
    explicit StateCopy(Session& session);
    void open(Session& session, const std::string& what);
    std::uint64_t move_as_asked(const Options& options);
    void go_back_to(std::uint64_t revision);

    std::unique_ptr<DirectoryIntake> files_;
    BackupHead head_;
    std::unique_ptr<KvArchive> archive_;  // over files_
    ArchiveCounts counts_;
    std::uint64_t revision_ = 0;
};

extern const OptionSpec kTmpOption;

}  // namespace raftbus::cli
