// SPDX-License-Identifier: MPL-2.0
// operation_keys: the keys that an operation reads or writes, derived from its struct and its row
// in the table of operations. Permissions, traces and the load statistics all use this list.
#pragma once

#include "messages/protocol/codec.hpp"

namespace raftbus::client {

// A key is displayed with at most this many bytes.
inline constexpr std::size_t kShownKeyBytes = 128;

// Returns "colour", "user/*" or "a..b", in printable ASCII.
std::string to_text(const KeyUse& use);

inline KeyUse use_of(const KeySpan& span, bool writes = false) {
    if (const auto* range = std::get_if<Range>(&span))
        return {KeyUse::Extent::range, range->start, range->end, writes};
    return {KeyUse::Extent::prefix, std::get<Prefix>(span).prefix, {}, writes};
}

inline KeyUse use_of(const Watch& watch) {
    using enum KeyUse::Extent;
    return {watch.range ? range : watch.prefix ? prefix : key, watch.key, watch.end};
}

// Returns nullopt for a condition on a lease.
inline std::optional<KeyUse> use_of(const TxnCondition& condition) {
    using enum KeyUse::Extent;
    if (condition.on_range()) return KeyUse{range, condition.key, condition.comparison->end};
    if (condition.on_prefix()) return KeyUse{prefix, condition.key};
    if (condition.on_key()) return KeyUse{key, condition.key};
    return std::nullopt;
}

// Returns the keys of one operation or step, or nullopt if it has none. The result for a TXN is
// nullopt too, because only its parts have keys.
template <class T>
std::optional<KeyUse> keys_of(const T& operation) {
    constexpr bool writes = kInfo<T>.kind == OpKind::write;
    if constexpr (std::is_same_v<T, Watch>) {
        return use_of(operation);
    } else if constexpr (requires { operation.previous; }) {
        return KeyUse{KeyUse::Extent::key, operation.key, {}, writes, operation.previous};
    } else if constexpr (requires { operation.key; }) {
        if (!writes && operation.key.empty()) return std::nullopt;  // The key is a filter.
        return KeyUse{KeyUse::Extent::key, operation.key, {}, writes};
    } else if constexpr (requires { operation.keys; }) {
        return use_of(operation.keys, writes);
    } else if constexpr (requires { operation.prefix; }) {
        return KeyUse{KeyUse::Extent::prefix, operation.prefix};
    } else if constexpr (requires { operation.span; }) {
        return operation.span ? std::optional(use_of(*operation.span)) : std::nullopt;
    } else if constexpr (requires { operation.scan; }) {
        return keys_of(operation.scan);
    } else if constexpr (requires { operation.get; }) {
        return keys_of(operation.get);
    } else {
        return std::nullopt;
    }
}

// Calls `use` for the keys of the conditions and of both branches, in that order.
template <class Use>
void for_each_key(const TxnParts& parts, Use&& use) {
    for (const TxnCondition& condition : parts.conditions)
        if (const auto keys = use_of(condition)) use(*keys);
    for (const auto* branch : {&parts.then, &parts.otherwise})
        for (const TxnStep& step : *branch)
            if (const auto keys = std::visit([](const auto& one) { return keys_of(one); }, step))
                use(*keys);
}

template <class Use>
void for_each_key(const Operation& operation, Use&& use) {
    std::visit(
        [&]<class T>(const T& one) {
            if constexpr (std::is_same_v<T, Get>) {
                if (!one.list.empty()) {
                    for (const std::string_view key : read_keys(one))
                        use(KeyUse{KeyUse::Extent::key, key});
                    return;
                }
            }
            if constexpr (std::is_same_v<T, Txn>)
                for_each_key(*one.parts, use);
            else if (const auto keys = keys_of(one))
                use(*keys);
        },
        operation);
}

}  // namespace raftbus::client
