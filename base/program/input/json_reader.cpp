// SPDX-License-Identifier: MPL-2.0
#include "base/program/input/json_reader.hpp"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <unordered_map>

#include "base/os/text_file.hpp"
#include "base/program/display.hpp"

namespace raftbus::inline program {
namespace {

constexpr std::size_t kJsonDepthMax = 64;
constexpr std::string_view kNulInJson =
    "the text has a NUL byte; save it as UTF-8, or as UTF-16 with a byte order mark";

bool is_json_space(char c) {
    return c == ' ' || c == '\n' || c == '\r' || c == '\t';
}

// The parser writes "… while parsing value - EXPLANATION; last read: 'TEXT'; expected …".
std::string_view explanation_in(std::string_view message) {
    const std::size_t dash = message.find(" - ");
    if (dash != std::string_view::npos) message.remove_prefix(dash + 3);
    return message.substr(0, message.find("; last read"));
}

}  // namespace

// The input iterator through which the parser reads. A null reader marks the end.
class JsonReader::Cursor {
public:
    using iterator_category = std::input_iterator_tag;
    using value_type = char;
    using difference_type = std::ptrdiff_t;
    using pointer = const char*;
    using reference = char;

    explicit Cursor(JsonReader* reader = nullptr) : reader_(reader) {}

    char operator*() const { return reader_->text_.peek().front(); }
    Cursor& operator++() {
        if (++reader_->used_.bytes > reader_->limits_.bytes)
            reader_->fail(fmt::format("the JSON value is longer than the limit of {} MiB",
                                      reader_->limits_.bytes >> 20));
        reader_->advance();
        // The parser would mistake a zero byte for the end of the text.
        if (reader_->last_ == '\0') reader_->fail_syntax(kNulInJson);
        return *this;
    }
    bool operator==(const Cursor&) const { return reader_->ended_ = reader_->text_.peek().empty(); }

private:
    JsonReader* reader_;
};

// Receives the parser's events, and builds the value.
class JsonReader::Builder {
public:
    Builder(JsonReader& reader, const Streamed& streamed) : reader_(reader), streamed_(streamed) {}

    bool null() { return add({}); }
    bool boolean(bool truth) { return add(truth); }
    bool number_integer(std::int64_t number) { return add(number); }
    bool number_unsigned(std::uint64_t number) { return add(number); }
    bool number_float(double number, const std::string&) { return add(number); }
    bool string(std::string& text) { return add(std::move(text)); }
    bool binary(nlohmann::json::binary_t&) { return false; }  // JSON has no such value
    bool start_object(std::size_t) { return open(Value::Map{}); }
    bool key(std::string& name) {
        std::get<Value::Map>(open_.back().data).emplace_back(std::move(name), Value());
        return true;
    }
    bool end_object() {
        auto& fields = std::get<Value::Map>(open_.back().data);
        drop_repeated(fields);
        if (fields.size() == 1 && fields[0].first == "base64")
            if (const auto* text = std::get_if<std::string>(&fields[0].second.data))
                if (Blob blob; absl::Base64Unescape(*text, &blob.bytes))
                    open_.back() = std::move(blob);
        return close();
    }
    bool start_array(std::size_t) {
        open(Value::List{});
        if (streams()) outside_ = reader_.used_;
        return true;
    }
    bool end_array() { return close(); }
    bool parse_error(std::size_t, const std::string&, const nlohmann::json::exception& error) {
        if (dynamic_cast<const nlohmann::json::out_of_range*>(&error))
            reader_.fail("a JSON number is too large");
        reader_.fail_syntax(error.what());
    }

    Value result;

private:
    // Whether the innermost open value is the streamed array.
    bool streams() const {
        if (!streamed_.take || open_.size() != (streamed_.field.empty() ? 1U : 2U) ||
            !std::holds_alternative<Value::List>(open_.back().data))
            return false;
        const auto* fields = std::get_if<Value::Map>(&open_.front().data);
        return streamed_.field.empty() || (fields && fields->back().first == streamed_.field);
    }

    bool open(Value container) {
        if (open_.size() == kJsonDepthMax)
            reader_.fail(fmt::format("the JSON is nested deeper than the limit of {} levels",
                                     kJsonDepthMax));
        if (streams()) reader_.value_line_ = reader_.line_;
        open_.push_back(std::move(container));
        return true;
    }

    bool close() {
        Value container = std::move(open_.back());
        open_.pop_back();
        return add(std::move(container));
    }

