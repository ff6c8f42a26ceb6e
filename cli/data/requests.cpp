// SPDX-License-Identifier: MPL-2.0
#include "cli/data/requests.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>
#include <iostream>

#include "base/program/display.hpp"
#include "base/program/files.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus::cli {
namespace {

bool may_mean_a_file(const std::string& word) {
    if (!word.starts_with('@')) return word == "-";
    std::error_code ignored;  // A word that is no valid path is text.
    const auto status = std::filesystem::status(word.substr(1), ignored);
    return std::filesystem::exists(status) && !std::filesystem::is_directory(status);
}

}  // namespace

const OptionSpec kConsistency{
    .name = "consistency",
    .value = "LEVEL",
    .help = "read consistency: linearizable (default), lease, or local (may be stale)",
    .choices = "linearizable|lease|local"};
const OptionSpec kAt{.name = "at",
                     .value = "REVISION",
                     .help = "read at this past revision; requires history to be enabled"};
const OptionSpec kStart{
    .name = "start", .value = "KEY", .help = "start of the key range (inclusive)"};
const OptionSpec kEnd{.name = "end", .value = "KEY", .help = "end of the key range (exclusive)"};
const OptionSpec kNoRetry{.name = "no-retry",
                          .help = "send the request once, without a session, and do not retry"};
const OptionSpec kLiteral{.name = "literal", .help = "take the value - or @FILE as text"};
const OptionSpec kFile{.name = "file",
                       .value = "FILE",
                       .help = "read the value from this file instead, or from stdin with -"};

client::Consistency consistency_from(const Options& options) {
    return choice_named<client::Consistency>(options.text("consistency"), client::kConsistencyNames)
        .value_or(client::Consistency::linearizable);
}

client::Get get_from(const Options& options, std::string_view key) {
    return {.key = key,
            .consistency = consistency_from(options),
            .as_of = LogIndex(positive_option(options, "at"))};
}

std::uint64_t positive_option(const Options& options, std::string_view name) {
    const std::optional<std::uint64_t> number = options.number(name);
    if (number == 0U)
        refuse(*options.find(name), "must be at least 1",
               "use a higher number, or omit the option");
    return number.value_or(0);
}

Value write(Session& session, NativeRequest request) {
    const blocking::Effect effect =
        session.options.on("no-retry") ? blocking::Effect::writes : blocking::Effect::writes_once;
    return session.client->ask(std::move(request), effect);
}

std::string value_from(const Options& options, const std::string& word,
                       std::string_view file_option) {
    if (options.on("literal") || !may_mean_a_file(word)) return word;
    constexpr std::size_t kQuotedBytesMax = 60;
    throw Failure(
        Exit::refused,
        fmt::format("the value {} may mean a file or text, so nothing was sent",
                    in_quotes(word.substr(0, kQuotedBytesMax))),
        fmt::format("to read {}, write {} {}; for the text itself, add --literal",
                    word == "-" ? "stdin" : "a file", file_option, word == "-" ? "-" : "FILE"));
}

std::string value_in_file(const std::string& path) {
    if (path != "-") return read_file(path, "the value", blocking::kMessageBytesMax);
    std::string value = read_all(std::cin, blocking::kMessageBytesMax);
    // Ctrl-D at an empty prompt cancels, as it does in the menu.
    if (value.empty() && isatty(STDIN_FILENO) != 0)
        throw Failure(Exit::refused, "nothing was typed, so nothing was sent",
                      "for an empty value, pass \"\" instead of --file -");
    return value;
}

std::string last_value_from(const Options& options) {
    return options.given("file") ? value_in_file(options.text("file"))
                                 : value_from(options, options.words.back());
}

std::uint64_t ttl_from(const Setting& setting) {
    const auto ttl = duration_of(setting, std::chrono::seconds(1));
    const auto ms = std::chrono::ceil<std::chrono::milliseconds>(ttl).count();
    if (ms <= 0) refuse(setting, "must be at least 1ms");
    return static_cast<std::uint64_t>(ms);
}

std::uint64_t positive_from(std::string_view what, const std::string& word) {
    const auto number = number_from(word);
    if (!number || *number == 0) refuse(what, word, "is not a positive integer");
    return *number;
}

KeyRange KeyRange::of_prefix(const std::string& prefix) {
    return {prefix, client::end_of_prefix(prefix), true};
}

KeyRange KeyRange::from(const std::optional<std::string>& prefix, const Options& options) {
    const bool ranged = options.given("start") || options.given("end");
    if (prefix && ranged)
        throw Failure(Exit::refused, "a prefix and --start or --end cannot be used together",
                      "give either a prefix or a range");
    if (!ranged) return of_prefix(prefix.value_or(""));
    return {options.text("start"),
            options.given("end") ? std::optional(options.text("end")) : std::nullopt};
}

client::KeySpan KeyRange::span() const {
    if (prefix) return client::Prefix{start};
    return client::Range{start, end};
}

const Value* ScanItems::item() {
    constexpr std::uint64_t kPageItems = 10'000;
    if (at_ < page_[Field::items].list().size()) return &page_[Field::items][at_];
    if (!more_ || left_ == 0) return nullptr;
    request_.keys = range_.span();
    request_.limit = std::min(left_, kPageItems);
    page_ = client_.ask(request_);
    at_ = 0;
    const Value::List& items = page_[Field::items].list();
    more_ = page_[Field::more].is_true() && !items.empty();
    if (items.empty()) return nullptr;
    left_ -= std::min<std::uint64_t>(left_, items.size());
    if (pinned_ && !request_.as_of) request_.as_of = LogIndex(page_[Field::at].number());
    range_.prefix = false;
    if (request_.reverse)
        range_.end = items.back()[0].text();
    else
        range_.start = std::string(items.back()[0].text()) + '\0';
    return &items.front();
}

}  // namespace raftbus::cli
