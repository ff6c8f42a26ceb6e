// SPDX-License-Identifier: MPL-2.0
#include "node/machine/reply_log.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>

#include "base/crc32c.hpp"
#include "storage/commands/numbers.hpp"

namespace raftbus::node {
namespace {

constexpr std::size_t kReplyRecordBytes = 16, kReplyCheckedBytes = 12;
constexpr unsigned kReplyCrcShift = 32;

}  // namespace

ReplyLog::ReplyLog(const std::string& directory, std::uint32_t seed, bool rewrites)
    : seed_(seed),
      rewrites_(rewrites),
      files_{{{directory + "/replies-0"}, {directory + "/replies-1"}}} {
    for (File& file : files_) {
        read(file);
        if (rewrites) clear(file);
    }
    std::sort(stored_.begin(), stored_.end());
    if (files_[0].last < files_[1].last) std::swap(files_[0], files_[1]);
}

// New records overwrite whatever follows the last valid one.
void ReplyLog::read(File& file) {
    std::ifstream in(file.path, std::ios::binary);
    std::array<char, kReplyRecordBytes> buffer{};
    for (std::uint64_t end = buffer.size(); in.read(buffer.data(), buffer.size());
         end += buffer.size()) {
        std::string_view record(buffer.data(), buffer.size());
        const std::uint32_t crc = crc32c(record.substr(0, kReplyCheckedBytes), seed_);
        const std::uint64_t index = take_little_endian(record);
        const std::uint64_t sums = take_little_endian(record);
        if (index == 0 || sums >> kReplyCrcShift != crc) continue;
        stored_.emplace_back(index, static_cast<std::uint32_t>(sums));
        file.last = std::max(file.last, index);
        file.bytes = end;
    }
}

void ReplyLog::clear(File& file) {
    ::unlink(file.path.c_str());
    file = {file.path};
}

std::uint32_t ReplyLog::replied(std::uint64_t index, std::uint32_t checksum) {
    while (!stored_.empty() && stored_.front().first < index) stored_.pop_front();
    const bool known = !stored_.empty() && stored_.front().first == index;
    if (!known || rewrites_) {
        const std::size_t start = unwritten_.size();
        append_little_endian(unwritten_, index);
        append_little_endian(unwritten_, checksum);
        const std::uint64_t crc =
            crc32c(std::string_view(unwritten_).substr(start, kReplyCheckedBytes), seed_);
        unwritten_.resize(start + kLittleEndianBytes);
        append_little_endian(unwritten_, crc << kReplyCrcShift | checksum);
        files_[0].last = std::max(files_[0].last, index);
    }
    return known ? stored_.front().second : checksum;
}

int ReplyLog::store() {
    if (unwritten_.empty()) return 0;
    File& file = files_[0];
    if (!file.descriptor)
        file.descriptor =
            posix::Fd(::open(file.path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    const ssize_t written = file.descriptor
                                ? ::pwrite(file.descriptor.get(), unwritten_.data(),
                                           unwritten_.size(), static_cast<off_t>(file.bytes))
                                : -1;
    const bool whole = written == std::ssize(unwritten_);
    const int error = written < 0 ? errno : ENOSPC;
    if (whole) file.bytes += unwritten_.size();
    unwritten_.clear();
    return whole ? 0 : error;
}

void ReplyLog::flushed(std::uint64_t index) {
    while (!stored_.empty() && stored_.front().first <= index) stored_.pop_front();
    const bool outdated = files_[1].last <= index;
    if (!outdated || files_[0].last == 0 || !unwritten_.empty()) return;
    clear(files_[1]);
    std::swap(files_[0], files_[1]);
}

}  // namespace raftbus::node
