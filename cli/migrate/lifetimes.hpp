// SPDX-License-Identifier: MPL-2.0
// lifetimes: reads the remaining time of many keys, which neither scans nor watches report.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <unordered_set>

#include "clients/cpp/blocking/bulk.hpp"

namespace raftbus::cli::moving {

struct Lifetime {
    std::uint64_t revision = 0;  // 0: the key is absent.
    std::uint64_t ttl_ms = 0;    // 0: the key does not expire.
    bool is_leased = false;
    std::string value = {};  // It is set only for a key that expires.
};
using Lifetimes = std::map<std::string, Lifetime, std::less<>>;

// Sends a GET for each key, except for those that a survey has shown to be permanent. A survey
// reads one frozen view, and affects only the speed: a key's lifetime changes only with its
// revision.
class LifetimeReader {
public:
    // `cluster` outlives the reader.
    explicit LifetimeReader(blocking::Client& cluster) : cluster_(cluster) {}

    // Makes the one survey, once the GETs so far have cost about as much. All keys of later reads
    // must have this prefix. A cluster may refuse the survey. Throws Failure if it is interrupted.
    void survey_if_due(std::string_view prefix);
    // The cluster may have been replaced since the survey.
    void forget_survey() { survey_ = {}; }

    // Fills in the lifetime of each key. The caller may preset a key's revision, if a linearizable
    // read has returned it since the last survey_if_due(). A key above the cluster's present limit
    // cannot be read, and counts as permanent. Throws Failure.
    void read(Lifetimes& keys);

private:
    struct Survey {
        std::uint64_t gets = 0;                      // The number of GETs that have been sent.
        std::optional<std::uint64_t> due_at = {};    // The value of `gets` at which it is made.
        std::uint64_t revision = 0;                  // 0: there is no result.
        std::unordered_set<std::size_t> timed = {};  // The hashes of the keys with a time limit.
    };
    bool is_known_permanent(std::string_view key, std::uint64_t revision) const;

    blocking::Client& cluster_;
    std::unique_ptr<blocking::BulkWriter> reads_;  // It has no read in flight.
    std::uint64_t key_bytes_max_ = 0;
    Survey survey_;
};

// The leased keys that a mirror has copied. No watch reports the renewal of a lease, so each key is
// due to be read again after half of its remaining time.
//
// Invariant: `by_time_` has exactly one entry for each key.
class LeasedKeys {
public:
    using Clock = std::chrono::steady_clock;

    // Notes a lifetime that was just read, and whether the copy has got it. Forgets a key without
    // a lease.
    void note(const std::string& key, const Lifetime& lifetime, bool is_copied);
    // Returns true if the key's copy would expire before the key.
    bool outlasts_copy(const std::string& key, const Lifetime& lifetime) const;
    // Returns up to `most` keys that are due.
    Lifetimes due(std::size_t most) const;
    Clock::time_point next_due() const {
        return by_time_.empty() ? Clock::time_point::max() : by_time_.begin()->first;
    }

private:
    struct Times {
        Clock::time_point due, copy_ends;
    };
    std::map<std::string, Times> keys_;
    std::set<std::pair<Clock::time_point, std::string>> by_time_;
};

}  // namespace raftbus::cli::moving
