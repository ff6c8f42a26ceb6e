// SPDX-License-Identifier: MPL-2.0
// layer_scanner: reads key ranges from the layers of the state, in either direction.
//
// Owns: the ranges that are known to hold only tombstones, the search that finds the end of a long
// one, and the job that reads ahead for a scan that must not wait for the disk. These affect only
// the speed: the caller's ScanStops guarantees progress. Must not know: when the layers are
// flushed.
#pragma once

#include <functional>
#include <memory>

#include "storage/kv/key_interval.hpp"
#include "storage/kv/scan.hpp"
#include "storage/kv/table.hpp"

namespace raftbus {

class KvBase;
class KeyLookups;
class LargeValues;

class LayerScanner {
public:
    // `values` and `lookups` must outlive the scanner.
    LayerScanner(std::shared_ptr<KvBase> base, LargeValues& values, const KeyLookups& lookups)
        : base_(std::move(base)), values_(values), lookups_(lookups) {}

    // Merges `newest`, `frozen` (which may be null) and the base, as KvReading::scan_some()
    // describes. ScanBounds explains `in_parts`.
    std::optional<ScanAnswer> scan(const KvTable& newest, const KvTable* frozen,
                                   const ScanQuery& query, bool in_parts, Work& work);
    // Scans in parts, without asking the index of large values. The item of such a value is empty,
    // and only its key is valid.
    std::optional<ScanAnswer> scan_records(const KvTable& newest, const KvTable* frozen,
                                           const ScanQuery& query, Work& work);
    // These three methods implement KvSkipping.
    std::function<void()> begin_skip_tombstones();
    bool reads_ahead() const { return running_ && running_->keys_ahead > 0; }
    void end_skip_tombstones();

    // The owner reports every change of the layers, so that the known gaps stay true.
    void key_set(std::string_view key) { gaps_.key_set(key); }
    void key_erased(std::string_view key) { gaps_.key_erased(key); }
    void base_written();
    void state_replaced();

private:
    // A range in which the base could not find the next key within one step.
    struct Search {
        KeyInterval keys;  // The search for the first key narrows the range to what it has passed.
        bool reverse = false;
        // If it is 0, the job looks for the first key. Otherwise it reads this many keys.
        std::uint64_t keys_ahead = 0;
        // The tables' erased ranges. The job does not stop at a key in one of them.
        std::vector<KvGaps> hidden = {};
        bool outdated = false;  // A flush has ended since the job was handed out.
        bool ended = false;     // The job has returned.
    };
    struct Step {
        ScanStep step;
        bool cold = false;  // The step has stopped instead of waiting for the disk.
    };
    std::optional<ScanAnswer> scan_within(const KvTable& newest, const KvTable* frozen,
                                          const ScanQuery& asked, const ScanBounds& bounds,
                                          Work& work);
    Step step(const KvTable& newest, const KvTable* frozen, const ScanQuery& query,
              const ScanBounds& bounds, bool waits, Work& work);
    void want_search(const KvTable& newest, const KvTable* frozen, const ScanQuery& query,
                     const ScanBounds& bounds, const Step& stop);

    const std::shared_ptr<KvBase> base_;
    LargeValues& values_;
    const KeyLookups& lookups_;
    KvGaps gaps_;                      // These ranges hold no key in the merged layers.
    KvGaps base_gaps_;                 // These ranges hold no key in the base.
    std::shared_ptr<Search> wanted_;   // A scan needs this search; null if none does.
    std::shared_ptr<Search> running_;  // A job runs this search; null if none does.
};

}  // namespace raftbus
