// SPDX-License-Identifier: MPL-2.0
#include "storage/disk/direct_writes.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstring>

#include "base/check.hpp"
#include "base/os/posix_calls.hpp"

namespace raftbus {
namespace {

constexpr std::uint64_t kBlock = kDiskBlockBytes;
// The most that memory_ holds; longer appends take several calls.
constexpr std::size_t kAtOnce = 4 << 20;
constexpr std::size_t kMemoryMin = 64 << 10;
constexpr std::size_t kInPlaceFrom = 8 * kBlock;
static_assert(std::has_single_bit(kBlock), "aligned_alloc() takes powers of two");
static_assert(std::has_single_bit(kAtOnce), "make_room() rounds up to powers of two");
static_assert(kAtOnce % kBlock == 0);
static_assert(kMemoryMin % kBlock == 0);

std::uint64_t block_of(std::uint64_t offset) {
    return offset - offset % kBlock;
}
std::uint64_t whole_blocks(std::uint64_t bytes) {
    return block_of(bytes + kBlock - 1);
}

}  // namespace

int DirectWrites::append(std::uint64_t offset, const std::vector<std::string_view>& parts,
                         std::uint64_t file_bytes) {
    std::uint64_t end = offset;
    for (const std::string_view part : parts) end += part.size();
    if (whole_blocks(end) > file_bytes) return EINVAL;

    const std::uint64_t blocks = whole_blocks(end) - block_of(offset);
    if (!make_room(std::min<std::uint64_t>(blocks, kAtOnce))) return ENOMEM;
    if (const int error = begin(offset)) return error;
    if (!set_direct(true)) return EINVAL;
    CHECK(at_ + known_bytes_ == offset, "the last block is written again up to the new bytes");

    filled_ = known_bytes_;
    listed_ = 0;
    runs_.clear();
    for (const std::string_view part : parts)
        if (const int error = add(part)) return error;
    if (const int error = write_blocks()) return error;
    CHECK(at_ + known_bytes_ == end, "the next append continues there");
    return 0;
}

void DirectWrites::through_cache() {
    set_direct(false);
    known_bytes_ = 0;  // the block may change without this object
}

// False if the file system does not support it.
bool DirectWrites::set_direct(bool direct) {
    if (direct == direct_) return true;
    if (::fcntl(fd_, F_SETFL, direct ? O_DIRECT : 0) != 0) return false;
    direct_ = direct;
    return true;
}

bool DirectWrites::make_room(std::size_t bytes) {
    if (bytes <= memory_bytes_) return true;
    bytes = std::bit_ceil(std::max(bytes, kMemoryMin));
    std::unique_ptr<char[], Free> more(static_cast<char*>(std::aligned_alloc(kBlock, bytes)));
    if (!more) return false;
    if (known_bytes_ > 0) std::memcpy(more.get(), memory_.get(), known_bytes_);
    memory_ = std::move(more);
    memory_bytes_ = bytes;
    return true;
}

// Makes memory_ begin with the block of `offset`, known up to there.
int DirectWrites::begin(std::uint64_t offset) {
    const std::uint64_t block = block_of(offset);
    const std::size_t before = offset - block;
    if (at_ == block && known_bytes_ == before) return 0;
    through_cache();
    at_ = block;
    while (known_bytes_ < before) {
        const ssize_t got = ::pread(fd_, memory_.get() + known_bytes_, before - known_bytes_,
                                    static_cast<off_t>(at_ + known_bytes_));
        if (got < 0 && errno == EINTR) continue;
        if (got <= 0) return got < 0 ? errno : EIO;
        known_bytes_ += static_cast<std::size_t>(got);
    }
    return 0;
}

// Whole blocks that are aligned in the caller's memory are written from there.
int DirectWrites::add(std::string_view part) {
    const auto address = reinterpret_cast<std::uintptr_t>(part.data());
    if (part.size() < kInPlaceFrom || (address - filled_) % kBlock != 0) return copy(part);
    const std::size_t head = whole_blocks(filled_) - filled_;
    const std::size_t blocks = block_of(part.size() - head);
    if (const int error = copy(part.substr(0, head))) return error;
    list_memory_up_to(filled_);
    runs_.push_back(posix::to_iovec(part.substr(head, blocks)));
    return copy(part.substr(head + blocks));
}

int DirectWrites::copy(std::string_view part) {
    while (!part.empty()) {
        if (filled_ == kAtOnce)
            if (const int error = write_blocks()) return error;
        const std::size_t count = std::min(part.size(), kAtOnce - filled_);
        CHECK(filled_ + count <= memory_bytes_, "make_room() counts the last block, too");
        std::memcpy(memory_.get() + filled_, part.data(), count);
        part.remove_prefix(count);
        filled_ += count;
        copied_ += count;
    }
    return 0;
}

void DirectWrites::list_memory_up_to(std::size_t end) {
    CHECK(end % kBlock == 0, "O_DIRECT takes whole blocks");
    if (end > listed_) runs_.push_back({memory_.get() + listed_, end - listed_});
    listed_ = end;
}

// Keeps the last block if it is not full.
int DirectWrites::write_blocks() {
    CHECK(at_ % kBlock == 0, "O_DIRECT takes whole blocks");
    const std::size_t whole = whole_blocks(filled_), last = block_of(filled_);
    std::memset(memory_.get() + filled_, 0, whole - filled_);
    list_memory_up_to(whole);
    if (const int error = posix::write_all(fd_, at_, runs_)) return error;
    for (const iovec& run : runs_) at_ += run.iov_len;
    at_ -= whole - last;
    filled_ = known_bytes_ = filled_ - last;
    std::memmove(memory_.get(), memory_.get() + last, known_bytes_);
    runs_.clear();
    listed_ = 0;
    return 0;
}

}  // namespace raftbus
