// SPDX-License-Identifier: MPL-2.0
// key_reader: has sets of keys loaded from the disk by several threads, the oldest set first.
//
// Owns: the jobs, and the bound on the memory of the sets. Must not know: who needs the keys.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "actors/state_machine/jobs.hpp"
#include "storage/kv/lookups/key_lookups.hpp"

namespace raftbus {

class KeyReader {
public:
    // The reader is full when its sets take this much memory.
    static constexpr std::uint64_t kBytesMax = 4 << 20;

    // The jobs and the look-ups must outlive the reader. A set is truncated when its values
    // reach `value_bytes_max`.
    KeyReader(StateJobs& jobs, const KeyLookups& lookups, state_job::Range threads,
              std::uint64_t value_bytes_max)
        : jobs_(jobs),
          lookups_(lookups),
          first_job_(threads.first),
          value_bytes_max_(value_bytes_max),
          threads_(threads.count) {}

    // A full reader loads only its oldest set, and should be given no further sets.
    bool full() const;
    // Loads the set. The caller checks KeySet::done() after each job, and finally calls release().
    void load(std::shared_ptr<KeySet> set);
    // Starts no further job for the set, and stops counting its bytes.
    void release(const std::shared_ptr<KeySet>& set);

    // A paused reader starts no job, so that it becomes idle and the base can be replaced.
    void pause(bool paused);
    // Returns the number of keys that were loaded since the start.
    std::uint64_t loaded() const { return loaded_; }

private:
    struct Job {
        std::shared_ptr<LookupJob> lookup;
        std::string damage = {};
    };

    void start_jobs();
    void start_job(const std::shared_ptr<KeySet>& set);
    JobOutcome end_job(std::size_t thread);

    StateJobs& jobs_;
    const KeyLookups& lookups_;
    const JobId first_job_;
    const std::uint64_t value_bytes_max_;
    std::vector<std::shared_ptr<Job>> threads_;  // One per thread; null if the thread is free.
    std::size_t running_ = 0;                    // The number of jobs that are not null.
    std::vector<std::shared_ptr<KeySet>> sets_;  // The sets that are not released, oldest first.
    bool paused_ = false;
    std::uint64_t loaded_ = 0;
};

}  // namespace raftbus
