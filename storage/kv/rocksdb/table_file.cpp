// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/rocksdb/table_file.hpp"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "storage/kv/rocksdb/read_ahead.hpp"

namespace raftbus {
namespace {

thread_local int disk_waits_forbidden = 0;  // The number of WithoutDiskWaits on this thread.

rocksdb::IOStatus failure_of(const std::string& what, const std::string& path, int error) {
    const std::string context = "While " + what + " " + path;
    const std::string cause = std::generic_category().message(error);
    return error == ENOENT ? rocksdb::IOStatus::PathNotFound(context, cause)
                           : rocksdb::IOStatus::IOError(context, cause);
}

class TableFile final : public rocksdb::FSRandomAccessFile {
public:
    TableFile(std::string path, int fd) : path_(std::move(path)), fd_(fd) {}
    ~TableFile() override { ::close(fd_); }
    TableFile(const TableFile&) = delete;
    TableFile& operator=(const TableFile&) = delete;

    rocksdb::IOStatus Read(std::uint64_t offset, std::size_t bytes, const rocksdb::IOOptions&,
                           rocksdb::Slice* result, char* scratch,
                           rocksdb::IODebugContext*) const override {
        if (const auto next = read_ahead_.on_read({offset, offset + bytes}))
            advise(next->begin, next->end - next->begin, POSIX_FADV_WILLNEED);
        *result = {scratch, 0};
        bool waits = disk_waits_forbidden == 0;
        for (std::size_t done = 0; done < bytes;) {
            const iovec rest{scratch + done, bytes - done};
            const auto at = static_cast<off_t>(offset + done);
            const ssize_t got = waits ? ::pread(fd_, rest.iov_base, rest.iov_len, at)
                                      : ::preadv2(fd_, &rest, 1, at, RWF_NOWAIT);
            if (got < 0 && errno == EINTR) continue;
            if (got < 0 && waits) return failure_of("reading", path_, errno);
            if (got < 0 && errno == EAGAIN) return rocksdb::IOStatus::Busy();
            if (got == 0 && waits) break;
            // Some kernels report a false end of the file with RWF_NOWAIT, so a normal read
            // decides.
            if (got <= 0) waits = true;
            if (got > 0) *result = {scratch, done += static_cast<std::size_t>(got)};
        }
        return rocksdb::IOStatus::OK();
    }
    rocksdb::IOStatus Prefetch(std::uint64_t offset, std::size_t bytes, const rocksdb::IOOptions&,
                               rocksdb::IODebugContext*) override {
        advise(offset, bytes, POSIX_FADV_WILLNEED);
        return rocksdb::IOStatus::OK();
    }
    void Hint(AccessPattern pattern) override {
        advise(0, 0,
               pattern == kRandom       ? POSIX_FADV_RANDOM
               : pattern == kSequential ? POSIX_FADV_SEQUENTIAL
                                        : POSIX_FADV_NORMAL);
    }

private:
    void advise(std::uint64_t offset, std::uint64_t bytes, int advice) const {
        ::posix_fadvise(fd_, static_cast<off_t>(offset), static_cast<off_t>(bytes), advice);
    }

    const std::string path_;
    const int fd_;
    mutable ReadAhead read_ahead_;
};

}  // namespace

rocksdb::IOStatus open_table_file(const std::string& path,
                                  std::unique_ptr<rocksdb::FSRandomAccessFile>& file) {
    // RocksDB ignores some failed reads while it opens a table, and would keep the result.
    if (disk_waits_forbidden > 0) return rocksdb::IOStatus::Busy();
    const auto fd =
        static_cast<int>(TEMP_FAILURE_RETRY(::open(path.c_str(), O_RDONLY | O_CLOEXEC)));
    if (fd < 0) return failure_of("opening", path, errno);
    file = std::make_unique<TableFile>(path, fd);
    return rocksdb::IOStatus::OK();
}

WithoutDiskWaits::WithoutDiskWaits() {
    ++disk_waits_forbidden;
}

WithoutDiskWaits::~WithoutDiskWaits() {
    --disk_waits_forbidden;
}

}  // namespace raftbus
