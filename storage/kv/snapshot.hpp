// SPDX-License-Identifier: MPL-2.0
// snapshot: a flushed state as bytes, which another node installs in place of its own.
//
// Owns: the interfaces of both ends. Each implementation of the state has its own format.
// Must not know: the transfer.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.hpp"

namespace raftbus {

// A flushed state as it was when the snapshot was made; later flushes do not change it. For one
// thread at a time, not necessarily the state's. Errors: throws DiskFailed.
class Snapshot {
public:
    virtual ~Snapshot() = default;
    // The newest entry that it covers.
    virtual EntryId last() const = 0;
    virtual std::uint64_t size() const = 0;
    // `count` bytes from `offset`, fewer only at its end.
    virtual std::string read(std::uint64_t offset, std::size_t count) = 0;
};

struct SnapshotOptions {
    // A history that is not configured is never included.
    bool with_history = true;
    // The files are merged first if that is cheap, so that they hold no deleted or replaced values.
    bool merged = false;
};

class SegmentSource;

// What a snapshot carries besides the state's own files: its large values. Read as late as
// possible.
class Attachments {
public:
    virtual ~Attachments() = default;
    // Provides the snapshot's own history, before the first read. The node may remove a segment
    // while the snapshot still needs it.
    virtual void read_history_from(std::shared_ptr<SegmentSource> segments) = 0;
    // None is empty.
    virtual const std::vector<std::uint64_t>& sizes() const = 0;
    // At least one of its bytes; valid until the next call. Throws StateDamaged.
    virtual std::string_view read(std::size_t attachment, std::uint64_t from,
                                  std::uint64_t count) = 0;
};

// The same, where they have arrived.
class ReceivedAttachments {
public:
    virtual ~ReceivedAttachments() = default;
    virtual std::vector<std::uint64_t> sizes() const = 0;
    // Returns the bytes that its file holds. Throws StateDamaged.
    virtual std::string read(std::size_t attachment) const = 0;
    // Returns the path of that file, which is not durable. The caller may move the file away.
    virtual std::string path(std::size_t attachment) const = 0;
    // Like read(), but removes the file, so that it no longer takes room.
    virtual std::string take(std::size_t attachment) = 0;
};

// A snapshot that is being received. What it holds is removed with it, unless it was installed.
class IncomingSnapshot {
public:
    virtual ~IncomingSnapshot() = default;
    // Call it first. False: the disk has no room for a snapshot of that size.
    virtual bool expect(std::uint64_t /* bytes */) { return true; }
    // Appends the next bytes. They are not durable before the snapshot is installed. False: the
    // disk has no room for them, and what was received is useless.
    virtual bool append(std::string_view bytes) = 0;
};

}  // namespace raftbus
