// SPDX-License-Identifier: MPL-2.0
#include "storage/values/index.hpp"

#include <algorithm>
#include <cstddef>
#include <new>
#include <type_traits>

#include "base/check.hpp"
#include "storage/kv/key_interval.hpp"

namespace raftbus {
namespace {

// Of a reference in memory, besides its key: the entry, its two slots, the allocator's header.
constexpr std::uint64_t kReferenceOverhead = sizeof(ValueIndex::Entry) + 48;

}  // namespace

ValueIndex::OwnedEntry ValueIndex::make_entry(std::string_view key) {
    static_assert(std::is_trivially_destructible_v<Entry>);
    static_assert(offsetof(Entry, key) + sizeof(Entry::Key) == sizeof(Entry));
    char* const memory = static_cast<char*>(::operator new(sizeof(Entry) + key.size()));
    key.copy(memory + sizeof(Entry), key.size());
    return OwnedEntry(new (memory)
                          Entry{.ref = {}, .key = {static_cast<std::uint32_t>(key.size())}});
}

const ValueRef* ValueIndex::look_up(std::string_view key) const {
    const Entry* entry = entries_.find(key);
    return entry ? &entry->ref : nullptr;
}

std::optional<ValueRef> ValueIndex::set(std::string_view key, const ValueRef& ref,
                                        const FilePin& file) {
    note_reference(changes_.notes, key, ref);
    return put(key, ref, file);
}

std::optional<ValueRef> ValueIndex::put(std::string_view key, const ValueRef& ref,
                                        const FilePin& pin) {
    CHECK(pin->number == ref.place.file);
    CHECK(std::uint64_t{ref.place.offset} + ref.size <= pin->bytes, "a value ends within its file");
    Entry& entry = entries_.find_or(key, [&] {
        ++size_;
        memory_bytes_ += key.size() + kReferenceOverhead;
        return make_entry(key);
    });
    File& file = files_[ref.place.file];
    if (!file.pin) file.pin = pin;
    file.live += ref.size;
    live_bytes_ += ref.size;
    ++file.count;
    const auto replaced = entry.ref.size > 0 ? std::optional(entry.ref) : std::nullopt;
    if (replaced) release(entry);
    entry.ref = ref;
    entry.slot = static_cast<std::uint32_t>(file.values.size());
    file.values.push_back(&entry);
    return replaced;
}

void ValueIndex::remove(std::string_view key) {
    const Entry* entry = entries_.find(key);
    if (!entry) return;
    changes_.notes.add(ValueRef::kSpace, key, {});
    release(*entry);
    --size_;
    memory_bytes_ -= key.size() + kReferenceOverhead;
    entries_.erase(key);
}

// The value becomes garbage.
void ValueIndex::release(const Entry& entry) {
    const auto found = files_.find(entry.ref.place.file);
    CHECK(found != files_.end(), "a file is known while it has live values");
    File& file = found->second;
    file.values.at(entry.slot) = nullptr;
    file.live -= entry.ref.size;
    live_bytes_ -= entry.ref.size;
    if (--file.count > 0) return;
    CHECK(file.live == 0, "only values count as live");
    changes_.emptied.emplace(found->first, file.pin);
    files_.erase(found);
}

// The stride is a prime, so that clients that write in turns do not bias the sample.
std::uint64_t ValueIndex::bytes_of(const KeyInterval& keys, FileNumber file) const {
    constexpr std::uint64_t kSamples = 64, kStride = 2'654'435'761;
    const File& held = files_.at(file);
    std::uint64_t sampled = 0, inside = 0;
    for (std::uint64_t i = 0; i < std::min<std::uint64_t>(kSamples, held.values.size()); ++i) {
        const Entry* entry = held.values[i * kStride % held.values.size()];
        if (!entry) continue;
        sampled += entry->ref.size;
        if (keys.contains(entry->key.view())) inside += entry->ref.size;
    }
    return sampled == 0 ? 0 : held.live * inside / sampled;
}

void ValueIndex::load(std::string_view name, std::string_view content, const ValueFiles* files) {
    const ValueRef ref = decode_reference(content);
    const FilePin pin = files ? files->pin(ref.place.file) : nullptr;
    if (!pin || std::uint64_t{ref.place.offset} + ref.size > pin->bytes)
        throw StateDamaged("the state is damaged: " + value_file_name(ref.place.file) +
                           (pin ? " is too short" : " is missing"));
    put(name.substr(1), ref, pin);
}

}  // namespace raftbus
