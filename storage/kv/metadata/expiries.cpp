// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/metadata/expiries.hpp"

#include "storage/kv/numbers.hpp"
#include "storage/kv/table.hpp"

namespace raftbus {

void Expiries::replace(std::string_view key, WallTime at) {
    if (const Timed* old = by_key_.find(key)) {
        if (old->at == at) return;
        remove(old->at, key);
    }
    if (!at) return;
    timed(key).at = at;
    Entry entry{at, std::string(key)};
    if (entries_.insert(entry).second) record_change(std::move(entry), true);
}

void Expiries::remove(WallTime at, std::string_view key) {
    Entry entry{at, std::string(key)};
    if (entries_.erase(entry) == 0) return;
    if (const Timed* indexed = by_key_.find(entry.key); indexed && indexed->at == at)
        by_key_.erase(entry.key);
    record_change(std::move(entry), false);
}

Expiries::Timed& Expiries::timed(std::string_view key) {
    return by_key_.find_or(key, [&] {
        return std::make_unique<Timed>(Timed{{std::string(key)}, WallTime()});
    });
}

// A change that undoes the previous one leaves nothing for the flush.
void Expiries::record_change(Entry entry, bool there) {
    const auto [change, fresh] = changed_.try_emplace(std::move(entry), there);
    if (!fresh) changed_.erase(change);
}

const Expiries::Entry* Expiries::due(WallTime clock) const {
    if (entries_.empty() || entries_.begin()->at > clock) return nullptr;
    return &*entries_.begin();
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
    const std::string_view key = note.substr(1 + kBigEndianBytes);
    entries_.insert({WallTime(at), std::string(key)});
    timed(key).at = WallTime(at);
    return true;
}

}  // namespace raftbus
