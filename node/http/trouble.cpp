// SPDX-License-Identifier: MPL-2.0
#include "node/http/trouble.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/duration.hpp"
#include "base/program/display.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::node {
namespace {

std::string divergence_text(const Value& diverged) {
    const std::string text = fmt::format("diverged at index {}", diverged[Field::index].number());
    const std::uint64_t from = diverged[Field::first_from].number(),
                        to = diverged[Field::first_to].number();
    if (to == 0) return text;
    const std::string_view cause = diverged[Field::cause].text();
    return fmt::format("{} (first unequal {}: {})", text,
                       cause == "reply"  ? "reply"
                       : cause == "hash" ? "hash"
                                         : "entry",
                       from == to ? std::to_string(to) : fmt::format("{}..{}", from, to));
}

// Returns every check, the gravest first. Checks without a name do not decide readiness.
std::vector<HealthCheck> health_checks(const Value& status) {
    constexpr std::uint64_t kBehindMax = 20'000;  // A busy node is always thousands behind.
    const NodeHealth health(status);
    const std::uint64_t behind = status[Field::behind].number();
    const std::string_view security = status[Field::security].text();
    std::string unreachable;
    for (const Value& peer : status[Field::unreachable].list())
        unreachable += fmt::format("{}cannot reach n{}: {}", unreachable.empty() ? "" : "; ",
                                   peer[Field::node].number(), escaped(peer[Field::reason].text()));
    return {{"member",
             health.kept_out
                 ? "kept out: the cluster has a different data directory on record for this node"
             : health.removed ? "removed from the cluster"
                              : ""},
            {"digest", health.diverged ? divergence_text(status[Field::diverged]) : ""},
            {"state", escaped(status[Field::damaged].text())},
            {"disk", health.disk_silent ? "disk not responding" : ""},
            {"room", health.disk_full ? "disk full" : ""},
            {"leader", status[Field::leader].number() == 0 ? "no known leader" : ""},
            {"applied", health.stalled        ? "stalled: " + escaped(status[Field::stalled].text())
                        : behind > kBehindMax ? fmt::format("{} entries behind", behind)
                                              : ""},
            {"", health.lease_wait.count() > 0
                     ? "waits " + in_words(health.lease_wait) + " for a leader lease to end"
                     : ""},
            {"", escaped(status[Field::founding].text())},
            {"", unreachable},
            {"", security == "transition" ? "still accepts unauthenticated connections" : ""},
            {"", security == "insecure" ? "no authentication (--insecure-bind)" : ""},
            {"", security == "unverified-peers" ? "no authentication of peers (no authority)" : ""},
            {"", security == "plain-peers" ? "no authentication of peers (http peer URLs)" : ""}};
}

}  // namespace

std::vector<std::string> troubles_of(const Value& status) {
    std::vector<std::string> troubles;
    for (const auto& [name, fault] : health_checks(status))
        if (!fault.empty() && name != "leader") troubles.push_back(fault);
    return troubles;
}

std::vector<HealthCheck> readiness_of(const Value& status) {
    const std::vector<HealthCheck> all = health_checks(status);
    std::vector<HealthCheck> checks;
    for (const char* name : {"member", "leader", "applied", "disk", "room", "state", "digest"})
        checks.push_back(*std::ranges::find(all, std::string_view(name), &HealthCheck::name));
    return checks;
}

}  // namespace raftbus::node
