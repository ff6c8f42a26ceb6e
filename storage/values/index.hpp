// SPDX-License-Identifier: MPL-2.0
// index: the references of all large values, by key and by file, in memory (as in Bitcask). So a
// write learns at once which bytes it turns into garbage.
//
// Owns: those references, how many bytes are live in each file, and the pins of the files that this
// index or the last flush names. Must not know: the values, when anything is flushed or collected.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "storage/kv/key_hash.hpp"
#include "storage/kv/note_run.hpp"
#include "storage/values/files.hpp"

namespace raftbus {

struct KeyInterval;

class ValueIndex {
public:
    // The bytes of the key follow the entry in the same allocation, so it must not be copied.
    struct Entry {
        struct Key {
            std::uint32_t size = 0;
            std::string_view view() const {
                return {reinterpret_cast<const char*>(this + 1), size};
            }
        };

        ValueRef ref;
        std::uint32_t slot = 0;  // The position in its file's values. A file has less than 4 GiB.
        Key key;
    };
    struct File {
        FilePin pin;
        std::uint64_t live = 0;            // bytes
        std::size_t count = 0;             // of live values
        std::vector<const Entry*> values;  // as they were added; null: it is garbage now
        std::uint64_t garbage() const { return pin->bytes - live; }
    };
    // What has happened since the last flush.
    struct Changes {
        NoteRun notes;
        FilePins emptied;  // the last flush may still name them: kept until the next one is durable
    };

    ValueIndex() = default;
    ValueIndex(ValueIndex&&) = default;
    ValueIndex& operator=(ValueIndex&&) = default;

    // Null if the key has no large value. Valid until the key is changed.
    const ValueRef* find(std::string_view key) const { return size_ == 0 ? nullptr : look_up(key); }
    // These keys will be looked up next: prefetches what that takes.
    void expect(ExpectedKeys& group) const {
        if (size_ > 0) entries_.expect(group);
    }
    void expect(std::span<const std::string_view> keys) const {
        if (size_ > 0) entries_.expect(keys);
    }
    // `file` is the one that `ref` names. Returns the reference that it replaces.
    std::optional<ValueRef> set(std::string_view key, const ValueRef& ref, const FilePin& file);
    void erase(std::string_view key) {
        if (size_ > 0) remove(key);
    }
    // Takes a note of the last flush. Throws StateDamaged if the files cannot hold its value.
    void load(std::string_view name, std::string_view content, const ValueFiles* files);
    // For an index that could not be loaded: any file may be needed.
    void keep(FilePins files) { changes_.emptied.merge(files); }

    const Changes& changes() const { return changes_; }
    Changes take_changes() { return std::exchange(changes_, {}); }

    // Estimates from a sample how many live bytes of that file belong to these keys.
    std::uint64_t bytes_of(const KeyInterval& keys, FileNumber file) const;

    // Returns the files with live values, in no particular order.
    const std::unordered_map<FileNumber, File>& files() const { return files_; }
    std::uint64_t size() const { return size_; }
    std::uint64_t live_bytes() const { return live_bytes_; }
    std::uint64_t memory_bytes() const { return memory_bytes_; }  // roughly

private:
    struct FreeEntry {
        void operator()(Entry* entry) const { ::operator delete(entry); }
    };
    using OwnedEntry = std::unique_ptr<Entry, FreeEntry>;

    static OwnedEntry make_entry(std::string_view key);
    const ValueRef* look_up(std::string_view key) const;
    std::optional<ValueRef> put(std::string_view key, const ValueRef& ref, const FilePin& pin);
    void remove(std::string_view key);
    void release(const Entry& entry);

    KeyHash<OwnedEntry> entries_;
    std::unordered_map<FileNumber, File> files_;
    Changes changes_;
    std::uint64_t size_ = 0;
    std::uint64_t live_bytes_ = 0;
    std::uint64_t memory_bytes_ = 0;
};

}  // namespace raftbus
