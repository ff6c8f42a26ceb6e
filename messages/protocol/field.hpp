// SPDX-License-Identifier: MPL-2.0
// field: the names of all fields of the native protocol (docs/reference/protocol.md). Code names a
// field by its enumerator, because a misspelt string would silently read as empty.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

namespace raftbus {

// Each enumerator is spelled like the field's name on the wire, plus an underscore if that name is
// a keyword. The fields that client::Fields finds in a request come first, up to `alarms`.
#define RAFTBUS_PROTOCOL_FIELDS(...)                 \
    enum class Field : std::uint8_t { __VA_ARGS__ }; \
    inline constexpr std::string_view kFieldList = #__VA_ARGS__
RAFTBUS_PROTOCOL_FIELDS(
    op, id, timeout_ms, trace, session, seq, key, value, if_revision, if_value, ttl_ms, consistency,
    prefix, start, end, limit, keys_only, from, node, peer, client, learner, progress_ms, backup,
    offset, needs_version, from_part, incarnation, keepalive_ms, above, disk, action, name,
    public_key, role, read, write, expires_ms, grace_ms, rate, bytes_per_second, by, traceparent,
    at, prev, lease, leases, sequence, ephemeral, reverse, min_revision, max_revision, only, after,
    keys_max, bytes_max, no_end, left_ms, owner, skip_only, with_ttl, keep_ttl, with_version,
    keep_value, existing, whole, lease_id, all_ids, with_progress, revision, compare, is, to, sort,
    new_term, schedule, epoch, peer_urls, client_urls, password_hash, access, image_bytes,
    image_info, confirm_ms, keys, time_us, pin, with_last_change, with_size, program, pid, succeeds,
    replaces, view, close, with_crc,
    // The parts of a transaction.
    if_, then, else_, present, unchanged_since, count,
    // The fields of replies about alarms.
    alarms, backend, backend_quota,
    // The other fields that only replies have.
    account, accounts, applied, behind, bound, branch, by_majority, bytes, cancelled, cause,
    clients, clients_refused, cluster, cluster_name, cluster_version, commit, crc, created, damaged,
    deleted, digest, diverged, entries, error, etcd, event, events, executed, expected,
    expires_at_ms, expiring, first, first_from, first_to, found, generation, highest_removed,
    history_bytes, history_cut, history_first, in_flight, in_flight_bytes, index, items, kept_out,
    kind, large_value_bytes, last, leader, leader_age_ms, log_bytes, login_required, longest_turn,
    longest_turn_us, machine, machine_commands, machine_saving, machine_supports, machine_version,
    member, members, message, more, most_work, names, needs, next, nodes, ok, options, page,
    parcel_max, part, permissions, prev_lease, prev_ttl_ms, previous, previous_until_ms, progress,
    promise_ms, promote, quotas, reason, records, rejected, request, results, roles, round_trip_us,
    security, serial, settings, signers, size, snapshot_bytes, source, speaks, standing, steps,
    storage_answers, storage_full, subject, succeeded, term, time_ms, unauthorized, unreachable,
    unread_bytes, uptime_ms, user, value_file_bytes, value_pinned_bytes, version, watches, watching,
    what, last_change, changes, overload, stalled, founding, predecessors, previous_uses, idle_ms);
#undef RAFTBUS_PROTOCOL_FIELDS

inline constexpr auto kProtocolFieldNames = [] {
    std::array<std::string_view, std::ranges::count(kFieldList, ',') + 1> names;
    std::size_t start = 0;
    for (std::string_view& name : names) {
        name = kFieldList.substr(start, kFieldList.find(',', start) - start);
        start += name.size() + std::string_view(", ").size();
        if (name.ends_with('_')) name.remove_suffix(1);
    }
    return names;
}();

constexpr std::string_view to_string(Field field) {
    return kProtocolFieldNames[static_cast<std::size_t>(field)];
}

}  // namespace raftbus