    bool add(Value value) {
        if (++reader_.used_.values > reader_.limits_.values)
            reader_.fail(
                fmt::format("the JSON value has more than the limit of {} fields and items",
                            reader_.limits_.values));
        if (open_.empty()) {
            result = std::move(value);
        } else if (streams()) {
            streamed_.take(value);
            reader_.used_ = outside_;
        } else if (auto* items = std::get_if<Value::List>(&open_.back().data)) {
            items->push_back(std::move(value));
        } else {
            std::get<Value::Map>(open_.back().data).back().second = std::move(value);
        }
        return true;
    }

    // A name may be repeated only with the same value, because JSON does not define which one wins.
    void drop_repeated(Value::Map& fields) const {
        std::vector<std::string_view> names;
        names.reserve(fields.size());
        for (const auto& field : fields) names.push_back(field.first);
        std::ranges::sort(names);
        if (std::ranges::adjacent_find(names) == names.end()) return;
        std::unordered_map<std::string, std::size_t> places;
        Value::Map kept;
        for (auto& field : fields) {
            const auto [place, first] = places.try_emplace(field.first, kept.size());
            if (first)
                kept.push_back(std::move(field));
            else if (kept[place->second].second != field.second)
                reader_.fail(fmt::format("the field {} occurs twice, with different values",
                                         in_quotes(field.first.substr(0, 64))));
        }
        fields = std::move(kept);
    }

    JsonReader& reader_;
    const Streamed& streamed_;
    std::vector<Value> open_;  // unfinished objects and arrays, the outermost first
    JsonLimits outside_;       // what the value had used when the streamed array began
};

bool JsonReader::more() {
    for (;;) {
        const std::string_view next = text_.peek(kByteOrderMark.size());
        value_line_ = line_;
        if (next.starts_with('\0')) fail(kNulInJson);
        if (next.starts_with(kByteOrderMark))  // joined files have several
            text_.skip(kByteOrderMark.size());
        else if (!next.empty() && is_json_space(next.front()))
            advance();
        else
            return !next.empty();
    }
}

Value JsonReader::read(const Streamed& streamed) {
    const bool container = more() && (text_.peek().front() == '{' || text_.peek().front() == '[');
    used_ = {0, 0};
    Builder builder(*this, streamed);
    nlohmann::json::sax_parse(Cursor(this), Cursor(), &builder,
                              nlohmann::json::input_format_t::json, /*strict=*/!container);
    return std::move(builder.result);
}

void JsonReader::skip(std::size_t count) {
    text_.skip(count);
    column_ += count;
}

void JsonReader::advance() {
    if (!is_json_space(last_)) before_last_ = last_;
    last_ = text_.peek().front();
    text_.skip(1);
    line_ += last_ == '\n';
    column_ = last_ == '\n' ? 0 : column_ + 1;
}

void JsonReader::fail(std::string_view what) const {
    throw JsonError(fmt::format("line {}: {}", value_line_, what));
}

void JsonReader::fail_syntax(std::string_view parser_message) {
    std::string_view why = explanation_in(parser_message);
    const bool in_string = why.starts_with("invalid string");
    if (ended_) fail("not JSON: the text is cut short");
    if (in_string && (last_ == '\n' || last_ == '\r'))
        fail(fmt::format("not JSON: a string is not closed on line {}; write a line break as \\n",
                         line_ - (last_ == '\n')));
    if (why.ends_with("ill-formed UTF-8 byte"))
        why = "the text is not UTF-8; convert it, for example with iconv -f latin1 -t utf-8";
    else if (why.ends_with("after backslash"))
        why = R"(a backslash must be written as \\)";
    else if (!in_string && before_last_ == ',' && (last_ == '}' || last_ == ']'))
        why = "a comma must not precede a closing bracket";
    else if (!in_string && (last_ == '/' || last_ == '#'))
        why = "JSON has no comments";
    else if (why == "invalid literal" && static_cast<unsigned char>(last_) > 0x7f)
        why =
            "a typographic quote, a special space or another non-ASCII character is outside of a "
            "string";
    else if (why == "invalid literal")
        why = "JSON has only strings in double quotes, finite numbers, true, false and null";
    const std::string line = line_ == value_line_ ? "" : fmt::format("line {}, ", line_);
    fail(fmt::format("not JSON at {}column {}: {}", line, column_, why));
}

}  // namespace raftbus::inline program
