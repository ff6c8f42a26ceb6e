// SPDX-License-Identifier: MPL-2.0
// posix_value_disk: value files in a directory of a POSIX file system. Besides the files that
// stay open, a thread has one file open at a time.
#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <mutex>
#include <unordered_map>

#include "base/check.hpp"
#include "base/os/posix_calls.hpp"
#include "storage/disk/gentle_pace.hpp"
#include "storage/log/format.hpp"
#include "storage/values/value_disk.hpp"

namespace raftbus {
namespace {

// Values that are this close are requested from the disk together.
constexpr std::uint32_t kNeighbours = 16 << 10;
// Values that are this close are read in one call, which is cheaper than two despite the gap.
constexpr std::uint32_t kGapBytesMax = 4 << 10;
// Of a longer range, the kernel may read ahead only a part.
constexpr std::uint64_t kAdvisedAtOnce = 128 << 10;

using SharedFd = std::shared_ptr<const posix::Fd>;

// The value files that stay open between reads. A scan of a large store finds each value in another
// file, and opening a file costs about as much as reading a value. Any thread may call the methods.
//
// Invariant: at most `files_max` files are kept. Further ones are opened for each read.
class KeptFiles {
public:
    explicit KeptFiles(std::size_t files_max) : files_max_(files_max) {}

    // Returns null if the file is not kept.
    SharedFd find(FileNumber file) const {
        const std::lock_guard guard(mutex_);
        const auto found = files_.find(file);
        return found == files_.end() ? nullptr : found->second;
    }
    void offer(FileNumber file, const SharedFd& fd) {
        const std::lock_guard guard(mutex_);
        if (files_.size() < files_max_) files_.try_emplace(file, fd);
    }
    void forget(FileNumber file) {
        SharedFd fd;  // Closing a file may wait for the disk, so it happens without the lock.
        const std::lock_guard guard(mutex_);
        if (auto entry = files_.extract(file)) fd = std::move(entry.mapped());
    }

private:
    const std::size_t files_max_;
    mutable std::mutex mutex_;
    std::unordered_map<FileNumber, SharedFd> files_;
};

class PosixValueDisk final : public ValueDisk {
public:
    PosixValueDisk(std::string directory, Disk* disk, std::size_t open_files_max)
        : directory_(std::move(directory)), disk_(disk), kept_(open_files_max) {}

    std::map<FileNumber, std::uint64_t> list() override {
        std::map<FileNumber, std::uint64_t> files;
        std::error_code error;
        for (const auto& entry : std::filesystem::directory_iterator(directory_, error))
            if (const auto number = value_file_number(entry.path().filename().string());
                number && !error)
                files[*number] = entry.file_size(error);
        if (error) posix::fail("cannot list", directory_, error.value());
        return files;
    }

    // Takes what the page cache has, and asks the disk for all other values before it waits for the
    // first.
    void read(std::span<ValueRead> reads) override {
        if (reads.size() > 1)
            each_file(reads, [](int fd, std::span<ValueRead> of_file) {
                request(fd, read_in_runs(fd, of_file, RWF_NOWAIT));
            });
        each_file(reads, [](int fd, std::span<ValueRead> of_file) {
            if (of_file.size() > 1) of_file = read_in_runs(fd, of_file, 0);
            // An unreadable block may be in a gap, or in only one value of a run.
            for (ValueRead& one : of_file) complete(fd, one);
        });
    }

    bool write(FileNumber file, std::string_view bytes, std::uint64_t besides) override {
        CHECK(disk_, "this directory is only read");
        const std::uint64_t needed = bytes.size() + besides;
        if (available() < needed && !(disk_->release_reserve() && available() >= needed))
            return false;
        return make_file(file, bytes, write_steadily);
    }

    bool sideload(FileNumber file, std::string_view bytes) override {
        CHECK(disk_, "this directory is only read");
        if (!disk_->hold_reserve() || available() < bytes.size()) return false;
        if (!make_file(file, bytes, write_gently)) return false;
        if (disk_->hold_reserve()) return true;
        remove(file, OldFile::removed);  // it took room that was released for others meanwhile
        return false;
    }

