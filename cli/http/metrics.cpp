// SPDX-License-Identifier: MPL-2.0
// metrics: every metric of a node, with its help. docs/operations/monitoring.md repeats them, and a
// test compares.
#include <ctime>
#include <filesystem>
#include <fstream>
#include <semaphore>

#include "bus/open_files.hpp"
#include "cli/http/exposition.hpp"
#include "cli/http/paths.hpp"
#include "cli/trouble.hpp"
#include "messages/text.hpp"
#include "process/clock.hpp"

namespace raftbus::cli::http {
namespace {

std::string peer_label(NodeId peer) {
    return fmt::format(R"(peer="{}")", peer.value);
}

struct StatusMetric {
    std::string_view field, name, help;
};
constexpr StatusMetric kStatusMetrics[] = {
    {"term", "raft_term", "The current term."},
    {"leader", "raft_leader", "The leader's id; 0 if none is known."},
    {"first", "raft_first_index", "The oldest entry of the log."},
    {"last", "raft_last_index", "The newest entry of the log."},
    {"commit", "raft_commit_index", "The newest committed entry of the log."},
    {"applied", "raft_applied_index", "The newest entry in the state."},
    {"behind", "raft_behind_entries", "Known to be committed, and not applied here."},
    {"cluster_version", "cluster_version", "The version that the cluster speaks."},
    {"keys", "keys", "An estimate of the keys in the store."},
    {"log_bytes", "log_bytes", "Of the log's files."},
    {"large_value_bytes", "value_live_bytes", "Of the large values that are in use."},
    {"value_file_bytes", "value_file_bytes", "Of the files of large values, with garbage."},
    {"value_pinned_bytes", "value_pinned_bytes", "Kept only for a snapshot, backup or read."},
    {"in_flight", "requests_in_flight", "Taken, and not answered yet."},
    {"in_flight_bytes", "requests_in_flight_bytes", "Of the requests in flight."},
    {"unread_bytes", "replies_unread_bytes", "Of long replies that clients have not taken."},
    {"clients", "clients", "Connections of clients."},
    {"clients_refused", "clients_refused_total", "Connections that were refused."},
};

void add_status(Exposition& out, const Value& status) {
    out.family("node_info", "Always 1.")
        .sample(1, fmt::format(R"(node="{}",security="{}")", status["node"].number(),
                               status["security"].text()));
    out.family("check_passing", "1 for each check of /readyz that passes.");
    for (const auto& [name, fault] : readiness_of(status))
        out.sample(fault.empty(), fmt::format(R"(check="{}")", name));
    out.family("raft_role", "1 for this node's role.");
    for (const std::string_view role : {"leader", "follower", "candidate", "learner"})
        out.sample(role == status["role"].text(), fmt::format(R"(role="{}")", role));
    for (const auto& [field, name, help] : kStatusMetrics)
        out.family(name, help).sample(status[field].number());

    int voters = 0, reachable = 0;
    for (const Value& member : status["members"].list()) {
        if (member["kind"].text() != "voter") continue;
        ++voters;
        reachable += std::ranges::none_of(status["unreachable"].list(), [&](const Value& peer) {
            return peer["node"] == member["node"];
        });
    }
    out.family("raft_voters", "Members that vote.").sample(voters);
    out.family("raft_voters_reachable", "Voters that this node reaches, itself included.")
        .sample(reachable);
}

void add_gateway(Exposition& out, const GatewayReport& report, std::uint64_t last) {
    out.family("raft_leader_changes_total", "Terms whose leader this node came to know.");
    for (std::size_t why = 0; why < report.leader_changes.size(); ++why)
        out.sample(report.leader_changes[why],
                   fmt::format(R"(reason="{}")", kLeaderLossNames[why]));
    out.family("raft_durable_index", "The newest entry on this node's disk.")
        .sample(report.end.durable.value);
    out.family("raft_peer_match_index", "At a leader: how far the peer has its log.");
    for (const auto& [peer, match, credit] : report.followers)
        out.sample(match.value, peer_label(peer));
    out.family("raft_peer_lag_entries", "At a leader: entries that the peer has not confirmed.");
    for (const auto& [peer, match, credit] : report.followers)
        out.sample(last - match.value, peer_label(peer));
    out.family("raft_peer_credit_bytes",
               "At a leader: what the peer may still be sent unconfirmed.");
    for (const auto& [peer, match, credit] : report.followers) out.sample(credit, peer_label(peer));
    out.family("watches", "Open at this node.").sample(report.watches);
    out.family("request_duration_seconds", "From taking a request to answering it.");
    for (const auto& [op, code, times] : report.requests)
        out.sample(times, fmt::format(R"(op="{}",code="{}")", op, code));
}

void add_state(Exposition& out, const StateCounts& counts) {
    out.family("sessions", "Open in the cluster.").sample(counts.sessions);
    out.family("keys_expiring", "Keys with a time to live; each lock that is held is one.")
        .sample(counts.expiring);
    out.family("state_flushed_index", "The newest entry in the state's files.")
        .sample(counts.flushed.value);
    out.family("snapshot_size_bytes", "Of the snapshot that is arriving; 0 if none is.")
        .sample(counts.snapshot_bytes);
    out.family("snapshot_received_bytes", "Of that snapshot, so far.")
        .sample(counts.snapshot_received);
}

void add_peers(Exposition& out, const Vitals& vitals) {
    const auto each = [&](const char* name, const char* help, std::uint64_t PeerTraffic::*field) {
        out.family(name, help);
        for (const auto& [peer, traffic] : vitals.peers)
            out.sample(traffic.*field, peer_label(peer));
    };
    each("peer_sent_messages_total", "Sent to the peer.", &PeerTraffic::messages);
    each("peer_sent_frames_total", "Of the messages to the peer.", &PeerTraffic::frames);
    each("peer_sent_bytes_total", "Of their heads and bodies.", &PeerTraffic::bytes);
    each("peer_dropped_messages_total", "No connection, or a full queue.", &PeerTraffic::dropped);
    each("peer_connections_total", "Made to the peer.", &PeerTraffic::connections);
    each("peer_heard_messages_total", "Taken from the peer.", &PeerTraffic::heard);
}

void add_bus(Exposition& out, const BusCounts& counts) {
    out.family("peer_received_messages_total", "From all peers, by what became of them.");
    out.sample(counts.peer_received, R"(outcome="taken")");
    out.sample(counts.peer_refused, R"(outcome="refused")");
    out.sample(counts.peer_malformed, R"(outcome="malformed")");
    out.family("replies_dropped_total", "Their clients were gone, or did not read.")
        .sample(counts.client_unsent);
}

void add_actors(Exposition& out, const NodeMeters& meters) {
    std::map<std::string, const ActorMeters*> actors;
    for (std::size_t i = 0; i < kActorCount; ++i)
        actors[fmt::format(R"(actor="{}")", to_string(ActorName(i)))] = &meters.of(ActorName(i));
    out.family("actor_queue_depth", "Messages in the actor's mailbox.");
    for (const auto& [label, actor] : actors) out.sample(actor->queued.load(), label);
    out.family("actor_queue_duration_seconds", "How long messages waited in it.");
    for (const auto& [label, actor] : actors) out.sample(actor->waits.read(), label);
    out.family("actor_handle_duration_seconds", "Of the actor's turns.");
    for (const auto& [label, actor] : actors) out.sample(actor->turns.read(), label);
    out.family("actor_turn_age_seconds", "Of the turn that is under way; 0 between turns.");
    for (const auto& [label, actor] : actors) {
        const Moment since = actor->turn_since.load();
        out.sample(since == Moment() ? 0 : seconds_of(steady_now() - since), label);
    }
    out.family("actor_messages_total", "That the actor has handled.");
    for (const auto& [label, actor] : actors)
        for (MessageType type = 0; type < kMessageCount; ++type)
            if (const std::uint64_t count = actor->handled[type].value())
                out.sample(count, fmt::format(R"({},type="{}")", label, name_of(type)));
}

// Files may go away meanwhile.
std::uint64_t bytes_in_directory(const std::string& directory) {
    std::uint64_t bytes = 0;
    std::error_code error, gone;
    for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end;
         at.increment(error))
        if (const std::uint64_t size = at->file_size(gone); !gone) bytes += size;
    return bytes;
}

void add_disk(Exposition& out, const Observed& observed) {
    out.family("log_sync_duration_seconds", "Of writing a burst to the log, and syncing it.")
        .sample(observed.syncs.read());
    // A file system that hangs must leave threads for the probes.
    static std::counting_semaphore<> at_the_disk(4);
    if (!at_the_disk.try_acquire()) return;
    out.family("state_bytes", "Of the state's files.")
        .sample(bytes_in_directory(observed.data + "/state"));
    std::error_code error;
    const std::filesystem::space_info space = std::filesystem::space(observed.data, error);
    at_the_disk.release();
    if (error) return;
    out.family("disk_free_bytes", "On the file system of the data.").sample(space.available);
    out.family("disk_size_bytes", "Of the file system of the data.").sample(space.capacity);
}

// The number in a line of /proc/self/status.
std::uint64_t process_figure(std::string_view name) {
    std::ifstream lines("/proc/self/status");
    std::uint64_t figure = 0;
    for (std::string word; lines >> word;)
        if (word == name && lines >> figure) break;
    return figure;
}

void add_process(Exposition& out) {
    out.family("build_info", "Always 1.").sample(1, "version=\"" RAFTBUS_VERSION "\"");
    out.family("clock_seconds", "This node's wall clock, since 1970.")
        .sample(seconds_of(Duration(wall_now().value)));
    out.family("process_cpu_seconds_total", "Processor time, also in the kernel.")
        .sample(static_cast<double>(std::clock()) / CLOCKS_PER_SEC);
    out.family("process_resident_memory_bytes", "Resident memory.")
        .sample(process_figure("VmRSS:") << 10);
    out.family("process_threads", "Threads.").sample(process_figure("Threads:"));
    out.family("process_open_fds", "Open files.")
        .sample(std::min(open_files(), open_files_limit()));
    out.family("process_max_fds", "The limit of open files.").sample(open_files_limit());
}

}  // namespace

std::string metrics_text(const Observed& observed, const Vitals* vitals) {
    Exposition out;
    out.family("live", "1 if the actors have answered this scrape.").sample(vitals != nullptr);
    if (vitals) {
        const Value status = status_in(vitals);
        add_status(out, status);
        add_gateway(out, vitals->gateway, status["last"].number());
        add_state(out, vitals->gateway.counts);
        add_peers(out, *vitals);
    }
    add_bus(out, observed.node.counts());
    add_actors(out, observed.node.meters());
    add_disk(out, observed);
    add_process(out);
    return std::move(out.text);
}

}  // namespace raftbus::cli::http
