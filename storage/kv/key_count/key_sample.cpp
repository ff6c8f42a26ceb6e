// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/key_count/key_sample.hpp"

#include <algorithm>
#include <bit>
#include <cstring>
#include <string>
#include <utility>

#include "storage/commands/numbers.hpp"
#include "storage/kv/table.hpp"

namespace raftbus {
namespace {

std::uint64_t scrambled(std::uint64_t word) {
    word = (word ^ (word >> 32)) * 0xbf58476d1ce4e5b9U;
    word = (word ^ (word >> 29)) * 0x94d049bb133111ebU;
    return word ^ (word >> 32);
}

// Hashes are stored and sent in snapshots, so this function must never change.
[[gnu::always_inline]] inline std::uint64_t sample_hash(std::string_view key) {
    static_assert(std::endian::native == std::endian::little);
    std::uint64_t hash = (key.size() + 1) * 0x9e3779b97f4a7c15U;
    std::uint64_t word = 0;
    if (key.size() < sizeof word) {
        for (const char byte : key) word = word << 8 | static_cast<std::uint8_t>(byte);
        return scrambled(hash ^ word);
    }
    const std::size_t last = key.size() - sizeof word;  // The last word may overlap the others.
    for (std::size_t at = 0; at < last; at += sizeof word) {
        std::memcpy(&word, key.data() + at, sizeof word);
        hash = scrambled(hash ^ word);
    }
    std::memcpy(&word, key.data() + last, sizeof word);
    return scrambled(hash ^ word);
}

bool at_level(unsigned level, std::uint64_t hash) {
    return (hash & ((std::uint64_t{1} << level) - 1)) == 0;
}

}  // namespace

bool KeySample::includes(unsigned level, std::string_view key) {
    return at_level(level, sample_hash(key));
}

void KeySample::add(std::string_view key) {
    if (const std::uint64_t hash = sample_hash(key); at_level(level_, hash)) insert(hash);
}

void KeySample::insert(std::uint64_t hash) {
    Page& page = pages_[page_of(hash)];
    const auto place = std::lower_bound(page.begin(), page.end(), hash);
    if (place != page.end() && *place == hash) return;
    page.insert(place, hash);
    changed_.set(page_of(hash));
    ++size_;
    while (size_ > capacity_ && level_ + 1 < kNoLevel) raise_level();
}

void KeySample::remove(std::string_view key) {
    const std::uint64_t hash = sample_hash(key);
    if (!at_level(level_, hash)) return;
    Page& page = pages_[page_of(hash)];
    const auto place = std::lower_bound(page.begin(), page.end(), hash);
    if (place == page.end() || *place != hash) return;
    page.erase(place);
    if (page.size() < page.capacity() / 4) page.shrink_to_fit();
    changed_.set(page_of(hash));
    --size_;
    shrunk_ = true;
}

void KeySample::raise_level() {
    complete_from_ = std::max(complete_from_, ++level_);
    for (std::size_t page = 0; page < kPages; ++page) {
        if (pages_[page].empty()) continue;
        size_ -= std::erase_if(pages_[page],
                               [&](std::uint64_t hash) { return !at_level(level_, hash); });
        pages_[page].shrink_to_fit();
        changed_.set(page);
    }
}

std::optional<std::uint64_t> KeySample::count() const {
    if (complete_from_ == kNoLevel) return std::nullopt;
    if (!refilling()) return std::uint64_t{size_} << level_;
    std::uint64_t complete = 0;
    for (const Page& page : pages_)
        for (const std::uint64_t hash : page) complete += at_level(complete_from_, hash);
    return complete << complete_from_;
}

void KeySample::begin_refill() {
    level_ = 0;
    shrunk_ = false;
}

void KeySample::end_refill() {
    complete_from_ = level_;
}

void KeySample::note_changes(KvTable& table, LogIndex applied) {
    std::string head;
    append_varint(head, applied.value);
    append_varint(head, level_);
    append_varint(head, complete_from_);
    table.note(std::string(1, kSpace), std::move(head));
    if (changed_.none()) return;
    for (std::size_t page = 0; page < kPages; ++page) {
        if (!changed_[page]) continue;
        std::optional<std::string> content;
        for (const std::uint64_t hash : pages_[page])
            append_little_endian(content ? *content : content.emplace(), hash);
        table.note({kSpace, static_cast<char>(page >> 8), static_cast<char>(page)},
                   std::move(content));
    }
    changed_.reset();
}

bool KeySample::load(std::string_view name, std::string_view content) {
    if (name.size() == 1) {
        VarintReader in(content);
        stored_at_ = LogIndex(in.number());
        const std::uint64_t level = in.number(), complete_from = in.number();
        if (!in.ok() || !in.done()) return false;
        if (level >= kNoLevel || complete_from < level || complete_from > kNoLevel) return false;
        level_ = static_cast<unsigned>(level);
        complete_from_ = static_cast<unsigned>(complete_from);
        return true;
    }
    if (content.size() % kLittleEndianBytes != 0) return false;
    while (!content.empty()) {
        const std::uint64_t hash = take_little_endian(content);
        Page& page = pages_[page_of(hash)];
        if (!at_level(level_, hash) || (!page.empty() && page.back() >= hash)) return false;
        page.push_back(hash);
        ++size_;
    }
    return true;
}

void KeySample::loaded(LogIndex applied) {
    if (stored_at_ != applied) discard();
}

void KeySample::load_failed() {
    changed_.set();  // The pages that were not read must be replaced too.
    discard();
}

void KeySample::discard() {
    for (std::size_t page = 0; page < kPages; ++page)
        if (!std::exchange(pages_[page], {}).empty()) changed_.set(page);
    size_ = 0;
    complete_from_ = kNoLevel;
    begin_refill();
}

}  // namespace raftbus
