// SPDX-License-Identifier: MPL-2.0
#include "etcd/switch/etcd_files.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <filesystem>
#include <optional>
#include <vector>

#include "base/check.hpp"
#include "base/os/posix_calls.hpp"
#include "base/program/display.hpp"
#include "base/program/failure.hpp"
#include "base/program/files.hpp"
#include "etcd/api/decoding.hpp"
#include "etcd/database/raft_members.hpp"
#include "messages/peers/member_advice.hpp"
#include "storage/disk/run_sorter.hpp"

namespace raftbus::etcd::takeover {
namespace {

constexpr std::size_t kSortMemoryBytes = 32 << 20;

class EtcdFile final : public etcd::database::File {
public:
    explicit EtcdFile(std::string path)
        : path_(std::move(path)), fd_(::open(path_.c_str(), O_RDONLY | O_CLOEXEC)) {
        struct stat status{};
        if (!fd_ || ::fstat(fd_.get(), &status) != 0) fail();
        size_ = static_cast<std::uint64_t>(status.st_size);
    }

    // Returns false while etcd runs, because etcd holds an exclusive lock on its database.
    bool try_lock() const {
        return ::flock(fd_.get(), LOCK_SH | LOCK_NB) == 0 || errno != EWOULDBLOCK;
    }

    std::uint64_t size() const override { return size_; }
    std::string read(std::uint64_t offset, std::size_t count) const override {
        CHECK(offset <= size_ && count <= size_ - offset, "the readers stay within the file");
        std::string bytes(count, '\0');
        for (std::size_t filled = 0; filled < count;) {
            const ssize_t got = ::pread(fd_.get(), &bytes[filled], count - filled,
                                        static_cast<off_t>(offset + filled));
            if (got == 0) throw etcd::Malformed("it has shrunk while it was read");
            if (got < 0 && errno != EINTR) fail();
            filled += std::max<ssize_t>(got, 0);
        }
        return bytes;
    }

private:
    [[noreturn]] void fail() const {
        throw Failure(Exit::refused, with_reason("cannot read " + path_),
                      "check that the file exists, and that this user may read it");
    }

