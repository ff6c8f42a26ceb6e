// SPDX-License-Identifier: MPL-2.0
#include "node/logger.hpp"

#include <fcntl.h>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <spdlog/sinks/dist_sink.h>
#include <spdlog/sinks/ringbuffer_sink.h>
#include <spdlog/sinks/stdout_color_sinks.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <ctime>

#include "messages/text.hpp"
#include "toolkit/display.hpp"
#include "toolkit/failure.hpp"
#include "toolkit/files.hpp"
#include "toolkit/json.hpp"

namespace raftbus::cli {
namespace {

std::string timestamp(spdlog::log_clock::time_point when) {
    const auto us =
        std::chrono::duration_cast<std::chrono::microseconds>(when.time_since_epoch()).count();
    const std::time_t seconds = us / 1'000'000;
    return fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:06}Z", fmt::gmtime(seconds), us % 1'000'000);
}

std::string_view level_name(spdlog::level::level_enum level) {
    const auto name = spdlog::level::to_string_view(level);
    return {name.data(), name.size()};
}

std::string as_logfmt(const spdlog::details::log_msg& message, const LogLine& line) {
    std::string text =
        fmt::format("ts={} level={}", timestamp(message.time), level_name(message.level));
    if (!line.node.empty()) text += fmt::format(" node={} actor={}", line.node, line.actor);
    return text + " msg=" + logfmt_value(line.text);
}

std::string as_json(const spdlog::details::log_msg& message, const LogLine& line) {
    Value::Map fields{{"ts", timestamp(message.time)}, {"level", level_name(message.level)}};
    if (!line.node.empty())
        fields.insert(fields.end(), {{"node", line.node}, {"actor", line.actor}});
    fields.emplace_back("msg", line.text);
    return to_json(fields);
}

template <auto render>
class LineFormatter : public spdlog::formatter {
public:
    void format(const spdlog::details::log_msg& message, spdlog::memory_buf_t& out) override {
        const LogLine line = parse_log_line({message.payload.data(), message.payload.size()});
        const std::string text = render(message, line) + '\n';
        out.append(text.data(), text.data() + text.size());
    }
    std::unique_ptr<formatter> clone() const override { return std::make_unique<LineFormatter>(); }
};

std::string g_log_file;  // signal handlers can reach only globals

bool open_log_file() {
    const int fd = ::open(g_log_file.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0640);
    if (fd < 0 || fd == STDERR_FILENO) return fd >= 0;
    ::dup2(fd, STDERR_FILENO);
    ::close(fd);
    return true;
}

}  // namespace

void log_to_file(const std::string& path) {
    g_log_file = path;
    if (isatty(STDERR_FILENO)) fmt::print(stderr, "logging to {}, including all errors\n", path);
    if (!open_log_file())
        throw Failure(Exit::refused, with_reason("cannot write the log to " + path),
                      "set --log-file to a path in a directory that this user can write to");
}

void reopen_log_file() {
    const int error = errno;
    if (!g_log_file.empty()) open_log_file();
    errno = error;
}

// Needs no lock: the two sinks behind it have theirs.
class NodeLogger::Sink : public spdlog::sinks::dist_sink_st {
public:
    Sink() { set_sinks({end, output}); }

    bool wants(const spdlog::details::log_msg& message) const {
        const LogLine line = parse_log_line({message.payload.data(), message.payload.size()});
        return message.level >= levels[place_of(line.actor)];
    }

    // In `levels`; kActorCount: no actor has that name.
    static std::size_t place_of(std::string_view actor) {
        std::size_t place = 0;
        while (place < kActorCount && to_string(ActorName(place)) != actor) ++place;
        return place;
    }

    using Ring = spdlog::sinks::ringbuffer_sink_mt;
    const std::shared_ptr<Ring> end = std::make_shared<Ring>(1'000);
    const spdlog::sink_ptr output = std::make_shared<spdlog::sinks::stderr_color_sink_mt>();
    std::array<std::atomic<spdlog::level::level_enum>, kActorCount + 1> levels;

private:
    void sink_it_(const spdlog::details::log_msg& message) override {
        if (wants(message)) dist_sink::sink_it_(message);
    }
};

NodeLogger::NodeLogger(const std::string& level, const std::string& format)
    : sink_(std::make_shared<Sink>()), logger_(std::make_shared<spdlog::logger>("raftbus", sink_)) {
    set_level(level);
    logger_->flush_on(spdlog::level::debug);
    if (format == "text" || (format == "auto" && isatty(STDERR_FILENO) != 0))
        logger_->set_pattern("%H:%M:%S.%e %^%-7l%$ %v");
    else if (format == "json")
        logger_->set_formatter(std::make_unique<LineFormatter<as_json>>());
    else
        logger_->set_formatter(std::make_unique<LineFormatter<as_logfmt>>());
    sink_->end->set_formatter(std::make_unique<LineFormatter<as_logfmt>>());
}

void NodeLogger::set_level(const std::string& level, std::string_view actor) {
    const spdlog::level::level_enum wanted = spdlog::level::from_str(level);
    if (wanted < spdlog::level::debug || wanted > spdlog::level::err)
        throw Failure(Exit::refused, in_quotes(level) + " is not a log level",
                      "use debug, info, warning or error");
    if (actor.empty())
        for (auto& each : sink_->levels) each = wanted;
    else if (Sink::place_of(actor) < kActorCount)
        sink_->levels[Sink::place_of(actor)] = wanted;
    else
        throw Failure(Exit::refused, in_quotes(actor) + " is not an actor");
    logger_->set_level(*std::min_element(sink_->levels.begin(), sink_->levels.end()));
}

void NodeLogger::warn_with_keys(std::string_view text, std::string_view keys) {
    const spdlog::details::log_msg without_keys(logger_->name(), spdlog::level::warn, text);
    if (!sink_->wants(without_keys)) return;
    sink_->end->log(without_keys);
    const std::string whole =
        keys.empty() ? std::string(text) : fmt::format("{}; keys: {}", text, keys);
    sink_->output->log({logger_->name(), spdlog::level::warn, whole});
}

std::string NodeLogger::levels() const {
    std::string text(level_name(sink_->levels.back()));
    for (std::size_t i = 0; i < kActorCount; ++i)
        if (sink_->levels[i] != sink_->levels.back())
            text += fmt::format(", {} {}", to_string(ActorName(i)), level_name(sink_->levels[i]));
    return text;
}

std::string NodeLogger::end() const {
    return fmt::format("{}", fmt::join(sink_->end->last_formatted(), ""));
}

LogLine parse_log_line(std::string_view line) {
    const std::size_t dot = line.find('.');
    const std::size_t colon = line.find(": ");
    const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
    const bool has_origin =
        line.starts_with('n') && dot != std::string_view::npos && dot > 1 &&
        colon != std::string_view::npos && dot < colon &&
        std::all_of(line.begin() + 1, line.begin() + static_cast<std::ptrdiff_t>(dot), is_digit) &&
        line.substr(dot, colon - dot).find(' ') == std::string_view::npos;
    if (!has_origin) return {{}, {}, line};
    return {line.substr(1, dot - 1), line.substr(dot + 1, colon - dot - 1), line.substr(colon + 2)};
}

std::string logfmt_value(std::string_view value) {
    const bool plain =
        !value.empty() && value.find_first_of(" \"=\\\t\r\n") == std::string_view::npos;
    if (plain) return std::string(value);
    std::string text = "\"";
    for (const char c : value) {
        if (c == '"' || c == '\\') text += '\\';
        if (c == '\n')
            text += "\\n";
        else
            text += c;
    }
    return text + '"';
}

}  // namespace raftbus::cli
