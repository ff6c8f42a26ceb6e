// SPDX-License-Identifier: MPL-2.0
#include "node/startup/address_change.hpp"

#include <algorithm>

#include "base/program/failure.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "node/join.hpp"

namespace raftbus::node {
namespace {

std::string first_peer_endpoint(const Identity& identity) {
    for (const Member& member : identity.members) {
        if (member.node == identity.node) return member.peer;
    }
    throw Failure(Exit::refused, "the data directory's list of members does not include this node");
}

// True if the log or the state has ever had this node at that address. An uncommitted entry counts:
// the leader that wrote it knew the address.
bool was_known_at(const NodeData& data, const OwnAddress& address) {
    std::vector<StoredConfiguration> stored = data.log->recovered().configurations;
    stored.push_back(data.state->configuration());
    return std::ranges::any_of(stored, [&](const StoredConfiguration& one) {
        const auto configuration = decode_configuration(one.index ? one.body.view() : "");
        const Member* self = configuration ? configuration->find(data.identity.node) : nullptr;
        return self && self->peer == address.at && self->client == address.client;
    });
}

}  // namespace

OwnAddress own_address(const NodeData& data, const NodeSettings& settings, spdlog::logger& log) {
    const NodeId self = data.identity.node;
    const std::string first = first_peer_endpoint(data.identity);
    const auto listed = std::ranges::find(settings.members, self, &Member::node);
    OwnAddress before = load_own_address(*data.disk);
    if (before.at.empty())
        before = {.listed = first,
                  .peer = settings.join.empty() ? settings.peer : first,
                  .client = {},
                  .at = first};
    if (before.news && was_known_at(data, before)) before.news = false;
    const std::string at_peer = listed == settings.members.end() ? "" : listed->peer;
    OwnAddress now = follow_command_line(before, at_peer, settings.peer, {});
    // The configuration has no place for a Unix socket.
    if (!is_ipc(settings.client))
        now = follow_command_line(now, {}, {}, reachable(settings.client, now.at));
    if (now.news)
        log.info(
            "this node has moved: its peer address is {}, and its client address is {}; updating "
            "the cluster",
            now.at, now.client);
    return now;
}

void remember_address(const NodeData& data, const NodeSettings& settings) {
    if (data.address == load_own_address(*data.disk)) return;
    expect_saved(save_own_address(*data.disk, data.address), settings.data);
}

}  // namespace raftbus::node
