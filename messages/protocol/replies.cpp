// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/replies.hpp"

#include "messages/peers/machine_cluster.hpp"
#include "messages/protocol/map_writer.hpp"
#include "messages/protocol/parcel.hpp"

namespace raftbus::client {

using maps::Binary, maps::MapWriter, maps::Milliseconds, maps::Nil;

void append_reply(std::string& out, const ReplyHead& head, const Failure& failure) {
    MapWriter map(out, head, false);
    map.field("error", to_string(failure.code))
        .field("message", std::string_view(failure.message))
        .field(
            "executed",
            std::string_view(may_be_executed(failure.code) || failure.unknown ? "unknown" : "no"));
    if (failure.reason != Incident::Reason::none) map.field("reason", to_string(failure.reason));
    if (failure.current)
        map.field("revision", failure.current->revision).field("found", failure.current->found);
    if (failure.first) map.field("first", *failure.first);
    if (failure.told) map.field("revision", *failure.told);
    if (failure.seq) map.field("seq", failure.seq);
    if (failure.incarnation) map.field("incarnation", failure.incarnation);
    if (!failure.needs.empty()) map.field("needs", std::string_view(failure.needs));
    if (failure.time) map.field("time_ms", Milliseconds{failure.time});
}

void append_reply(std::string& out, const ReplyHead& head, const WriteReply& reply) {
    MapWriter map(out, head);
    map.field("revision", reply.revision);
    if (reply.found) map.field("found", *reply.found);
}

void append_reply(std::string& out, const ReplyHead& head, const SessionReply& reply) {
    MapWriter(out, head).field("session", reply.session);
}

void append_reply(std::string& out, const ReplyHead& head, const StatusReply& reply) {
    MapWriter map(out, head);
    map.field("node", reply.node);
    map.field("cluster", reply.cluster);
    map.field("role", reply.role);
    map.field("term", reply.term);
    map.field("leader", reply.leader);
    map.field("first", reply.first);
    map.field("last", reply.last);
    map.field("commit", reply.commit);
    map.field("applied", reply.applied);
    map.field("digest", std::string_view(hex(reply.digest)));
    map.field("members", reply.members);
    map.field("version", reply.version);
    map.field("uptime_ms", reply.uptime_ms);
    map.field("client", reply.client);
    map.field("trace", reply.trace);
    map.field("storage_answers", reply.storage_answers);
    map.field("storage_full", reply.storage_full);
    if (reply.promise_ms > 0) map.field("promise_ms", reply.promise_ms);
    map.field("keys", reply.keys);
    map.field("member", reply.member);
    if (reply.kept_out) map.field("kept_out", true);
    map.field("unreachable", reply.unreachable);
    map.field("in_flight", reply.in_flight);
    map.field("in_flight_bytes", reply.in_flight_bytes);
    map.field("unread_bytes", reply.unread_bytes);
    map.field("clients", reply.clients);
    map.field("clients_refused", reply.clients_refused);
    map.field("parcel_max", std::uint64_t{kParcelBodiesMax});
    map.field("cluster_version", std::uint64_t{reply.cluster_version});
    map.field("speaks", maps::Versions{reply.oldest, reply.newest});
    map.field("longest_turn_us", reply.longest_turn_us);
    map.field("longest_turn", reply.longest_turn);
    map.field("most_work", reply.most_work);
    map.field("large_value_bytes", reply.values.live);
    map.field("value_file_bytes", reply.values.files);
    map.field("value_pinned_bytes", reply.values.pinned);
    map.field("log_bytes", reply.values.log);
    map.field("cluster_name", reply.cluster_name);
    map.field("incarnation", reply.incarnation);
    map.field("security", reply.security);
    map.field("unauthorized", reply.unauthorized);
    map.field("behind", reply.behind);
    map.field("leases", reply.counts.leases);
    map.field("history_first", reply.counts.history_first);
    map.field("history_bytes", reply.counts.history_bytes);
    map.field("settings", reply.settings);
    if (reply.counts.last_change) map.field("last_change", reply.counts.last_change.value);
    if (reply.counts.changes) map.field("changes", reply.counts.changes);
    if (reply.counts.history_cut != HistoryCut::none)
        map.field("history_cut", name_of(reply.counts.history_cut));
    if (reply.epoch != WallTime())
        map.field("epoch", static_cast<std::uint64_t>(reply.epoch.value));
    if (reply.highest_removed) map.field("highest_removed", reply.highest_removed);
    if (reply.counts.snapshot_bytes) map.field("snapshot_bytes", reply.counts.snapshot_bytes);
    if (!reply.options.empty()) map.field("options", reply.options);
    if (!reply.page.empty()) map.field("page", reply.page);
    if (!reply.user.empty()) map.field("user", reply.user);
    if (reply.login_required) map.field("login_required", true);
    if (reply.machine_supports) {
        map.field("machine", machine_of_cluster(reply.cluster_name));
        map.field("machine_version", reply.counts.machine.version);
        map.field("machine_supports", reply.machine_supports);
        map.field("machine_commands", reply.counts.machine.commands);
        if (reply.counts.machine.saving) map.field("machine_saving", true);
    }
    if (!reply.alarms.empty()) map.field("alarms", reply.alarms);
    if (reply.backend_quota) map.field("backend_quota", *reply.backend_quota);
    if (!reply.overload.empty()) map.field("overload", reply.overload);
    if (!reply.stalled.empty()) map.field("stalled", reply.stalled);
    if (!reply.founding.empty()) map.field("founding", reply.founding);
    if (!reply.predecessors.empty()) {
        map.array("predecessors", reply.predecessors.size());
        for (const std::uint64_t id : reply.predecessors) map.write(std::string_view(id_text(id)));
    }
    if (reply.diverged) map.field("diverged", *reply.diverged);
    if (!reply.damaged.empty()) map.field("damaged", reply.damaged);
}

void append_reply(std::string& out, const ReplyHead& head, const HeartbeatReply& reply) {
    MapWriter(out, head)
        .field("leader", reply.leader)
        .field("term", reply.term)
        .field("round_trip_us", reply.round_trip_us);
}

void append_reply(std::string& out, const ReplyHead& head, const LogReply& reply) {
    MapWriter(out, head)
        .field("entries", reply.entries)
        .field("first", reply.first)
        .field("last", reply.last)
        .field("more", reply.more);
}

void append_reply(std::string& out, const ReplyHead& head, const ElectReply& reply) {
    MapWriter(out, head).field("leader", reply.leader).field("term", reply.term);
}

void append_reply(std::string& out, const ReplyHead& head, const MembersReply& reply) {
    MapWriter(out, head).field("members", reply.members);
}

void append_reply(std::string& out, const ReplyHead& head, const SnapshotReply& reply) {
    MapWriter(out, head).field("index", reply.index);
}

void append_reply(std::string& out, const ReplyHead& head, const CancelledReply&) {
    MapWriter(out, head).field("cancelled", true);
}

void append_reply(std::string& out, const ReplyHead& head, const KeepAliveReply& reply) {
    MapWriter map(out, head);
    map.field("watches", reply.watches);
    if (reply.revision) map.field("revision", *reply.revision);
}

void append_reply(std::string& out, const ReplyHead& head, const IncarnateReply& reply) {
    MapWriter(out, head).field("incarnation", reply.incarnation).field("revision", reply.revision);
}

void append_reply(std::string& out, const ReplyHead& head, const BackupScheduledReply&) {
    MapWriter(out, head).field("schedule", true);
}

void append_reply(std::string& out, const ReplyHead& head, const BackupReply& reply) {
    const BackupPiece& piece = reply.piece;
    MapWriter(out, head)
        .field("backup", piece.snapshot.id)
        .field("revision", piece.snapshot.last.index)
        .field("term", piece.snapshot.last.term)
        .field("digest", std::string_view(hex(piece.digest)))
        .field("time_us", static_cast<std::uint64_t>(piece.clock.value))
        .field("size", piece.snapshot.size)
        .field("offset", piece.offset)
        .field("crc", std::uint64_t{piece.crc})
        .field("bytes", Binary{piece.bytes.view()});
}

void append_reply(std::string& out, const ReplyHead& head, const ViewReply& reply) {
    const ViewPiece& piece = reply.piece;
    MapWriter(out, head)
        .field("view", piece.view)
        .field("revision", piece.revision)
        .field("last_change", piece.last_change.value)
        .field("next", piece.next)
        .field("more", piece.more)
        .field("records", Binary{piece.records.view()});
}

void append_reply(std::string& out, const ReplyHead& head, const ViewClosedReply&) {
    MapWriter(out, head).field("close", true);
}

void append_reply(std::string& out, const ReplyHead& head, const KeysReply& reply) {
    const auth::Accounts& accounts = reply.keyring.accounts();
    MapWriter map(out, head);
    map.field("revision", reply.keyring.changed());
    if (reply.name.empty())
        map.field("names", reply.keyring.holders())
            .field("nodes", reply.keyring.nodes().nodes)
            .field("serial", reply.keyring.nodes().serial);
    if (!reply.previous_uses.empty()) map.field("previous_uses", reply.previous_uses);
    if (accounts == auth::Accounts()) return;
    map.field("login_required", accounts.required).field("signers", accounts.signers);
    if (reply.name.empty())
        map.field("accounts", accounts.users).field("roles", accounts.roles);
    else if (const auth::Account* const user = accounts.user(reply.name))
        map.field("accounts", std::vector{*user});
}

void append_reply(std::string& out, const ReplyHead& head, const AuditReply& reply) {
    MapWriter(out, head)
        .field("records", reply.page.records)
        .field("next", reply.page.next)
        .field("offset", reply.page.offset)
        .field("applied", reply.page.applied);
}

}  // namespace raftbus::client
