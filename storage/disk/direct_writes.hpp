// SPDX-License-Identifier: MPL-2.0
// direct_writes: writes a file from its beginning to its end, past the page cache (O_DIRECT).
//
// The kernel then copies nothing into pages of its own, and has none to write back or to search
// when the file is synced: a small sync takes two thirds of the processor time, and ends sooner
// (docs/reference/performance.md). The price is that whole blocks must be written, from aligned
// memory.
//
// Owns: that memory, and the beginning of the last block, which is written again with what follows
// it.
// Must not know: what the bytes are, when they are synced.
#pragma once

#include <sys/uio.h>

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <string_view>
#include <vector>

#include "storage/disk/disk.hpp"

namespace raftbus {

class DirectWrites {
public:
    // `fd` is open for reading and writing, and outlives this object, which alone uses it.
    explicit DirectWrites(int fd) : fd_(fd) {}

    // Writes the parts at `offset` as DiskFile::append does, to a file of that size. Returns 0, or
    // the error. After EINVAL all of it has to be written through the cache: the file system does
    // not support such writes, or the file ends within the last block.
    int append(std::uint64_t offset, const std::vector<std::string_view>& parts,
               std::uint64_t file_bytes);
    // To be called before `fd` is read or written in any other way, which need not be aligned.
    void through_cache();
    // Bytes so far that could not be written from where they were.
    std::uint64_t copied() const { return copied_; }

private:
    struct Free {
        void operator()(char* memory) const { std::free(memory); }
    };

    bool set_direct(bool direct);
    bool make_room(std::size_t bytes);
    int begin(std::uint64_t offset);
    int add(std::string_view part);
    int copy(std::string_view part);
    void list_memory_up_to(std::size_t end);
    int write_blocks();

    const int fd_;
    bool direct_ = false;                   // calls on fd_ go past the page cache
    std::unique_ptr<char[], Free> memory_;  // the blocks from at_ on
    std::size_t memory_bytes_ = 0;
    std::uint64_t at_ = 0;         // in the file: where a block begins
    std::size_t known_bytes_ = 0;  // how much of that block memory_ holds; less than a block
    std::uint64_t copied_ = 0;
    // During an append: what is to be written from at_ on; the bytes of memory_ in it, and in use.
    std::vector<iovec> runs_;
    std::size_t listed_ = 0, filled_ = 0;
};

}  // namespace raftbus
