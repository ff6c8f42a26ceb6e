// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/key_count/key_counter.hpp"

#include <algorithm>
#include <utility>

#include "storage/disk/disk.hpp"
#include "storage/kv/layers.hpp"

namespace raftbus {

KeySample KeyCounter::stored_in(KvBase& base, LogIndex applied, std::size_t capacity) {
    KeySample sample(capacity);
    bool readable = true;
    const std::string damage = damage_in([&] {
        base.each_note(KeySample::kSpace, [&](std::string_view name, std::string_view content) {
            readable = readable && sample.load(name, content);
        });
    });
    if (readable && damage.empty())
        sample.loaded(applied);
    else
        sample.load_failed();
    return sample;
}

// A refill that a restart or a snapshot has interrupted starts again at the first key.
void KeyCounter::replace(KeySample sample) {
    CHECK(!running_, "no job runs during an installation");
    sample_ = std::move(sample);
    phase_ = sample_.refilling() ? Phase::reading : Phase::idle;
    next_.clear();
}

void KeyCounter::freeze(KvTable& table, LogIndex applied) {
    if (wants_flush()) {
        sample_.begin_refill();
        phase_ = Phase::awaits_flush;
    }
    sample_.note_changes(table, applied);
}

void KeyCounter::base_written() {
    if (phase_ == Phase::awaits_flush) phase_ = Phase::reading;
    if (running_) running_->outdated = true;
}

std::function<void()> KeyCounter::begin_job() {
    if (phase_ != Phase::reading || running_) return {};
    running_ = std::make_shared<Piece>();
    return [base = base_, start = next_, level = sample_.level(), piece = running_] {
        piece->damaged = !damage_in([&] { read(*base, start, level, *piece); }).empty();
    };
}

void KeyCounter::read(KvBase& base, const std::string& start, unsigned level, Piece& piece) {
    const ScanQuery query = KeyInterval{start, std::nullopt}.query();
    const std::unique_ptr<KvCursor> cursor = base.cursor(query, kEntriesPerJob);
    for (std::uint64_t entries = 0, bytes = 0; cursor->valid(); cursor->next()) {
        const std::string_view key = cursor->key();
        if (KeySample::includes(level, key)) piece.keys.emplace_back(key);
        entries += 1 + cursor->hidden();
        bytes += key.size() + cursor->value().size();
        if (entries < kEntriesPerJob && bytes < kBytesPerJob) continue;
        piece.next = successor(key);
        return;
    }
    if (cursor->lost()) piece.next = std::max(cursor->lost_at(), successor(start));
}

void KeyCounter::end_job(const KvTable& newest, const KvTable* frozen) {
    const std::shared_ptr<Piece> piece = std::exchange(running_, nullptr);
    CHECK(piece, "a job was begun");
    if (piece->outdated) return;
    for (const std::string& key : piece->keys) {
        const bool in_newest = newest.find(key) || newest.hides(key);
        const KvTable& table = in_newest || !frozen ? newest : *frozen;
        const KvTable::Entry* entry = table.find(key);
        if (entry ? entry->record != nullptr : !table.hides(key)) sample_.add(key);
    }
    next_ = piece->next.value_or("");
    if (piece->damaged) {
        phase_ = Phase::failed;
    } else if (!piece->next) {
        sample_.end_refill();
        phase_ = Phase::idle;
    }
}

}  // namespace raftbus
