// SPDX-License-Identifier: MPL-2.0
// metrics: every metric of a node, with its help. docs/reference/metrics.md repeats them, and a
// test compares.
#include <fmt/format.h>

#include <ctime>

#include "base/os/clock.hpp"
#include "base/time_buckets.hpp"
#include "bus/open_files.hpp"
#include "messages/protocol/field.hpp"
#include "messages/text.hpp"
#include "node/host/usage.hpp"
#include "node/http/exposition.hpp"
#include "node/http/paths.hpp"
#include "node/http/trouble.hpp"
#include "storage/kv/metadata/command_limits.hpp"

namespace raftbus::node {
namespace {

std::string peer_label(NodeId peer) {
    return fmt::format(R"(peer="{}")", peer.value);
}

struct StatusMetric {
    std::string_view field, name, help;
};
constexpr StatusMetric kStatusMetrics[] = {
    {"term", "raft_term", "Current Raft term."},
    {"leader", "raft_leader", "ID of the leader, or 0 if no leader is known."},
    {"first", "raft_first_index", "Index of the oldest log entry."},
    {"last", "raft_last_index", "Index of the newest log entry."},
    {"commit", "raft_commit_index", "Index of the newest committed log entry."},
    {"applied", "raft_applied_index", "Index of the newest applied log entry."},
    {"behind", "raft_behind_entries", "Committed entries not yet applied on this node."},
    {"cluster_version", "cluster_version", "Current cluster version."},
    {"keys", "keys", "Estimated number of keys in the store."},
    {"log_bytes", "log_bytes", "Size of the Raft log files in bytes."},
    {"large_value_bytes", "value_live_bytes", "Size of live large values in bytes."},
    {"value_file_bytes", "value_file_bytes", "Size of large-value files, including garbage."},
    {"value_pinned_bytes", "value_pinned_bytes",
     "Bytes retained for the history, a snapshot, a backup or a read."},
    {"in_flight", "requests_in_flight", "Requests accepted but not yet answered."},
    {"in_flight_bytes", "requests_in_flight_bytes", "Size of the requests in flight in bytes."},
    {"unread_bytes", "replies_unread_bytes", "Bytes of large replies not yet read by clients."},
    {"clients", "clients", "Number of open client connections."},
    {"clients_refused", "clients_refused_total", "Number of refused client connections."},
};

void add_status(Exposition& out, const Value& status) {
    out.family("node_info", "Node ID and security mode as labels; always 1.")
        .sample(1, fmt::format(R"(node="{}",security="{}")", status[Field::node].number(),
                               status[Field::security].text()));
    out.family("check_passing", "1 if the /readyz check passes, otherwise 0.");
    for (const auto& [name, fault] : readiness_of(status))
        out.sample(fault.empty(), fmt::format(R"(check="{}")", name));
    out.family("raft_role", "1 for this node's current role, otherwise 0.");
    for (const std::string_view role : {"leader", "follower", "candidate", "learner"})
        out.sample(role == status[Field::role].text(), fmt::format(R"(role="{}")", role));
    for (const auto& [field, name, help] : kStatusMetrics)
        out.family(name, help).sample(status[field].number());

    int voters = 0, reachable = 0;
    for (const Value& member : status[Field::members].list()) {
        if (member[Field::kind].text() != "voter") continue;
        ++voters;
        reachable += std::ranges::none_of(
            status[Field::unreachable].list(),
            [&](const Value& peer) { return peer[Field::node] == member[Field::node]; });
    }
    out.family("raft_voters", "Number of voters.").sample(voters);
    out.family("raft_voters_reachable", "Voters that this node can reach, including itself.")
        .sample(reachable);
}

void add_gateway(Exposition& out, const GatewayReport& report, std::uint64_t last) {
    out.family("raft_leader_changes_total", "Number of terms in which this node saw a leader.");
    for (std::size_t why = 0; why < report.leader_changes.size(); ++why)
        out.sample(report.leader_changes[why],
                   fmt::format(R"(reason="{}")", kLeaderLossNames[why]));
    out.family("raft_durable_index", "Index of the newest entry synced to this node's disk.")
        .sample(report.end.durable.value);
    out.family("raft_peer_match_index", "Leader only: highest index replicated to the peer.");
    for (const FollowerReport& peer : report.followers)
        out.sample(peer.match.value, peer_label(peer.node));
    out.family("raft_peer_lag_entries", "Leader only: entries that the peer has not acknowledged.");
    for (const FollowerReport& peer : report.followers)
        out.sample(last - peer.match.value, peer_label(peer.node));
    out.family("raft_peer_credit_bytes", "Leader only: remaining send window for the peer.");
    for (const FollowerReport& peer : report.followers)
        out.sample(peer.credit_bytes, peer_label(peer.node));
    out.family("credential_expiry_timestamp_seconds",
               "Unix time at which the next credential expires, if any does.");
    if (report.credential_expiry) out.sample(report.credential_expiry.value / 1'000'000);
    out.family("watches", "Number of open watches on this node.").sample(report.watches);
    out.family("request_duration_seconds", "Time from accepting a request to sending its reply.");
    for (const auto& [op, code, times] : report.requests)
        out.sample(times, fmt::format(R"(op="{}",code="{}")", op, code));
}

void add_state(Exposition& out, const StateCounts& counts) {
    out.family("sessions", "Number of open sessions in the cluster.").sample(counts.sessions);
    out.family("keys_expiring", "Number of keys with a time to live, including held locks.")
        .sample(counts.expiring);
    out.family("state_flushed_index", "Index of the newest entry flushed to the state files.")
        .sample(counts.flushed.value);
    out.family("snapshot_size_bytes",
               "Size of the snapshot being received, or 0 if there is no transfer.")
        .sample(counts.snapshot_bytes);
    out.family("snapshot_received_bytes", "Bytes of the current snapshot received so far.")
        .sample(counts.snapshot_received);
    out.family("history_first_revision", "Oldest revision at which all keys can be read.")
        .sample(counts.history_first.value);
    out.family("history_size_bytes", "Size of the history before compression.")
        .sample(counts.history_bytes);
    out.family(
           "history_cut_short",
           "1 if a lack of space or damage has made the history shorter than configured, else 0.")
        .sample(std::uint64_t{shorter_than_configured(counts.history_cut)});
    out.family("state_background_lookups_total", "Keys that reader threads loaded from the state.")
        .sample(counts.background_lookups);
    out.family("state_blocking_lookups_total",
               "Look-ups for which the main thread may have waited for the disk.")
        .sample(counts.blocking_lookups);
    out.family("leases", "Number of leases in the cluster.").sample(counts.leases);
    out.family("leases_max", "Maximum number of leases.").sample(CommandLimits().leases_max);
    out.family("quota_used_ratio", "Use of the fullest quota on keys, or on bytes, if one is set.");
    for (const auto& [quota, millionths] :
         {std::pair("keys", counts.quota_keys_used), std::pair("bytes", counts.quota_bytes_used)})
        if (millionths)
            out.sample(static_cast<double>(*millionths) / 1e6, fmt::format(R"(quota="{}")", quota));
}

void add_archive(Exposition& out, const StateCounts& counts, bool enabled) {
    out.family("archive_gaps_total", "With --archive: gaps from snapshots and failed writes.");
    if (enabled) out.sample(counts.archive_gaps);
    out.family("archive_lag_entries", "With --archive: applied entries that are not yet written.");
    if (enabled) out.sample(counts.archive_lag);
}

void add_machine(Exposition& out, const MachineCounts& counts) {
    const auto add = [&](const char* name, const char* help, auto value) {
        out.family(name, help);
        if (counts.version != 0) out.sample(value);
    };
    add("machine_version", "With a user's machine: the version in force.", counts.version);
    add("machine_commands_total", "With a user's machine: executed commands.", counts.commands);
    add("machine_saves_total", "With a user's machine: calls of save().", counts.saves);
    add("machine_image_bytes", "With a user's machine: the size of the last save.",
        counts.image_bytes);
    add("machine_journal_bytes", "With a user's machine: the commands stored since that save.",
        counts.journal_bytes);
    add("machine_wakes_total", "With a user's machine: calls of wake().", counts.wakes);
    add("machine_events_total", "With a user's machine: published events.", counts.events);
    add("machine_replay_seconds",
        "With a user's machine: the time of the commands since the last save.",
        seconds_of(counts.replay_time));
    add("machine_last_save_seconds", "With a user's machine: the duration of the last save.",
        seconds_of(counts.last_save));
}

void add_backups(Exposition& out, const Observed& observed) {
    const BackupScheduler::Meters none;
    const BackupScheduler::Meters& meters = observed.backups ? observed.backups->meters() : none;
    const auto add = [&](const char* name, const char* help, auto value) {
        out.family(name, fmt::format("With --backup-dir: {}", help));
        if (observed.backups) out.sample(value);
    };
    const std::int64_t made = meters.made_seconds;
    add("backup_age_seconds", "age of the newest verified backup, or the uptime without one.",
        wall_now().value / 1'000'000 - (made ? made : meters.started_seconds));
    add("backup_last_success_timestamp_seconds", "Unix time of that backup, or 0.", made);
    add("backup_size_bytes", "size of that backup.", meters.bytes.load());
    add("backup_interval_seconds", "configured time between backups.",
        seconds_of(observed.settings.backups.interval));
    add("backup_failures_total", "attempts that have failed.", meters.failures.load());
}

void add_ports(Exposition& out, const Observed& observed) {
    out.family("certificate_expiry_timestamp_seconds",
               "Unix time at which the port's TLS certificate, or one of its chain, expires.");
    const auto add_certificate = [&out](std::string_view port, const net::TlsContext* tls) {
        if (tls != nullptr) out.sample(tls->expires(), fmt::format(R"(port="{}")", port));
    };
    for (const auto& port : observed.ports) add_certificate(port->name(), port->tls());
    add_certificate("peer", observed.peer_tls);
    for (const auto& port : observed.ports) port->add_metrics(out);
}

void add_peers(Exposition& out, const Vitals& vitals) {
    const auto each = [&](const char* name, const char* help, std::uint64_t PeerTraffic::* field) {
        out.family(name, help);
        for (const auto& [peer, traffic] : vitals.peers)
            out.sample(traffic.*field, peer_label(peer));
    };
    each("peer_sent_messages_total", "Messages sent to the peer.", &PeerTraffic::messages);
    each("peer_sent_frames_total", "ZeroMQ frames sent to the peer.", &PeerTraffic::frames);
    each("peer_sent_bytes_total", "Message bytes sent to the peer.", &PeerTraffic::bytes);
    each("peer_dropped_messages_total",
         "Messages dropped because the peer was disconnected or its queue was full.",
         &PeerTraffic::dropped);
    each("peer_connections_total", "Connections established to the peer.",
         &PeerTraffic::connections);
    each("peer_heard_messages_total", "Messages accepted from the peer.", &PeerTraffic::heard);
}

void add_bus(Exposition& out, const BusCounts& counts) {
    out.family("peer_received_messages_total", "Messages received from all peers, by outcome.");
    out.sample(counts.peer_received.value(), R"(outcome="taken")");
    out.sample(counts.peer_refused.value(), R"(outcome="refused")");
    out.sample(counts.peer_malformed.value(), R"(outcome="malformed")");
    out.family("replies_dropped_total",
               "Replies dropped because the client had disconnected or was not reading.")
        .sample(counts.client_unsent.value());
}

void add_actors(Exposition& out, const NodeMeters& meters) {
    std::map<std::string, const ActorMeters*> actors;
    for (std::size_t i = 0; i < kActorCount; ++i)
        actors[fmt::format(R"(actor="{}")", to_string(ActorName(i)))] = &meters.of(ActorName(i));
    out.family("actor_queue_depth", "Number of messages in the actor's mailbox.");
    for (const auto& [label, actor] : actors) out.sample(actor->queued.load(), label);
    out.family("actor_queue_duration_seconds", "Time that messages waited in the actor's mailbox.");
    for (const auto& [label, actor] : actors) out.sample(actor->waits.read(), label);
    out.family("actor_handle_duration_seconds", "Duration of the actor's turns.");
    for (const auto& [label, actor] : actors) out.sample(actor->turns.read(), label);
    out.family("actor_turn_age_seconds", "Age of the actor's current turn, or 0 between turns.");
    for (const auto& [label, actor] : actors)
        out.sample(seconds_of(actor->turn_age(steady_now())), label);
    out.family("actor_messages_total", "Messages handled by the actor.");
    for (const auto& [label, actor] : actors)
        for (MessageType type = 0; type < kMessageCount; ++type)
            if (const std::uint64_t count = actor->handled[type].value())
                out.sample(count, fmt::format(R"({},type="{}")", label, name_of(type)));
}

void add_disk(Exposition& out, const Observed& observed) {
    out.family("log_sync_duration_seconds", "Time to write and sync a batch of log entries.")
        .sample(observed.syncs.read());
    const std::optional<DiskUsage> disk = disk_usage(observed.data);
    if (!disk) return;
    out.family("state_bytes", "Size of the state files in bytes.").sample(disk->state_bytes);
    out.family("disk_free_bytes", "Free space on the data directory's file system.")
        .sample(disk->free_bytes);
    out.family("disk_size_bytes", "Size of the data directory's file system.")
        .sample(disk->size_bytes);
}

std::string consumer_label(std::string_view consumer) {
    return fmt::format(R"(consumer="{}")", consumer);
}

// `status` is null if the main thread does not answer.
void add_memory(Exposition& out, const Observed& observed, const Value* status) {
    struct Consumer {
        std::string_view name;
        std::uint64_t used;
        std::optional<std::uint64_t> share = {};
    };
    const NodeSettings& settings = observed.settings;
    const StateUsage state = observed.memory.usage();
    std::vector<Consumer> consumers = {
        {"block_cache", observed.memory.cache_bytes(), observed.memory.cache_capacity()},
        {"record_cache", state.records, state.records_capacity},
        {"leases", state.leases},
        {"sessions", state.sessions},
        {"expiries", state.expiries},
        {"history", state.history},
        {"outcome_notes", state.outcome_notes},
        {"value_index", state.value_index, settings.state.values.index_bytes_max},
        {"value_cache", observed.values.cached_bytes(), settings.state.values.cache_bytes},
        {"changes", state.changes, settings.state.flush_bytes}};
    if (status) {
        consumers.push_back(
            {"requests", (*status)[Field::in_flight_bytes].number(), settings.gateway.bytes_max});
        consumers.push_back({"replies", (*status)[Field::unread_bytes].number(),
                             settings.gateway.unread_bytes_max});
    }
    out.family("memory_budget_bytes", "The memory budget in bytes.").sample(settings.memory);
    out.family("memory_used_bytes", "Estimated memory that the consumer uses.");
    for (const auto& [name, used, share] : consumers) out.sample(used, consumer_label(name));
    out.family("memory_share_bytes", "Memory that the consumer may use, if it has a limit.");
    for (const auto& [name, used, share] : consumers)
        if (share) out.sample(*share, consumer_label(name));
}

void add_caches(Exposition& out, const Observed& observed) {
    const BlockMeters& blocks = observed.memory.meters();
    const std::map<std::string, const CacheMeter*> caches = {
        {R"(cache="data_blocks")", &blocks.data},
        {R"(cache="index_blocks")", &blocks.index},
        {R"(cache="filter_blocks")", &blocks.filter},
        {R"(cache="records")", &observed.records},
        {R"(cache="large_values")", &observed.values.cache_meter()}};
    out.family("cache_hits_total", "Look-ups that the cache answered.");
    for (const auto& [label, meter] : caches) out.sample(meter->hits(), label);
    out.family("cache_misses_total", "Look-ups that had to read a file.");
    for (const auto& [label, meter] : caches) out.sample(meter->misses(), label);
}

void add_process(Exposition& out) {
    out.family("build_info", "Release version as a label; always 1.")
        .sample(1, "version=\"" RAFTBUS_VERSION "\"");
    out.family("clock_seconds", "This node's wall clock as Unix time.")
        .sample(seconds_of(Duration(wall_now().value)));
    out.family("process_cpu_seconds_total", "User and system CPU time in seconds.")
        .sample(static_cast<double>(std::clock()) / CLOCKS_PER_SEC);
    out.family("process_resident_memory_bytes", "Resident memory in bytes.")
        .sample(resident_bytes());
    out.family("process_threads", "Threads.").sample(thread_count());
    out.family("process_open_fds", "Number of open file descriptors.")
        .sample(std::min(open_files(), open_files_limit()));
    out.family("process_max_fds", "Maximum number of open file descriptors.")
        .sample(open_files_limit());
}

}  // namespace

std::string metrics_text(const Observed& observed, const Vitals* vitals) {
    Exposition out;
    out.family("live", "1 if the actors responded to this scrape, otherwise 0.")
        .sample(vitals != nullptr);
    if (vitals) {
        const Value status = status_in(vitals);
        add_status(out, status);
        add_gateway(out, vitals->gateway, status[Field::last].number());
        add_state(out, vitals->gateway.counts);
        add_archive(out, vitals->gateway.counts, !observed.settings.archive.directory.empty());
        add_machine(out, vitals->gateway.counts.machine);
        add_peers(out, *vitals);
        add_memory(out, observed, &status);
    } else {
        add_memory(out, observed, nullptr);
    }
    add_caches(out, observed);
    add_bus(out, observed.node.counts());
    add_actors(out, observed.node.meters());
    add_disk(out, observed);
    add_backups(out, observed);
    out.family("log_lines_dropped_total", "Lines of the server log that its output did not accept.")
        .sample(observed.logger.dropped_lines());
    add_ports(out, observed);
    add_process(out);
    return std::move(out.text);
}

}  // namespace raftbus::node
