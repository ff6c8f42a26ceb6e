// SPDX-License-Identifier: MPL-2.0
// operation_fields: the fields that each part of a request has. A node refuses all others, because
// an ignored condition or TTL would turn a mistake into a wrong write.
//
// Must not know: the types of the fields, or which of them exclude each other.
#pragma once

#include <type_traits>

#include "base/overloaded.hpp"
#include "messages/protocol/field_set.hpp"
#include "messages/protocol/operations.hpp"

namespace raftbus::client {

// Every request has these fields, in addition to those of its operation.
inline constexpr FieldSet kRequestFields =
    field_set({Field::op, Field::id, Field::timeout_ms, Field::needs_version, Field::trace,
               Field::traceparent, Field::with_last_change, Field::session, Field::seq,
               Field::program, Field::pid});
// Every step of a transaction, except a nested transaction, has these fields instead.
inline constexpr FieldSet kStepFields = field_set({Field::op, Field::with_version});
inline constexpr FieldSet kNestedFields =
    field_set({Field::op, Field::if_, Field::then, Field::else_});

inline constexpr FieldSet kConditionFields =
    field_set({Field::key, Field::prefix, Field::lease, Field::value, Field::revision,
               Field::present, Field::unchanged_since, Field::count});
inline constexpr FieldSet kComparisonFields = field_set(
    {Field::compare, Field::is, Field::to, Field::key, Field::start, Field::end, Field::no_end});

template <class T>
consteval FieldSet fields_of_operation() {
    using enum Field;
    constexpr FieldSet kRange = field_set({prefix, start, end, no_end});
    constexpr FieldSet kKeyWrite = field_set({key, if_revision, if_value});
    constexpr FieldSet kSelection =
        kRange | field_set({consistency, at, min_revision, max_revision, with_version, pin,
                            keys_only, with_size, with_crc, reverse, sort, whole});

    if constexpr (OneOf<T, Set>)
        return kKeyWrite | field_set({value, ttl_ms, lease, ephemeral, keep_ttl, sequence, prev,
                                      existing, keep_value, with_version});
    else if constexpr (OneOf<T, Get>)
        return field_set({key, keys, consistency, at, with_ttl, with_version, pin});
    else if constexpr (OneOf<T, Delete>)
        return kKeyWrite | field_set({prev, with_version});
    else if constexpr (OneOf<T, DeleteRange>)
        return kRange | field_set({limit, prev, with_version});
    else if constexpr (OneOf<T, Increment>)
        return kKeyWrite | field_set({by});
    else if constexpr (OneOf<T, Append>)
        return kKeyWrite | field_set({value});
    else if constexpr (OneOf<T, Scan>)
        return kSelection | field_set({limit});
    else if constexpr (OneOf<T, Count>)
        return kSelection;
    else if constexpr (OneOf<T, History>)
        return field_set({key, consistency, at, limit, offset});
    else if constexpr (OneOf<T, Txn>)
        return field_set({if_, then, else_, prev, with_version});
    else if constexpr (OneOf<T, OpenSession>)
        return field_set({ttl_ms});
    else if constexpr (OneOf<T, GrantLease>)
        return field_set({ttl_ms, lease_id, lease, left_ms, owner});
    else if constexpr (OneOf<T, Renew>)
        return field_set({lease, leases, with_version});
    else if constexpr (OneOf<T, Revoke>)
        return field_set({lease});
    else if constexpr (OneOf<T, ListLeases>)
        return kRange | field_set({lease, after, limit, all_ids, consistency, with_version});
    else if constexpr (OneOf<T, Compact>)
        return field_set({revision});
    else if constexpr (OneOf<T, SetQuota>)
        return field_set({action, prefix, keys_max, bytes_max, node});
    else if constexpr (OneOf<T, Configure>)
        return field_set({name, value});
    else if constexpr (OneOf<T, Watch>)
        return kRange | field_set({key, from, from_part, incarnation, progress_ms, keepalive_ms,
                                   prev, only, with_version});
    else if constexpr (OneOf<T, KeepAlive>)
        return field_set({with_progress});
    else if constexpr (OneOf<T, ApplyToMachine>)
        return field_set({value});
    else if constexpr (OneOf<T, QueryMachine>)
        return field_set({value, consistency, confirm_ms});
    else if constexpr (OneOf<T, LoadMachine>)
        return field_set({value, offset, image_bytes, time_us, image_info});
    else if constexpr (OneOf<T, Keys>)
        return field_set({name});
    else if constexpr (OneOf<T, ChangeKey>)
        return field_set({action, name, public_key, role, read, write, rate, bytes_per_second,
                          expires_ms, grace_ms, password_hash, key, end, access, node, replaces});
    else if constexpr (OneOf<T, Audit>)
        return field_set({from, offset, key, by, only});
    else if constexpr (OneOf<T, Log>)
        return field_set({from, limit});
    else if constexpr (OneOf<T, Elect>)
        return field_set({node, new_term});
    else if constexpr (OneOf<T, Add>)
        return field_set({node, peer, client, learner, peer_urls});
    else if constexpr (OneOf<T, Remove, Promote>)
        return field_set({node});
    else if constexpr (OneOf<T, Demote>)
        return field_set({node, learner, disk});
    else if constexpr (OneOf<T, Update>)
        return field_set({node, peer, client, name, peer_urls, client_urls});
    else if constexpr (OneOf<T, Incarnate>)
        return field_set({above, skip_only, epoch, succeeds});
    else if constexpr (OneOf<T, Backup>)
        return field_set({backup, offset, consistency, schedule, prefix, sort, with_ttl, view,
                          keys_only, close});
    else if constexpr (std::is_empty_v<T>)
        return {};
    else
        static_assert(false, "list the fields of this operation");
}

}  // namespace raftbus::client
