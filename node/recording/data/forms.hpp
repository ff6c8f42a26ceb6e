// SPDX-License-Identifier: MPL-2.0
// forms: the msgpack forms of the data actors' options, and of what they are answered. Only sources
// of this floor include it.
//
// The lists are structured bindings: when a struct gets a member, this file fails to compile until
// the member is named here.
#pragma once

#include "messages/protocol/codec.hpp"
#include "messages/protocol/replies.hpp"
#include "node/recording/data/recorder.hpp"
#include "node/recording/forms.hpp"
#include "storage/kv/progress.hpp"

namespace raftbus::recording {

#define RAFTBUS_PARTS(Type, ...)              \
    template <>                               \
    struct PartsOf<Type> {                    \
        static constexpr bool kKnown = true;  \
        template <class Use>                  \
        static void visit(Type& v, Use use) { \
            auto& [__VA_ARGS__] = v;          \
            use(#__VA_ARGS__, __VA_ARGS__);   \
        }                                     \
    }

RAFTBUS_PARTS(auth::Founding, admin, nodes, endorsed);
RAFTBUS_PARTS(StreamLimits, client_messages_max, client_bytes_max, bytes_max, patience);
RAFTBUS_PARTS(HistoryLimits, time_ms, revisions, bytes);
RAFTBUS_PARTS(GatewayOptions, cluster, version, versions, client, trace, moved, life, leases, keys,
              open_ports, security, key_bytes_max, value_bytes_max, requests_max,
              requests_per_client_max, bytes_max, unread_bytes_max, unread_bytes_per_client_max,
              batch_bytes_max, scan_items_max, scan_bytes_max, version_patience, session_life_ms,
              watches_max, watches_per_client_max, watch_bytes_max, watch_id_bytes_max,
              proxied_silence_max, proxied_silence_scarce, watch_leaderless_max, streams, pieces,
              timeout_default, timeout_max, history, collect_rate, catches_up, key_versions, etcd,
              page, common_options, txn_parts_max, machine_version, batching, confirmation_lasts,
              read_patience, read_groups_max, txn_bytes_max);

RAFTBUS_PARTS(client::Limits, key_bytes_max, value_bytes_max, leases, key_versions, txn_parts_max,
              machine);
RAFTBUS_PARTS(client::Failure, code, message, current, unknown, first, told, seq, incarnation,
              needs, time, reason);
RAFTBUS_PARTS(client::LogEntry, index, term, leader, kind, key, value, steps);
RAFTBUS_PARTS(client::LogStep, branch, kind, keys);
RAFTBUS_PARTS(client::KeyUse, extent, key, end, writes, returns_previous);

RAFTBUS_PARTS(OutcomeNoteLimits, page_bytes, bytes_max, inline_bytes_max, appended_bytes_max);
RAFTBUS_PARTS(CommandLimits, leases_max, quotas_max, lease_expiry_max, portion_before_commands,
              portion_otherwise, written_bytes_max, walked_keys_max);
RAFTBUS_PARTS(SessionLimits, sessions_max, numbers_max, outcome_bytes_max, bytes_max);
RAFTBUS_PARTS(LargeValueOptions, threshold, cache_bytes, index_bytes_max, file_bytes, slack_bytes,
              collect_rate, cache_grows);
RAFTBUS_PARTS(DeletionLimits, detach_after_keys, overtaking_bytes_max);
// The user's machine is code, so the program that replays a recording supplies it.
template <>
struct PartsOf<KvLayersOptions> {
    static constexpr bool kKnown = true;
    template <class Use>
    static void visit(KvLayersOptions& v, Use use) {
        auto& [flush_bytes, replay_bytes, replay_entries, outcome_notes, sessions, values, history,
               commands, sampled_keys_max, segment_bytes, deletions, record_cache_bytes, sort_bytes,
               machine] = v;
        use("flush_bytes, replay_bytes, replay_entries, outcome_notes, sessions, values, history, "
            "commands, sampled_keys_max, segment_bytes, deletions, record_cache_bytes, sort_bytes",
            flush_bytes, replay_bytes, replay_entries, outcome_notes, sessions, values, history,
            commands, sampled_keys_max, segment_bytes, deletions, record_cache_bytes, sort_bytes);
    }
};
RAFTBUS_PARTS(MachineOptions, state, log_end, past_piece_bytes, work_max, answer_bytes_max, audit,
              archive, machine, repair_advice);

RAFTBUS_PARTS(StoredConfiguration, index, body);
RAFTBUS_PARTS(KvProgress, applied, digest, clock, configuration, references);
RAFTBUS_PARTS(ValuePlace, file, offset);

#undef RAFTBUS_PARTS

// The values one after the other.
template <Form form = Form::bodies, class... T>
std::string packed(const T&... values) {
    std::string bytes;
    if constexpr (sizeof...(T) > 0) {
        Writer out(bytes, form);
        (out.put(values), ...);
        bytes.resize(out.written().size());
    }
    return bytes;
}

// Throws wire::Malformed.
template <class T>
T unpacked(const SharedBytes& bytes) {
    T value{};
    if (const Status read = read_into(value, bytes); !read)
        throw wire::Malformed{read.error().message};
    return value;
}

}  // namespace raftbus::recording
