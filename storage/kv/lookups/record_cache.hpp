// SPDX-License-Identifier: MPL-2.0
// record_cache: the records of the keys that were last read from the base.
//
// A hit costs a small part of a look-up in the base, and a record needs no room for its neighbours
// as a block does. Every write passes through the cache, so a cached record is always current. The
// oldest records leave first.
//
// Owns: the records and their memory. Must not know: the base, and why a key is read.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "storage/commands/changes.hpp"
#include "storage/kv/key_hash.hpp"
#include "storage/values/cache_meter.hpp"

namespace raftbus {

class RecordCache {
public:
    // A larger record is not cached, because reading its bytes costs more than finding them.
    static constexpr std::size_t kRecordBytesMax = 2 << 10;

    // Drops records until the cache fits. With a capacity of 0 it caches nothing.
    void resize(std::uint64_t capacity);
    void clear();

    // Returns nullopt if the key is not cached. The view is valid until the key is written, or
    // until add(), resize() or clear() is called.
    std::optional<KvFound> find(std::string_view key);
    void expect(ExpectedKeys& group) const {
        if (entries_ > 0) index_.expect(group);
    }
    // Caches the current record of a key that is not cached.
    void add(std::string_view key, const KvFound& record);
    // The owner reports every write. An update may exceed the capacity until the next resize().
    void update(std::string_view key, const KvFound& record) {
        if (entries_ > 0) replace(key, record);
    }
    void erase(std::string_view key) {
        if (entries_ > 0 && index_.find(key)) remove(key);
    }

    std::uint64_t capacity() const { return capacity_; }
    std::uint64_t bytes() const;
    // Any thread may read the meter.
    const CacheMeter& meter() const { return meter_; }

private:
    // The key and then the encoded record follow an entry in its block.
    struct Entry {
        struct Key {
            std::uint16_t size;
            std::string_view view() const {
                return {reinterpret_cast<const char*>(this + 1), size};
            }
        };
        std::uint16_t record_size;
        Key key;

        char* record() { return reinterpret_cast<char*>(this + 1) + key.size; }
        static std::size_t bytes_for(std::size_t key_and_record) {
            return sizeof(Entry) + key_and_record + key_and_record % alignof(Entry);
        }
    };
    struct Block {
        std::unique_ptr<char[]> memory;
        std::size_t size = 0, used = 0;
    };

    void replace(std::string_view key, const KvFound& record);
    bool encode(std::string_view key, const KvFound& record);
    void append(std::string_view key);
    void remove(std::string_view key);
    void drop_oldest_block();

    std::uint64_t capacity_ = 0;
    std::deque<Block> blocks_;  // The oldest block is first. Entries are never moved.
    std::uint64_t block_bytes_ = 0;
    KeyHash<Entry*> index_;  // An entry that the index does not name is obsolete.
    std::uint64_t entries_ = 0;
    std::string encoded_;  // The result of encode().
    CacheMeter meter_;
};

}  // namespace raftbus
