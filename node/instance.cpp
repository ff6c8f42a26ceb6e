// SPDX-License-Identifier: MPL-2.0
#include "node/instance.hpp"

#include <fmt/format.h>
#include <spdlog/logger.h>

#include <algorithm>
#include <mutex>
#include <optional>

#include "actors/gateway/gateway.hpp"
#include "actors/replicator/replicator.hpp"
#include "actors/state_machine/state_machine.hpp"
#include "actors/storage/storage_actor.hpp"
#include "bus/node.hpp"
#include "bus/open_files.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "messages/peers/machine_cluster.hpp"
#include "messages/peers/member_advice.hpp"
#include "node/actor_tap.hpp"
#include "node/discovery.hpp"
#include "node/drop_in/damaged_member.hpp"
#include "node/drop_in/member_process.hpp"
#include "node/drop_in/member_settings.hpp"
#include "node/etcd_port.hpp"
#include "node/host/data_watch.hpp"
#include "node/http/etcd_metrics.hpp"
#include "node/http/paths.hpp"
#include "node/http/ports.hpp"
#include "node/inspector.hpp"
#include "node/join.hpp"
#include "node/logger.hpp"
#include "node/machine/hosted_machine.hpp"
#include "node/memory_budget.hpp"
#include "node/test_hooks.hpp"
#include "os/clock.hpp"
#include "os/curve.hpp"
#include "recording/data/recorder.hpp"
#include "recording/recorder.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/inspection.hpp"
#include "storage/kv/rocksdb/archive.hpp"
#include "storage/kv/rocksdb/open_state.hpp"
#include "storage/log/identity.hpp"
#include "storage/log/log.hpp"
#include "storage/log/own_address.hpp"
#include "storage/startup.hpp"
#include "toolkit/ids.hpp"
#include "toolkit/key_files.hpp"

