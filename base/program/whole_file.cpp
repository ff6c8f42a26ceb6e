// SPDX-License-Identifier: MPL-2.0
#include "base/program/whole_file.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <utility>

#include "base/check.hpp"
#include "base/program/failure.hpp"
#include "base/program/files.hpp"
#include "base/program/interrupt.hpp"

namespace raftbus::inline program {
namespace {

constexpr std::string_view kPartPattern = ".XXXXXX.part", kPartSuffix = ".part";
// The page cache keeps the last one or two steps of this size, which may not be on the disk yet.
constexpr std::uint64_t kReleaseBytes = 4 << 20;

// A writer locks its part. Where locks do not reach other hosts, the writer of a removed part fails
// in finish(), and publishes nothing.
void remove_abandoned_parts(const std::string& path) {
    std::error_code error;
    const std::filesystem::path whole = std::filesystem::absolute(path, error);
    for (std::filesystem::directory_iterator entry(whole.parent_path(), error), end;
         !error && entry != end; entry.increment(error)) {
        const std::string& name = entry->path().native();
        if (name.size() != whole.native().size() + kPartPattern.size() ||
            !name.starts_with(whole.native() + '.') || !name.ends_with(kPartSuffix))
            continue;
        const posix::Fd part(::open(name.c_str(), O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
        if (part && ::flock(part.get(), LOCK_EX | LOCK_NB) == 0) ::unlink(name.c_str());
    }
}

// Returns 0 or the error number.
int write_to_stream(int stream, std::string_view bytes) {
    while (!bytes.empty()) {
        throw_if_interrupted();
        const ssize_t written = ::write(stream, bytes.data(), bytes.size());
        if (written < 0 && errno != EINTR) return errno;
        if (written > 0) bytes.remove_prefix(static_cast<std::size_t>(written));
    }
    return 0;
}

}  // namespace

WholeFile::WholeFile(std::string path, bool replaces)
    : path_(std::move(path)), replaces_(replaces) {
    refuse_replacing(path_, replaces_);
    if (is_stream(path_)) {
        file_ = posix::Fd(::open(path_.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC));
    } else {
        remove_abandoned_parts(path_);
        part_ = path_ + std::string(kPartPattern);
        file_ = posix::Fd(::mkostemps(part_.data(), kPartSuffix.size(), O_CLOEXEC));
        if (file_) ::flock(file_.get(), LOCK_EX | LOCK_NB);
    }
    if (!file_) throw Failure(Exit::refused, with_reason("cannot write " + path_));
}

WholeFile::~WholeFile() {
    if (file_ && !part_.empty()) ::unlink(part_.c_str());
}

void WholeFile::add(std::string_view bytes) {
    CHECK(file_, "a finished file does not change");
    if (const int error = part_.empty() ? write_to_stream(file_.get(), bytes)
                                        : posix::write_steadily(file_.get(), size_, bytes))
        throw Failure(Exit::refused, "cannot write " + path_ + ": " + posix::error_text(error));
    const std::uint64_t before = std::exchange(size_, size_ + bytes.size());
    // Written pages would otherwise fill the page cache, and evict those of a node on this host.
    if (const std::uint64_t steps = size_ / kReleaseBytes;
        !part_.empty() && steps > std::max<std::uint64_t>(before / kReleaseBytes, 1))
        ::posix_fadvise(file_.get(), 0, static_cast<off_t>((steps - 1) * kReleaseBytes),
                        POSIX_FADV_DONTNEED);
}

void WholeFile::finish() {
    if (part_.empty()) return;
    if (::fsync(file_.get()) != 0)
        throw Failure(Exit::refused, with_reason("cannot write " + path_));
    // Network file systems do not support the flag, so a failure is checked again without it.
    if (replaces_ ||
        ::renameat2(AT_FDCWD, part_.c_str(), AT_FDCWD, path_.c_str(), RENAME_NOREPLACE) != 0) {
        refuse_replacing(path_, replaces_);
        if (::rename(part_.c_str(), path_.c_str()) != 0)
            throw Failure(Exit::refused, with_reason("cannot write " + path_));
    }
    file_ = posix::Fd();
    sync_directory_of(path_);
}

bool is_stream(const std::string& path) {
    std::error_code error;
    return path == "-" || std::filesystem::is_other(std::filesystem::status(path, error)) ||
           path.starts_with("/dev/std") || path.starts_with("/dev/fd/") ||
           path.starts_with("/proc/self/fd/");
}

void refuse_replacing(const std::string& path, bool forced) {
    std::error_code error;
    if (is_stream(path)) return;
    if (std::filesystem::is_directory(path, error))
        throw Failure(Exit::refused, path + " is a directory", "name a file in it");
    if (!forced && std::filesystem::exists(path, error))
        throw Failure(Exit::refused, path + " already exists",
                      "name another file, or replace this one with --force");
}

}  // namespace raftbus::inline program
