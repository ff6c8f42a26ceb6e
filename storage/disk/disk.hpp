// SPDX-License-Identifier: MPL-2.0
// disk: the few things that storage asks of a file system. Implemented by posix_disk.cpp,
// read_only_disk.cpp and the simulator.
//
// Owns: the interface, and DiskFailed. All names are relative to one directory, without slashes.
// Must not know: what the files hold.
//
// Errors: every failure except a full disk throws DiskFailed, which ends the process; after a
// failed write or sync nothing that the kernel says about the file can be trusted (fsyncgate).
#pragma once

#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "base/disk_failed.hpp"

namespace raftbus {

// Part of the state can no longer be read as it was written: its files exist, but what they hold is
// wrong or incomplete. The process continues: the node answers with an error, and gets a new state
// from another node.
class StateDamaged : public DiskFailed {
public:
    using DiskFailed::DiskFailed;
};

// Runs `work`. Returns what it found damaged; empty if nothing was.
template <class Work>
std::string damage_in(const Work& work) {
    try {
        work();
        return {};
    } catch (const StateDamaged& damaged) {
        return damaged.what();
    }
}

// How the blocks of a file are prepared before anything is written to it.
enum class Blocks : std::uint8_t {
    written,   // filled with zeros: later writes change no metadata, which is best for small syncs
    reserved,  // allocated at once, but the first sync of each block writes metadata too
};

enum class OldFile : std::uint8_t { removed, recycled };  // what becomes of one that is dropped

// What disks write as a whole.
inline constexpr std::uint64_t kDiskBlockBytes = 4096;

// How many bytes new files of the log may take.
struct DiskRoom {
    std::uint64_t free = UINT64_MAX;  // without touching the reserve
    // With the help of the reserve. Ordinary entries get a small part of it, which is enough to
    // absorb differences between nodes. Essential records get all that flushes and starts can
    // spare.
    std::uint64_t ordinary = 0;
    std::uint64_t essential = 0;
};

class DiskFile {
public:
    virtual ~DiskFile() = default;
    virtual std::uint64_t size() const = 0;
    // Writes all of `parts`, one after the other, from `offset` on. Not durable before sync().
    virtual void write(std::uint64_t offset, const std::vector<std::string_view>& parts) = 0;
    // The same, for a file that is written from its beginning to its end: the bytes after the
    // parts, up to the next block, may become zeros. Those before them may be written again.
    virtual void append(std::uint64_t offset, const std::vector<std::string_view>& parts) = 0;
    // Up to `count` bytes from `offset` on; fewer only at the end of the file.
    virtual std::string read(std::uint64_t offset, std::size_t count) = 0;
    // Returns once everything written to this file is durable.
    virtual void sync() = 0;
};

class Disk {
public:
    virtual ~Disk() = default;
    // Names of all files, sorted. They are durable.
    virtual std::vector<std::string> list() = 0;
    // Opens an existing file for reading and writing.
    virtual std::unique_ptr<DiskFile> open(const std::string& name) = 0;
    // Creates a file of that size, durable with its name and all its blocks, and opens it: later
    // writes inside it change no metadata. It holds zeros, or the bytes of a recycled file of that
    // size. Null, with nothing left behind, if the disk is full.
    virtual std::unique_ptr<DiskFile> create_file(const std::string& name, std::uint64_t bytes) = 0;
    // Whether create_file of that size would probably succeed now. May prepare such a file.
    virtual bool has_room(std::uint64_t bytes) = 0;
    // Starts creating a file of zeros of that size in the background, so that the next create_file
    // of that size returns at once. A hint: it may do nothing, or write the blocks anyway.
    virtual void prepare_file(std::uint64_t bytes, Blocks blocks) = 0;
    // Durable when it returns true, and atomic: the old content or the new. False if the disk is
    // full.
    virtual bool replace(const std::string& name, std::string_view content) = 0;
    // Durable when it returns. From any thread.
    virtual void remove(const std::string& name) = 0;
    // The same; but the file may be kept, as it is, for a later create_file of the same size.
    virtual void recycle(const std::string& name) = 0;
    // True if more recycled files are kept than the next create_file needs.
    virtual bool has_surplus() = 0;
    // Removes some of the surplus.
    virtual void trim() = 0;

    // A reserve of room for what must not fail on a full disk, so that space can still be freed.
    // Not every disk has one. Takes the reserve if it is not held; true if it is held now.
    // create_file calls this first, and takes no new room without it. From any thread.
    virtual bool hold_reserve() = 0;
    // Frees the reserve, except for a last part that a start needs; with `last` that too. True if
    // there was something to free. From any thread.
    virtual bool release_reserve(bool last = false) = 0;
    // An estimate: other files and other programs may take the room at any time.
    virtual DiskRoom room() = 0;
    // Like create_file, but takes from the reserve what the disk lacks. The caller keeps within
    // room().
    virtual std::unique_ptr<DiskFile> create_from_reserve(const std::string& name,
                                                          std::uint64_t bytes) = 0;
};

}  // namespace raftbus
