// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/replies.hpp"

#include "messages/protocol/map_writer.hpp"
#include "messages/protocol/parcel.hpp"

namespace raftbus::client {

using maps::Binary, maps::MapWriter, maps::Milliseconds, maps::Nil;

void append_reply(std::string& out, const ReplyHead& head, const Failure& failure) {
    MapWriter map(out, head, false,
                  3 + (failure.current ? 2 : 0) + failure.first.has_value() +
                      failure.told.has_value() + (failure.seq != 0) + (failure.incarnation != 0) +
                      !failure.needs.empty() + bool(failure.time));
    map.field("error", to_string(failure.code))
        .field("message", std::string_view(failure.message))
        .field(
            "executed",
            std::string_view(may_be_executed(failure.code) || failure.unknown ? "unknown" : "no"));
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
    MapWriter map(out, head, true, reply.found ? 2 : 1);
    map.field("revision", reply.revision);
    if (reply.found) map.field("found", *reply.found);
}

void append_reply(std::string& out, const ReplyHead& head, const SessionReply& reply) {
    MapWriter(out, head, true, 1).field("session", reply.session);
}

namespace {

// The fields of STATUS, one a line; `field` is called with the name and the value of each.
template <class Field>
void each_field(const StatusReply& reply, Field field) {
    field("node", reply.node);
    field("cluster", reply.cluster);
    field("role", reply.role);
    field("term", reply.term);
    field("leader", reply.leader);
    field("first", reply.first);
    field("last", reply.last);
    field("commit", reply.commit);
    field("applied", reply.applied);
    field("digest", std::string_view(hex(reply.digest)));
    field("members", reply.members);
    field("version", reply.version);
    field("uptime_ms", reply.uptime_ms);
    field("client", reply.client);
    field("trace", reply.trace);
    field("storage_answers", reply.storage_answers);
    field("storage_full", reply.storage_full);
    field("keys", reply.keys);
    field("member", reply.member);
    if (reply.kept_out) field("kept_out", true);
    field("unreachable", reply.unreachable);
    field("in_flight", reply.in_flight);
    field("in_flight_bytes", reply.in_flight_bytes);
    field("unread_bytes", reply.unread_bytes);
    field("clients", reply.clients);
    field("clients_refused", reply.clients_refused);
    field("parcel_max", std::uint64_t{kParcelBodiesMax});
    field("cluster_version", std::uint64_t{reply.cluster_version});
    field("speaks", maps::Versions{reply.oldest, reply.newest});
    field("longest_turn_us", reply.longest_turn_us);
    field("longest_turn", reply.longest_turn);
    field("most_work", reply.most_work);
    field("large_value_bytes", reply.values.live);
    field("value_file_bytes", reply.values.files);
    field("value_pinned_bytes", reply.values.pinned);
    field("log_bytes", reply.values.log);
    field("cluster_name", reply.cluster_name);
    field("incarnation", reply.incarnation);
    field("security", reply.security);
    field("unauthorized", reply.unauthorized);
    field("behind", reply.behind);
    field("leases", reply.counts.leases);
    field("history_first", reply.counts.history_first);
    field("history_bytes", reply.counts.history_bytes);
    field("settings", reply.settings);
    if (reply.diverged) field("diverged", *reply.diverged);
    if (!reply.damaged.empty()) field("damaged", reply.damaged);
}

}  // namespace

void append_reply(std::string& out, const ReplyHead& head, const StatusReply& reply) {
    std::uint32_t fields = 0;
    each_field(reply, [&](std::string_view, const auto&) { ++fields; });
    MapWriter map(out, head, true, fields);
    each_field(reply, [&](std::string_view name, const auto& value) { map.field(name, value); });
}

void append_reply(std::string& out, const ReplyHead& head, const HeartbeatReply& reply) {
    MapWriter(out, head, true, 3)
        .field("leader", reply.leader)
        .field("term", reply.term)
        .field("round_trip_us", reply.round_trip_us);
}

void append_reply(std::string& out, const ReplyHead& head, const LogReply& reply) {
    MapWriter(out, head, true, 4)
        .field("entries", reply.entries)
        .field("first", reply.first)
        .field("last", reply.last)
        .field("more", reply.more);
}

void append_reply(std::string& out, const ReplyHead& head, const ElectReply& reply) {
    MapWriter(out, head, true, 2).field("leader", reply.leader).field("term", reply.term);
}

void append_reply(std::string& out, const ReplyHead& head, const MembersReply& reply) {
    MapWriter(out, head, true, 1).field("members", reply.members);
}

void append_reply(std::string& out, const ReplyHead& head, const SnapshotReply& reply) {
    MapWriter(out, head, true, 1).field("index", reply.index);
}

void append_reply(std::string& out, const ReplyHead& head, const CancelledReply&) {
    MapWriter(out, head, true, 1).field("cancelled", true);
}

void append_reply(std::string& out, const ReplyHead& head, const KeepAliveReply& reply) {
    MapWriter(out, head, true, 1).field("watches", reply.watches);
}

void append_reply(std::string& out, const ReplyHead& head, const IncarnateReply& reply) {
    MapWriter(out, head, true, 2)
        .field("incarnation", reply.incarnation)
        .field("revision", reply.revision);
}

void append_reply(std::string& out, const ReplyHead& head, const BackupReply& reply) {
    const BackupPiece& piece = reply.piece;
    MapWriter(out, head, true, 9)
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

void append_reply(std::string& out, const ReplyHead& head, const KeysReply& reply) {
    MapWriter(out, head, true, 4)
        .field("revision", reply.keyring.changed())
        .field("names", reply.keyring.holders())
        .field("nodes", reply.keyring.nodes().nodes)
        .field("serial", reply.keyring.nodes().serial);
}

void append_reply(std::string& out, const ReplyHead& head, const AuditReply& reply) {
    MapWriter(out, head, true, 4)
        .field("records", reply.page.records)
        .field("next", reply.page.next)
        .field("offset", reply.page.offset)
        .field("applied", reply.page.applied);
}

}  // namespace raftbus::client
