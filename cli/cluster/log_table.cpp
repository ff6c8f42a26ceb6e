// SPDX-License-Identifier: MPL-2.0
#include "cli/cluster/log_table.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <set>
#include <span>

#include "base/program/display.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli {
namespace {

constexpr std::size_t kValueColumns = 60;  // if the width of the terminal is unknown
constexpr std::size_t kLeastColumns = 8;   // of a value
constexpr std::size_t kCellColumns = 32;
constexpr std::size_t kValue = 3;  // the position of the column "Value"
constexpr std::string_view kSeparator = " | ";

// The width of each column: that of its heading or of its widest cell.
std::vector<std::size_t> widths_of(const Output& output, const Records& records) {
    std::vector<std::size_t> widths;
    for (const std::string& heading : records.columns) widths.push_back(width(heading));
    for (const auto& row : records.rows)
        for (std::size_t i = 0; i < row.size(); ++i)
            if (const std::size_t taken = width(cell_text(row[i]));
                output.out_terminal || taken <= kPaddedColumnsMax)
                widths[i] = std::max(widths[i], taken);
    return widths;
}

// The width that the other columns leave for the values on a terminal.
std::size_t value_columns(const Output& output, const Records& records) {
    if (output.columns == 0) return kValueColumns;
    const std::vector<std::size_t> widths = widths_of(output, records);
    std::size_t taken = 0;
    for (std::size_t i = 0; i < widths.size(); ++i)
        if (i != kValue) taken += widths[i] + kSeparator.size();
    return output.columns - std::min(taken, output.columns);
}

// Scripts look for the header line, so it is padded only on a terminal.
void print_plain(const Output& output, const Records& records) {
    const std::vector<std::size_t> widths = widths_of(output, records);
    const auto line = [&](std::vector<std::string> cells) {
        for (std::size_t i = 0; i + 1 < cells.size(); ++i) cells[i] = padded(cells[i], widths[i]);
        return fmt::format("{}", fmt::join(cells, kSeparator));
    };
    const std::string header = output.out_terminal
                                   ? line(records.columns)
                                   : fmt::to_string(fmt::join(records.columns, kSeparator));
    output.out << output.painted(header, Colour::bold) << '\n';
    for (const auto& row : records.rows) {
        std::vector<std::string> cells;
        for (const Value& cell : row) cells.push_back(cell_text(cell));
        output.out << line(std::move(cells)) << '\n';
    }
}

// The different entries that the logs have at this index.
std::set<std::string> versions_at(const std::vector<NodeLog>& logs, std::uint64_t index) {
    std::set<std::string> versions;
    for (const NodeLog& log : logs) {
        const auto entry = log.entries.find(index);
        if (entry == log.entries.end()) continue;
        versions.insert(
            fmt::format("{} {}", entry->second[Field::term].number(), entry_text(entry->second)));
    }
    return versions;
}

// Returns "25 ticks" or "25 ticks, 1 renewal".
std::string run_text(std::uint64_t entries, std::uint64_t ticks) {
    std::vector<std::string> counts;
    for (const auto& [count, noun] : {std::pair(ticks, "tick"), {entries - ticks, "renewal"}})
        if (count > 0)
            counts.push_back(fmt::format("{} {}{}", grouped(count), noun, count == 1 ? "" : "s"));
    return fmt::to_string(fmt::join(counts, ", "));
}

bool is_tick(const Value& entry) {
    return entry[Field::kind].text() == "tick";
}

// Returns an empty text unless the entry was refused.
std::string refusal_mark(const Value& entry, const LogRefusals& refusals) {
    const auto refusal = refusals.find(entry[Field::index].number());
    if (refusal == refusals.end()) return {};
    if (refusal->second.kind == LogRefusal::Kind::retry)
        return fmt::format("(retry of {}) ", refusal->second.original);
    const bool ran_else = refusal->second.kind == LogRefusal::Kind::took_else &&
                          std::ranges::any_of(entry[Field::steps].list(), [](const Value& step) {
                              return step[Field::branch].text() == "else";
                          });
    return ran_else ? "(refused; else ran) " : "(refused) ";
}

// The mark comes first, so that it survives when the text is shortened.
std::string row_text(std::span<const Value> run, const LogRefusals& refusals) {
    if (run.size() == 1) return refusal_mark(run[0], refusals) + entry_text(run[0]);
    const auto ticks = static_cast<std::uint64_t>(std::ranges::count_if(run, is_tick));
    return fmt::format("{} from index {}", run_text(run.size(), ticks),
                       run[0][Field::index].number());
}

// The cell for the indexes from `first` to `last`, which are one entry or one run.
std::string cell_of(const NodeLog& log, std::uint64_t first, std::uint64_t last) {
    const auto begin = log.entries.lower_bound(first);
    const auto end = log.entries.upper_bound(last);
    if (begin == end) return "";
    const auto count = static_cast<std::uint64_t>(std::distance(begin, end));
    const auto ticks = static_cast<std::uint64_t>(
        std::count_if(begin, end, [](const auto& entry) { return is_tick(entry.second); }));
    const std::string text =
        count > 1 ? run_text(count, ticks) : row_text({&begin->second, 1}, log.refusals);
    return fmt::format("t{} {}{}", begin->second[Field::term].number(),
                       shortened(text, kCellColumns),
                       std::prev(end)->first > log.commit ? " (open)" : "");
}

// True if no log differs from the others at the two indexes, and both belong to one run.
bool share_a_row_in_all(const std::vector<NodeLog>& logs, std::uint64_t one, std::uint64_t other) {
    const Value* model = nullptr;
    for (const std::uint64_t index : {one, other}) {
        for (const NodeLog& log : logs) {
            const auto entry = log.entries.find(index);
            if (entry == log.entries.end()) continue;
            if (model == nullptr) model = &entry->second;
            if (!share_a_row(*model, entry->second)) return false;
        }
    }
    return true;
}

// Joins the columns of nodes whose cells are all equal, under a heading such as "n1,n3".
void join_equal_columns(Records& records) {
    for (std::size_t kept = 1; kept < records.columns.size(); ++kept) {
        for (std::size_t other = kept + 1; other < records.columns.size();) {
            if (!std::ranges::all_of(records.rows,
                                     [&](const auto& row) { return row[kept] == row[other]; })) {
                ++other;
                continue;
            }
            const auto offset = static_cast<std::ptrdiff_t>(other);
            records.columns[kept] += "," + records.columns[other];
            records.columns.erase(records.columns.begin() + offset);
            for (auto& row : records.rows) row.erase(row.begin() + offset);
        }
    }
}

void print_side_by_side_json(const Output& output, const std::vector<NodeLog>& logs) {
    Value::List nodes;
    for (const NodeLog& log : logs) {
        const auto entries = std::ranges::to<Value::List>(std::views::values(log.entries));
        nodes.push_back(
            Value::Map{{"node", log.node}, {"commit", log.commit}, {"entries", entries}});
    }
    print_json(output, nodes);
}

// Returns "colour", "user/*" or "a..b".
std::string step_keys_text(const Value& step) {
    if (!step[Field::key].empty()) return escaped(step[Field::key].text());
    if (!step[Field::prefix].empty()) return escaped(step[Field::prefix].text()) + "*";
    return escaped(step[Field::start].text()) + ".." + escaped(step[Field::end].text());
}

// Returns " if colour then set colour, delete user/* else get colour".
std::string steps_text(const Value::List& steps) {
    std::string text;
    std::string_view branch;
    for (const Value& step : steps) {
        if (step[Field::branch].text() == branch)
            text += ",";
        else if (!text.empty() || step[Field::branch].text() != "then")
            text += " " + escaped(step[Field::branch].text());
        branch = step[Field::branch].text();
        if (!step[Field::kind].empty()) text += " " + escaped(step[Field::kind].text());
        text += " " + step_keys_text(step);
    }
    return text;
}

}  // namespace

