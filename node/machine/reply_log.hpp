// SPDX-License-Identifier: MPL-2.0
// reply_log: the checksums of the machine's replies to the entries that are only in the Raft log.
//
// Owns: the files replies-0 and replies-1 of the data directory. Each is a sequence of records of
// 16 bytes: the index (8), the reply's checksum (4), and a CRC32C of both (4), all little-endian.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>

#include "base/os/posix_calls.hpp"

namespace raftbus::node {

// The files are never synced, so they outlast a crash of the process, but a power loss may take
// their newest records. A missing or damaged record only skips a check. An entry is committed
// before it is executed, so a record is never outdated.
//
// New records go to one file. The other file is emptied and takes over once the state on disk
// includes all its entries.
class ReplyLog {
public:
    // `seed` identifies the directory's data, so the records of before a repair are ignored. With
    // `rewrites`, the stored records are returned once more and then replaced.
    ReplyLog(const std::string& directory, std::uint32_t seed, bool rewrites);

    // Returns the stored checksum of the entry, or else `checksum`. Indexes must increase.
    std::uint32_t replied(std::uint64_t index, std::uint32_t checksum);
    // Writes the new records. Returns the error number if that fails, and otherwise 0.
    int store();
    void flushed(std::uint64_t index);

private:
    struct File {
        std::string path;
        posix::Fd descriptor{};
        std::uint64_t bytes = 0;
        std::uint64_t last = 0;  // The highest index in the file.
    };

    void read(File& file);
    static void clear(File& file);

    const std::uint32_t seed_;
    const bool rewrites_;
    std::array<File, 2> files_;  // New records go to the first one.
    std::deque<std::pair<std::uint64_t, std::uint32_t>> stored_;  // From before this start, sorted.
    std::string unwritten_;
};

}  // namespace raftbus::node