namespace raftbus::cli {
namespace {

// Completes the audit and the archive at an orderly stop.
// Call it after the node's threads have ended. `caught_up`: the node has applied its whole log.
void finish_trails(StateMachine& machine, std::optional<AuditFiles>& audit,
                   std::optional<AuditFiles>& archive, bool caught_up, spdlog::logger& log) {
    const auto written = [&](const Status& status, const AuditFiles& files) {
        if (!status)
            log.error("the {} lacks the last changes before this stop: {}", files.name(),
                      status.error().message);
        return status.ok();
    };
    if (audit) written(machine.audit_writer().finish(*audit, wall_now()), *audit);
    if (!archive) return;
    TrailWriter& writer = machine.archive_writer();
    if (written(writer.finish(*archive, wall_now()), *archive) && caught_up &&
        archive->through() == writer.last())
        written(archive->mark_stop(wall_now()), *archive);
}

// How many tables of the state are kept open.
std::uint64_t tables_open_max(std::uint64_t files_max) {
    constexpr std::uint64_t kPart = 6, kLeast = 20, kMost = 256;
    return std::clamp(files_max / kPart, kLeast, kMost);
}

// Connections to the port for peers, besides those of the members; and to the port for traces.
std::uint64_t other_connections_max() {
    constexpr std::uint64_t kPart = 32, kLeast = 8, kMost = 4'096;
    return std::clamp(open_files_limit() / kPart, kLeast, kMost);
}

// Clients get the open files that are left. Call it once the log and the state are open.
ClientFiles files_for_clients(const NodeSettings& settings, std::size_t members,
                              spdlog::logger& log) {
    constexpr std::uint64_t kSockets = 72;  // of the bus and its mailboxes: an eventfd each
    constexpr std::uint64_t kOfMember = 6;  // its link, and its connections
    constexpr std::uint64_t kReserve = 32;  // segments, snapshots, backups, new links
    const std::uint64_t limit = open_files_limit();
    const std::uint64_t used =
        open_files() + kSockets + kOfMember * members + 2 * other_connections_max() +
        EtcdPort::connections_max(settings) + HttpPorts::files_max(settings, members) +
        drop_in::EtcdMemberProcess::files_max(settings, members) +
        (settings.backups.directory.empty() ? 0 : BackupScheduler::kFilesMax);
    const ClientFiles files =
        share_files(limit, used, tables_open_max(limit) + kReserve, settings.connections_max);
    // Only the tools use the native port of `raftbus etcd`.
    if (files.connections < settings.connections_max && !settings.ports.etcd.member &&
        !settings.client_bind.empty())
        log.warn(
            "open files are limited to {}, and the node itself needs {}, so it serves at most {} "
            "clients instead of {} (--connections-max); raise the limit with ulimit -n, or "
            "LimitNOFILE in the service file",
            limit, used + tables_open_max(limit) + kReserve, files.connections,
            settings.connections_max);
    return files;
}

bool same_peers(const std::vector<Member>& a, const std::vector<Member>& b) {
    return std::ranges::is_permutation(a, b, [](const Member& x, const Member& y) {
        return x.node == y.node && x.peer == y.peer;
    });
}

// Whose directory it is. nullopt if it is new, or if it has only the traces of a first start that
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
                Exit::refused, "--peers is missing",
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

}  // namespace

// Everything that the actors use. It outlives them.
struct InstanceParts {
    std::unique_ptr<Disk> disk;
    Identity identity;
    OwnAddress address;
    std::unique_ptr<recording::DataRecorder> recorder;
    std::unique_ptr<Log> log;
    std::unique_ptr<HostedMachine> machine;  // It is null if the program has no user's machine.
    std::unique_ptr<KvState> state;
    StateMeters meters;
    RaftOptions raft;
    GatewayOptions gateway;
    std::optional<KeyOptions> keys;
    std::string trace_bind;  // It is empty if the node opens no trace port.
    std::optional<AuditFiles> audit, archive;
};

namespace {

using Parts = InstanceParts;

std::string first_peer_endpoint(const Identity& identity) {
    for (const Member& member : identity.members) {
        if (member.node == identity.node) return member.peer;
    }
    throw Failure(Exit::refused, "the data directory's list of members does not include this node");
}

// True if the log or the state has ever had this node at that address. An uncommitted entry counts:
// the leader that wrote it knew the address.
bool was_known_at(const Parts& parts, const OwnAddress& address) {
    std::vector<StoredConfiguration> stored = parts.log->recovered().configurations;
    stored.push_back(parts.state->configuration());
    return std::ranges::any_of(stored, [&](const StoredConfiguration& one) {
        const auto configuration = decode_configuration(one.index ? one.body.view() : "");
        const Member* self = configuration ? configuration->find(parts.identity.node) : nullptr;
        return self && self->peer == address.at && self->client == address.client;
    });
}

// Where this node is reached, from the command line now and at the last start.
OwnAddress own_address(const Parts& parts, const NodeSettings& settings, spdlog::logger& log) {
    const NodeId self = parts.identity.node;
    const std::string first = first_peer_endpoint(parts.identity);
    const auto listed = std::ranges::find(settings.members, self, &Member::node);
    OwnAddress before = load_own_address(*parts.disk);
    if (before.at.empty())
        before = {.listed = first,
                  .peer = settings.join.empty() ? settings.peer : first,
                  .client = {},
                  .at = first};
    if (before.news && was_known_at(parts, before)) before.news = false;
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

// Called once the ports are bound: a start that fails changes nothing.
void remember(const Parts& parts, const NodeSettings& settings) {
    if (parts.address == load_own_address(*parts.disk)) return;
    expect_saved(save_own_address(*parts.disk, parts.address), settings.data);
}

// A cluster never goes back to an older version, so neither may its data.
// Opening the log would create a first segment, beside which the missing ones cannot be put back.
void refuse_state_without_log(Disk& disk, const std::string& data) {
    const auto is_segment = [](const std::string& name) { return name.starts_with("seg-"); };
    if (std::ranges::any_of(disk.list(), is_segment)) return;
    const Inspection found = inspect(disk, data, [](auto, auto, auto) {});
    if (!found.log || !found.state) return;
    const Result<bool> together = judge_together(*found.log, found.state->applied, found.installed);
    if (!together) throw Failure(Exit::refused, data + ": " + together.error().message);
}

std::unique_ptr<Log> open_known_log(const Parts& parts, const LogOptions& options,
                                    const std::string& data) {
    refuse_state_without_log(*parts.disk, data);
    auto log = open_log(*parts.disk, parts.identity, options);
    // After a compaction, only the state may show why the log cannot be read.
    if (const auto newer = log ? std::nullopt : KvArchive::newer_format(data + "/state"))
        throw Failure(Exit::refused, data + ": " + *newer);
    std::unique_ptr<Log> opened = or_refuse(std::move(log));
    for (const StoredConfiguration& stored : opened->recovered().configurations)
        or_refuse(check_cluster_version(data, stored.body.view(), parts.raft.versions));
    return opened;
}

// Gives an id to a directory that an older release made without one.
void give_id(Disk& disk, Identity& identity, const std::string& data) {
    if (identity.disk) return;
    identity.disk = draw_id();
    expect_saved(save_identity(disk, identity), data);
}

std::optional<KeyOptions> keys_for(const NodeSettings& settings) {
    if (settings.keys.empty()) return std::nullopt;
    const auth::NodeKeyFile file = keys_of_node(settings.keys, settings.id);
    return KeyOptions{settings.keys, file, auth::provisional_keyring(file.founding),
                      settings.peer_encryption};
}

std::optional<AuditFiles> open_trail(const AuditOptions& options, const Parts& parts,
                                     spdlog::logger& log) {
    if (options.directory.empty()) return std::nullopt;
    AuditFiles files = or_refuse(AuditFiles::open(
        options,
        fmt::format("node {} of cluster {}", parts.identity.node.value, parts.identity.cluster)));
    const LogIndex end = std::max(parts.log->recovered().last.index, parts.identity.rejoin_at);
    if (const std::string aside = or_refuse(files.set_aside_beyond(end)); !aside.empty())
        log.warn(
            "the {} extends beyond revision {}, where this node's data ends; moved those files to "
            "{}",
            options.name, end.value, aside);
    return files;
}

// The state knows what has changed since the key file was written.
void open_security(Parts& parts, const NodeSettings& settings, spdlog::logger& log) {
    const auth::Keyring& keyring = parts.state->keyring();
    if (parts.keys) {
        auth::Founding& founding = parts.keys->file.founding;
        if (keyring.has_keys()) parts.keys->keyring = keyring;
        if (keyring.nodes().serial >= founding.nodes.serial) founding.nodes = keyring.nodes();
        parts.gateway.keys = founding;
    } else if (keyring.has_keys()) {
        log.warn(
            "this cluster uses authentication, but this node runs without --keys and serves its "
            "data to any client that can reach it");
    }
    const auto is_tcp = [](const std::string& bind) { return bind.find("tcp://") != bind.npos; };
    parts.gateway.open_ports = parts.keys
                                   ? is_tcp(settings.plain_client)
                                   : is_tcp(settings.client_bind) || is_tcp(settings.trace_bind);
    parts.trace_bind = settings.trace_bind;
    if (parts.gateway.open_ports && keyring.accounts().required) {
        if (!parts.keys) parts.trace_bind = parts.gateway.trace = "";
        log.warn(
            "this cluster requires passwords, so ports without authentication serve neither data "
            "nor traces; start the node with raftbus etcd, or with --keys");
    }
    parts.audit = open_trail(settings.audit, parts, log);
    parts.archive = open_trail(settings.archive, parts, log);
}

void fail_fatally(const std::string& message, const NodeHooks& hooks, spdlog::logger& log) {
    log.error("fatal: {}", message);
    log.flush();
    hooks.on_failure(message, /*of_machine=*/false);
}

// Returns true if the calling thread is handling a failure of the user's machine.
bool handles_machine_failure() try {
    if (const std::exception_ptr failure = std::current_exception())
        std::rethrow_exception(failure);
    return false;
} catch (const MachineFailed&) {
    return true;
} catch (...) {
    return false;
}

void open_state(Parts& parts, const NodeSettings& settings, std::shared_ptr<ValueFiles> values,
                const NodeHooks& hooks, spdlog::logger& log) {
    KvRocksdbOptions state_options;
    state_options.versions = parts.raft.versions;
    state_options.values = parts.recorder->witnessed(std::move(values));
    state_options.open_files_max = static_cast<int>(tables_open_max(open_files_limit()));
    state_options.layers = settings.state;
    if (settings.state.machine) {
        const HostedMachine::Options options{settings.data, parts.log->recovered().last.index,
                                             settings.accept_new_replies};
        parts.machine =
            std::make_unique<HostedMachine>(*settings.state.machine, parts.identity, options, log);
        state_options.layers.machine = &parts.machine->type();
    }
    state_options.memory_bytes = MemoryBudget(settings.memory).state_bytes();
    state_options.make_room = [disk = parts.disk.get()](bool start) {
        return disk->release_reserve(start);
    };
    state_options.failed = [&hooks, &log](const std::string& what) {
        fail_fatally(what + ". Check the disk before you restart the node", hooks, log);
    };
    state_options.wrap_base = [&](auto base) { return parts.recorder->witnessed(base); };
    parts.recorder->open_state([&] {
        OpenedState opened = or_refuse(open_rocksdb_state(settings.data + "/state", state_options));
        parts.meters = opened.meters;
        parts.state = std::move(opened.state);
    });
}

// An empty store in place of etcd's would look to its clients as if every key had been deleted.
void refuse_etcd_directory(const std::string& data) {
    std::error_code unknown;  // Opening the directory reports it.
    const auto has = [&](const char* name) {
        return std::filesystem::exists(data + name, unknown);
    };
    if (has("/identity") || (!has("/member/snap/db") && !has("/member/wal"))) return;
    throw Failure(Exit::refused, data + " is a data directory of etcd, which a node cannot read",
                  "start raftbus etcd on that directory, with etcd's flags "
                  "(docs/start/migrate/etcd.md)");
}

// Returns the election timeout as a measure of the network. A leader lease lengthens that timeout,
// however fast the network is.
Duration network_timeout(const RaftOptions& raft) {
    constexpr Duration kTimeoutMaxWithLease = 1s;
    const Duration timeout = raft.election_timeout_min;
    return raft.lease ? std::min(timeout, kTimeoutMaxWithLease) : timeout;
}

Parts open_parts(const NodeSettings& settings, Inspector& inspector, const NodeHooks& hooks,
                 spdlog::logger& log) try {
    refuse_etcd_directory(settings.data);
    Parts parts;
    parts.keys = keys_for(settings);
    parts.disk = or_refuse(open_posix_disk(settings.data, settings.disk));
    parts.identity = find_identity(*parts.disk, settings, parts.keys, log);
    give_id(*parts.disk, parts.identity, settings.data);
    LogOptions log_options = settings.log;
    log_options.align_bodies = settings.disk.direct_appends;
    log_options.values =
        std::make_shared<ValueFiles>(open_posix_value_disk(settings.data, parts.disk.get()),
                                     settings.log.segment_bytes, settings.state.values.threshold);
    parts.raft = settings.raft;
    parts.raft.versions = spoken_versions(log);
    parts.log = open_known_log(parts, log_options, settings.data);
    parts.recorder =
        std::make_unique<recording::DataRecorder>(std::bind_front(&Inspector::tape, &inspector));
    open_state(parts, settings, log_options.values, hooks, log);
    parts.disk->hold_reserve();  // again, as far as there is room
    parts.state = with_faults(std::move(parts.state), log);
    if (const Status together = bring_together(*parts.log, *parts.state); !together)
        throw Failure(Exit::refused, settings.data + ": " + together.error().message);
    parts.address = own_address(parts, settings, log);
    parts.raft.members = parts.identity.members;
    parts.raft.rejoin_at = parts.identity.rejoin_at;
    if (parts.raft.versions.newest >= kKnowsDisks) parts.raft.disk = parts.identity.disk;
    parts.gateway = settings.gateway;
    parts.gateway.read_patience =
        std::max(parts.gateway.read_patience, network_timeout(settings.raft) / 3);
    parts.gateway.cluster = parts.identity.cluster;
    parts.gateway.version = RAFTBUS_VERSION;
    parts.gateway.versions = parts.raft.versions;
    if (settings.state.machine) parts.gateway.machine_version = settings.state.machine->version;
    parts.gateway.client = reachable(settings.client, parts.address.at);
    parts.gateway.trace = reachable(settings.trace, parts.address.at);
    parts.gateway.etcd = EtcdPort::url(settings, parts.address.at);
    parts.gateway.page = HttpPorts::page_url(settings, parts.gateway.client);
    parts.gateway.life = 1 + draw_id() % UINT16_MAX;  // distinguishes processes in request ids
    if (parts.address.news)
        parts.gateway.moved =
            Member{.node = settings.id, .peer = parts.address.at, .client = parts.address.client};
    open_security(parts, settings, log);
    return parts;
} catch (const Failure&) {
    if (settings.ports.etcd.member) drop_in::refuse_damaged_member(settings.data);
    throw;
}

NodeConfig config_for(const NodeSettings& settings, const Parts& parts,
                      std::shared_ptr<spdlog::logger> log) {
    NodeConfig config;
    config.id = settings.id;
    config.cluster = parts.identity.cluster;
    config.members = parts.identity.members;
    for (Member& member : config.members)
        if (member.node == settings.id) member.peer = parts.address.at;
    config.moved = parts.address.news;
    config.listed = settings.members;
    config.versions = parts.raft.versions;
    config.disk = parts.raft.disk;
    config.peer_bind = settings.peer_bind.empty() ? parts.address.at : settings.peer_bind;
    config.client_bind = settings.client_bind;
    config.trace_bind = parts.trace_bind;
    config.insecure_bind = settings.insecure_bind;
    config.plain_client_bind = settings.plain_client;
    config.keys = parts.keys;
    config.client_port = MemoryBudget(settings.memory).client_port();
    config.client_port.connections_per_address_max = settings.connections_per_address_max;
    config.client_port.handshakes_per_second = settings.handshakes_per_second;
    config.threads = settings.threads;
    config.link = settings.ports.etcd.member
                      ? settings.ports.etcd.member->link
                      : link_options_for(network_timeout(settings.raft), /*tunnelled=*/false);
    if (settings.state.machine) {
        config.layout = layout_for_machine();
        config.stop_machine_limit = 10min;
        config.state_failure_delay = std::max<Duration>(1s, 3 * settings.raft.heartbeat);
    }
    const ClientFiles files = files_for_clients(settings, parts.identity.members.size(), *log);
    config.client_port.connections_max = files.connections;
    config.client_port.accepted_max = files.accepted;
    config.peer_connections_max = 2 * parts.identity.members.size() + other_connections_max();
    config.trace_connections_max = other_connections_max();
    config.life = parts.gateway.life;
    config.logger = std::move(log);
    return config;
}

std::unique_ptr<Actor> make_actor(ActorName name, Context& context, Parts& parts,
                                  const NodeSettings& settings, Inspector& inspector,
                                  recording::Recorder& recorder) {
    const RecoveredLog& recovered = parts.log->recovered();
    recording::DataRecorder& data = *parts.recorder;
    recording::MachineOptions machine{settings.state, recovered.last};
    machine.answer_bytes_max = MemoryBudget(settings.memory).buffer_bytes(machine.answer_bytes_max);
    switch (name) {
        case ActorName::election:
            return recorder.make_election(context, recovered.hard_state);
        case ActorName::replicator:
            return recorder.make_replicator(context, recovered, parts.state->applied().index,
                                            parts.state->clock(), parts.state->configuration());
        case ActorName::storage: {
            auto storage = data.make_storage(context, *parts.log);
            data.storage().sync_by(std::bind_front(&Inspector::sync, &inspector));
            return storage;
        }
        case ActorName::state_machine:
            return data.make_state_machine(context, *parts.state, machine,
                                           parts.audit ? &*parts.audit : nullptr,
                                           parts.archive ? &*parts.archive : nullptr);
        case ActorName::gateway: {
            auto gateway = data.make_gateway(context, parts.gateway);
            data.gateway().on_slow_request(std::bind_front(&Inspector::on_slow, &inspector));
            return gateway;
        }
        case ActorName::bus:
            break;
    }
    CHECK(false, "the bus makes itself");
    return nullptr;
}

// Makes the gateway and the replicator report to the hooks.
std::unique_ptr<Actor> with_tap(std::unique_ptr<Actor> actor, ActorName name,
                                const NodeHooks& hooks, const recording::Recorder& recorder) {
    const auto of_gateway = [&hooks](const AnyMessage& message) {
        if (const auto* changed = message.get_if<LeaderChanged>())
            hooks.on_leader(changed->term, changed->leader);
        if (const auto* judged = message.get_if<StateJudged>())
            hooks.on_trouble(NodeTrouble::diverged, judged->diverged.has_value());
        if (const auto* cluster = message.get_if<ClusterChanged>(); cluster && cluster->expelled)
            hooks.on_trouble(NodeTrouble::removed, true);
    };
    const auto of_replicator = [&hooks, &recorder, reported = false](const AnyMessage&) mutable {
        const bool lost = recorder.replicator().has_wrong_directory();
        if (std::exchange(reported, lost) != lost) hooks.on_trouble(NodeTrouble::data_lost, lost);
    };
    if (name == ActorName::gateway) return std::make_unique<ActorTap>(std::move(actor), of_gateway);
    if (name != ActorName::replicator) return actor;
    return std::make_unique<ActorTap>(std::move(actor), of_replicator);
}

void log_start(spdlog::logger& log, const Parts& parts, const std::string& data) {
    const RecoveredLog& recovered = parts.log->recovered();
    const bool empty = recovered.last.index < parts.log->first();
    log.info("{}: term {}, log {}, state at {}{}", data, recovered.hard_state.term.value,
             empty ? "empty"
                   : fmt::format("{} to {}", parts.log->first().value, recovered.last.index.value),
             parts.state->applied().index.value,
             recovered.torn_bytes == 0 ? std::string{}
                                       : fmt::format(", truncated {} bytes of an unfinished write",
                                                     recovered.torn_bytes));
}

}  // namespace

// The members are destroyed from the bottom up, so each outlives the threads that use it.
struct NodeInstance::Assembly {
    // Everything that serves the operator while the node exists.
    struct Services {
        explicit Services(Assembly& of)
            : observed{*of.node,
                       of.inspector.syncs(),
                       of.settings.data,
                       of.settings,
                       *of.parts.meters.memory,
                       *of.parts.meters.record_cache,
                       of.parts.state->values(),
                       of.backups.get(),
                       of.logger,
                       {.etcd = of.etcd_port.tls(),
                        .peer = of.etcd_member ? of.etcd_member->peer_tls() : nullptr},
                       of.etcd_port.meters()},
              ports(observed, of.parts.keys ? public_key_of(of.parts.keys->file.server_secret) : "",
                    of.log),
              inspecting(of.inspector.start(observed)),
              scraping(of.etcd_port.serve_metrics(
                  of.settings, std::bind_front(http::etcd_metrics_text, std::cref(observed)))) {}

