// SPDX-License-Identifier: MPL-2.0
// appended_values: the values that recent APPENDs have produced, for watches that read the past.
//
// The log holds only the appended bytes. The result of each APPEND in a run on one key is a prefix
// of the last result, so a run is kept once, and an outcome note needs only its number and a
// length.
//
// Owns: the runs, their bound, and what has changed since the last flush. Runs are this node's own,
// and no command depends on them. Must not know: notes, watches.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace raftbus {

class KvTable;

class AppendedValues {
public:
    // Beyond `bytes_max`, the runs that were extended longest ago are dropped.
    explicit AppendedValues(std::uint64_t bytes_max) : bytes_max_(bytes_max) {}

    // The command at `index` has appended to the key, which now holds `value`. Returns the run.
    std::uint64_t add(std::string_view key, std::string_view value, std::uint64_t index);
    // The first `size` bytes of a run, valid until the next change; nullopt if it was dropped.
    std::optional<std::string_view> find(std::uint64_t run, std::uint64_t size) const;
    // Drops the runs that no command from `index` on has extended.
    void compact_before(std::uint64_t index);
    std::uint64_t bytes() const { return bytes_; }

    // Returns work for another thread that notes what has changed since the last call: 'y' and a
    // run's number (8 bytes, big-endian), with the run or its deletion; 'y' alone, with the last
    // number.
    std::function<void(KvTable&)> freeze();
    // Loads one such note. False if it cannot be read.
    bool load(std::string_view name, std::string_view content);
    static constexpr char kSpace = 'y';

private:
    struct Run {
        std::string key;
        std::shared_ptr<std::string> value;
        std::uint64_t index = 0;  // of the last command that extended the run
        bool frozen = false;      // a flush may be reading `value`
        bool stored = false;      // a flush has written some form of the run
    };
    static std::uint64_t bytes_of(const Run& run);
    void insert(std::uint64_t number, Run run);
    Run extract(std::uint64_t number);
    void drop_oldest();

    std::uint64_t bytes_max_;
    std::uint64_t bytes_ = 0;
    std::uint64_t last_number_ = 0;
    absl::btree_map<std::uint64_t, Run> runs_;
    absl::btree_map<std::string, std::uint64_t, std::less<>> newest_;    // run of each key
    absl::btree_set<std::pair<std::uint64_t, std::uint64_t>> by_index_;  // Run::index, and number
    absl::btree_set<std::uint64_t> changed_;  // runs that the next flush writes or deletes
    bool numbered_ = false;                   // last_number_ has changed since the last flush
};

}  // namespace raftbus
