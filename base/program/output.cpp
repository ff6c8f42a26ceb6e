// SPDX-License-Identifier: MPL-2.0
#include "base/program/output.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/program/display.hpp"
#include "base/program/json.hpp"

namespace raftbus::inline program {
namespace {

// Addresses differ at their ends, so shortened addresses would all look alike. Keys and values are
// blobs, and never count as addresses.
bool is_address(const Value& cell) {
    const auto* text = std::get_if<std::string>(&cell.data);
    return text != nullptr && (text->starts_with("tcp://") || text->starts_with("ipc://"));
}

// A table's cells as text, and the width of each column.
class Cells {
public:
    // `columns`: the width of the terminal, or 0.
    Cells(const Records& records, std::size_t columns) : on_terminal_(columns > 0) {
        for (const std::string& name : records.columns) {
            widths.push_back(width(name));
            least_.push_back(std::max(width(name), kCellColumnsMin));
        }
        for (const auto& row : records.rows) {
            rows.emplace_back();
            for (std::size_t i = 0; i < widths.size() && i < row.size(); ++i) add(i, row[i]);
        }
        if (on_terminal_)
            for (std::size_t& one : widths) one = std::min(one, columns);
    }

    // Shrinks the widest columns until all of them fit into `available`. False if they cannot.
    bool fit(std::size_t available) {
        std::size_t sum = 0;
        for (const std::size_t one : widths) sum += one;
        for (; sum > available; --sum) {
            std::size_t* widest = nullptr;
            for (std::size_t i = 0; i < widths.size(); ++i)
                if (widths[i] > least_[i] && (!widest || widths[i] > *widest)) widest = &widths[i];
            if (widest == nullptr) return false;
            --*widest;
        }
        return true;
    }

    // Only a terminal gets shortened cells. Elsewhere a long cell extends its own row.
    std::string fitted(std::size_t column, const std::string& text) const {
        return on_terminal_ ? shortened(text, widths[column]) : text;
    }

    std::vector<std::vector<std::string>> rows;
    std::vector<std::size_t> widths;

private:
    static constexpr std::size_t kCellColumnsMin = 8;

    void add(std::size_t column, const Value& cell) {
        const std::string& text = rows.back().emplace_back(
            on_terminal_ ? with_control_escapes(cell_text(cell)) : cell_text(cell));
        const std::size_t taken = width(text);
        if (on_terminal_ || taken <= kPaddedColumnsMax)
            widths[column] = std::max(widths[column], taken);
        if (std::holds_alternative<std::uint64_t>(cell.data) ||
            std::holds_alternative<std::int64_t>(cell.data) || is_address(cell))
            least_[column] = std::max(least_[column], taken);
    }

