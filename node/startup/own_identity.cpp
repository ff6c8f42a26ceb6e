// SPDX-License-Identifier: MPL-2.0
#include "node/startup/own_identity.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/program/failure.hpp"
#include "base/program/ids.hpp"
#include "messages/peers/machine_cluster.hpp"
#include "node/discovery.hpp"
#include "node/join.hpp"
#include "storage/startup.hpp"

namespace raftbus::node {
namespace {

bool same_peers(const std::vector<Member>& a, const std::vector<Member>& b) {
    return std::ranges::is_permutation(a, b, [](const Member& x, const Member& y) {
        return x.node == y.node && x.peer == y.peer;
    });
}

// Returns the identity of the node that owns the directory.
// Returns nullopt if the directory is new, or if it has only the traces of a first start that
// failed, because of a wrong --peers or a port that was taken, and the settings have changed since.
std::optional<Identity> known_identity(Disk& disk, const NodeSettings& settings,
                                       spdlog::logger& log, bool& set_up_again) {
    std::optional<Identity> known = or_refuse(load_identity(disk));
    if (!known) return known;
    const bool corrected =
        known->node != settings.id || !settings.join.empty() ||
        (settings.cluster && *settings.cluster != known->cluster) ||
        (!settings.members.empty() && !same_peers(settings.members, known->members));
    if (!corrected || !never_took_part(disk, *known)) return known;
    log.info(
        "{} was initialized before, but its node never took part in a cluster; initializing it "
        "again",
        settings.data);
    forget_first_start(disk);
    set_up_again = true;
    return std::nullopt;
}

// `whose` names what belongs to that cluster.
void expect_own_machine(const NodeSettings& settings, const std::string& cluster,
                        const std::string& whose, const std::string& option) {
    if (machine_of_cluster(cluster) == settings.machine_name()) return;
    throw Failure(Exit::refused,
                  fmt::format("{} belongs to a cluster with {}, but this program has {}", whose,
                              machine_text(machine_of_cluster(cluster)),
                              machine_text(settings.machine_name())),
                  "run that cluster's own program, or correct " + option);
}

// What the directory already says, or what the first start writes there.
Identity identity_for(Disk& disk, const NodeSettings& settings,
                      const std::optional<KeyOptions>& keys, spdlog::logger& log) {
    bool set_up_again = false;
    const std::optional<Identity> known = known_identity(disk, settings, log, set_up_again);
    if (settings.cluster) expect_own_machine(settings, *settings.cluster, "the name", "--cluster");
    if (known) expect_own_machine(settings, known->cluster, settings.data, "--data");
    if (!known && settings.expect_existing && !set_up_again)
        throw Failure(
            Exit::refused,
            fmt::format("{} is empty, but --expect-existing means that node {} has run before",
                        settings.data, settings.id.value),
            fmt::format("put the original directory back; if its data is lost, run raftbus repair "
                        "{} --node "
                        "{}; for a first start, omit --expect-existing",
                        settings.data, settings.id.value));
    const bool belongs = known && known->node == settings.id;
    if (!settings.join.empty() && (!known || (known->joining && belongs)))
        return join_cluster(disk, settings, known, log);
    if (!known) {
        if (settings.members.empty()) {
            throw Failure(
                Exit::refused,
                keys
                    ? fmt::format("--peers is missing, or does not list node {}", settings.id.value)
                    : "--peers is missing",
                fmt::format("{} is new: list all nodes with --peers {}=tcp://127.0.0.1:7239,…, or "
                            "join a running cluster with --join tcp://127.0.0.1:7238",
                            settings.data, settings.id.value));
        }
        const std::string name = settings.cluster.value_or(
            keys ? keys->file.cluster : derived_cluster(settings.members));
        Identity fresh{cluster_with_machine(settings.machine_name(), name), settings.id,
                       settings.members};
        fresh.disk = draw_id();
        expect_saved(save_identity(disk, fresh), settings.data);
        return fresh;
    }
    if (known->node != settings.id) {
        throw Failure(
            Exit::refused,
            fmt::format("{} belongs to node {} of cluster {}, but --id is {}", settings.data,
                        known->node.value, known->cluster, settings.id.value),
            "correct either --data or --id");
    }
    if (known->joining) {
        throw Failure(Exit::refused,
                      fmt::format("node {} has not finished joining cluster {}", known->node.value,
                                  known->cluster),
                      "start it with --join again, or empty " + settings.data);
    }
    if (settings.cluster && *settings.cluster != known->cluster) {
        throw Failure(Exit::refused,
                      fmt::format("{} belongs to cluster {}, but --cluster is {}", settings.data,
                                  known->cluster, *settings.cluster),
                      "correct either --data or --cluster");
    }
    return *known;
}

// Like identity_for(), but a node that is not a member yet may find its cluster in DNS.
Identity find_identity(Disk& disk, const NodeSettings& settings,
                       const std::optional<KeyOptions>& keys, spdlog::logger& log) {
    const std::optional<Identity> known = or_refuse(load_identity(disk));
    if (settings.discovery.name.empty() || (known ? !known->joining : settings.expect_existing))
        return identity_for(disk, settings, keys, log);
    Identity identity;
    with_discovered_peers(settings, log, [&](const NodeSettings& found) {
        identity = identity_for(disk, found, keys, log);
    });
    return identity;
}

// Gives an id to a directory that an older release made without one.
void give_id(Disk& disk, Identity& identity, const std::string& data) {
    if (identity.disk) return;
    identity.disk = draw_id();
    bool saved = save_identity(disk, identity);
    // A full disk must not prevent the upgrade.
    for (const bool last : {false, true})
        if (!saved && disk.release_reserve(last)) saved = save_identity(disk, identity);
    expect_saved(saved, data);
}

}  // namespace

Identity establish_identity(Disk& disk, const NodeSettings& settings,
                            const std::optional<KeyOptions>& keys, spdlog::logger& log) {
    Identity identity = find_identity(disk, settings, keys, log);
    give_id(disk, identity, settings.data);
    return identity;
}

}  // namespace raftbus::node
