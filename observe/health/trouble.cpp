// SPDX-License-Identifier: MPL-2.0
#include "observe/health/trouble.hpp"

#include <fmt/format.h>

#include "toolkit/display.hpp"

namespace raftbus::cli {
namespace {

bool is_false(const Value& value) {
    const bool* truth = std::get_if<bool>(&value.data);
    return truth != nullptr && !*truth;
}

std::string removed(const Value& status) {
    if (status["kept_out"].is_true())
        return "kept out: the cluster has a different data directory on record for this node";
    return is_false(status["member"]) ? "removed from the cluster" : "";
}

std::string diverged(const Value& status) {
    const Value& index = status["diverged"]["index"];
    return index.empty() ? "" : fmt::format("diverged at index {}", index.number());
}

std::string damaged(const Value& status) {
    return status["damaged"].empty() ? "" : escaped(status["damaged"].text());
}

std::string silent_disk(const Value& status) {
    return is_false(status["storage_answers"]) ? "disk not responding" : "";
}

std::string full_disk(const Value& status) {
    return status["storage_full"].is_true() ? "disk full" : "";
}

std::string leaderless(const Value& status) {
    return status["leader"].number() == 0 ? "no known leader" : "";
}

// A busy node is always some thousands of entries behind.
std::string behind(const Value& status) {
    constexpr std::uint64_t kBehindMax = 20'000;
    const std::uint64_t entries = status["behind"].number();
    return entries > kBehindMax ? fmt::format("{} entries behind", entries) : "";
}

std::string unreachable(const Value& status) {
    std::string text;
    for (const Value& peer : status["unreachable"].list())
        text += fmt::format("{}cannot reach n{}: {}", text.empty() ? "" : "; ",
                            peer["node"].number(), escaped(peer["reason"].text()));
    return text;
}

std::string unprotected(const Value& status) {
    if (status["security"].text() == "transition")
        return "still accepts unauthenticated connections";
    return status["security"].text() == "insecure" ? "no authentication (--insecure-bind)" : "";
}

// One function for each kind of trouble, the gravest first.
using Kind = std::string (*)(const Value& status);
constexpr Kind kKinds[] = {removed,   diverged, damaged,     silent_disk,
                           full_disk, behind,   unreachable, unprotected};

}  // namespace

std::vector<std::string> troubles_of(const Value& status) {
    std::vector<std::string> troubles;
    for (const Kind kind : kKinds)
        if (std::string text = kind(status); !text.empty()) troubles.push_back(std::move(text));
    return troubles;
}

std::vector<HealthCheck> readiness_of(const Value& status) {
    return {{"member", removed(status)}, {"leader", leaderless(status)},
            {"applied", behind(status)}, {"disk", silent_disk(status)},
            {"room", full_disk(status)}, {"state", damaged(status)},
            {"digest", diverged(status)}};
}

}  // namespace raftbus::cli