std::string entry_text(const Value& entry) {
    std::string text = escaped(entry[Field::kind].text());
    if (text == "apply") return text + " " + escaped(entry[Field::value].text());
    const Value::List& steps = entry[Field::steps].list();
    const bool is_quota = text == "quota", may_be_empty = text == "set" || text == "append";
    const bool has_key = !entry[Field::key].text().empty() || is_quota ||
                         (!entry[Field::key].empty() && !steps.empty());
    if (!has_key) return text + steps_text(steps);
    text +=
        " " + (steps.empty() ? escaped(entry[Field::key].text()) : step_keys_text(steps.front()));
    if (is_quota) text += "*";
    if (entry[Field::value].text().empty() && !may_be_empty) return text;
    return text + (entry[Field::kind].text() == "append" ? " += " : " = ") +
           escaped(entry[Field::value].text());
}

bool is_upkeep(const Value& entry) {
    return is_tick(entry) || entry[Field::kind].text() == "renew";
}

bool share_a_row(const Value& one, const Value& other) {
    return is_upkeep(one) && is_upkeep(other) &&
           one[Field::term].number() == other[Field::term].number();
}

bool folds_log(const Output& output) {
    return output.out_terminal && output.format != Format::json;
}

void print_log(const Output& output, std::uint64_t node, const Value::List& entries,
               const LogRefusals& refusals) {
    if (output.format == Format::json) {
        Value::List items;
        for (const Value& entry : entries) {
            Value::Map item{{"node", node}};
            if (const auto* fields = std::get_if<Value::Map>(&entry.data)) {
                item.append_range(*fields);
            }
            items.emplace_back(std::move(item));
        }
        return print_json(output, items);
    }
    Records records{{"Machine ID", "Index", "Term", "Value", "Leader Id"}, {}};
    const auto joined = [&](const Value& one, const Value& next) {
        return folds_log(output) && share_a_row(one, next);
    };
    const auto rows = entries | std::views::chunk_by(joined) |
                      std::ranges::to<std::vector<std::span<const Value>>>();
    for (const std::span<const Value> row : rows) {
        const Value& entry = row.back();
        records.rows.push_back(
            {node, entry[Field::index], entry[Field::term], "", entry[Field::leader]});
    }
    const std::size_t room = value_columns(output, records);
    const bool too_narrow = room < kLeastColumns;
    for (std::size_t i = 0; i < rows.size(); ++i) {
        std::string text = row_text(rows[i], refusals);
        if (output.out_terminal)
            text = shortened(with_unicode_escapes(text), too_narrow ? output.columns : room);
        records.rows[i][kValue] = std::move(text);
    }
    if (output.format == Format::table)
        output.out << boxed(records, output.unicode, output.columns);
    else if (too_narrow)
        output.out << aligned(records, output.columns);
    else
        print_plain(output, records);
}

