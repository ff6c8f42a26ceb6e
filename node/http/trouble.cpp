// SPDX-License-Identifier: MPL-2.0
#include "node/http/trouble.hpp"

#include <fmt/format.h>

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

}  // namespace

std::vector<HealthCheck> readiness_of(const Value& status) {
    constexpr std::uint64_t kBehindMax = 20'000;  // A busy node is always thousands behind.
    const NodeHealth health(status);
    const std::uint64_t behind = status[Field::behind].number();
    return {{"member",
             health.kept_out
                 ? "kept out: the cluster has a different data directory on record for this node"
             : health.removed ? "removed from the cluster"
                              : ""},
            {"leader", status[Field::leader].number() == 0 ? "no known leader" : ""},
            {"applied", health.stalled        ? "stalled: " + escaped(status[Field::stalled].text())
                        : behind > kBehindMax ? fmt::format("{} entries behind", behind)
                                              : ""},
            {"disk", health.disk_silent ? "disk not responding" : ""},
            {"room", health.disk_full ? "disk full" : ""},
            {"state", escaped(status[Field::damaged].text())},
            {"digest", health.diverged ? divergence_text(status[Field::diverged]) : ""}};
}

}  // namespace raftbus::node