    bool adopt(FileNumber file, const std::string& from, std::string_view bytes) override {
        CHECK(disk_, "this directory is only read");
        int error = sync_data(from);
        if (error == 0 && std::rename(from.c_str(), path(value_file_name(file)).c_str()) != 0)
            error = errno;
        if (error == EXDEV) {
            if (::unlink(from.c_str()) != 0) posix::fail("cannot remove", from, errno);
            return write(file, bytes, 0);
        }
        if (is_shortage(error)) return false;
        if (error != 0) posix::fail("cannot sync and rename", from, error);
        sync_names();
        return true;
    }

    void retire(FileNumber segment) override {
        CHECK(disk_, "this directory is only read");
        const std::string name = path(segment_name(segment));
        if (std::rename(name.c_str(), path(value_file_name(segment)).c_str()) != 0)
            posix::fail("cannot rename", name, errno);
        kept_.forget(segment);  // The segment may have replaced a file of an earlier log.
        sync_names();
    }

    void remove(FileNumber file, OldFile how) override {
        CHECK(disk_, "this directory is only read");
        const std::string name = value_file_name(file);
        kept_.forget(file);
        if (::access(path(name).c_str(), F_OK) != 0 && errno == ENOENT) return;  // it was lost
        if (how == OldFile::recycled && begins_like_a_segment(file))
            disk_->recycle(name);
        else
            disk_->remove(name);
    }

private:
    std::string path(const std::string& name) const { return directory_ + "/" + name; }

    std::uint64_t available() const {
        std::error_code unknown;  // then the write will tell
        return std::filesystem::space(directory_, unknown).available;
    }

    // Returns null if the file is missing or unreadable.
    SharedFd open_name(const std::string& name) const {
        const std::string file = path(name);
        const int fd = ::open(file.c_str(), O_RDONLY | O_CLOEXEC);
        if (fd < 0 && errno != ENOENT && errno != EIO) posix::fail("cannot open", file, errno);
        return fd < 0 ? nullptr : std::make_shared<const posix::Fd>(fd);
    }

    // Most files have left the log, and a segment may be retired between two attempts. A segment is
    // not kept open, because the log removes it without this class.
    SharedFd open(FileNumber file) {
        if (SharedFd kept = kept_.find(file)) return kept;
        SharedFd fd = open_name(value_file_name(file));
        if (fd) kept_.offer(file, fd);
        if (!fd && file < kFirstOwnFile) fd = open_name(segment_name(file));
        return fd ? fd : open_name(value_file_name(file));
    }

    // The log tells a recycled file by its old header, which nobody has looked at for a long time.
    bool begins_like_a_segment(FileNumber file) const {
        char bytes[kSegmentHeaderBytes];
        ValueRead head{.ref = {.size = sizeof bytes}, .into = bytes};
        if (const SharedFd fd = open_name(value_file_name(file))) complete(fd->get(), head);
        const auto header = decode_segment_header({bytes, head.got});
        return header && *header && (*header)->id.number == file;
    }

    // Skips the files whose reads are complete. The reads of one file are completed in order.
    template <class Use>
    void each_file(std::span<ValueRead> reads, Use use) {
        while (!reads.empty()) {
            const FileNumber file = reads.front().ref.place.file;
            std::size_t count = 1;
            while (count < reads.size() && reads[count].ref.place.file == file) ++count;
            if (const ValueRead& last = reads[count - 1]; last.got < last.ref.size)
                if (const SharedFd fd = open(file)) use(fd->get(), reads.first(count));
            reads = reads.subspan(count);
        }
    }

    static void request(int fd, std::span<ValueRead> reads) {
        for (auto next = reads.begin(); next != reads.end();) {
            std::uint64_t begin = next->ref.place.offset, end = begin;
            for (; next != reads.end() && next->ref.place.offset <= end + kNeighbours; ++next)
                end = std::uint64_t{next->ref.place.offset} + next->ref.size;
            for (; begin < end; begin += kAdvisedAtOnce)
                ::posix_fadvise(fd, static_cast<off_t>(begin),
                                static_cast<off_t>(std::min(kAdvisedAtOnce, end - begin)),
                                POSIX_FADV_WILLNEED);
        }
    }

    // Reads until a value comes out short, and returns the reads from that one on.
    static std::span<ValueRead> read_in_runs(int fd, std::span<ValueRead> reads, int flags) {
        const auto is_short = [](const ValueRead& read) { return read.got < read.ref.size; };
        auto next = std::ranges::find_if(reads, is_short);
        while (next != reads.end()) {
            const std::span<ValueRead> run = read_run(fd, {next, reads.end()}, flags);
            next = std::ranges::find_if(next, reads.end(), is_short);
            if (std::ranges::any_of(run, is_short)) break;
        }
        return {next, reads.end()};
    }

