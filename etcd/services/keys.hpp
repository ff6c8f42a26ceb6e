// SPDX-License-Identifier: MPL-2.0
// keys: converts keys and ranges between etcd's API and the native protocol.
#pragma once

#include "etcd/api/messages.hpp"
#include "messages/protocol/native_request.hpp"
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

// Adds the fields that select one key, if `range_end` is empty, or else a range.
inline void add_keys(FieldWriter request, std::string_view key, std::string_view range_end) {
    request.add(range_end.empty() ? Field::key : Field::start, Binary{key});
    if (is_open_end(range_end))
        request.add(Field::no_end, true);
    else if (!range_end.empty())
        request.add(Field::end, Binary{range_end});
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
