// SPDX-License-Identifier: MPL-2.0
// needed_version: keeps an older node from ignoring a field that changes what a request does.
//
// Owns: which fields these are, for senders of requests. Must not know: how a request is sent.
#pragma once

#include <algorithm>

#include "messages/protocol/value.hpp"
#include "messages/raft/versions.hpp"

namespace raftbus::client {

// The cluster version from which nodes know the fields `keep_ttl` and `with_ttl`.
inline constexpr std::uint64_t kTtlFieldsVersion = kKnowsBounds;

// Raises the request's `needs_version` if the request or one of its steps has such a field.
inline void add_needed_version(Value::Map& request) {
    const auto is_ttl_field = [](const Value::Map::value_type& field) {
        return (field.first == "keep_ttl" || field.first == "with_ttl") && field.second.is_true();
    };
    const auto step_has_one = [&](const Value& step) {
        const auto* fields = std::get_if<Value::Map>(&step.data);
        return fields != nullptr && std::ranges::any_of(*fields, is_ttl_field);
    };
    if (std::ranges::none_of(request, [&](const Value::Map::value_type& field) {
            return is_ttl_field(field) || std::ranges::any_of(field.second.list(), step_has_one);
        }))
        return;
    const auto given = std::ranges::find(request, "needs_version", &Value::Map::value_type::first);
    if (given == request.end())
        request.emplace_back("needs_version", kTtlFieldsVersion);
    else
        given->second = std::max(given->second.number(), kTtlFieldsVersion);
}

}  // namespace raftbus::client
