// SPDX-License-Identifier: MPL-2.0
// packed_values: the large values of a snapshot, each of them once, in the order of their places on
// the sender's disk.
//
// Every attachment begins with a table of its values: the place that the sender's references name,
// the size, the checksum and the revision. A reader can therefore find a value without knowing
// which keys and which segments of the history refer to it.
//
// Owns: that format, which storage/values/format.md describes. It takes 40 bytes of memory for
// each value. Must not know: how keys and segments refer to a value, and how attachments are sent.
#pragma once

#include <deque>
#include <vector>

#include "storage/kv/history/history_damage.hpp"
#include "storage/values/files.hpp"

namespace raftbus {

// A receiver holds one attachment in memory.
inline constexpr std::uint64_t kAttachmentBytesMax = 64 << 20;

class PackedValues {
public:
    // ---- writing

    // A value may be added several times. `user` is a segment of the history, or kCurrentKey.
    void add(const ValueRef& ref, std::uint64_t user = kCurrentKey);
    // Divides the values into attachments of about that size. Call it after the last add().
    void pack(std::uint64_t bytes_each);
    const std::vector<std::uint64_t>& sizes() const { return sizes_; }
    // Reads the values of one attachment, and returns it. Throws HistoryDamaged or StateDamaged.
    std::string attachment(std::size_t number, const ValueFiles& files) const;

    // ---- reading; these methods throw StateDamaged

    static constexpr std::size_t kHeadBytes = 8;
    // Returns the size of an attachment's head and table. `head` is its first kHeadBytes.
    static std::uint64_t table_bytes(std::string_view head);
    // Takes the table of the next attachment, which has `size` bytes and begins with `table`.
    void load(std::string_view table, std::uint64_t size);
    // Returns the values of an attachment, with their places as place_of() gives them.
    std::vector<ValueRef> values_of(std::size_t attachment) const;
    // Returns the value's offset in its attachment. The file is the attachment's number, from 0.
    ValuePlace place_of(const ValueRef& ref) const;

private:
    struct Value {
        FileNumber file;
        std::uint32_t offset, size, crc;
        std::uint32_t packed_at;  // The offset in the attachment.
        std::uint64_t revision;
        std::uint64_t user = kCurrentKey;  // The greatest one that was added.

        ValuePlace place() const { return {file, offset}; }
    };

    void remove_repetitions();
    std::string table_of(std::size_t attachment) const;
    std::size_t begin_of(std::size_t attachment) const {
        return attachment == 0 ? 0 : ends_[attachment - 1];
    }

    std::deque<Value> values_;  // After pack() or load(), their places are distinct and ascend.
    std::size_t distinct_ = 0;  // The number of values after the last remove_repetitions().
    std::vector<std::size_t> ends_;  // The index that follows the values of each attachment.
    std::vector<std::uint64_t> sizes_;
};

}  // namespace raftbus
