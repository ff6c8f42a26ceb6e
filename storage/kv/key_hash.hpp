// SPDX-License-Identifier: MPL-2.0
// key_hash: entries by the hash of their keys, where a look-up waits mostly for memory. An entry
// has a `key` whose view() is its bytes.
//
// Owns: the hash tables, and what is fetched ahead. Has no order: it is never iterated.
#pragma once

#include <cstdint>
// Debian 12's Abseil needs that header first.
#include <absl/container/flat_hash_set.h>
#include <absl/hash/hash.h>

#include <algorithm>
#include <array>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace raftbus {

// For entries that keep their key in a string.
struct OwnedKey {
    std::string bytes;
    std::string_view view() const { return bytes; }
};

inline std::size_t hash_of_key(std::string_view key) {
    return absl::Hash<std::string_view>()(key);
}

// The hashes of a few keys that will be looked up next. The group passes through the layers of the
// state from the top, and holds the keys that no layer has had so far.
class ExpectedKeys {
public:
    static constexpr std::size_t kKeysMax = 16;  // A CPU awaits about this many loads at a time.

    // Replaces the group with the first keys, and removes those from `keys`. Returns false if
    // there were none.
    bool take_from(std::span<const std::string_view>& keys) {
        size_ = std::min(kKeysMax, keys.size());
        std::ranges::transform(keys.first(size_), hashes_.begin(), hash_of_key);
        keys = keys.subspan(size_);
        return size_ > 0;
    }
    std::span<const std::size_t> hashes() const { return {hashes_.data(), size_}; }
    template <class Found>
    void remove_if(const Found& found) {
        std::size_t kept = 0;
        for (const std::size_t hash : hashes())
            if (!found(hash)) hashes_[kept++] = hash;
        size_ = kept;
    }

private:
    std::array<std::size_t, kKeysMax> hashes_{};
    std::size_t size_ = 0;
};

// `Pointer` is a plain one or one that owns the entry.
template <class Pointer>
class KeyHash {
public:
    using Entry = typename std::pointer_traits<Pointer>::element_type;

    void reserve(std::size_t keys) {
        for (Shard& shard : shards_) shard.reserve(keys / shards_.size());
    }

    // Null if there is none.
    Entry* find(std::string_view key) const {
        const Wanted wanted{hash_of_key(key), key};
        const Shard& shard = shards_[shard_of(wanted.hash)];
        const auto at = shard.find(wanted);
        return at == shard.end() ? nullptr : std::to_address(at->entry);
    }
    // If there is none, make() returns a pointer to a new one.
    template <class Make>
    Entry& find_or(std::string_view key, const Make& make) {
        const Wanted wanted{hash_of_key(key), key};
        const auto add = [&](const auto& construct) { construct(Place{wanted.hash, make()}); };
        return *shards_[shard_of(wanted.hash)].lazy_emplace(wanted, add)->entry;
    }
    void erase(std::string_view key) {
        const Wanted wanted{hash_of_key(key), key};
        shards_[shard_of(wanted.hash)].erase(wanted);
    }

    // These keys will be looked up next: prefetches what that takes, without waiting for it.
    void expect(std::span<const std::string_view> keys) const {
        for (ExpectedKeys group; group.take_from(keys);) expect(group);
    }
    // Prefetches the entries of the group's keys, and removes the keys that have one.
    void expect(ExpectedKeys& group) const {
        constexpr std::size_t kLine = 64;
        constexpr std::size_t kLines = 3;  // an entry, and what follows it
        for (const std::size_t hash : group.hashes()) shards_[shard_of(hash)].prefetch(Hash{hash});
        group.remove_if([this](std::size_t hash) {
            const Shard& shard = shards_[shard_of(hash)];
            const auto at = shard.find(Hash{hash});
            if (at == shard.end()) return false;
            const char* memory = reinterpret_cast<const char*>(std::to_address(at->entry));
            for (std::size_t line = 0; line < kLines; ++line)
                __builtin_prefetch(memory + line * kLine, 1);
            return true;
        });
    }

private:
    // The hash is kept, so that a table can grow without a look at keys all over the memory.
    struct Place {
        std::size_t hash;
        Pointer entry;
    };
    struct Wanted {
        std::size_t hash;
        std::string_view key;
    };
    struct Hash {  // of some key: finds its place, almost surely, without a look at its entry
        std::size_t hash;
    };
    struct PlaceHash {
        using is_transparent = void;
        std::size_t operator()(const Place& place) const { return place.hash; }
        std::size_t operator()(const Wanted& wanted) const { return wanted.hash; }
        std::size_t operator()(const Hash& hash) const { return hash.hash; }
    };
    struct SamePlace {
        using is_transparent = void;
        bool operator()(const Place& a, const Place& b) const { return a.entry == b.entry; }
        bool operator()(const Place& a, const Wanted& b) const {
            return a.hash == b.hash && a.entry->key.view() == b.key;
        }
        bool operator()(const Place& a, const Hash& b) const { return a.hash == b.hash; }
    };
    using Shard = absl::flat_hash_set<Place, PlaceHash, SamePlace>;

    // One large table would hold up its thread for tens of milliseconds when it grows. The shards
    // get unequal shares, x(x + 1) / 2 of an even x in [0, 1), so that they do not grow in the same
    // turn.
    static constexpr std::size_t kShards = 16;
    static std::size_t shard_of(std::size_t hash) {
        constexpr std::size_t kBits = 12, kOne = 1 << kBits;
        const std::size_t x = hash >> (SIZE_WIDTH - kBits);
        return x * (x + kOne) * kShards / (2 * kOne * kOne);
    }

    std::array<Shard, kShards> shards_;
};

}  // namespace raftbus
