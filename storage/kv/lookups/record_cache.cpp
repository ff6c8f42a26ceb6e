// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/lookups/record_cache.hpp"

#include <algorithm>
#include <new>

#include "storage/kv/records.hpp"

namespace raftbus {
namespace {

// A small cache has smaller blocks, so that dropping one block keeps most of the records.
constexpr std::uint64_t kCacheBlockBytesMax = 64 << 10, kCacheBlocksMin = 16;
// The hash table needs between 20 and 40 bytes for each entry, depending on its load.
constexpr std::uint64_t kIndexBytesPerEntry = 30;

}  // namespace

void RecordCache::resize(std::uint64_t capacity) {
    capacity_ = capacity;
    while (bytes() > capacity_) drop_oldest_block();
}

void RecordCache::clear() {
    index_ = {};
    blocks_.clear();
    block_bytes_ = entries_ = 0;
}

std::uint64_t RecordCache::bytes() const {
    return block_bytes_ + entries_ * kIndexBytesPerEntry;
}

std::optional<KvFound> RecordCache::find(std::string_view key) {
    Entry* const entry = entries_ > 0 ? index_.find(key) : nullptr;
    if (!entry) return std::nullopt;
    meter_.count_hits(1);
    return kv::decode_record({entry->record(), entry->record_size});
}

void RecordCache::add(std::string_view key, const KvFound& record) {
    meter_.count_misses(1);
    if (!encode(key, record)) return;
    append(key);
    resize(capacity_);
}

void RecordCache::replace(std::string_view key, const KvFound& record) {
    Entry* const entry = index_.find(key);
    if (!entry) return;
    const bool fits = encode(key, record);
    if (fits && encoded_.size() == entry->record_size) {
        std::ranges::copy(encoded_, entry->record());
        return;
    }
    remove(key);
    if (fits && bytes() <= capacity_) append(key);
}

// Returns false if the record is not to be cached.
bool RecordCache::encode(std::string_view key, const KvFound& record) {
    if (capacity_ == 0 || key.size() + record.value.size() > kRecordBytesMax) return false;
    encoded_.clear();
    kv::append_record(encoded_, record);
    return true;
}

void RecordCache::append(std::string_view key) {
    const std::size_t bytes = Entry::bytes_for(key.size() + encoded_.size());
    if (blocks_.empty() || blocks_.back().size - blocks_.back().used < bytes) {
        const std::size_t size =
            std::max(bytes, std::min(kCacheBlockBytesMax, capacity_ / kCacheBlocksMin));
        blocks_.push_back({std::make_unique_for_overwrite<char[]>(size), size});
        block_bytes_ += size;
    }
    Block& block = blocks_.back();
    char* const memory = block.memory.get() + block.used;
    block.used += bytes;
    auto* const entry = new (memory) Entry{static_cast<std::uint16_t>(encoded_.size()),
                                           {static_cast<std::uint16_t>(key.size())}};
    std::ranges::copy(encoded_, std::ranges::copy(key, memory + sizeof(Entry)).out);
    const Entry& indexed = index_.find_or(key, [&] { return entry; });
    CHECK(&indexed == entry, "a key is cached once");
    ++entries_;
}

// A write often follows the read of its key at once. The newest entry therefore returns its memory,
// or a long deletion would fill the cache with obsolete entries.
void RecordCache::remove(std::string_view key) {
    const Entry* const entry = index_.find(key);
    const std::size_t bytes = Entry::bytes_for(key.size() + entry->record_size);
    Block& newest = blocks_.back();
    if (reinterpret_cast<const char*>(entry) + bytes == newest.memory.get() + newest.used &&
        newest.used >= bytes)
        newest.used -= bytes;
    index_.erase(key);
    --entries_;
}

void RecordCache::drop_oldest_block() {
    const Block& block = blocks_.front();
    for (std::size_t offset = 0; offset < block.used;) {
        const auto* entry = reinterpret_cast<const Entry*>(block.memory.get() + offset);
        if (index_.find(entry->key.view()) == entry) remove(entry->key.view());
        offset += Entry::bytes_for(entry->key.size + entry->record_size);
    }
    block_bytes_ -= block.size;
    blocks_.pop_front();
}

}  // namespace raftbus
