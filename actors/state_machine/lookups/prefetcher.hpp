// SPDX-License-Identifier: MPL-2.0
// prefetcher: loads the keys that the next batches will look up, before those batches are applied.
//
// The state stays at one index while a batch waits here, so reads and flushes continue. A key that
// was not loaded is read when its command executes, with the same result.
//
// Owns: the loaded keys, and threads that no client's read can occupy. Must not know: what commands
// do.
#pragma once

#include <array>
#include <deque>
#include <memory>
#include <string>

#include "actors/state_machine/lookups/key_reader.hpp"
#include "storage/kv/key_hash.hpp"
#include "storage/kv/state.hpp"

namespace raftbus {

class Prefetcher {
public:
    // The jobs and the state must outlive the prefetcher.
    Prefetcher(StateJobs& jobs, KvReading& state)
        : state_(state),
          reader_(jobs, state.lookups(), state_job::kWriteLookups, KeyReader::kBytesMax) {}

    // Prepares the first batches of the queue, unless that is done. No batch may be half applied.
    // Throws StateDamaged.
    void prepare(const std::deque<Batch>& queue);
    // Returns true if the batch has to wait for a job.
    bool delays(const Batch& batch) const { return loading() && batch.header.first >= needed_at_; }
    // Returns the keys for the prepared batches, or null.
    const KeySet* keys() const { return keys_.get(); }
    // Frees the keys once the last prepared batch is applied. If they did not all fit in memory,
    // the next batch gets a preparation of its own.
    void applied(LogIndex index) {
        if (keys_ && (index >= prepared_ || keys_->truncated())) abandon();
    }
    void abandon();

    std::uint64_t keys_loaded() const { return reader_.loaded(); }

private:
    bool loading() const { return keys_ && !keys_->done(); }
    void look_up_keys_of(const Batch& batch, const KeyLookups::Pass& pass);
    void look_up(std::string_view key, const Batch& batch, const KeyLookups::Pass& pass);
    void look_up_expiring(const std::deque<Batch>& queue, std::size_t count,
                          const KeyLookups::Pass& pass);

    KvReading& state_;
    KeyReader reader_;
    std::shared_ptr<KeySet> keys_;
    LogIndex prepared_;          // The last index of the prepared batches.
    LogIndex needed_at_;         // The first index of the first batch that needs a key from a job.
    std::size_t looked_up_ = 0;  // The number of look-ups in the latest preparation.
    EntryId flushed_;            // The state's last flush at the time of the preparation.
    // Copies of the keys that are looked up together. The strings are kept to reuse their memory.
    std::array<std::string, ExpectedKeys::kKeysMax> group_;
};

}  // namespace raftbus
