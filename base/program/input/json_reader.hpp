// SPDX-License-Identifier: MPL-2.0
// json_reader: reads one JSON value after another from UTF-8 text, in linear time and bounded
// memory. White space and byte order marks may surround the values.
//
// Owns: line numbers, the limits, and the explanation of a syntax error. Must not know: which
// fields a value should have.
#pragma once

#include <cstdint>
#include <functional>
#include <stdexcept>

#include "base/program/input/input.hpp"
#include "base/value.hpp"

namespace raftbus::inline program {

// The message begins with the line of the value: "line 3: not JSON at column 7: …".
struct JsonError : std::runtime_error {
    using std::runtime_error::runtime_error;
};

// The limits for one value, or for one item of a streamed array.
struct JsonLimits {
    std::size_t bytes = SIZE_MAX;   // of text
    std::size_t values = SIZE_MAX;  // at all levels together
};

class JsonReader {
public:
    // An array whose items are passed to `take` one by one, and then dropped.
    struct Streamed {
        std::string_view field;  // of the outermost object; empty: the outermost value is the array
        std::function<void(const Value&)> take;
    };

    // `text` outlives the reader.
    JsonReader(Input& text, JsonLimits limits) : text_(text), limits_(limits) {}

    // Skips white space, and returns whether more text follows.
    bool more();
    // Reads the next value. An object of the form {"base64": "…"} becomes a Blob. A value that is
    // neither an object nor an array must be the last. Throws JsonError.
    Value read(const Streamed& streamed = {});
    // Skips bytes within a line, which the caller has parsed itself.
    void skip(std::size_t count);
    // Throws a JsonError about the value or item that was begun last.
    [[noreturn]] void fail(std::string_view what) const;

private:
    class Cursor;
    class Builder;

    void advance();
    [[noreturn]] void fail_syntax(std::string_view parser_message);

    Input& text_;
    const JsonLimits limits_;
    JsonLimits used_{0, 0};         // by the current value
    std::uint64_t line_ = 1;        // of the next byte
    std::uint64_t column_ = 0;      // bytes of that line that were consumed
    std::uint64_t value_line_ = 1;  // where the current value or item begins
    char last_ = 0;                 // the last byte that was consumed
    char before_last_ = 0;          // the byte before it, not counting white space
    bool ended_ = false;            // the parser has reached the end of the text
};

}  // namespace raftbus::inline program
