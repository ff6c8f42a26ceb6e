// SPDX-License-Identifier: MPL-2.0
#include "observe/why/mismatch.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "base/program/display.hpp"
#include "messages/protocol/field.hpp"
#include "node/http/trouble.hpp"

namespace raftbus::observe {
namespace {

using NodesByValue = std::map<std::string, std::vector<std::uint64_t>>;

// With other values of these limits, a request would succeed on one node and fail on another.
constexpr std::string_view kCommonLimits[] = {
    "key-bytes-max", "value-bytes-max",         "scan-items-max",        "requests-max",
    "watches-max",   "requests-per-client-max", "watches-per-client-max"};

std::map<std::string, std::string> common_options_in(const Value& status) {
    std::map<std::string, std::string> options;
    for (const Value& option : status[Field::options].list())
        options[escaped(option[Field::name].text())] = escaped(option[Field::value].text());
    // A setting of the cluster is equal on all nodes that have applied it.
    for (const Value& setting : status[Field::settings].list())
        if (const std::string name(setting[Field::name].text());
            setting[Field::revision].number() == 0 && std::ranges::contains(kCommonLimits, name))
            options[name] = fmt::format("{}{}", setting[Field::value].number(),
                                        name.contains("bytes") ? " bytes" : "");
    options["cluster"] = escaped(status[Field::cluster_name].text());
    // Once the cluster has an id, its members come from the log instead of --peers.
    if (status[Field::cluster] == status[Field::cluster_name] &&
        status[Field::last].number() == 0) {
        std::vector<std::string> peers;
        for (const Value& member : status[Field::members].list())
            peers.push_back(fmt::format("{}={}", member[Field::node].number(),
                                        escaped(member[Field::peer].text())));
        options["peers"] = fmt::to_string(fmt::join(peers, ","));
    }
    return options;
}

}  // namespace

std::vector<Mismatch> mismatches_among(const std::vector<const Value*>& statuses) {
    std::map<std::string, NodesByValue> options;
    for (const Value* status : statuses) {
        if (node::NodeHealth(*status).removed) continue;
        for (const auto& [name, value] : common_options_in(*status))
            options[name][value].push_back((*status)[Field::node].number());
    }
    std::vector<Mismatch> mismatches;
    for (const auto& [name, values] : options) {
        const auto& [usual, majority] = *std::ranges::max_element(
            values, {}, [](const auto& one) { return one.second.size(); });
        for (const auto& [value, nodes] : values) {
            if (value == usual) continue;
            for (const std::uint64_t node : nodes)
                mismatches.push_back({node, fmt::format("{} is {} instead of {} as on n{}", name,
                                                        value, usual, fmt::join(majority, ", n"))});
        }
    }
    return mismatches;
}

}  // namespace raftbus::observe
