// SPDX-License-Identifier: MPL-2.0
#include "node/takeover/etcd_files.hpp"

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

#include "etcd/api/decoding.hpp"
#include "etcd/database/wal_reader.hpp"
#include "messages/check.hpp"
#include "storage/disk/posix_calls.hpp"
#include "storage/disk/run_sorter.hpp"
#include "toolkit/failure.hpp"
#include "toolkit/files.hpp"

namespace raftbus::cli {
namespace {

constexpr std::size_t kSortMemoryBytes = 32 << 20;

constexpr std::string_view kUseEtcdSnapshot =
    "save a snapshot of a healthy member with etcdctl snapshot save, and use that "
    "(docs/start/migrate/etcd.md)";

class EtcdFile final : public etcd::database::File {
public:
    explicit EtcdFile(std::string path)
        : path_(std::move(path)), fd_(::open(path_.c_str(), O_RDONLY | O_CLOEXEC)) {
        struct stat status {};
        if (!fd_ || ::fstat(fd_.get(), &status) != 0) fail();
        size_ = static_cast<std::uint64_t>(status.st_size);
    }

    // etcd holds an exclusive lock on its database while it runs.
    void lock() const {
        if (::flock(fd_.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK)
            throw EtcdRunning(Exit::refused, "etcd is still running on " + path_,
                              "stop etcd with SIGTERM, and wait until it has exited");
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
    file->lock();
    return file;
}

template <class Read>
auto refusing_damage(const std::string& name, const Read& read) {
    try {
        return read();
    } catch (const etcd::Malformed& error) {
        throw Failure(Exit::refused, fmt::format("{} is damaged: {}", name, error.what()),
                      std::string(kUseEtcdSnapshot));
    }
}

struct WalFile {
    std::string path;
    std::uint64_t sequence = 0;
    std::uint64_t first_index = 0;  // The index of the first entry that the file was begun for.
};

// The name of a file is SEQUENCE-INDEX.wal, with 16 hexadecimal digits for each number.
std::optional<WalFile> wal_file_at(const std::filesystem::path& path) {
    constexpr std::size_t kDigits = 16;
    const std::string name = path.stem().string();
    const auto parse = [&](std::size_t offset, std::uint64_t& number) {
        const char* const end = &name[offset] + kDigits;
        return std::from_chars(&name[offset], end, number, 16).ptr == end;
    };
    WalFile file{path.string()};
    const bool valid = path.extension() == ".wal" && name.size() == 2 * kDigits + 1 &&
                       parse(0, file.sequence) && parse(kDigits + 1, file.first_index);
    return valid ? std::optional(file) : std::nullopt;
}

// Returns at least one file, in the order of the WAL.
std::vector<WalFile> wal_files_in(const std::string& directory) {
    std::vector<WalFile> files;
    std::error_code error;
    for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
         entry.increment(error))
        if (auto file = wal_file_at(entry->path())) files.push_back(std::move(*file));
    if (error || files.empty())
        throw Failure(
            Exit::refused,
            fmt::format("cannot find etcd's WAL in {}{}, so etcd's database may lack writes",
                        directory, error ? " (" + error.message() + ")" : ""),
            fmt::format("pass etcd's --wal-dir if it had one; otherwise {}", kUseEtcdSnapshot));
    std::ranges::sort(files, {}, &WalFile::sequence);
    return files;
}

}  // namespace

EtcdDatabase::EtcdDatabase(const std::string& path, const std::string& name)
    : name_(name.empty() ? path : name),
      file_(open_locked(path)),
      reader_(refusing_damage(
          name_, [this] { return std::make_unique<etcd::database::DatabaseReader>(*file_); })) {}

EtcdDatabase::~EtcdDatabase() = default;

EtcdDatabase::Owner EtcdDatabase::owner(const std::string& wal_directory) const {
    const std::string path = wal_files_in(wal_directory).front().path;
    etcd::database::WalReader wal(summary());
    refusing_damage(path, [&] { wal.read_owner(EtcdFile(path)); });
    return {wal.cluster(), wal.member()};
}

void EtcdDatabase::require_complete(const std::string& wal_directory) const {
    const std::uint64_t included = summary().consistent_index;
    std::vector<WalFile> files = wal_files_in(wal_directory);
    const auto begins_in_time = [&](const WalFile& file) {
        return file.first_index == 0 || file.first_index - 1 <= included;
    };
    const auto first = std::find_if(files.rbegin(), files.rend(), begins_in_time);
    if (first != files.rend()) files.erase(files.begin(), first.base() - 1);
    if (!begins_in_time(files.front()) ||
        files.back().sequence - files.front().sequence != files.size() - 1)
        throw Failure(Exit::refused,
                      fmt::format("{} ends at Raft entry {}, and {} lacks a file of later entries",
                                  name_, included, wal_directory),
                      std::string(kUseEtcdSnapshot));
    etcd::database::WalReader wal(summary());
    for (const WalFile& file : files)
        refusing_damage(file.path, [&] { wal.read(EtcdFile(file.path), &file == &files.back()); });
    if (wal.missing().empty()) return;
    const auto [index, kind] = wal.missing().front();
    throw Failure(
        Exit::refused,
        fmt::format("etcd's WAL has {} write{} that {} lacks, beginning with {} in Raft entry {}",
                    wal.missing().size(), wal.missing().size() == 1 ? "" : "s", name_, kind, index),
        "etcd was killed, or was stopped during a write: stop its clients, start etcd again on all "
        "members, wait until it is healthy, and stop it with SIGTERM (etcd 3.4 must write a key "
        "first); but if a quorum already runs raftbus, remove this member, and add it again with "
        "an empty directory");
}

std::uint64_t EtcdDatabase::each_key(
    const std::string& scratch_directory,
    const std::function<void(const etcd::database::KeyVersion&)>& visit,
    const OnProgress& on_progress) {
    return refusing_damage(name_, [&] {
        etcd::database::verify_hash(*file_, std::bind_front(on_progress, "verifying"));
        RunSorter sorter(scratch_directory, kSortMemoryBytes);
        const std::uint64_t revision = reader_->each_change(
            std::bind_front(&RunSorter::add, &sorter), std::bind_front(on_progress, "reading"));
        sorter.merge([&](std::string_view, std::string_view record) {
            if (!record.empty()) visit(etcd::database::decode_key_version(record));
            if (sorter.bytes() > 0) on_progress("copying", sorter.bytes_merged(), sorter.bytes());
        });
        return revision;
    });
}

}  // namespace raftbus::cli