    const std::string path_;
    const posix::Fd fd_;
    std::uint64_t size_ = 0;
};

std::unique_ptr<EtcdFile> open_locked(const std::string& path) {
    auto file = std::make_unique<EtcdFile>(path);
    if (!file->try_lock())
        throw Failure(Exit::refused, "etcd is still running on " + path,
                      "stop etcd with SIGTERM, and wait until it has exited");
    return file;
}

template <class Read>
auto refusing_damage(const std::string& name, const Read& read) {
    try {
        return read();
    } catch (const etcd::Malformed& error) {
        throw EtcdDamaged(
            Exit::refused, fmt::format("{} is damaged: {}", name, error.what()),
            "for an import, use an intact snapshot. For a switch, " + unusable_member_advice());
    } catch (const etcd::database::UnknownStorageVersion& version) {
        throw Failure(Exit::refused,
                      fmt::format("{} has the storage version {}, but this release reads only the "
                                  "data of etcd 3.4 to 3.7",
                                  name, in_quotes(version.what())),
                      "install a newer release of raftbus, or first downgrade etcd with etcdctl "
                      "downgrade");
    }
}

std::unique_ptr<etcd::database::DatabaseReader> reader_of(const etcd::database::File& file,
                                                          const std::string& name) {
    return refusing_damage(name,
                           [&] { return std::make_unique<etcd::database::DatabaseReader>(file); });
}

// The names SEQUENCE-INDEX.wal and TERM-INDEX.snap have 16 hexadecimal digits for each number.
struct NumberedFile {
    std::string path;
    std::uint64_t sequence = 0;
    std::uint64_t index = 0;  // The first entry of a file of the WAL, or the last of a snapshot.
};

std::optional<NumberedFile> numbered_file_at(const std::filesystem::path& path) {
    constexpr std::size_t kDigits = 16;
    const std::string name = path.stem().string();
    const auto parse = [&](std::size_t offset, std::uint64_t& number) {
        const char* const end = &name[offset] + kDigits;
        return std::from_chars(&name[offset], end, number, 16).ptr == end;
    };
    NumberedFile file{path.string()};
    const bool valid =
        name.size() == 2 * kDigits + 1 && parse(0, file.sequence) && parse(kDigits + 1, file.index);
    return valid ? std::optional(file) : std::nullopt;
}

std::vector<std::string> files_with_extension(const std::string& directory,
                                              std::string_view extension, std::error_code& error) {
    std::vector<std::string> paths;
    for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
         entry.increment(error))
        if (entry->path().extension() == extension) paths.push_back(entry->path().string());
    std::ranges::sort(paths);
    return paths;
}

// Returns the files in the order of their names.
std::vector<NumberedFile> numbered_files_in(const std::string& directory,
                                            std::string_view extension, std::error_code& error) {
    std::vector<NumberedFile> files;
    for (const std::string& path : files_with_extension(directory, extension, error))
        if (auto file = numbered_file_at(path)) files.push_back(std::move(*file));
    return files;
}

// Returns the newest files that follow each other without a gap; at least one file.
std::vector<NumberedFile> wal_files_in(const std::string& directory) {
    std::error_code error;
    std::vector<NumberedFile> files = numbered_files_in(directory, ".wal", error);
    if (error || files.empty())
        throw Failure(
            Exit::refused,
            fmt::format("cannot find etcd's WAL in {}{}, so etcd's database may lack writes",
                        directory, error ? " (" + error.message() + ")" : ""),
            fmt::format("pass etcd's --wal-dir if it had one; otherwise {}",
                        unusable_member_advice()));
    auto first = files.end() - 1;
    while (first != files.begin() && (first - 1)->sequence + 1 == first->sequence) --first;
    files.erase(files.begin(), first);
    return files;
}

// Replays the changes after this Raft snapshot; index 0 stands for the beginning of the log.
etcd::database::RaftMembers replay_members_after(const NumberedFile& snapshot,
                                                 const etcd::database::WalSummary& wal) {
    if (snapshot.index < std::min(wal.complete_after, wal.settled))
        throw etcd::Malformed(fmt::format(
            "no Raft snapshot reaches entry {}, after which the WAL begins", wal.complete_after));
    etcd::database::RaftMembers members;
    if (snapshot.index > 0) {
        const EtcdFile file(snapshot.path);
        members = etcd::database::RaftMembers(file.read(0, file.size()));
    }
    for (const auto& [index, change] : wal.member_changes)
        if (index > snapshot.index && index <= wal.settled) members.apply(change);
    return members;
}

// Uses the newest intact Raft snapshot that is not ahead of the database. etcd writes these files
// in place, so the newest one is incomplete while it is written, and after a crash at that moment.
etcd::database::RaftMembers replay_members(const std::string& snapshot_directory,
                                           const etcd::database::WalSummary& wal) {
    std::error_code unknown;  // It has the effect of a missing snapshot.
    std::vector<NumberedFile> snapshots = numbered_files_in(snapshot_directory, ".snap", unknown);
    snapshots.push_back({snapshot_directory});
    std::ranges::sort(snapshots, std::greater(), &NumberedFile::index);
    std::string fault;
    for (const NumberedFile& snapshot : snapshots) {
        if (snapshot.index > wal.settled) continue;
        try {
            return replay_members_after(snapshot, wal);
        } catch (const etcd::Malformed& error) {
            if (fault.empty()) fault = fmt::format("{}: {}", snapshot.path, error.what());
        }
    }
    throw Failure(Exit::refused, "cannot determine etcd's members from " + fault,
                  unusable_member_advice());
}

}  // namespace

std::vector<std::string> preallocated_wal_files(const std::string& wal_directory) {
    std::error_code unknown;  // Reading the WAL reports it.
    return files_with_extension(wal_directory, ".tmp", unknown);
}

bool has_wal_files(const std::string& wal_directory) {
    std::error_code unknown;  // etcd also takes an unreadable directory for an empty one.
    return !files_with_extension(wal_directory, ".wal", unknown).empty();
}

EtcdDatabase::EtcdDatabase(const std::string& path, const std::string& name)
    : path_(path),
      name_(name.empty() ? path : name),
      file_(open_locked(path)),
      reader_(reader_of(*file_, name_)) {}

