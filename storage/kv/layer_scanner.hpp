// SPDX-License-Identifier: MPL-2.0
// layer_scanner: reads key ranges from the layers of the state, in either direction.
//
// Owns: the ranges that are known to hold only tombstones, and the search that finds the end of a
// long one. Must not know: when the layers are flushed.
#pragma once

#include <functional>
#include <memory>

#include "storage/kv/key_interval.hpp"
#include "storage/kv/scan.hpp"
#include "storage/kv/table.hpp"

namespace raftbus {

class KvBase;
class LargeValues;

class LayerScanner {
public:
    // `values` must outlive the scanner.
    LayerScanner(std::shared_ptr<KvBase> base, LargeValues& values)
        : base_(std::move(base)), values_(values) {}

    // Merges `newest`, `frozen` (which may be null) and the base, as KvReading::scan_some()
    // describes. ScanBounds explains `in_parts`.
    std::optional<ScanAnswer> scan(const KvTable& newest, const KvTable* frozen,
                                   const ScanQuery& query, bool in_parts, Work& work);
    // These two methods implement KvSkipping.
    std::function<void()> begin_skip_tombstones();
    void end_skip_tombstones();

    // The owner reports every change of the layers, so that the known gaps stay true.
    void key_set(std::string_view key) { gaps_.key_set(key); }
    void key_erased(std::string_view key) { gaps_.key_erased(key); }
    void base_written() { base_gaps_.clear(); }
    void state_replaced();

private:
    // A range in which the base could not find the next key within one step.
    struct Search {
        KeyInterval keys;  // The job narrows the range to the part that holds no key.
        bool reverse = false;
    };

    const std::shared_ptr<KvBase> base_;
    LargeValues& values_;
    KvGaps gaps_;                      // These ranges hold no key in the merged layers.
    KvGaps base_gaps_;                 // These ranges hold no key in the base.
    std::shared_ptr<Search> wanted_;   // A scan needs this search; null if none does.
    std::shared_ptr<Search> running_;  // A job runs this search; null if none does.
};

}  // namespace raftbus
