// SPDX-License-Identifier: MPL-2.0
#include "bus/node_log.hpp"

#include <fmt/format.h>
#include <spdlog/sinks/stdout_color_sinks.h>

#include "messages/text.hpp"

namespace raftbus {
namespace {

constexpr std::size_t kComplaintKindsMax = 256;

spdlog::level::level_enum spdlog_level(LogLevel level) {
    switch (level) {
        case LogLevel::debug:
            return spdlog::level::debug;
        case LogLevel::info:
            return spdlog::level::info;
        case LogLevel::warning:
            return spdlog::level::warn;
        case LogLevel::error:
            return spdlog::level::err;
    }
    return spdlog::level::err;
}

}  // namespace

NodeLog::NodeLog(NodeId node, std::shared_ptr<spdlog::logger> logger)
    : node_(node), logger_(std::move(logger)) {
    if (!logger_)
        logger_ = std::make_shared<spdlog::logger>(
            "raftbus", std::make_shared<spdlog::sinks::stderr_color_sink_mt>());
}

void NodeLog::write(LogLevel level, ActorName actor, std::string_view text) const {
    logger_->log(spdlog_level(level), "{}: {}", to_text(Address{node_, actor}), text);
}

bool Complaints::say(LogLevel level, const std::string& cause, std::string_view text, Moment now) {
    const auto full = [&] {
        return kinds_.size() >= kComplaintKindsMax && !kinds_.contains(cause);
    };
    if (full())
        std::erase_if(kinds_, [&](const auto& one) { return now - one.second.last >= pause_; });
    // Causes beyond the limit count as one, so that many of them do not flood the log.
    const auto [it, fresh] = kinds_.try_emplace(full() ? "" : cause, Kind{now});
    Kind& kind = it->second;
    if (!fresh && now - kind.last < pause_) {
        ++kind.left_out;
        return false;
    }
    if (kind.left_out == 0)
        log_.write(level, ActorName::bus, text);
    else
        log_.write(level, ActorName::bus,
                   fmt::format("{} (and {} more times)", text, kind.left_out));
    kind = {now};
    return true;
}

}  // namespace raftbus