        http::Observed observed;
        const HttpPorts ports;
        const std::jthread inspecting, scraping;
        std::jthread backing_up, watching;
    };

    Assembly(const Options& options, NodeSettings given, const ReadOptions& reread,
             NodeLogger& node_logger, NodeHooks node_hooks)
        : settings(std::move(given)),
          hooks(std::move(node_hooks)),
          logger(node_logger),
          log(*logger.logger()),
          etcd_member(settings.ports.etcd.member
                          ? std::make_unique<drop_in::EtcdMemberProcess>(settings, log)
                          : nullptr),
          inspector(options, settings, reread, logger),
          backups(settings.backups.directory.empty()
                      ? nullptr
                      : std::make_unique<BackupScheduler>(settings.backups, log)),
          parts(open_parts(settings, inspector, hooks, log)),
          config(config_for(settings, parts, logger.logger())),
          etcd_port(settings, options, /*new_node=*/!parts.log->last().index, log),
          recorder(inspector.tape(recording::Part::raft), parts.raft) {
        open_node();
        etcd_port.start([this] {
            const std::scoped_lock lock(closing);
            if (node) node->stop();
        });
        services.emplace(*this);
        remember(parts, settings);
    }

    void open_node() {
        if (etcd_member) etcd_member->configure(config);
        if (etcd_port.clients()) config.local_clients.push_back(etcd_port.clients());
        if (backups) config.local_clients.push_back(&backups->clients());
        if (hooks.clients) config.local_clients.push_back(hooks.clients);
        config.on_fatal = [this](const std::string& message) {
            inspector.dump_crash();
            hooks.on_failure(message, handles_machine_failure());
        };
        parts.gateway.security = config.security();
        node = or_refuse(Node::open(config, [this](ActorName name, Context& context) {
            auto actor = make_actor(name, context, parts, settings, inspector, recorder);
            if (hooks.on_leader) actor = with_tap(std::move(actor), name, hooks, recorder);
            return actor;
        }));
        if (backups)
            parts.recorder->gateway().on_backup_wanted(
                std::bind_front(&BackupScheduler::back_up_soon, backups.get()));
        if (etcd_member)
            parts.recorder->gateway().on_removed([this] {
                log.warn("this member was removed from the cluster, and stops; to run it again, {}",
                         add_member_advice());
                etcd_port.drain();
            });
    }

