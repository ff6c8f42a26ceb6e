// SPDX-License-Identifier: MPL-2.0
// logger: the node's log lines on stderr, as text, logfmt or JSON.
#pragma once

#include <spdlog/logger.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/figures.hpp"
#include "node/host/log_rotation.hpp"

namespace raftbus::node {

// Thread-safe. A blocked stderr costs lines (log_writer.hpp), but does not block the caller.
class NodeLogger {
public:
    // Receives one line at a time, without its time and its newline.
    using Output = std::function<void(spdlog::level::level_enum, std::string_view line)>;

    // `level` is debug, info, warning or error; `format` auto, text, logfmt or json. Auto is text
    // on a terminal and logfmt elsewhere. If `output` is set, it takes the place of stderr.
    NodeLogger(const std::string& level, const std::string& format, Output output = {});

    const std::shared_ptr<spdlog::logger>& logger() const { return logger_; }
    // Of one actor; without one, of all lines. Throws Failure if there is no such level or actor.
    void set_level(const std::string& level, std::string_view actor = {});
    // Logs the warning with the keys appended, if there are any. end() has it without them.
    void warn_with_keys(std::string_view text, std::string_view keys);
    // "info, election debug"
    std::string levels() const;
    // The last thousand lines.
    std::string end() const;
    // Returns the last errors, the oldest first. Those that differ only in numbers count as one.
    std::vector<LoggedError> errors() const;
    std::uint64_t dropped_lines() const;

private:
    class Sink;
    const std::shared_ptr<Sink> sink_;
    const std::shared_ptr<spdlog::logger> logger_;
};

// Makes stderr append to the file, so that the last words of libraries are there, too. Throws
// Failure if it cannot be opened.
void log_to_file(const std::string& path, const std::optional<LogRotation>& rotation);
// Opens that file anew, if there is one; on failure the old one stays. Safe in signal handlers.
void reopen_log_file();

// A log line and its origin: "n1.election: became leader" has node 1, actor election and the text
// after the colon. A line without such a beginning is all text.
struct LogLine {
    std::string_view node;
    std::string_view actor;
    std::string_view text;
};
LogLine parse_log_line(std::string_view line);

// The value of a logfmt field, with quotes around it where it needs them.
std::string logfmt_value(std::string_view value);

}  // namespace raftbus::node
