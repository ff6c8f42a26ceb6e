// SPDX-License-Identifier: MPL-2.0
#include "cli/observe/checkpoint.hpp"

#include <filesystem>
#include <set>
#include <thread>

#include "base/program/failure.hpp"
#include "messages/peers/machine_cluster.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/inspection.hpp"
#include "storage/kv/rocksdb/open_state.hpp"
#include "storage/startup.hpp"

namespace raftbus::cli {
namespace {

namespace fs = std::filesystem;

// A running node removes files in a short burst after each flush. The copy is repeated this often.
constexpr int kCopyRetries = 4;
constexpr std::chrono::milliseconds kCopyRetryDelay{200};

Failure unusable(const std::string& why) {
    return {Exit::refused, "cannot use a copy of the data directory: " + why,
            "if the node is running, its files may have changed during the copy, so try again; "
            "TMPDIR needs enough free space for the copy"};
}

std::set<fs::path> files_in(const fs::path& directory) {
    return {fs::directory_iterator(directory), fs::directory_iterator()};
}

// The state comes first, so that the log reaches at least as far. Links would not do: a node writes
// over the files that it has dropped.
void copy_files(const std::string& directory, const std::string& to) {
    fs::copy(state_path(directory), state_path(to));
    for (const fs::path& file : files_in(directory)) {
        const std::string name = file.filename();
        if (name == "identity" || name.starts_with("seg-") || name.starts_with("val-"))
            fs::copy_file(file, fs::path(to) / name);
    }
}

// Returns false if the node removed a file or changed its state's files during the copy.
bool copy_undisturbed(const std::string& directory, const std::string& to) try {
    const std::set<fs::path> state_files = files_in(state_path(directory));
    copy_files(directory, to);
    return files_in(state_path(directory)) == state_files;
} catch (const fs::filesystem_error& failed) {
    if (failed.code() != std::errc::no_such_file_or_directory) throw;
    return false;
}

}  // namespace

Checkpoint::Checkpoint(const std::string& directory, const MachineType* machine) try {
    copy(directory, scratch_.path);
    if (const Status opened = open(machine); !opened) throw unusable(opened.error().message);
} catch (const DiskFailed& failed) {
    throw unusable(failed.what());
}

bool Checkpoint::is_in(const std::string& directory) {
    std::error_code unreadable;
    return std::filesystem::is_directory(state_path(directory), unreadable);
}

void Checkpoint::copy(const std::string& directory, const std::string& to) try {
    if (!is_in(directory))
        throw Failure(Exit::refused, directory + " is not the data directory of a node",
                      "pass a data directory with --data");
    for (int retry = 0; retry < kCopyRetries; ++retry) {
        if (copy_undisturbed(directory, to)) return;
        for (const fs::path& copied : files_in(to)) fs::remove_all(copied);
        std::this_thread::sleep_for(kCopyRetryDelay);
    }
    copy_files(directory, to);
} catch (const std::filesystem::filesystem_error& failed) {
    throw unusable(failed.path1().string() + ": " + failed.code().message());
}

Status Checkpoint::open(const MachineType* machine) {
    auto disk = open_posix_disk(scratch_.path, {.direct_appends = false});
    if (!disk) return disk.error();
    disk_ = std::move(*disk);
    const auto identity = load_identity(*disk_);
    if (!identity) return identity.error();
    if (!*identity) return Error{"it has no identity file"};
    const std::string_view stored = machine_of_cluster((*identity)->cluster);
    if (stored != (machine ? machine->name : ""))
        throw Failure(Exit::refused,
                      "the data directory belongs to a cluster with " + machine_text(stored),
                      "replay it with that cluster's own program");
    LogOptions of_log;
    KvRocksdbOptions of_state;
    of_state.layers.machine = machine;
    of_log.values = of_state.values =
        std::make_shared<ValueFiles>(open_posix_value_disk(scratch_.path, disk_.get()),
                                     of_log.segment_bytes, of_state.layers.values.threshold);
    auto log = open_log(*disk_, **identity, of_log);
    if (!log) return log.error();
    log_ = std::move(*log);
    auto opened = open_rocksdb_state(state_path(scratch_.path), of_state);
    if (!opened) return opened.error();
    state_ = std::move(opened->state);
    if (!state_->damage().empty()) return Error{state_->damage()};
    return bring_together(*log_, *state_);
}

}  // namespace raftbus::cli
