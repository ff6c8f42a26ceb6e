// SPDX-License-Identifier: MPL-2.0
#include "node/config/history.hpp"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <set>

namespace raftbus::node {
namespace {

constexpr const char* kHistoryForms =
    "use a time (1h), a number of revisions (100000revisions), a size (512MiB), a comma-separated "
    "combination, or off";

std::optional<std::uint64_t> revisions_from(std::string_view item) {
    const std::string text = absl::AsciiStrToLower(std::string(item));
    for (const std::string_view unit : {"revisions", "revision"})
        if (text.ends_with(unit))
            return count_from(trim_blanks(item.substr(0, item.size() - unit.size())));
    return std::nullopt;
}

// Splits the list at commas, except at those that group digits: "1h,100,000revisions".
std::vector<std::string> history_items(std::string_view text) {
    std::vector<std::string> items;
    for (const std::string& part : split(text, ',')) {
        const std::string joined = items.empty() ? "" : items.back() + ',' + part;
        if (count_from(joined) || revisions_from(joined))
            items.back() = joined;
        else if (!trim_blanks(part).empty())
            items.emplace_back(trim_blanks(part));
    }
    return items;
}

}  // namespace

HistoryLimits history_from(const Setting& setting) {
    HistoryLimits limits;
    if (switch_from(setting.value) == false) return limits;
    const std::vector<std::string> items = history_items(setting.value);
    if (items.empty()) refuse(setting, "has no value", kHistoryForms);
    std::set<const std::uint64_t*> given;
    const auto assign = [&](std::uint64_t& limit, std::uint64_t value, const Tunable* range) {
        if (value > range->most) refuse(setting, "is too large", kHistoryForms);
        if (!given.insert(&limit).second)
            refuse(setting, "contains two limits of the same kind", kHistoryForms);
        limit = value;
    };
    for (const std::string& item : items) {
        if (item.find_first_not_of("0123456789.,_") == std::string::npos)
            refuse(setting, "contains a number without a unit",
                   fmt::format("write {0}h for hours, or {0}revisions", item));
        if (const auto revisions = revisions_from(item)) {
            assign(limits.revisions, *revisions, find_tunable("history-revisions"));
        } else if (const auto time = duration_from(item, std::chrono::seconds(1))) {
            const auto ms = std::chrono::ceil<std::chrono::milliseconds>(*time).count();
            assign(limits.time_ms, static_cast<std::uint64_t>(ms), find_tunable("history-time"));
        } else if (const auto bytes = bytes_from(item)) {
            if (absl::AsciiStrToLower(item).ends_with('k'))
                refuse(setting, "may mean revisions or kibibytes", kHistoryForms);
            assign(limits.bytes, *bytes, find_tunable("history-bytes"));
        } else {
            refuse(setting, "is not a valid history limit", kHistoryForms);
        }
    }
    return limits;
}

}  // namespace raftbus::node
