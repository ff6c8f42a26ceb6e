// SPDX-License-Identifier: MPL-2.0
// value_disk: what large values ask of a data directory. Unlike Disk, from any thread. Implemented
// by posix_value_disk.cpp and the simulator.
//
// Owns: the interface. Must not know: what is live in a file.
// Errors: as of Disk.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "storage/disk/disk.hpp"
#include "storage/values/reference.hpp"

namespace raftbus {

struct ValueRead {
    ValueRef ref;
    char* into = nullptr;   // room for ref.size bytes
    std::uint32_t got = 0;  // how many of them were read
};

class ValueDisk {
public:
    virtual ~ValueDisk() = default;
    // The sizes of all value files.
    virtual std::map<FileNumber, std::uint64_t> list() = 0;
    // Reads from segments or value files; `reads` are in the order of their places. What is missing
    // or unreadable is no error, but comes out short.
    virtual void read(std::span<ValueRead> reads) = 0;
    // Makes a value file, durable with its name. False, with nothing left behind, unless the disk
    // and its reserve have room for it and for `besides` bytes more. A crash may leave a part.
    virtual bool write(FileNumber file, std::string_view bytes, std::uint64_t besides) = 0;
    // The same for what a client writes: never into the reserve, and at a gentle pace.
    virtual bool sideload(FileNumber file, std::string_view bytes) = 0;
    // Moves the file at `path`, which holds `bytes`, into this directory as a value file, durable
    // with its name. Only a file on another file system is written again. False, with no value file
    // left behind, if the disk has no room. A crash may leave the file under either name.
    virtual bool adopt(FileNumber file, const std::string& path, std::string_view bytes) = 0;
    // Turns a segment into a value file, atomically and durably.
    virtual void retire(FileNumber segment) = 0;
    virtual void remove(FileNumber file, OldFile how) = 0;
};

// `disk` is that of the same directory, and outlives the result; null if values are only read.
// Up to `open_files_max` value files stay open between reads.
std::unique_ptr<ValueDisk> open_posix_value_disk(std::string directory, Disk* disk,
                                                 std::size_t open_files_max = 0);

}  // namespace raftbus
