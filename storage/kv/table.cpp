// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/table.hpp"

#include <sys/mman.h>

#include <algorithm>
#include <cstring>
#include <new>
#include <type_traits>
#include <utility>

namespace raftbus {
namespace {

constexpr std::size_t kRecordBytesMax = (std::size_t{1} << 30) - 1;  // what `room` can hold
constexpr std::size_t kIndexBytes = 32;  // for a key, in a hash table that is half full

}  // namespace

char* Arena::allocate(std::size_t bytes) {
    bytes = (bytes + kAlignment - 1) / kAlignment * kAlignment;
    if (bytes >= kLarge)  // else much of the current block might be lost
        return large_.emplace_back(std::make_unique_for_overwrite<char[]>(bytes)).get();
    if (bytes > free_bytes_ || !free_) {
        // An arena that has filled a block will fill the next one, and one call maps its pages
        // faster than a fault for each.
        void* block = ::mmap(nullptr, kBlockBytes, PROT_READ | PROT_WRITE,
                             MAP_PRIVATE | MAP_ANONYMOUS | (free_ ? MAP_POPULATE : 0), -1, 0);
        if (block == MAP_FAILED) throw std::bad_alloc();
        free_ = blocks_.emplace_back(static_cast<char*>(block)).get();
        free_bytes_ = kBlockBytes;
    }
    char* taken = free_;
    free_ += bytes;
    free_bytes_ -= bytes;
    return taken;
}

void Arena::Unmap::operator()(char* block) const {
    ::munmap(block, kBlockBytes);
}

std::uint64_t stored_key_bytes(std::string_view key, std::string_view previous) {
    constexpr std::uint64_t kEntryBytes = 16;
    constexpr std::uint64_t kWholeKeyEvery = 8;  // The others share a prefix with the previous key.
    const auto shared =
        static_cast<std::uint64_t>(std::ranges::mismatch(key, previous).in1 - key.begin());
    return kEntryBytes + key.size() - shared + shared / kWholeKeyEvery;
}

WallTime KvTable::Record::expires_at() const {
    WallTime at;
    if (timed) std::memcpy(&at, bytes(), sizeof at);
    return at;
}

KeyOrigin KvTable::Record::origin() const {
    KeyOrigin stored;
    if (with_origin) std::memcpy(&stored, bytes() + timed * sizeof(WallTime), sizeof stored);
    return stored;
}

bool KvTable::set(std::string_view key, std::string_view value, std::uint64_t revision,
                  WallTime expires_at, KeyOrigin origin) {
    const std::size_t before = (expires_at ? sizeof expires_at : 0) + (origin ? sizeof origin : 0);
    const std::size_t bytes = before + value.size();
    CHECK(bytes <= kRecordBytesMax, "`room` has 30 bits");
    CHECK(revision != 0, "revision 0 means that a key is absent");
    Record*& at = record(key);
    const bool added = !at;
    if (added) ++more_keys_;
    // The arena keeps every record, so a value that grows must outgrow only a few of them.
    if (added)
        at = make_record(bytes);
    else if (const std::size_t room = at->room; room < bytes)
        at = make_record(std::clamp(room + room / 2, bytes, kRecordBytesMax));
    CHECK(at->room >= bytes, "the value fits into the record");
    if (expires_at) std::memcpy(at->bytes(), &expires_at, sizeof expires_at);
    if (origin) std::memcpy(at->bytes() + before - sizeof origin, &origin, sizeof origin);
    value.copy(at->bytes() + before, value.size());
    at->size = static_cast<std::uint32_t>(value.size());
    at->timed = bool(expires_at);
    at->with_origin = bool(origin);
    at->revision = revision;
    return added;
}

void KvTable::erase(std::string_view key) {
    erased_beneath_ += std::exchange(record(key), nullptr) == nullptr;
    --more_keys_;
}

void KvTable::erase_through(std::string_view first, std::string_view key) {
    if (Entry* const entry = index_.find(key)) entry->record = nullptr;
    erased_.add(first, successor(key));
    range_tombstone_bytes_ += stored_key_bytes(key, last_erased_);
    last_erased_ = key;
    ++erased_beneath_;
    --more_keys_;
}

void KvTable::note(std::string name, std::optional<std::string> content) {
    CHECK(!name.empty(), "its first byte says which part of the state it belongs to");
    notes_.insert_or_assign(std::move(name), std::move(content));
}

void KvTable::each_note(const UseNote& use) const {
    bool run_is_due = !run_.empty();
    for (const auto& [name, content] : notes_) {
        if (run_is_due && name.front() > run_.space()) {
            run_.each(use);
            run_is_due = false;
        }
        use(name, content);
    }
    if (run_is_due) run_.each(use);
}

std::uint64_t KvTable::note_bytes() const {
    std::uint64_t bytes = run_.bytes();
    for (const auto& [name, content] : notes_)
        bytes += name.size() + (content ? content->size() : 0);
    return bytes;
}

const KvTable::Map& KvTable::entries() const {
    if (!unordered_.empty()) complete_order();
    return entries_;
}

void KvTable::complete_order() const {
    std::ranges::sort(unordered_, [](const Entry* a, const Entry* b) {
        return TableKey::compare(a->key, b->key) < 0;
    });
    for (const Entry* entry : unordered_) {
        const bool fresh = entries_.emplace(entry->key, entry).second;
        CHECK(fresh, "the index and the order hold the same keys");
    }
    unordered_.clear();
}

const KvTable::Entry* KvTable::find(std::string_view key) const {
    return index_.find(key);
}

void KvTable::expect(std::span<const std::string_view> keys) const {
    index_.expect(keys);
}

// The record pointer of the key's entry, which is created if it is missing; null in a new one.
KvTable::Record*& KvTable::record(std::string_view key) {
    return index_.find_or(key, [&] { return make_entry(key); }).record;
}

KvTable::Entry* KvTable::make_entry(std::string_view key) {
    static_assert(alignof(Entry) <= 8);
    static_assert(std::is_trivially_destructible_v<Entry>, "an arena destroys nothing");
    char* const memory = allocate(sizeof(Entry));
    if (key.size() > TableKey::kInside) {
        char* copy = allocate(key.size());
        key.copy(copy, key.size());
        key = {copy, key.size()};
    }
    auto* entry = new (memory) Entry{TableKey(key), nullptr};
    unordered_.push_back(entry);
    if (unordered_.size() == kUnorderedMax) complete_order();
    bytes_ += sizeof(Map::value_type) + kIndexBytes;
    return entry;
}

KvTable::Record* KvTable::make_record(std::size_t bytes) {
    static_assert(alignof(Record) <= 8);
    static_assert(sizeof(Record) == 16);
    static_assert(std::is_trivially_destructible_v<Record>, "an arena destroys nothing");
    const auto room = static_cast<std::uint32_t>(bytes);
    return new (allocate(sizeof(Record) + room)) Record{0, 0, room, 0, 0};
}

char* KvTable::allocate(std::size_t bytes) {
    bytes_ += bytes;
    return arena_.allocate(bytes);
}

}  // namespace raftbus
