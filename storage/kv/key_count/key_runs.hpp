// SPDX-License-Identifier: MPL-2.0
// key_runs: the exact number of keys in consecutive ranges ("runs") of the key space. A count adds
// up the runs inside its range, and scans only the rest, from which it learns further runs.
//
// Invariants: the count of a known run equals the number of keys that the state has in it. The
// first run is known, and no two unknown runs are adjacent. The runs take at most `bytes_max`.
//
// Owns: the runs, which are a cache: they are never stored, and change no result. Must not know:
// where keys are stored.
#pragma once

#include <absl/container/btree_map.h>

#include <functional>

#include "messages/local/reads.hpp"
#include "storage/kv/key_interval.hpp"
#include "storage/kv/work.hpp"

namespace raftbus {

struct KeyRunLimits {
    // The usual number of keys in a run. It doubles whenever the runs exceed `bytes_max`.
    std::uint64_t run_keys = 128;
    std::uint64_t bytes_max = 4 << 20;
};

class KeyRuns {
public:
    explicit KeyRuns(const KeyRunLimits& limits = {}) : limits_(limits) {
        CHECK(limits.run_keys > 0, "a run has room for a key");
    }

    // The owner reports every change of the set of keys with one of these three methods. The last
    // one is for a write that has not looked up its key, and makes the key's run unknown.
    void created(std::string_view key) {
        if (!runs_.empty()) increment(key);
    }
    void erased(std::string_view key) {
        if (!runs_.empty()) decrement(key);
    }
    void maybe_created(std::string_view key) {
        if (!runs_.empty()) forget(key);
    }

    // Reads the present keys, as KvReading::scan_some() does.
    using Scan = std::function<std::optional<ScanAnswer>(const ScanQuery&)>;
    // Adds the number of keys in `rest` to `counted`, and returns true. If the work runs out or a
    // scan has no answer yet, it returns false, and `rest` begins after the keys that were added.
    bool count(KeyInterval& rest, std::uint64_t& counted, const Scan& scan, Work& work);

    std::uint64_t memory_bytes() const { return bytes_; }

private:
    static constexpr std::uint64_t kUnknown = UINT64_MAX;
    // The counts by the first possible key of each run. A run ends where the next one begins.
    using Runs = absl::btree_map<std::string, std::uint64_t, std::less<>>;

    // Returns the key's run, or the end if that run is unknown.
    Runs::iterator known_run_of(std::string_view key);
    void increment(std::string_view key);
    void decrement(std::string_view key);
    void forget(std::string_view key);
    void allow_blind_writes();

    bool add_known_runs(KeyInterval& rest, std::uint64_t& counted, Work& work) const;
    void learn_from(const KeyInterval& scanned, const std::vector<Item>& keys);
    void learn(const KeyInterval& piece, std::uint64_t keys);
    void put(const std::string& start, std::uint64_t keys);
    Runs::iterator join_with_previous(Runs::iterator run);
    void coarsen();
    void clear();

    KeyRunLimits limits_;
    std::uint64_t run_keys_ = limits_.run_keys;  // Neighbours are joined up to this many keys.
    Runs runs_;
    std::uint64_t bytes_ = 0;
    // All runs are dropped after this many further calls of forget(). Each count renews the number.
    std::uint64_t blind_writes_left_ = 0;
};

}  // namespace raftbus
