// SPDX-License-Identifier: MPL-2.0
// keys: converts keys and ranges between etcd's API and the native protocol.
#pragma once

#include "etcd/api/messages.hpp"
#include "messages/protocol/native_request.hpp"
#include "messages/protocol/request_encoding.hpp"
#include "messages/protocol/value_view.hpp"

namespace raftbus::etcd {

// Revisions and versions are below 2^53, and the id of a lease keeps its 64 bits.
inline std::int64_t signed_in(const ValueView& number) {
    return static_cast<std::int64_t>(number.number());
}
inline std::uint64_t native_number(std::int64_t number) {
    return static_cast<std::uint64_t>(number);
}

// As a range's end, a single zero byte selects all keys from the start on.
inline bool is_open_end(std::string_view range_end) {
    return range_end == std::string_view("\0", 1);
}
inline bool range_contains(std::string_view key, std::string_view range_end, std::string_view one) {
    if (range_end.empty()) return one == key;
    return one >= key && (is_open_end(range_end) || one < range_end);
}

// etcd reads the newest revision for any number below 1.
inline LogIndex native_revision(std::int64_t revision) {
    return LogIndex(revision > 0 ? native_number(revision) : 0);
}

inline client::Consistency local_if(bool local) {
    return local ? client::Consistency::local : client::Consistency::linearizable;
}

// `range_end` must not be empty, which would select one key.
inline client::Range native_range(std::string_view key, std::string_view range_end) {
    return {key, is_open_end(range_end) ? std::nullopt : std::optional(range_end)};
}

// Converts the fields of a GET reply, of a set event, or of a `previous` map.
template <class String = Bytes>
BasicKeyValue<String> key_value_of(std::string_view key, const ValueView& fields) {
    return {String(key),
            signed_in(fields[Field::created]),
            signed_in(fields[Field::revision]),
            signed_in(fields[Field::version]),
            String(fields[Field::value].text()),
            signed_in(fields[Field::lease])};
}
// Converts an item of a SCAN reply.
template <class String = Bytes>
BasicKeyValue<String> key_value_of(const ValueView& item) {
    enum Position : int { kKey, kValue, kRevision, kCreated, kVersion, kLease };
    return {String(item[kKey].text()), signed_in(item[kCreated]),   signed_in(item[kRevision]),
            signed_in(item[kVersion]), String(item[kValue].text()), signed_in(item[kLease])};
}
template <class String = Bytes>
std::optional<BasicKeyValue<String>> previous_in(std::string_view key, const ValueView& reply) {
    const ValueView& previous = reply[Field::previous];
    if (previous.empty()) return std::nullopt;
    return key_value_of<String>(key, previous);
}

inline KeyValue copy_of(const KeyView& key) {
    return {Bytes(key.key), key.create_revision, key.mod_revision,
            key.version,    Bytes(key.value),    key.lease};
}

// Returns the approximate memory of the key.
template <class String>
std::uint64_t bytes_of(const BasicKeyValue<String>& key) {
    return sizeof(KeyValue) + key.key.size() + key.value.size();
}

}  // namespace raftbus::etcd
