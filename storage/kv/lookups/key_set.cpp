// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/lookups/key_set.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "storage/kv/table.hpp"

namespace raftbus {

// Returns null if the set has the key already.
KeySet::Slot* KeySet::add(std::string_view key) {
    Slot& slot = slots_.emplace_back(Slot{std::string(key)});
    if (!index_.try_emplace(slot.key, &slot).second) {
        slots_.pop_back();
        return nullptr;
    }
    constexpr std::uint64_t kSlotBytes = 160;  // This includes the index and the queue.
    key_bytes_ += kSlotBytes + key.size();
    return &slot;
}

void KeySet::store(Slot& slot, MaybeRecord record) {
    if (slot.record) value_bytes_ -= slot.record->value.size();
    if (record) value_bytes_ += record->value.size();
    slot.record = std::move(record);
    slot.stage = Stage::known;
}

void KeySet::want(std::string_view key) {
    if (Slot* slot = add(key)) waiting_.push_back(slot);
}

void KeySet::add_known(std::string_view key, MaybeRecord record) {
    if (Slot* slot = add(key)) store(*slot, std::move(record));
}

const MaybeRecord* KeySet::find(std::string_view key) const {
    const auto found = index_.find(key);
    if (found == index_.end() || found->second->stage != Stage::known) return nullptr;
    return &found->second->record;
}

std::vector<KeySet::Slot*> KeySet::begin_load(std::size_t most) {
    CHECK(most > 0 && !waiting_.empty(), "a job loads at least one key");
    const auto end = waiting_.begin() + static_cast<std::ptrdiff_t>(std::min(most, waiting()));
    std::vector<Slot*> slots(waiting_.begin(), end);
    waiting_.erase(waiting_.begin(), end);
    ++jobs_;
    return slots;
}

void KeySet::end_load(std::span<Slot* const> slots, std::vector<MaybeRecord> records) {
    CHECK(jobs_ > 0 && records.size() <= slots.size(), "a job ends with the keys that it took");
    --jobs_;
    for (std::size_t i = 0; i < records.size(); ++i)
        if (slots[i]->stage == Stage::wanted) store(*slots[i], std::move(records[i]));
    for (std::size_t i = slots.size(); i > records.size(); --i) waiting_.push_front(slots[i - 1]);
}

void KeySet::stop_loading() {
    truncated_ = truncated_ || !waiting_.empty();
    waiting_.clear();
}

// Copying the new record lets a read finish however often its key is written and flushed. A long
// value is loaded again instead, because the limits on bytes apply only to jobs.
void KeySet::supersede(const KvTable& flushed) {
    constexpr std::size_t kCopiedBytesMax = 1 << 10;
    for (Slot& slot : slots_) {
        const KvTable::Entry* entry = flushed.find(slot.key);
        if (!entry && !flushed.hides(slot.key)) continue;
        const KvTable::Record* record = entry ? entry->record : nullptr;
        if (!record)
            store(slot, std::nullopt);
        else if (record->size <= kCopiedBytesMax)
            store(slot, KvRecord{std::string(record->value()), record->revision,
                                 record->expires_at(), record->origin()});
        else
            slot.stage = Stage::unknown;
    }
}

void KeySet::forget() {
    stop_loading();
    for (Slot& slot : slots_) slot.stage = Stage::unknown;
}

}  // namespace raftbus
