// SPDX-License-Identifier: MPL-2.0
#include "node/config/history.hpp"

#include <fmt/format.h>

#include <set>

#include "toolkit/parsing/config_file.hpp"

namespace raftbus::cli {
namespace {

constexpr const char* kHistoryForms =
    "use a time (1h), a number of revisions (100000), a size (512MiB), a comma-separated "
    "combination, or off";

// Splits the list at commas, except at those that group the digits of a number: "1h,100,000".
std::vector<std::string> history_items(std::string_view text) {
    std::vector<std::string> items;
    for (const std::string& part : split(text, ',')) {
        if (!items.empty() && count_from(items.back() + ',' + part))
            items.back() += ',' + part;
        else if (!trim_blanks(part).empty())
            items.emplace_back(trim_blanks(part));
    }
    return items;
}

// "1,5h" and "1,500MiB" are valid lists, but nobody limits the history to one revision.
bool has_comma_inside_quantity(const std::vector<std::string>& items) {
    for (std::size_t i = 0; i + 1 < items.size(); ++i) {
        const std::uint64_t revisions = number_from(items[i]).value_or(0);
        if (revisions > 0 && (revisions < 10 || items[i + 1].starts_with('0'))) return true;
    }
    return false;
}

}  // namespace

HistoryLimits history_from(const Setting& setting, std::vector<Ambiguity>& ambiguities) {
    HistoryLimits limits;
    if (switch_from(setting.value) == false) return limits;
    const std::vector<std::string> items = history_items(setting.value);
    std::string doubt;
    std::set<const std::uint64_t*> given;
    const auto assign = [&](std::uint64_t& limit, std::uint64_t value, const Tunable* range) {
        if (value > range->most) refuse(setting, "is too large", kHistoryForms);
        if (!given.insert(&limit).second) doubt = "contains two limits of the same kind";
        limit = value;
    };
    for (const std::string& item : items) {
        if (const auto revisions = count_from(item)) {
            assign(limits.revisions, *revisions, find_tunable("history-revisions"));
        } else if (const auto time = duration_from(item, std::chrono::seconds(1))) {
            const auto ms = std::chrono::ceil<std::chrono::milliseconds>(*time).count();
            assign(limits.time_ms, static_cast<std::uint64_t>(ms), find_tunable("history-time"));
            if (item.find_first_not_of("0123456789.") == std::string::npos)
                doubt = "contains a decimal number without a unit";
        } else if (const auto bytes = bytes_from(item)) {
            assign(limits.bytes, *bytes, find_tunable("history-bytes"));
            if (to_lower_case(item).ends_with('k')) doubt = "may mean revisions or kibibytes";
        } else {
            refuse(setting, "is not a valid history limit", kHistoryForms);
        }
    }
    if (has_comma_inside_quantity(items)) doubt = "contains a comma that may be part of a number";
    if (items.empty()) doubt = "has no value";
    if (!doubt.empty())
        ambiguities.push_back(
            {fmt::format("{} {}: {}", setting.where, excerpt_of(setting.value), doubt),
             fmt::format("using the limits {} ms, {} revisions and {} bytes, where 0 is unset",
                         limits.time_ms, limits.revisions, limits.bytes),
             kHistoryForms});
    return limits;
}

}  // namespace raftbus::cli