std::uint64_t print_side_by_side(const Output& output, const std::vector<NodeLog>& logs) {
    std::set<std::uint64_t> indexes;
    for (const NodeLog& log : logs) indexes.insert_range(std::views::keys(log.entries));
    Records records{{"index"}, {}};
    for (const NodeLog& log : logs) records.columns.push_back(fmt::format("n{}", log.node));
    std::uint64_t differing = 0;
    const auto joined = [&](std::uint64_t one, std::uint64_t next) {
        return folds_log(output) && share_a_row_in_all(logs, one, next);
    };
    for (const auto run : indexes | std::views::chunk_by(joined)) {
        const std::uint64_t first = run.front(), last = run.back();
        const bool differs = versions_at(logs, first).size() > 1;
        differing += differs ? 1 : 0;
        std::vector<Value> row{fmt::format("{}{}", last, differs ? " !" : "")};
        for (const NodeLog& log : logs) row.emplace_back(cell_of(log, first, last));
        records.rows.push_back(std::move(row));
    }
    if (output.columns > 0 && width_as_list(output, records) > output.columns)
        join_equal_columns(records);
    if (output.format == Format::json)
        print_side_by_side_json(output, logs);
    else
        print_list(output, records);
    return differing;
}

}  // namespace raftbus::cli
