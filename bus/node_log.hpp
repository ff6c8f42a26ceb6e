// SPDX-License-Identifier: MPL-2.0
// node_log: what a node writes to its log, for the operator.
#pragma once

#include <spdlog/logger.h>

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "actors/context.hpp"

namespace raftbus {

// Thread-safe.
class NodeLog {
public:
    // Without a logger, lines go to stderr.
    NodeLog(NodeId node, std::shared_ptr<spdlog::logger> logger);

    // "n1.election: became leader of term 7"
    void write(LogLevel level, ActorName actor, std::string_view text) const;
    void flush() const { logger_->flush(); }

private:
    NodeId node_;
    std::shared_ptr<spdlog::logger> logger_;
};

// Lines about what others do wrong, at most one in each pause for each cause. The next one says how
// many were left out. Used by one thread.
class Complaints {
public:
    explicit Complaints(const NodeLog& log, Duration pause = std::chrono::seconds(1))
        : log_(log), pause_(pause) {}

    // `cause` names the kind of complaint, `text` is the line. True if it was written.
    bool say(LogLevel level, const std::string& cause, std::string_view text, Moment now);

private:
    struct Kind {
        Moment last;
        std::uint64_t left_out = 0;
    };
    const NodeLog& log_;
    const Duration pause_;
    std::map<std::string, Kind> kinds_;
};

}  // namespace raftbus
