// SPDX-License-Identifier: MPL-2.0
#include "observe/why/diagnosis_text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/check.hpp"
#include "base/program/display.hpp"

namespace raftbus::observe {
namespace {

std::vector<std::string> item_lines(const std::string& text, std::size_t columns) {
    return wrapped_lines(with_control_escapes(text), columns, 2);
}

// A recent problem and its advice form one paragraph, so a short screen keeps them together.
std::string item_of(const Value& finding) {
    if (finding["ago_ms"].empty()) return fmt::format("- {}", finding["text"].text());
    return fmt::format("- {} s ago: {} {}", finding["ago_ms"].number() / 1'000,
                       finding["text"].text(), finding["advice"].text());
}

}  // namespace

FindingLines finding_lines(const Value& findings, std::size_t columns, std::size_t rows) {
    const Value::List& all = findings.list();
    std::size_t left = rows;
    std::vector<std::vector<std::string>> items;
    for (const Value& finding : all) {
        std::vector<std::string> item = item_lines(item_of(finding), columns);
        const std::size_t for_count = &finding == &all.back() ? 0 : 1;
        if (item.size() + for_count > left) break;
        left -= item.size();
        items.push_back(std::move(item));
    }
    const std::size_t omitted = all.size() - items.size();
    const bool counts_omitted = omitted > 0 && !items.empty();
    if (counts_omitted) --left;
    FindingLines result{.complete = omitted == 0};
    for (std::size_t i = 0; i < items.size(); ++i) {
        result.lines.append_range(items[i]);
        const bool repeats = i > 0 && all[i]["advice"] == all[i - 1]["advice"];
        if (repeats || !all[i]["ago_ms"].empty()) continue;
        const std::vector<std::string> advice =
            item_lines(fmt::format("  {}", all[i]["advice"].text()), columns);
        if (advice.size() > left) {
            result.complete = false;
            continue;
        }
        left -= advice.size();
        result.lines.append_range(advice);
    }
    if (counts_omitted)
        result.lines.push_back(shortened(fmt::format("- and {} more", omitted), columns));
    CHECK(result.lines.size() <= rows);
    return result;
}

std::string recent_summary(const Value& record) {
    std::vector<std::string> kinds;
    for (const Value& finding : record["recent"].list())
        if (const std::string kind = escaped(finding["kind"].text());
            !std::ranges::contains(kinds, kind))
            kinds.push_back(kind);
    if (kinds.empty()) return {};
    return fmt::format("`raftbus trace why` explains recent problems: {}.", fmt::join(kinds, ", "));
}

std::string diagnosis_text(const Value& record) {
    std::string text = with_control_escapes(record["sentence"].text()) + "\n";
    if (const std::string_view service = record["service"]["text"].text(); !service.empty())
        text += escaped(service) + "\n";
    for (const std::string_view list : {"findings", "recent"})
        for (const std::string& line : finding_lines(record[list], SIZE_MAX, SIZE_MAX).lines)
            text += line + "\n";
    for (const Value& unknown : record["unknown"].list()) text += escaped(unknown.text()) + "\n";
    return text;
}

}  // namespace raftbus::observe