    // Continues the first read and those of its neighbours with one system call, and returns them.
    static std::span<ValueRead> read_run(int fd, std::span<ValueRead> reads, int flags) {
        constexpr std::size_t kRunMax = 128;
        const auto unread_at = [](const ValueRead& read) {
            return std::uint64_t{read.ref.place.offset} + read.got;
        };
        std::array<char, kGapBytesMax> discarded;
        std::array<iovec, 2 * kRunMax> parts;
        std::size_t values = 0, part_count = 0;
        const std::uint64_t begin = unread_at(reads.front());
        for (std::uint64_t end = begin; values < std::min(reads.size(), kRunMax); ++values) {
            const ValueRead& read = reads[values];
            if (unread_at(read) < end || unread_at(read) > end + kGapBytesMax) break;
            if (unread_at(read) > end)
                parts[part_count++] = {discarded.data(), unread_at(read) - end};
            parts[part_count++] = {read.into + read.got, read.ref.size - read.got};
            end = std::uint64_t{read.ref.place.offset} + read.ref.size;
        }
        const ssize_t got = ::preadv2(fd, parts.data(), static_cast<int>(part_count),
                                      static_cast<off_t>(begin), flags);
        const std::uint64_t reached = begin + static_cast<std::uint64_t>(std::max<ssize_t>(got, 0));
        for (ValueRead& read : reads.first(values))
            if (reached > unread_at(read))
                read.got = static_cast<std::uint32_t>(
                    std::min<std::uint64_t>(read.ref.size, reached - read.ref.place.offset));
        return reads.first(values);
    }

    static void complete(int fd, ValueRead& read) {
        while (read.got < read.ref.size) {
            const ssize_t got = ::pread(fd, read.into + read.got, read.ref.size - read.got,
                                        off_t{read.ref.place.offset} + read.got);
            if (got < 0 && errno == EINTR) continue;
            if (got <= 0) return;
            read.got += static_cast<std::uint32_t>(got);
        }
    }

    // The disk is full, or no more files can be opened. Both conditions may pass.
    static bool is_shortage(int error) {
        return posix::no_room(error) || error == EMFILE || error == ENFILE;
    }

    // These three return 0 once the bytes are durable, or the error.
    static int sync_data(const std::string& file) {
        const posix::Fd fd(::open(file.c_str(), O_WRONLY | O_CLOEXEC));
        return fd && ::fdatasync(fd.get()) == 0 ? 0 : errno;
    }
    static int write_steadily(int fd, std::string_view bytes) {
        if (const int error = posix::write_steadily(fd, 0, bytes)) return error;
        return ::fdatasync(fd) == 0 ? 0 : errno;
    }
    static int write_gently(int fd, std::string_view bytes) {
        constexpr std::size_t kChunk = 2 * GentlePace::kChunk;  // a client waits for it
        GentlePace pace;
        for (std::size_t at = 0; at < bytes.size(); at += kChunk)
            if (const int error = pace.write(fd, at, bytes.substr(at, kChunk))) return error;
        return 0;
    }

    // False, with no file left, if there is no room.
    bool make_file(FileNumber file, std::string_view bytes, int (*fill)(int, std::string_view)) {
        const std::string name = path(value_file_name(file));
        const posix::Fd fd(::open(name.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0640));
        int error =
            fd && ::fallocate(fd.get(), 0, 0, static_cast<off_t>(bytes.size())) == 0 ? 0 : errno;
        if (fd && (error == 0 || error == EOPNOTSUPP)) error = fill(fd.get(), bytes);
        if (fd && error != 0) ::unlink(name.c_str());
        if (is_shortage(error)) return false;
        if (error != 0) posix::fail("cannot write", name, error);
        sync_names();
        return true;
    }

    void sync_names() const {
        const posix::Fd fd(::open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
        if (!fd || ::fsync(fd.get()) != 0) posix::fail("cannot sync", directory_, errno);
    }

    const std::string directory_;
    Disk* const disk_;
    KeptFiles kept_;
};

}  // namespace

std::unique_ptr<ValueDisk> open_posix_value_disk(std::string directory, Disk* disk,
                                                 std::size_t open_files_max) {
    return std::make_unique<PosixValueDisk>(std::move(directory), disk, open_files_max);
}

}  // namespace raftbus