    const bool on_terminal_;
    std::vector<std::size_t> least_;  // by column: headings, numbers and addresses stay whole
};

// The columns left for the cells' text, if each cell takes `between` more and the row `around`.
std::size_t left_of(std::size_t columns, std::size_t cells, std::size_t between,
                    std::size_t around) {
    const std::size_t taken = cells * between + around;
    return columns > taken ? columns - taken : 0;
}

struct Box {
    std::string_view horizontal, vertical;
    std::string_view top[3], middle[3], bottom[3];  // left, crossing, right
};
constexpr Box kUnicode{"─", "│", {"┌", "┬", "┐"}, {"├", "┼", "┤"}, {"└", "┴", "┘"}};
constexpr Box kAscii{"-", "|", {"+", "+", "+"}, {"+", "+", "+"}, {"+", "+", "+"}};

std::string rule(const Box& box, const std::string_view (&corners)[3],
                 const std::vector<std::size_t>& widths) {
    std::string line(corners[0]);
    for (std::size_t i = 0; i < widths.size(); ++i) {
        if (i > 0) line += corners[1];
        for (std::size_t k = 0; k < widths[i] + 2; ++k) line += box.horizontal;
    }
    return line + std::string(corners[2]) + "\n";
}

std::string boxed_row(const Box& box, const Cells& cells, const std::vector<std::string>& row) {
    std::string line(box.vertical);
    for (std::size_t i = 0; i < cells.widths.size(); ++i) {
        const std::string text = i < row.size() ? cells.fitted(i, row[i]) : "";
        line += fmt::format(" {} {}", padded(text, cells.widths[i]), box.vertical);
    }
    return line + "\n";
}

std::string aligned_row(const Cells& cells, const std::vector<std::string>& row) {
    std::string line;
    for (std::size_t i = 0; i < row.size(); ++i) {
        const std::string text = cells.fitted(i, row[i]);
        line += i + 1 == cells.widths.size() ? text : padded(text, cells.widths[i]) + "  ";
    }
    return line + "\n";
}

// For a terminal that is too narrow for a table: one line per cell, after its column's name.
std::string stacked(const Records& records, const Cells& cells, std::size_t columns) {
    std::size_t names = 0;
    for (const std::string& column : records.columns) names = std::max(names, width(column));
    std::string text;
    for (const auto& row : cells.rows)
        for (std::size_t i = 0; i < row.size(); ++i) {
            const std::string name = (i == 0 ? "" : "  ") + records.columns[i];
            text += shortened(padded(name, names + 4) + row[i], columns) + "\n";
        }
    return text;
}

}  // namespace

void Records::add_rows(const Value& items) {
    for (const Value& item : items.list()) {
        std::vector<Value>& row = rows.emplace_back();
        for (const std::string& column : columns) row.push_back(item[column]);
    }
}

Value::List Records::as_maps() const {
    Value::List items;
    for (const std::vector<Value>& row : rows) {
        Value::Map fields;
        for (std::size_t i = 0; i < row.size(); ++i) fields.emplace_back(columns[i], row[i]);
        items.emplace_back(std::move(fields));
    }
    return items;
}

std::string Output::painted(std::string_view text, Colour wanted) const {
    if (!colour || wanted == Colour::none) return std::string(text);
    return fmt::format("\x1b[{}m{}\x1b[0m", static_cast<int>(wanted), text);
}

void Output::note(std::string_view text) const {
    out.flush();
    err << text << std::endl;
}

std::string cell_text(const Value& cell) {
    return std::visit(
        []<class T>(const T& data) -> std::string {
            if constexpr (std::is_same_v<T, std::monostate>)
                return "-";
            else if constexpr (std::is_same_v<T, bool>)
                return data ? "yes" : "no";
            else if constexpr (std::is_same_v<T, Blob>)
                return escaped(data.bytes);
            else if constexpr (std::is_same_v<T, std::string>)
                return data;
            else if constexpr (std::is_arithmetic_v<T>)
                return fmt::format("{}", data);
            else
                return to_json(data);
        },
        cell.data);
}

std::string boxed(const Records& records, bool unicode, std::size_t columns) {
    const Box& box = unicode ? kUnicode : kAscii;
    Cells cells(records, columns);
    if (columns > 0 && !cells.fit(left_of(columns, cells.widths.size(), 3, 1)))
        return stacked(records, cells, columns);
    std::string text = rule(box, box.top, cells.widths) + boxed_row(box, cells, records.columns) +
                       rule(box, box.middle, cells.widths);
    for (const auto& row : cells.rows) text += boxed_row(box, cells, row);
    return text + rule(box, box.bottom, cells.widths);
}

std::string aligned(const Records& records, std::size_t columns) {
    Cells cells(records, columns);
    if (columns > 0 && !cells.widths.empty() &&
        !cells.fit(left_of(columns, cells.widths.size() - 1, 2, 0)))
        return stacked(records, cells, columns);
    std::string text = aligned_row(cells, records.columns);
    for (const auto& row : cells.rows) text += aligned_row(cells, row);
    return text;
}

std::size_t width_as_text(const Records& records) {
    std::size_t sum = 0;
    for (const std::size_t one : Cells(records, SIZE_MAX).widths) sum += one + (sum == 0 ? 0 : 2);
    return sum;
}

std::size_t width_as_list(const Output& output, const Records& records) {
    const bool has_borders = output.list_format() == Format::table;
    return width_as_text(records) + (has_borders ? records.columns.size() + 3 : 0);
}

void print_list(const Output& output, const Records& records) {
    if (output.format == Format::json) return print_json(output, records.as_maps());
    output.out << (output.list_format() == Format::table
                       ? boxed(records, output.unicode, output.columns)
                       : aligned(records, output.columns));
}

void print_json(const Output& output, const Value& document) {
    output.out << to_json(document) << '\n';
}

void print_record(const Output& output, const Value::Map& record, std::string_view line) {
    if (output.format == Format::json) {
        output.out << to_json(record) << '\n';
    } else if (output.format == Format::table) {
        Records fields{{"field", "value"}, {}};
        for (const auto& [name, value] : record) fields.rows.push_back({name, value});
        output.out << boxed(fields, output.unicode, output.columns);
    } else {
        output.out << line << '\n';
    }
}

std::string grouped(std::uint64_t number) {
    std::string digits = fmt::format("{}", number);
    for (std::size_t at = digits.size(); at > 3;) digits.insert(at -= 3, ",");
    return digits;
}

}  // namespace raftbus::inline program
