// SPDX-License-Identifier: MPL-2.0
// state_copy: a local copy of the cluster's state, from a running node or from a backup.
//
// Owns: a private temporary directory that is removed with the object, and the meaning of --at,
// --until and --archive. Must not know: what the copy is for.
#pragma once

#include <memory>
#include <string>

#include "base/program/child.hpp"
#include "cli/verb.hpp"
#include "node/backup/backup_file.hpp"
#include "storage/audit/state_view.hpp"

namespace raftbus::cli {

class StateCopy {
public:
    // Both show progress, and throw Failure. The files go to the directory of --tmp.
    // `at`: see BackupHead. `also`, unless null, is given all that arrives.
    static StateCopy fetched(Session& session, std::uint64_t at = 0,
                             node::BackupWriter* also = nullptr);
    // Checks the file as a whole: bytes, blocks, records.
    static StateCopy unpacked(Session& session, const std::string& path);

    // The revision that view() shows: the one that --at, --until and --archive lead to, if the
    // command has them.
    std::uint64_t revision() const { return revision_; }
    const node::BackupHead& head() const { return head_; }
    const ArchiveCounts& counts() const { return counts_; }
    KvArchive& stored() const { return *stored_; }
    StateView& view() const { return *view_; }
    // The ways in which view() may differ from what the user expects of a restore.
    const std::vector<std::string>& warnings() const { return warnings_; }

private:
    explicit StateCopy(Session& session);
    void open(Session& session, const std::string& what);
    void open_view(const Options& options);
    void open_view_at(std::uint64_t revision);
    void apply_archive(const std::string& directory, std::optional<std::uint64_t> at,
                       const std::vector<WallTime>& until, const std::string& until_text);
    WallTime made() const { return WallTime(static_cast<std::int64_t>(head_.made_ms * 1'000)); }

    std::unique_ptr<ScratchDirectory> scratch_;
    std::unique_ptr<DirectoryIntake> files_;  // in scratch_
    node::BackupHead head_;
    std::unique_ptr<KvArchive> stored_;  // over files_
    std::unique_ptr<StateView> view_;    // over stored_
    ArchiveCounts counts_;
    std::uint64_t revision_ = 0;
    std::vector<std::string> warnings_;
};

extern const OptionSpec kTmpOption;

}  // namespace raftbus::cli
