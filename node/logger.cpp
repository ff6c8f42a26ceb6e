// SPDX-License-Identifier: MPL-2.0
#include "node/logger.hpp"

#include <fcntl.h>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <spdlog/details/os.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/sinks/dist_sink.h>
#include <spdlog/sinks/ringbuffer_sink.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <ctime>
#include <mutex>

#include "base/check.hpp"
#include "base/os/clock.hpp"
#include "base/program/display.hpp"
#include "base/program/failure.hpp"
#include "base/program/files.hpp"
#include "base/program/json.hpp"
#include "messages/text.hpp"
#include "node/host/log_writer.hpp"

namespace raftbus::node {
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

std::unique_ptr<spdlog::formatter> formatter_for(const std::string& format) {
    if (format == "text" || (format == "auto" && isatty(STDERR_FILENO) != 0))
        return std::make_unique<spdlog::pattern_formatter>("%H:%M:%S.%e %^%-7l%$ %v");
    if (format == "json") return std::make_unique<LineFormatter<as_json>>();
    return std::make_unique<LineFormatter<as_logfmt>>();
}

std::string_view colour_of_level(spdlog::level::level_enum level) {
    if (level >= spdlog::level::err) return "\033[31m\033[1m";
    if (level == spdlog::level::warn) return "\033[33m\033[1m";
    return level == spdlog::level::info ? "\033[32m" : "\033[36m";
}

std::string g_log_file;  // signal handlers can reach only globals
std::optional<LogRotation> g_log_rotation;

bool open_log_file(int flags) {
    const int fd = ::open(g_log_file.c_str(), O_WRONLY | O_CREAT | O_APPEND | flags, 0640);
    if (fd < 0 || fd == STDERR_FILENO) return fd >= 0;
    ::dup2(fd, STDERR_FILENO);
    ::close(fd);
    return true;
}

void rotate_log_file() try {
    if (g_log_rotation && rotate_if_full(g_log_file, *g_log_rotation)) reopen_log_file();
} catch (const std::filesystem::filesystem_error&) {
    reopen_log_file();  // The file may have been renamed.
}

}  // namespace

void log_to_file(const std::string& path, const std::optional<LogRotation>& rotation) {
    g_log_file = path;
    g_log_rotation = rotation;
    if (isatty(STDERR_FILENO)) fmt::print(stderr, "logging to {}, including all errors\n", path);
    if (!open_log_file(0))
        throw Failure(Exit::refused, with_reason("cannot write the log to " + path),
                      "choose a path in a directory that this user can write to");
}

void reopen_log_file() {
    const int error = errno;
    // Opening a named pipe must not wait for a reader.
    if (!g_log_file.empty()) open_log_file(O_NONBLOCK);
    errno = error;
}

// Formats lines in the caller's thread, and hands them to a LogWriter for stderr.
class StderrSink final : public spdlog::sinks::sink {
public:
    explicit StderrSink(const std::string& format)
        : formatter_(formatter_for(format)),
          writer_(
              STDERR_FILENO,
              [own = std::shared_ptr(formatter_for(format))](std::uint64_t lines) {
                  const std::string text = fmt::format(
                      "dropped {} lines of the server log, because its output was blocked or "
                      "failed",
                      lines);
                  spdlog::memory_buf_t line;
                  own->format({"raftbus", spdlog::level::warn, text}, line);
                  return std::string(line.data(), line.size());
              },
              LogWriter::kBytesMax, rotate_log_file) {}

    void log(const spdlog::details::log_msg& message) override { writer_.write(line_of(message)); }
    void flush() override { writer_.flush(); }
    // The format is fixed at construction.
    void set_pattern(const std::string&) override {}
    void set_formatter(std::unique_ptr<spdlog::formatter>) override {}
    std::uint64_t dropped() const { return writer_.dropped(); }

private:
    std::string line_of(const spdlog::details::log_msg& message) {
        const std::scoped_lock lock(mutex_);
        spdlog::memory_buf_t formatted;
        formatter_->format(message, formatted);
        std::string line(formatted.data(), formatted.size());
        if (coloured_ && message.color_range_end > message.color_range_start) {
            line.insert(message.color_range_end, "\033[m");
            line.insert(message.color_range_start, colour_of_level(message.level));
        }
        return line;
    }

