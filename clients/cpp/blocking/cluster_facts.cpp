// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/blocking/cluster_facts.hpp"

#include <thread>

#include "base/program/interrupt.hpp"
#include "messages/protocol/field.hpp"
#include "messages/raft/versions.hpp"

namespace raftbus::blocking {

ClusterFacts ClusterFacts::of(Client& client) {
    return ClusterFacts(client.ask(client::Status{}));
}

ClusterFacts ClusterFacts::settled(Client& client) {
    const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(6);
    for (;;) {
        ClusterFacts facts = of(client);
        const bool formed = facts.status_[Field::cluster_version].number() >= kVersions.oldest;
        if (formed || std::chrono::steady_clock::now() >= until) return facts;
        std::this_thread::sleep_for(std::chrono::milliseconds(20));
        throw_if_interrupted();
    }
}

std::optional<std::uint64_t> ClusterFacts::setting_in(const Value& status, std::string_view name) {
    for (const Value& setting : status[Field::settings].list())
        if (setting[Field::name].text() == name) return setting[Field::value].number();
    return std::nullopt;
}

std::optional<std::uint64_t> ClusterFacts::lowest(Client& client, std::string_view name) {
    std::optional<std::uint64_t> lowest = of(client).setting(name);
    if (client.endpoints().size() == 1) return lowest;
    for (const Answer& answer :
         client.ask_each(client.endpoints(), client::Status{}, std::chrono::seconds(1)))
        if (const auto value = answer.reply ? setting_in(answer.reply->body, name) : std::nullopt)
            lowest = std::min(lowest.value_or(*value), *value);
    return lowest;
}

}  // namespace raftbus::blocking
