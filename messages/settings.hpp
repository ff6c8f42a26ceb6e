// SPDX-License-Identifier: MPL-2.0
// settings: the options that can be changed while a cluster runs (`raftbus config`).
//
// Owns: their names, units and ranges. A setting of the cluster is in the log, and takes the place
// of every node's option of that name. Must not know: what they do.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

enum class SettingUnit : std::uint8_t { count, bytes, milliseconds, on_off };

struct Tunable {
    std::string_view name;
    SettingUnit unit;
    std::uint64_t least, most;
    bool has_option = true;  // False if it decides what the log may hold, so no node may differ.
    constexpr bool admits(std::uint64_t value) const { return least <= value && value <= most; }
};
inline constexpr Tunable kTunables[] = {
    {"history-time", SettingUnit::milliseconds, 0, 1ULL << 40},
    {"history-revisions", SettingUnit::count, 0, kIndexEnd - 1},
    {"history-bytes", SettingUnit::bytes, 0, 64ULL << 30},
    {"key-bytes-max", SettingUnit::bytes, 1, 32 << 10},
    {"value-bytes-max", SettingUnit::bytes, 1, 15 << 20},
    {"scan-items-max", SettingUnit::count, 1, 1'000'000},
    {"batch-bytes-max", SettingUnit::bytes, 1, 15 << 20},
    // Not so few that the request which raises them again would never get in.
    {"requests-max", SettingUnit::count, 100, 10'000'000},
    {"requests-per-client-max", SettingUnit::count, 1, 10'000'000},
    {"watches-max", SettingUnit::count, 1, 1'000'000},
    {"watches-per-client-max", SettingUnit::count, 1, 1'000'000},
    {"collect-rate", SettingUnit::bytes, 1, 1ULL << 40},
    {"key-versions", SettingUnit::on_off, 0, 1, false},
    {"txn-parts-max", SettingUnit::count, 1'024, 32'768, false},
};
static_assert(std::ranges::all_of(kTunables,
                                  [](const Tunable& one) { return one.most < kIndexEnd; }),
              "the log stores a setting as a number below 2^53");
// Null if no option of that name can be changed.
constexpr const Tunable* find_tunable(std::string_view name) {
    for (const Tunable& tunable : kTunables)
        if (tunable.name == name) return &tunable;
    return nullptr;
}

struct SettingValue {
    std::string name;
    std::uint64_t value = 0;
    LogIndex revision;  // that has set it for the cluster; 0: it is a node's option
    RAFTBUS_FIELDS(SettingValue, name, value, revision);
};
// The cluster's setting of that name; without one, the node's `option`.
inline SettingValue setting_in(std::span<const SettingValue> cluster, std::string_view name,
                               std::uint64_t option) {
    for (const SettingValue& setting : cluster)
        if (setting.name == name) return setting;
    return {std::string(name), option, {}};
}

// state machine -> gateway: Reports a change of the cluster's settings. An operator causes it with
// `raftbus config set`.
struct SettingsChanged {
    std::vector<SettingValue> settings;  // All settings that are in force from now on.
    RAFTBUS_FIELDS(SettingsChanged, settings);
};

// How far back a node can read. The past ends at the first limit that it meets. 0: not limited by
// that; all 0: it keeps no history.
struct HistoryLimits {
    std::uint64_t time_ms = 0;
    std::uint64_t revisions = 0;
    std::uint64_t bytes = 0;  // On disk, before compression.
    bool on() const { return time_ms || revisions || bytes; }
    bool operator==(const HistoryLimits&) const = default;
};

// Why a history is shorter than its limits of time and revisions. Data directories store these
// numbers up to `segments`. With `only_limit`, the history has reached its size, and has no other
// limit.
enum class HistoryCut : std::uint8_t { none, bytes, disk, segments, only_limit, damage };

constexpr bool shorter_than_configured(HistoryCut cut) {
    return cut != HistoryCut::none && cut != HistoryCut::only_limit;
}

constexpr std::string_view name_of(HistoryCut cut) {
    constexpr std::string_view kNames[] = {"", "bytes", "disk", "segments", "bytes", "damage"};
    return kNames[static_cast<std::size_t>(cut)];
}

}  // namespace raftbus
