// SPDX-License-Identifier: MPL-2.0
// key_sample: counts the keys of the state without reading them. A SET does not look up its key, so
// it cannot know whether the key is new. The sample knows that for a fixed share of all keys.
//
// At level n, the sample holds the hash of every key whose hash ends in n zero bits, and each hash
// counts for 2^n keys. Level 0 is exact. A full sample moves to the next level. A lower level needs
// the keys that were left out, so it takes a refill (key_counter.hpp).
//
// Owns: the hashes, the level, and their stored form. The sample is local to a node: it is in no
// digest, and no command depends on it. Must not know: where keys are stored.
#pragma once

#include <bitset>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/types.hpp"

namespace raftbus {

class KvTable;

class KeySample {
public:
    // With this capacity the standard error of the count is at most 0.64 %.
    static constexpr std::size_t kCapacity = 65'536;
    explicit KeySample(std::size_t capacity = kCapacity) : capacity_(capacity) {}

    // Records that the key exists. The key may have existed before.
    void add(std::string_view key);
    // Records that the key no longer exists.
    void remove(std::string_view key);
    // Returns the number of keys, or nullopt until a discarded sample has been refilled.
    std::optional<std::uint64_t> count() const;

    // ---- refills

    unsigned level() const { return level_; }
    // Returns true if a sample at that level includes the key. Any thread may call it.
    static bool includes(unsigned level, std::string_view key);
    // Returns true if deletions have left too few hashes for an accurate count.
    bool sparse() const { return level_ > 0 && shrunk_ && size_ < capacity_ * 3 / 8; }
    // Returns to level 0. The caller then adds all existing keys, and calls end_refill().
    // Meanwhile count() uses the level at which the sample was complete.
    void begin_refill();
    void end_refill();
    bool refilling() const { return complete_from_ > level_; }

    // ---- the stored form

    // Adds the changes since the last call to the table: 'z' with the first 12 bits of a hash (2
    // bytes, big-endian) holds those hashes; 'z' alone holds `applied` and both levels.
    void note_changes(KvTable& table, LogIndex applied);
    // Loads one such note. Returns false if the note cannot be read.
    bool load(std::string_view name, std::string_view content);
    // Call it after the last note. Earlier releases ignore these notes and flush without updating
    // them, so a sample of another index than `applied` is discarded.
    void loaded(LogIndex applied);
    // Call it instead of loaded() if a note could not be read. The sample is discarded.
    void load_failed();
    static constexpr char kSpace = 'z';

private:
    // Pages are small, so that a flush of few keys writes few bytes.
    static constexpr unsigned kPageBits = 12;
    static constexpr std::size_t kPages = 1U << kPageBits;
    using Page = std::vector<std::uint64_t>;  // The hashes with the same first bits, in order.
    static constexpr unsigned kNoLevel = 64;
    static std::size_t page_of(std::uint64_t hash) { return hash >> (64 - kPageBits); }
    [[gnu::noinline]] void insert(std::uint64_t hash);  // Most calls of add() do not need it.
    void raise_level();
    // Forgets all hashes and begins a refill.
    void discard();

    std::size_t capacity_;
    // Each hash belongs to an existing key, and ends in at least `level_` zero bits.
    std::vector<Page> pages_ = std::vector<Page>(kPages);
    std::size_t size_ = 0;  // The number of hashes in all pages.
    unsigned level_ = 0;
    unsigned complete_from_ = 0;  // No hash of this or a higher level is missing; >= level_.
    // A hash may have been removed since the last refill began. Otherwise a refill gains nothing.
    bool shrunk_ = true;
    std::bitset<kPages> changed_;  // The pages that differ from their stored form.
    LogIndex stored_at_;           // The index of the sample that was loaded.
};

}  // namespace raftbus
