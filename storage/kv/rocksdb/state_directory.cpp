// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/rocksdb/state_directory.hpp"

#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "storage/disk/disk.hpp"
#include "storage/kv/rocksdb/snapshot_files.hpp"

namespace raftbus::state_directory {
namespace {

namespace fs = std::filesystem;

// Cleans up after an installation or a snapshot that was interrupted.
void restore_after_crash(const std::string& directory, std::error_code& error) {
    const std::string old = directory + std::string(kOldSuffix);
    if (!fs::exists(directory) && fs::exists(old)) fs::rename(old, directory, error);
    for (const std::string_view suffix : {kOldSuffix, kIncomingSuffix})
        if (!error) fs::remove_all(directory + std::string(suffix), error);
    const fs::path path = directory;
    const std::string snapshot = path.filename().string() + std::string(kSnapshotSuffix);
    std::error_code none;  // a parent that does not exist yet holds no leftovers
    for (const auto& entry : fs::directory_iterator(path.parent_path(), none))
        if (!error && entry.path().filename().string().starts_with(snapshot))
            fs::remove_all(entry.path(), error);
}

// RocksDB creates a log at each start, never writes to it here, and never removes it. One that is
// not empty is left to RocksDB.
void remove_empty_logs(const fs::path& directory, std::error_code& error) {
    for (const auto& entry : fs::directory_iterator(directory, error)) {
        if (entry.path().extension() != ".log" || entry.file_size(error) != 0 || error) continue;
        fs::remove(entry.path(), error);
    }
}

}  // namespace

bool too_many_open(std::string_view message) {
    for (const int error : {EMFILE, ENFILE})
        if (message.contains(std::generic_category().message(error))) return true;
    return false;
}

std::string missing_list(const std::string& directory) {
    std::error_code ignored;
    std::string name;
    std::ifstream(fs::path(directory) / "CURRENT") >> name;
    if (name.starts_with("MANIFEST-"))
        return fs::exists(fs::path(directory) / name, ignored) ? "" : name + " is missing";
    if (fs::exists(fs::path(directory) / "CURRENT", ignored))
        return "";  // RocksDB says what is wrong
    for (const auto& entry : fs::directory_iterator(directory, ignored))
        if (entry.path().extension() == ".sst") return "CURRENT is missing";
    return "";
}

std::string inaccessible(const std::string& directory, const std::string& cause) {
    if (too_many_open(cause))
        return "the state in " + directory + " cannot be read or written: " + cause +
               "; let this process open more files (ulimit -n, LimitNOFILE= of systemd), or stop "
               "other processes that have many open";
    return "the state in " + directory + " cannot be read or written: " + cause +
           "; check that the disk works and has room, that this user may write there, and that no"
           " other node runs on that directory";
}

Status prepare(const std::string& directory) {
    std::error_code error;
    const fs::path path = fs::absolute(directory, error);
    if (!error) restore_after_crash(path.string(), error);
    if (!error) fs::create_directories(path.parent_path(), error);
    // The mode protects the files inside, whatever the umask is.
    if (!error && ::mkdir(path.c_str(), 0750) != 0 && errno != EEXIST)
        error.assign(errno, std::generic_category());
    if (!error) fs::remove(path / kFlushFile, error);
    if (!error) remove_empty_logs(path, error);
    if (error) return Error{inaccessible(directory, error.message())};
    try {
        sync_directory(path.parent_path().string());
    } catch (const DiskFailed& failed) {
        return Error{inaccessible(directory, failed.what())};
    }
    return Done{};
}

}  // namespace raftbus::state_directory
