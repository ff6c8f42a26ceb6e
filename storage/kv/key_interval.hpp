// SPDX-License-Identifier: MPL-2.0
// key_interval: all keys from one to before another. A value.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "messages/protocol/protocol.hpp"
#include "storage/kv/scan_gaps.hpp"

namespace raftbus {

struct KeyInterval {
    std::string start;               // inclusive
    std::optional<std::string> end;  // exclusive; nullopt: to the last key

    static KeyInterval of_key(std::string_view key) { return {std::string(key), successor(key)}; }
    static KeyInterval of_prefix(std::string_view prefix) {
        return {std::string(prefix), client::end_of_prefix(prefix)};
    }
    static KeyInterval of(std::string_view start, std::optional<std::string_view> end) {
        return {std::string(start), std::optional<std::string>(end)};
    }
    static KeyInterval of(const ScanQuery& query) {
        return of(query.start.view(), query.end ? std::optional(query.end->view()) : std::nullopt);
    }

    bool contains(std::string_view key) const { return key >= start && (!end || key < *end); }
    bool contains(const KeyInterval& other) const {
        return other.start >= start && (!end || (other.end && *other.end <= *end));
    }
    // An empty interval may count as overlapping.
    bool overlaps(const KeyInterval& other) const {
        return (!end || other.start < *end) && (!other.end || start < *other.end);
    }
    // A query for these keys, without a limit.
    ScanQuery query() const {
        ScanQuery query{SharedBytes::copy(start), {}, UINT64_MAX, UINT64_MAX};
        if (end) query.end = SharedBytes::copy(*end);
        return query;
    }
};

// Narrows the query to what comes after `key`, in its direction.
inline void move_past(ScanQuery& query, std::string_view key) {
    if (query.reverse)
        query.end = SharedBytes::copy(key);
    else
        query.start = SharedBytes::own(successor(key));
}

}  // namespace raftbus
