// SPDX-License-Identifier: MPL-2.0
// files: the files that may hold large values, and how long they live. Log and state share this
// object as they share the disk; any thread may call it.
//
// One rule: a file exists as long as it is in the log or somebody has a pin on it. A segment that
// leaves the log while it is pinned becomes a value file.
//
// Owns: the list of those files, and where the log has put the bodies of its batches.
// Must not know: keys, and why a file is pinned.
#pragma once

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "storage/values/value_disk.hpp"

namespace raftbus {

struct ValueFile {
    const FileNumber number;
    const std::uint64_t bytes;
    std::atomic<bool> in_log;
};
using FilePin = std::shared_ptr<const ValueFile>;
using FilePins = std::map<FileNumber, FilePin>;

class ValueFiles {
public:
    // Former segments of `segment_bytes` are recycled. Bodies of fewer bytes than `threshold` hold
    // no large value. Members throw DiskFailed.
    ValueFiles(std::unique_ptr<ValueDisk> disk, std::uint64_t segment_bytes,
               std::uint64_t threshold);
    virtual ~ValueFiles() = default;

    // ---- for the log

    // Tells of a segment, before the first batch in it. Again does no harm.
    void add_segment(FileNumber segment, std::uint64_t bytes);
    // The body of the batch that begins with `first` is there. Replaces all batches from there on.
    void add_body(EntryId first, FileNumber segment, ValuePlace place, std::uint64_t bytes);
    // The oldest segment leaves the log. True: it is a value file now. False: nobody needs it.
    bool retire(FileNumber segment);
    // Makes a file of a huge body, durably. Null if the disk has no room for it.
    FilePin sideload(std::string_view body);
    // A record of the log names that file; or the last segment with such a record is gone, durably.
    void set_in_log(FileNumber sideloaded, bool in_log);

    // ---- for the state: all that it may ask. A recording notes the answers
    // (node/recording/data/).

    // nullopt if the log does not hold that batch.
    virtual std::optional<ValuePlace> body_of(EntryId first) const;
    virtual FileNumber newest_segment() const;
    // Null if there is no such file.
    virtual FilePin pin(FileNumber file) const;
    virtual FilePins pin_all() const;
    virtual bool in_log(const ValueFile& file) const { return file.in_log; }
    // Reads values of pinned files, and verifies them. Throws StateDamaged.
    virtual void read(std::vector<ValueRead> reads) const;
    // Makes a value file, durably. Null if the disk has no room for it and `besides` bytes.
    virtual FilePin write(std::string_view bytes, std::uint64_t besides);
    // Turns the file at `path`, which holds `bytes`, into a value file, durably. Null if the disk
    // has no room.
    virtual FilePin adopt(const std::string& path, std::string_view bytes);
    // Removes the value files that nobody has pinned. Not before the state has pinned its own.
    virtual void sweep();

    // Whether there are value files, or sideloaded bodies, which become such when the log lets go.
    virtual bool in_use() const;
    // Of value files: all, and those that sweep() would remove.
    virtual std::uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
    virtual std::uint64_t unpinned_bytes() const;
    virtual std::uint64_t log_bytes() const;  // of all other files

protected:
    ValueFiles() = default;  // without a disk

private:
    struct Body {
        EntryId first;
        FileNumber segment;  // of its record
        ValuePlace place;
    };
    using File = std::shared_ptr<ValueFile>;

    File add(FileNumber number, std::uint64_t bytes, bool in_log);
    static bool unneeded(const File& file) { return file.use_count() == 1 && !file->in_log; }

    const std::unique_ptr<ValueDisk> disk_ = nullptr;
    const std::uint64_t segment_bytes_ = 0;
    const std::uint64_t threshold_ = 0;
    std::atomic<std::uint64_t> bytes_ = 0;
    std::atomic<FileNumber> next_own_ = kFirstOwnFile;

    mutable std::mutex mutex_;  // of what follows; never held while the disk works
    std::map<FileNumber, File> files_;
    std::deque<Body> bodies_;  // ascending by index and by segment
    FileNumber newest_segment_ = 0;
};

}  // namespace raftbus
