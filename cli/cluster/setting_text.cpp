// SPDX-License-Identifier: MPL-2.0
#include "cli/cluster/setting_text.hpp"

#include <fmt/format.h>

#include "base/program/output.hpp"
#include "base/program/progress.hpp"
#include "messages/settings.hpp"

namespace raftbus::cli {
namespace {

// The text is exact, and `raftbus config set` accepts it.
std::string setting_duration_text(std::uint64_t ms) {
    constexpr std::pair<std::uint64_t, std::string_view> kUnits[] = {
        {86'400'000, "d"}, {3'600'000, "h"}, {60'000, "m"}, {1'000, "s"}, {1, "ms"}};
    std::string text;
    for (const auto& [length, unit] : kUnits) {
        if (ms >= length) text += fmt::format("{}{}", ms / length, unit);
        ms %= length;
    }
    return text;
}

// The name of such a setting contains the plural of what the setting counts.
std::string setting_count_text(std::string_view name, std::uint64_t count) {
    constexpr std::pair<std::string_view, std::string_view> kNouns[] = {{"revision", "revisions"},
                                                                        {"item", "items"},
                                                                        {"part", "parts"},
                                                                        {"request", "requests"},
                                                                        {"watch", "watches"}};
    for (const auto& [one, many] : kNouns)
        if (name.contains(many))
            return fmt::format("{} {}", grouped(count), count == 1 ? one : many);
    return grouped(count);
}

}  // namespace

std::string setting_text(std::string_view name, std::uint64_t value) {
    const Tunable* tunable = find_tunable(name);
    if (tunable == nullptr) return std::to_string(value);
    if (value == 0) return "off";
    switch (tunable->unit) {
        case SettingUnit::on_off:
            return "on";
        case SettingUnit::bytes:
            return (value == 1 ? "1 byte" : bytes_text(value)) +
                   (name.ends_with("-rate") ? "/s" : "");
        case SettingUnit::milliseconds:
            return setting_duration_text(value);
        case SettingUnit::count:
            return setting_count_text(name, value);
    }
    return std::to_string(value);
}

}  // namespace raftbus::cli