EtcdDatabase::EtcdDatabase(const std::string& path, Unlocked)
    : path_(path),
      name_(path),
      file_(std::make_unique<EtcdFile>(path)),
      reader_(reader_of(*file_, name_)) {}

bool EtcdDatabase::is_in_use(const std::string& path) {
    return !EtcdFile(path).try_lock();
}

etcd::database::WalSummary EtcdDatabase::read_wal(const std::string& wal_directory) const {
    const std::uint64_t included = summary().consistent_index;
    const std::vector<NumberedFile> files = wal_files_in(wal_directory);
    if (files.front().index > 0 && files.front().index - 1 > included)
        throw Failure(Exit::refused,
                      fmt::format("{} ends at Raft entry {}, and {} lacks a file of later entries",
                                  name_, included, wal_directory),
                      unusable_member_advice());
    etcd::database::WalReader wal(summary());
    for (const NumberedFile& file : files)
        refusing_damage(file.path, [&] { wal.read(EtcdFile(file.path), &file == &files.back()); });
    return refusing_damage("the WAL in " + wal_directory, [&] { return wal.finish(); });
}

void EtcdDatabase::require_complete(const std::string& wal_directory) const {
    const std::vector<etcd::database::MissingWrite> missing = read_wal(wal_directory).missing;
    if (missing.empty()) return;
    throw Failure(
        Exit::refused,
        fmt::format("etcd's WAL has {} write{} that {} lacks, beginning with {} in Raft entry {}",
                    missing.size(), missing.size() == 1 ? "" : "s", name_, missing.front().kind,
                    missing.front().index),
        "etcd was killed, or was stopped during a write: start etcd again, and use a snapshot from "
        "etcdctl snapshot save");
}

std::vector<etcd::database::MemberRecord> EtcdDatabase::read_members(
    const etcd::database::WalSummary& wal) const {
    using etcd::database::MemberRecord;
    std::vector<MemberRecord> members = summary().members;
    std::ranges::sort(members, {}, &MemberRecord::id);
    bool removed = !std::ranges::contains(members, wal.member, &MemberRecord::id);
    if (!summary().has_true_members()) {
        const auto raft = replay_members(std::filesystem::path(path_).parent_path().string(), wal);
        members = raft.list();
        removed = raft.was_removed(wal.member);
        for (MemberRecord& member : members)
            if (const auto name = wal.names.find(member.id); name != wal.names.end())
                member.name = name->second;
    }
    if (!removed && !std::ranges::all_of(members, &MemberRecord::learner)) return members;
    throw Failure(
        Exit::refused,
        fmt::format("{} belongs to member {:x}, which is not in etcd's list of members", name_,
                    wal.member),
        "if etcdctl member list lacks that member too, skip its removal in these steps: " +
            unusable_member_advice());
}

void EtcdDatabase::each_change(const etcd::database::DatabaseReader::Visit& visit,
                               const OnProgress& on_progress) {
    refusing_damage(name_, [&] {
        return reader_->each_change(visit, std::bind_front(on_progress, "reading"));
    });
}

std::uint64_t EtcdDatabase::each_key(
    const std::string& scratch_directory,
    const std::function<void(const etcd::database::KeyVersion&)>& visit,
    const OnProgress& on_progress, const etcd::database::DatabaseReader::Visit& on_change) {
    return refusing_damage(name_, [&] {
        etcd::database::verify_hash(*file_, std::bind_front(on_progress, "verifying"));
        RunSorter sorter(scratch_directory, kSortMemoryBytes);
        const auto add = [&](std::string_view key, std::string_view record, std::uint64_t at) {
            sorter.add(key, record);
            if (on_change) on_change(key, record, at);
        };
        const std::uint64_t revision =
            reader_->each_change(add, std::bind_front(on_progress, "reading"));
        for (RunSorter::Cursor record(sorter); record.valid();) {
            if (!record.value().empty()) visit(etcd::database::decode_key_version(record.value()));
            record.next();
            if (sorter.bytes() > 0) on_progress("copying", record.bytes_passed(), sorter.bytes());
        }
        return revision;
    });
}

}  // namespace raftbus::etcd::takeover
