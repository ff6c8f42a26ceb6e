// SPDX-License-Identifier: MPL-2.0
// key_counter: keeps the sample of keys complete. After mass deletions, and for a state without a
// usable sample, the counter refills the sample from the base in short background jobs.
//
// A refill begins when the table is empty. Later writes reach the sample directly, and all earlier
// writes are in the base once the frozen table is flushed. The jobs start after that flush.
//
// Owns: the sample and the progress of its refill. The counter never reports damage, because a
// number for display is no reason to stop serving keys. Must not know: what the base is, threads.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/kv/key_count/key_sample.hpp"

namespace raftbus {

class KvBase;

class KeyCounter {
public:
    // A job ends at either limit, so that few jobs overlap with the end of a flush. Tombstones and
    // overwritten values count as entries, and the last step may pass as many entries again.
    static constexpr std::uint64_t kEntriesPerJob = 4'096;
    static constexpr std::uint64_t kBytesPerJob = 1 << 20;

    explicit KeyCounter(std::shared_ptr<KvBase> base) : base_(std::move(base)) {}

    // Reads the sample that the base holds. Any thread may call it.
    static KeySample stored_in(KvBase& base, LogIndex applied, std::size_t capacity);
    // Continues with the sample of a base that was opened or installed. The tables must be empty.
    void replace(KeySample sample);

    // Returns the number of keys, or nullopt until a state without a usable sample has been read.
    std::optional<std::uint64_t> count() const { return sample_.count(); }
    // The owner reports each key that is new to the newest table, and each deletion.
    void key_set(std::string_view key) { sample_.add(key); }
    void key_erased(std::string_view key) { sample_.remove(key); }

    // Returns true if a refill should begin, which takes a flush.
    bool wants_flush() const { return phase_ == Phase::idle && sample_.sparse(); }
    // Adds the changes of the sample to the table that is being frozen.
    void freeze(KvTable& table, LogIndex applied);
    // The owner reports that the frozen table is in the base.
    void base_written();

    // Returns the next job, or an empty function if no job is due or one is running.
    std::function<void()> begin_job();
    // Adds the keys that the job has found, except those that the tables have deleted. `frozen` may
    // be null. The job is repeated if a flush has ended meanwhile, whose deletions it may have
    // missed.
    void end_job(const KvTable& newest, const KvTable* frozen);

private:
    // After `failed`, the count stays less accurate until the state is opened or replaced again.
    enum class Phase : std::uint8_t { idle, awaits_flush, reading, failed };
    // The result of one job.
    struct Piece {
        std::vector<std::string> keys;    // The keys that the sample includes.
        std::optional<std::string> next;  // The next job starts here; nullopt after the last key.
        bool damaged = false;
        bool outdated =
            false;  // A flush has ended since the job began. The job ignores this field.
    };
    static void read(KvBase& base, const std::string& start, unsigned level, Piece& piece);

    const std::shared_ptr<KvBase> base_;
    KeySample sample_;
    Phase phase_ = Phase::idle;
    std::string next_;                // The next job starts at this key.
    std::shared_ptr<Piece> running_;  // The job fills it; null if no job is running.
};

}  // namespace raftbus
