// SPDX-License-Identifier: MPL-2.0
#include "toolkit/client/cluster_facts.hpp"

#include <thread>

#include "messages/protocol/field.hpp"
#include "messages/raft/versions.hpp"
#include "toolkit/interrupt.hpp"

namespace raftbus::cli {

ClusterFacts ClusterFacts::of(Client& client) {
    return ClusterFacts(client.ask(client::Status{}));
}

ClusterFacts ClusterFacts::settled(Client& client) {
    const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(6);
    for (;;) {
        ClusterFacts facts = of(client);
        if (!facts.may_rise() || std::chrono::steady_clock::now() >= until) return facts;
        std::this_thread::sleep_for(std::chrono::milliseconds(20));
        throw_if_interrupted();
    }
}

// In a new cluster, a member whose versions are unknown is about to start.
bool ClusterFacts::may_rise() const {
    if (status_[Field::cluster_version].empty()) return false;
    return std::ranges::all_of(status_[Field::members].list(), [&](const Value& member) {
        const Value& newest = member[Field::speaks][1];
        return newest.empty() ? version() == 1 : newest.number() > version();
    });
}

std::optional<std::uint64_t> ClusterFacts::setting_in(const Value& status, std::string_view name) {
    for (const Value& setting : status[Field::settings].list())
        if (setting[Field::name].text() == name) return setting[Field::value].number();
    return std::nullopt;
}

// Older nodes need an end, which may be one byte longer than a key.
std::optional<std::string> ClusterFacts::open_end() const {
    constexpr std::uint64_t kShortEnough = 63;
    if (version() >= kKnowsBounds) return std::nullopt;
    return std::string(setting("key-bytes-max").value_or(kShortEnough) + 1, '\xff');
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

}  // namespace raftbus::cli