    const bool coloured_ = isatty(STDERR_FILENO) != 0 && spdlog::details::os::is_color_terminal();
    std::mutex mutex_;  // It guards the formatter.
    const std::unique_ptr<spdlog::formatter> formatter_;
    LogWriter writer_;
};

class OutputSink final : public spdlog::sinks::base_sink<std::mutex> {
public:
    explicit OutputSink(NodeLogger::Output output) : output_(std::move(output)) {}

private:
    void sink_it_(const spdlog::details::log_msg& message) override {
        output_(message.level, {message.payload.data(), message.payload.size()});
    }
    void flush_() override {}

    const NodeLogger::Output output_;
};

// Keeps the last errors for the diagnosis. Invariant: it has at most kKindsMax entries, whose texts
// differ in more than their numbers.
class ErrorSink final : public spdlog::sinks::base_sink<std::mutex> {
public:
    ErrorSink() { set_level(spdlog::level::err); }

    std::vector<LoggedError> errors() {
        const std::scoped_lock lock(mutex_);
        std::vector<LoggedError> errors;
        for (const Kind& kind : kinds_) {
            errors.push_back(kind.last);
            errors.back().ago = steady_now() - kind.at;
        }
        return errors;
    }

private:
    static constexpr std::size_t kKindsMax = 8;
    struct Kind {
        std::string words;  // The text without its digits.
        Moment at;
        LoggedError last = {};
    };

    void sink_it_(const spdlog::details::log_msg& message) override {
        const std::string text(
            parse_log_line({message.payload.data(), message.payload.size()}).text);
        Kind kind{.words = text, .at = steady_now(), .last = {.text = text, .count = 1}};
        std::erase_if(kind.words, [](char c) { return c >= '0' && c <= '9'; });
        if (const auto earlier = std::ranges::find(kinds_, kind.words, &Kind::words);
            earlier != kinds_.end()) {
            kind.last.pause = kind.at - earlier->at;
            kind.last.count += earlier->last.count;
            kinds_.erase(earlier);
        }
        if (kinds_.size() == kKindsMax) kinds_.erase(kinds_.begin());
        kinds_.push_back(std::move(kind));
        CHECK(kinds_.size() <= kKindsMax);
    }
    void flush_() override {}

    std::vector<Kind> kinds_;  // The oldest comes first.
};

// Needs no lock: the sinks behind it have theirs.
class NodeLogger::Sink : public spdlog::sinks::dist_sink_st {
public:
    Sink(const std::string& format, Output other)
        : to_stderr(other ? nullptr : std::make_shared<StderrSink>(format)),
          output(other ? spdlog::sink_ptr(std::make_shared<OutputSink>(std::move(other)))
                       : to_stderr) {
        set_sinks({end, errors, output});
    }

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
    const std::shared_ptr<ErrorSink> errors = std::make_shared<ErrorSink>();
    const std::shared_ptr<StderrSink> to_stderr;  // It is null if the lines go elsewhere.
    const spdlog::sink_ptr output;
    std::array<std::atomic<spdlog::level::level_enum>, kActorCount + 1> levels;

private:
    void sink_it_(const spdlog::details::log_msg& message) override {
        if (wants(message)) dist_sink::sink_it_(message);
    }
};

NodeLogger::NodeLogger(const std::string& level, const std::string& format, Output output)
    : sink_(std::make_shared<Sink>(format, std::move(output))),
      logger_(std::make_shared<spdlog::logger>("raftbus", sink_)) {
    set_level(level);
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

std::vector<LoggedError> NodeLogger::errors() const {
    return sink_->errors->errors();
}

std::uint64_t NodeLogger::dropped_lines() const {
    return sink_->to_stderr ? sink_->to_stderr->dropped() : 0;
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
        !line.substr(dot, colon - dot).contains(' ');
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

}  // namespace raftbus::node