    NodeSettings settings;
    const NodeHooks hooks;
    NodeLogger& logger;
    spdlog::logger& log;
    const std::unique_ptr<drop_in::EtcdMemberProcess> etcd_member;
    Inspector inspector;
    const std::unique_ptr<BackupScheduler> backups;
    InstanceParts parts;
    NodeConfig config;
    std::mutex closing;  // The etcd port's thread holds it while it uses `node`.
    EtcdPort etcd_port;
    recording::Recorder recorder;
    std::unique_ptr<Node> node;
    std::optional<Services> services;
};

NodeInstance::NodeInstance(const Options& options, NodeSettings settings, const ReadOptions& reread,
                           NodeLogger& logger, NodeHooks hooks)
    : assembly_(std::make_unique<Assembly>(options, std::move(settings), reread, logger,
                                           std::move(hooks))) {}

NodeInstance::~NodeInstance() = default;

void NodeInstance::start() {
    Assembly& all = *assembly_;
    Assembly::Services& services = all.services.value();
    log_start(all.log, all.parts, all.settings.data);
    all.node->start();
    if (all.backups) services.backing_up = all.backups->start();
    services.watching = watch_data_directory(all.settings.data, [&all](const std::string& loss) {
        fail_fatally(fmt::format("the data directory {} {} while the node ran. Put it back and "
                                 "restart the node, or replace the node "
                                 "(docs/operations/membership.md)",
                                 all.settings.data, loss),
                     all.hooks, all.log);
    });
}

bool NodeInstance::wait() {
    return assembly_->node->wait();
}

void NodeInstance::close() {
    Assembly& all = *assembly_;
    Parts& parts = all.parts;
    const bool clean = all.node->wait();
    all.services.reset();
    const bool caught_up = clean && parts.log->last() == parts.state->applied();
    if (clean)
        finish_trails(parts.recorder->state_machine(), parts.audit, parts.archive, caught_up,
                      all.log);
    {
        const std::scoped_lock lock(all.closing);
        all.node.reset();
    }
    if (!clean) return;
    parts.log->seal();
    parts.log->note_applied(parts.state->applied());
    all.log.info("stopped");
}

// The etcd port first lets its clients leave, and then stops the node.
void NodeInstance::stop() noexcept {
    if (!assembly_->etcd_port.drain()) assembly_->node->stop();
}

void NodeInstance::dump_soon() noexcept {
    assembly_->inspector.dump_soon();
}

void NodeInstance::reload_soon() noexcept {
    assembly_->inspector.reload_soon();
}

void NodeInstance::report_crash() noexcept {
    assembly_->node->silence();
    assembly_->inspector.dump_crash();
}

void log_settings(const NodeSettings& settings, spdlog::logger& log) {
    for (const Ambiguity& ambiguity : settings.ambiguities) log.warn("{}", ambiguity.warning());
    if (!settings.lease_warning.empty()) log.warn("{}", settings.lease_warning);
    for (const DerivedOption& option : settings.derived)
        log.info("{} is {}, which follows from {}", option.name, option.value, option.cause);
    if (const std::string warning = memory_warning(settings); !warning.empty())
        log.warn("{}", warning);
}

}  // namespace raftbus::cli
