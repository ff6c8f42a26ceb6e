// SPDX-License-Identifier: MPL-2.0
// key_set: the keys that one group of reads or of batches needs from the base, with their records.
//
// Owns: the records, and which keys are still to be loaded. Must not know: threads, the base.
#pragma once

#include <cstdint>
// Debian 12's Abseil needs that header first.
#include <absl/container/flat_hash_map.h>

#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/fields.hpp"
#include "storage/commands/changes.hpp"

namespace raftbus {

class KvTable;

// A copy of what the base stores under a key.
struct KvRecord {
    std::string value;
    std::uint64_t revision = 0;
    WallTime expires_at;
    KeyOrigin origin = {};
    RAFTBUS_STATE(value, revision, expires_at, origin);

    KvFound view() const { return {value, revision, expires_at, 0, origin}; }
};
// Nullopt means that the key is absent.
using MaybeRecord = std::optional<KvRecord>;

inline MaybeRecord record_of(const std::optional<KvFound>& found) {
    if (!found) return std::nullopt;
    return KvRecord{std::string(found->value), found->revision, found->expires_at, found->origin};
}

class KeySet {
public:
    enum class Stage : std::uint8_t {
        wanted,   // The key waits for a job, or a job is loading it.
        known,    // `record` is current, unless a table in memory has the key.
        unknown,  // The base has changed, and the result of a job would be stale.
    };
    struct Slot {
        const std::string key;  // Jobs read the key on their threads.
        Stage stage = Stage::wanted;
        MaybeRecord record = {};
    };

    // Adds a key that a job has to load, or a key whose record is known. A repeated key is ignored.
    void want(std::string_view key);
    void add_known(std::string_view key, MaybeRecord record);
    // Returns null if the set does not know the key's record.
    const MaybeRecord* find(std::string_view key) const;

    // Hands out up to `most` waiting keys, in the order in which they were added.
    std::vector<Slot*> begin_load(std::size_t most);
    // Takes the records of the first slots. The remaining slots wait for another job.
    void end_load(std::span<Slot* const> slots, std::vector<MaybeRecord> records);
    // Gives up the keys that no job has taken.
    void stop_loading();

    // A flush has moved this table into the base, so its entries replace the loaded records.
    void supersede(const KvTable& flushed);
    // The base was replaced.
    void forget();

    std::size_t size() const { return slots_.size(); }
    std::size_t waiting() const { return waiting_.size(); }
    // Returns true if stop_loading() has given up a key.
    bool truncated() const { return truncated_; }
    bool done() const { return waiting_.empty() && jobs_ == 0; }
    // Returns the approximate memory of the set, and the part of it that the values take.
    std::uint64_t bytes() const { return key_bytes_ + value_bytes_; }
    std::uint64_t value_bytes() const { return value_bytes_; }

private:
    Slot* add(std::string_view key);
    void store(Slot& slot, MaybeRecord record);

    std::deque<Slot> slots_;                              // A slot never moves.
    absl::flat_hash_map<std::string_view, Slot*> index_;  // The index is never iterated.
    std::deque<Slot*> waiting_;
    std::size_t jobs_ = 0;  // The number of jobs that have begun and not ended.
    bool truncated_ = false;
    std::uint64_t key_bytes_ = 0, value_bytes_ = 0;
};

}  // namespace raftbus
