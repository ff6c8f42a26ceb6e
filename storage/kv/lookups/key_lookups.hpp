// SPDX-License-Identifier: MPL-2.0
// key_lookups: the look-ups of single keys that miss the tables in memory, and so reach the base.
//
// A caller that must not wait for the disk makes its look-ups twice. The first pass collects the
// missing keys in a KeySet, jobs load the set, and the second pass uses the set as a layer between
// the tables and the base. The set is only a cache: it never changes the result of a look-up.
//
// Owns: that each set stays current when the base changes. Must not know: threads, who reads.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "storage/kv/lookups/key_set.hpp"
#include "storage/kv/scan_stops.hpp"
#include "storage/kv/work.hpp"

namespace raftbus {

class KvBase;

// Loads some keys of a set.
class LookupJob {
public:
    // A job stops after the value with which it reaches this size.
    static constexpr std::uint64_t kBytesMax = 128 << 10;

    LookupJob(std::shared_ptr<KvBase> base, std::shared_ptr<KeySet> set, std::size_t keys_max);
    // Any thread may call run(), but not while a snapshot is installed. Throws StateDamaged.
    void run();
    // Stores the records in the set, and returns their number. Call it after run() has returned.
    std::size_t finish();

private:
    const std::shared_ptr<KvBase> base_;
    const std::shared_ptr<KeySet> set_;
    const std::vector<KeySet::Slot*> slots_;
    std::vector<MaybeRecord> records_;  // The records of the first slots.
};

class KeyLookups {
public:
    // What a look-up does if no memory has the key.
    enum class OnMiss : std::uint8_t {
        block,    // The look-up reads the disk on the calling thread.
        collect,  // The look-up adds the key to the set; see take_miss().
        prepare,  // As `collect`, but the set also keeps the records from the base's cache.
    };
    // While a pass exists, look-ups consult `loaded` unless it is null. Without a pass they block.
    // With `stops`, a scan stops instead of waiting for the disk, and records that there.
    class Pass {
    public:
        Pass(KeyLookups& lookups, OnMiss on_miss, const KeySet* loaded = nullptr,
             ScanStops* stops = nullptr);
        Pass(Pass&&) = delete;
        ~Pass();
        // Returns the keys that the pass has collected, or null.
        const std::shared_ptr<KeySet>& collected() const { return lookups_.collected_; }

    private:
        KeyLookups& lookups_;
    };

    explicit KeyLookups(std::shared_ptr<KvBase> base) : base_(std::move(base)) {}

    // Returns the record of the current pass, or null if scans wait for the disk.
    ScanStops* scan_stops() const { return scan_stops_; }
    // Looks up a key that no table has. The view is valid until the next call.
    std::optional<KvFound> find(std::string_view key, Work& work);
    std::shared_ptr<LookupJob> begin_job(std::shared_ptr<KeySet> set, std::size_t keys_max) const {
        return std::make_shared<LookupJob>(base_, std::move(set), keys_max);
    }

    // The state calls these two methods after a flush, and after an installation.
    void base_written(const KvTable& flushed);
    void base_replaced();

    // Returns true if a look-up of this pass has missed its key since the last call. Such a look-up
    // reports the key as absent, so everything that was computed from it must be discarded.
    bool take_miss() { return std::exchange(missed_, false); }
    // Returns what take_miss() would return, but does not reset it.
    bool missed() const { return missed_; }
    // Returns true if the current pass uses a set that jobs have loaded.
    bool has_loaded_set() const { return loaded_ != nullptr; }
    // Returns the number of look-ups since the start that were allowed to block.
    std::uint64_t blocking() const { return blocking_; }

private:
    bool probe(std::string_view key, std::optional<KvFound>& found, Work& work);
    KeySet& collected();

    const std::shared_ptr<KvBase> base_;
    std::vector<std::weak_ptr<KeySet>> sets_;  // Every set that is still in use.
    std::uint64_t blocking_ = 0;

    // The current pass.
    bool in_pass_ = false;
    bool missed_ = false;  // See take_miss().
    OnMiss on_miss_ = OnMiss::block;
    const KeySet* loaded_ = nullptr;
    ScanStops* scan_stops_ = nullptr;
    std::shared_ptr<KeySet> collected_;
    Work probing_;             // The budget for look-ups in the base's cache.
    std::int64_t credit_ = 0;  // Hits in that cache raise this number, and misses lower it.
};

}  // namespace raftbus
