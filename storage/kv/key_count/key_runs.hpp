// SPDX-License-Identifier: MPL-2.0
// key_runs: the exact number of keys in consecutive ranges ("runs") of the key space. A count adds
// up the runs inside its range, and scans only the rest, from which it learns further runs.
//
// Invariants: the count of a known run equals the number of keys that the state has in it. The
// first run is known, and no two unknown runs are adjacent. The runs take at most `bytes_max`.
//
// Owns: the runs, which are a cache and change no result. Must not know: where keys are stored.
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
    // A run that grows beyond this many times the usual number of keys is divided.
    std::uint64_t growth_max = 128;
};

class KeyRuns {
public:
    explicit KeyRuns(const KeyRunLimits& limits = {}) : limits_(limits) {
        CHECK(limits.run_keys > 0, "a run has room for a key");
    }

    // The owner calls this method if the state has no key, before any other.
    void begin_empty() { put("", 0); }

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

    // If a run has grown too large, the owner should let one scan divide a part of it.
    bool wants_division() const { return overgrown_.has_value(); }
    void divide(const Scan& scan);

    // The stored form is the state's applied index and digest, and then the start of each run with
    // its count plus one, or 0 if that is unknown. Neighbours are joined to keep the form short.
    static constexpr char kSpace = '\x7f';
    std::string encode(LogIndex applied, std::uint64_t digest) const;
    // Ignores the runs of another state: an earlier release keeps them without updating them.
    // Returns false if the form is damaged.
    bool load(std::string_view content, LogIndex applied, std::uint64_t digest);

    std::uint64_t memory_bytes() const { return bytes_; }

private:
    static constexpr std::uint64_t kUnknown = UINT64_MAX;
    // The counts by the first possible key of each run. A run ends where the next one begins.
    using Runs = absl::btree_map<std::string, std::uint64_t, std::less<>>;

    // Returns the key's run, or the end if that run is unknown.
    Runs::iterator known_run_of(std::string_view key);
    std::uint64_t run_keys_max() const { return run_keys_ * limits_.growth_max; }
    void increment(std::string_view key);
    void decrement(std::string_view key);
    void forget(std::string_view key);
    void allow_blind_writes();

    bool add_known_runs(KeyInterval& rest, std::uint64_t& counted, Work& work) const;
    std::optional<std::uint64_t> scan_part(KeyInterval& part, std::uint64_t limit,
                                           const Scan& scan);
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
    std::optional<std::string> overgrown_;  // The start of the run that divide() will scan.
    // All runs are dropped after this many further calls of forget(). Each count renews the number.
    std::uint64_t blind_writes_left_ = 0;
};

}  // namespace raftbus
