// SPDX-License-Identifier: MPL-2.0
// output: records on stdout, in the requested format, and notes on stderr.
//
// Owns: formats, tables, colour. Data goes to `out`, everything else to `err`. Must not know:
// verbs.
#pragma once

#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include "base/value.hpp"

namespace raftbus::inline program {

enum class Format { text, json, table, raw };

// Each value is the ANSI code that selects the colour.
enum class Colour { none = 0, bold = 1, dim = 2, red = 31, green, yellow, blue, magenta, cyan };

// Rows under named columns. Cells are numbers, booleans, texts or bytes; an empty one shows as "-".
struct Records {
    std::vector<std::string> columns;
    std::vector<std::vector<Value>> rows;

    // Adds a row for each map in `items`, from the fields that the columns name.
    void add_rows(const Value& items);
    // Returns one map for each row.
    Value::List as_maps() const;
};

struct Output {
    std::ostream& out;
    std::ostream& err;
    Format format = Format::text;
    bool format_given = false;  // `format` was requested
    bool out_terminal = false;
    bool colour = false;   // on `out`
    bool unicode = false;  // the locale can show box-drawing characters
    bool err_terminal = false;
    // The width of the terminal that `out` is; 0 if it is not one. Wider cells are shortened only
    // on a terminal.
    std::size_t columns = 0;
    std::size_t rows = 0;  // The height of that terminal, or 0.

    // The format for lists: a table on a terminal and text elsewhere, unless one was requested.
    Format list_format() const { return !format_given && out_terminal ? Format::table : format; }
    std::string painted(std::string_view text, Colour colour_wanted) const;
    // Prints one line for the user on stderr.
    void note(std::string_view text) const;
};

// A list of records: as text, aligned columns under their names; as JSON, an array of objects.
void print_list(const Output& output, const Records& records);
// One JSON document, whatever the format.
void print_json(const Output& output, const Value& document);
// One record: as JSON, an object; as a table, one field per row; as text, `line`.
void print_record(const Output& output, const Value::Map& record, std::string_view line);

// In a pipe or a file, a wider cell does not widen its column: one large value would pad every row.
inline constexpr std::size_t kPaddedColumnsMax = 120;

// A cell as one line of text.
std::string cell_text(const Value& cell);
// Boxed, and as wide as its content. If `columns` is not 0, long cells are shortened to fit into
// it, and end in "…".
std::string boxed(const Records& records, bool unicode, std::size_t columns = 0);
// Aligned columns under their names, with two blanks between; `columns` as above.
std::string aligned(const Records& records, std::size_t columns = 0);
// The width of a terminal on which aligned() shortens nothing.
std::size_t width_as_text(const Records& records);
// The width of a terminal on which print_list() shortens nothing.
std::size_t width_as_list(const Output& output, const Records& records);
// "1,234,567"
std::string grouped(std::uint64_t number);

}  // namespace raftbus::inline program
