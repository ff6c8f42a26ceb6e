// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/metadata/expiries.hpp"

#include "storage/commands/numbers.hpp"
#include "storage/kv/table.hpp"

namespace raftbus {

void Expiries::replace(std::string_view key, WallTime at) {
    if (const Timed* old = by_key_.find(key)) {
        if (old->key.at == at) return;
        remove(old->key.at, key);
    }
    if (at && insert(at, key)) record_change({at, std::string(key)}, true);
}

void Expiries::remove(WallTime at, std::string_view key) {
    const auto slot = entries_.find(Wanted{at, key});
    if (slot == entries_.end()) return;
    if (by_key_.find(key) == slot->timed.get()) by_key_.erase(key);
    key_bytes_ -= key.size();
    record_change({at, std::string(key)}, false);
    entries_.erase(slot);
}

// Returns false if the entry exists already. In both cases by_key_ points to the entry afterwards.
bool Expiries::insert(WallTime at, std::string_view key) {
    const auto [slot, fresh] =
        entries_.insert(Slot{at, std::make_unique<Timed>(Timed{{{at, std::string(key)}}})});
    if (fresh) key_bytes_ += key.size();
    const auto inserted = [timed = slot->timed.get()] { return timed; };
    if (&by_key_.find_or(key, inserted) != inserted()) {  // A stale entry has the same key.
        by_key_.erase(key);
        by_key_.find_or(key, inserted);
    }
    return fresh;
}

std::uint64_t Expiries::memory_bytes() const {
    constexpr std::uint64_t kEntryBytes = 112;  // with its places in both indexes
    return entries_.size() * kEntryBytes + key_bytes_;
}

// A change that undoes the previous one leaves nothing for the flush.
void Expiries::record_change(Entry entry, bool there) {
    const auto [change, fresh] = changed_.try_emplace(std::move(entry), there);
    if (!fresh) changed_.erase(change);
}

const Expiries::Entry* Expiries::due(WallTime clock) const {
    if (entries_.empty() || entries_.begin()->at > clock) return nullptr;
    return &entries_.begin()->timed->key;
}

std::optional<WallTime> Expiries::next() const {
    if (entries_.empty()) return std::nullopt;
    return entries_.begin()->at;
}

void Expiries::note(const Changes& changes, KvTable& table) {
    for (const auto& [entry, there] : changes) {
        std::string name(1, kSpace);
        append_big_endian(name, static_cast<std::uint64_t>(entry.at.value));
        name += entry.key;
        table.note(std::move(name), there ? std::optional<std::string>("") : std::nullopt);
    }
}

bool Expiries::load(std::string_view note) {
    if (note.size() < 1 + kBigEndianBytes || note[0] != kSpace) return false;
    const auto at = static_cast<std::int64_t>(big_endian_at(note.substr(1)));
    insert(WallTime(at), note.substr(1 + kBigEndianBytes));
    return true;
}

}  // namespace raftbus
