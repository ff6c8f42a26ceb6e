// SPDX-License-Identifier: MPL-2.0
#include "etcd/etcd_metrics.hpp"

#include <filesystem>
#include <numeric>

#include "base/os/clock.hpp"
#include "etcd/services/cluster/cluster.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/op_kinds.hpp"
#include "node/http/exposition.hpp"

namespace raftbus::etcd {
namespace {

// A write that a condition or a limit has refused is not a failed proposal.
std::uint64_t failed_proposals(const GatewayReport& report) {
    std::uint64_t failed = 0;
    for (const auto& [op, code, times] : report.requests) {
        const auto& rows = client::kOperations.rows;
        const auto* row = std::ranges::find(rows, op, &client::OpInfo::name);
        if (row != std::end(rows) && client::is_write(client::Op(row - rows)) &&
            (code == to_string(client::ErrorCode::no_leader) ||
             code == to_string(client::ErrorCode::timeout)))
            failed = std::accumulate(times.counts.begin(), times.counts.end(), failed);
    }
    return failed;
}

void add_etcd_server(node::Exposition& out, const Value& status, const GatewayReport& report) {
    const std::uint64_t commit = status[Field::commit].number();
    const auto& changes = report.leader_changes;
    out.family("etcd_server_id", "This member's ID as a label; always 1.")
        .sample(1, fmt::format(R"(server_id="{:x}")", status[Field::node].number()));
    out.family("etcd_server_has_leader", "1 if this member knows a leader, otherwise 0.")
        .sample(status[Field::leader].number() != 0);
    out.family("etcd_server_is_leader", "1 if this member is the leader, otherwise 0.")
        .sample(status[Field::role].text() == "leader");
    out.family("etcd_server_is_learner", "1 if this member is a learner, otherwise 0.")
        .sample(status[Field::role].text() == "learner");
    out.family("etcd_server_leader_changes_seen_total", "Terms in which this member saw a leader.")
        .sample(std::accumulate(changes.begin(), changes.end(), std::uint64_t{0}));
    out.family("etcd_server_proposals_committed_total", "Index of the newest committed log entry.")
        .sample(commit);
    out.family("etcd_server_proposals_applied_total", "Index of the newest applied log entry.")
        .sample(status[Field::applied].number());
    out.family("etcd_server_proposals_pending", "Log entries that are not committed yet.")
        .sample(std::max(status[Field::last].number(), commit) - commit);
    out.family("etcd_server_proposals_failed_total", "Writes without a leader or a timely commit.")
        .sample(failed_proposals(report));
    out.family("process_start_time_seconds", "Unix time at which the node started.")
        .sample((static_cast<std::uint64_t>(wall_now().value) / 1'000 -
                 status[Field::uptime_ms].number()) /
                1'000);
}

void add_etcd_store(node::Exposition& out, const Value& status, const GatewayReport& report) {
    out.family("etcd_debugging_mvcc_keys_total", "Estimated number of keys.", "gauge")
        .sample(status[Field::keys].number());
    out.family("etcd_debugging_mvcc_current_revision", "The revision of the last change.")
        .sample(revision_at(LogIndex(status[Field::applied].number()), report.counts.last_change)
                    .value);
    out.family("etcd_debugging_mvcc_compact_revision", "The oldest revision that can be read.")
        .sample(report.counts.history_first.value);
    out.family("etcd_debugging_mvcc_watcher_total", "Number of open watches.", "gauge")
        .sample(report.watches);
    out.family("etcd_mvcc_put_total", "Writes of a key that this member has applied.")
        .sample(report.counts.keys_set);
    out.family("etcd_mvcc_delete_total", "Keys that this member has deleted or expired.")
        .sample(report.counts.keys_deleted);
    TimeBuckets flushes = report.counts.flush_times;
    flushes.counts.resize(TimeBuckets::kBuckets);
    out.family("etcd_disk_backend_commit_duration_seconds", "Time to flush the state to disk.")
        .sample(flushes);
}

void add_etcd_peers(node::Exposition& out, const Value& status, const Vitals& vitals) {
    out.family("etcd_network_peer_sent_bytes_total", "Message bytes sent to the peer.");
    for (const auto& [peer, traffic] : vitals.peers)
        out.sample(traffic.bytes, fmt::format(R"(To="{:x}")", peer.value));
    out.family("etcd_network_peer_received_bytes_total", "Message bytes received from the peer.");
    for (const auto& [peer, traffic] : vitals.peers)
        out.sample(traffic.heard_bytes, fmt::format(R"(From="{:x}")", peer.value));
    out.family("etcd_network_peer_round_trip_time_seconds", "Time of a ping to the peer and back.",
               "histogram");
    for (const auto& [peer, traffic] : vitals.peers) {
        TimeBuckets round_trips = traffic.round_trips;
        round_trips.counts.resize(TimeBuckets::kBuckets);
        out.sample(round_trips, fmt::format(R"(To="{:x}")", peer.value));
    }
    out.family("etcd_network_peer_sent_failures_total", "Messages to the peer that were dropped.");
    for (const auto& [peer, traffic] : vitals.peers)
        out.sample(traffic.dropped, fmt::format(R"(To="{:x}")", peer.value));
    out.family("etcd_network_active_peers", "1 if this member can reach the peer, otherwise 0.");
    for (const auto& [peer, traffic] : vitals.peers) {
        const auto is_peer = [id = peer.value](const Value& one) {
            return one[Field::node].number() == id;
        };
        out.sample(
            std::ranges::none_of(status[Field::unreachable].list(), is_peer),
            fmt::format(R"(Local="{:x}",Remote="{:x}")", status[Field::node].number(), peer.value));
    }
}

void add_etcd_calls(node::Exposition& out, const etcd::Meters& meters) {
    const auto labels_of = [](const etcd::Meters::Calls& calls) {
        return fmt::format(R"(grpc_method="{}",grpc_service="{}",grpc_type="{}")", calls.method,
                           calls.service, calls.type);
    };
    const std::vector<etcd::Meters::MethodTotals> totals = meters.totals();
    out.family("grpc_server_started_total", "Calls that have begun, also in JSON.");
    for (const auto& [started, durations] : totals) out.sample(started.count, labels_of(started));
    // To keep the page short, an unused method has no histogram, unless it is Range.
    out.family("grpc_server_handling_seconds", "Time from the start of a call to its end.",
               "histogram");
    for (const auto& [started, durations] : totals)
        if (started.count > 0 || started.method == "Range")
            out.sample(durations, labels_of(started));
    std::uint64_t ranges = 0, txns = 0;
    for (const auto& [started, durations] : totals) {
        if (started.method == "Range" || started.method == "RangeStream") ranges += started.count;
        if (started.method == "Txn") txns += started.count;
    }
    out.family("etcd_mvcc_range_total", "Calls of Range and RangeStream at this member.")
        .sample(ranges);
    out.family("etcd_mvcc_txn_total", "Calls of Txn at this member.").sample(txns);
    out.family("etcd_server_health_success", "Requests for /health that have succeeded.", "counter")
        .sample(meters.health_successes.load());
    out.family("etcd_server_health_failures", "Requests for /health that have failed.", "counter")
        .sample(meters.health_failures.load());
    out.family("etcd_network_client_grpc_received_bytes_total", "Bytes of requests, also in JSON.")
        .sample(meters.received_bytes());
    out.family("etcd_network_client_grpc_sent_bytes_total", "Bytes of responses, also in JSON.")
        .sample(meters.sent_bytes());
}

// Alerts divide the size by the quota. Without --quota-backend-bytes, only the disk limits the
// size.
void add_etcd_disk(node::Exposition& out, const node::Observed& observed, const Meters& meters,
                   std::uint64_t data_bytes) {
    out.family("etcd_disk_wal_fsync_duration_seconds", "Time to write and sync log entries.")
        .sample(observed.syncs.read());
    const std::uint64_t quota = meters.quota_bytes;
    for (const char* name :
         {"etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes"})
        out.family(name, "Size of the data directory; with a quota, of the keys and values.")
            .sample(quota > 0 ? meters.live_bytes.load() : data_bytes);
    std::error_code error;
    const std::filesystem::space_info space = std::filesystem::space(observed.data, error);
    if (quota > 0 || !error)
        out.family("etcd_server_quota_backend_bytes",
                   "The quota, or that size plus the free space.")
            .sample(quota > 0 ? quota : data_bytes + space.available);
}

}  // namespace

void add_port_metrics(node::Exposition& out, const Meters& meters, const net::TlsContext* tls) {
    out.family("authority_expiry_timestamp_seconds",
               "Unix time at which the first authority in --etcd-ca expires.");
    if (tls != nullptr && tls->authority_expires() != 0) out.sample(tls->authority_expires());
    out.family("etcd_connections", "Number of open connections to the etcd port.")
        .sample(meters.connections.load());
    out.family("etcd_memory_bytes", "Bytes of requests and responses that the etcd port holds.")
        .sample(meters.memory_bytes.load());
    out.family("grpc_server_handled_total",
               "Calls of the etcd port that have ended, also in JSON.");
    for (const auto& [type, service, method, code, count] : meters.calls())
        out.sample(count, fmt::format(
                              R"(grpc_code="{}",grpc_method="{}",grpc_service="{}",grpc_type="{}")",
                              code, method, service, type));
}

std::string etcd_metrics_text(const node::Observed& observed, const Meters& meters,
                              std::uint64_t data_bytes) {
    const auto vitals = observed.node.vitals(std::chrono::seconds(1));
    const std::string_view version = etcd::kEtcdVersion;
    node::Exposition out(/*is_of_etcd=*/true);
    out.family("etcd_server_version", "The version of etcd's API as a label; always 1.")
        .sample(1, fmt::format(R"(server_version="{}")", version));
    out.family("etcd_cluster_version", "That version without its patch level; always 1.")
        .sample(1, fmt::format(R"(cluster_version="{}")", version.substr(0, version.rfind('.'))));
    if (vitals) {
        const Value status = node::status_in(vitals.get());
        add_etcd_server(out, status, vitals->gateway);
        add_etcd_store(out, status, vitals->gateway);
        add_etcd_peers(out, status, *vitals);
    }
    add_etcd_calls(out, meters);
    add_etcd_disk(out, observed, meters, data_bytes);
    return out.text + node::metrics_text(observed, vitals.get());
}

}  // namespace raftbus::etcd
