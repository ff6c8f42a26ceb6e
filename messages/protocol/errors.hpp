// SPDX-License-Identifier: MPL-2.0
// errors: the table of the client protocol's errors (docs/reference/protocol.md, "Failures").
#pragma once

#include <cstdint>
#include <iterator>
#include <optional>
#include <string_view>

#include "messages/protocol/field.hpp"

namespace raftbus::client {

enum class ErrorCode : std::uint8_t {
    bad_request,
    too_large,
    condition_failed,
    no_leader,
    busy,
    no_space,
    timeout,
    unsupported,
    session_expired,
    compacted,
    bad_revision,
    damaged,
    unauthorized,
    lease_expired,
    quota_exceeded,
};

// When the unchanged request may succeed. Whether a repetition is safe depends on `executed`.
enum class RetryWhen : std::uint8_t {
    never,
    soon,  // The cause passes by itself, or another node can serve the request.
    with_free_space,
    in_new_session,
};

struct ErrorInfo {
    std::string_view name;  // The name on the wire.
    RetryWhen retry = RetryWhen::never;
};

// The rows are in the order of ErrorCode.
inline constexpr ErrorInfo kErrors[] = {
    {"BAD_REQUEST"},
    {"TOO_LARGE"},
    {"CONDITION_FAILED"},
    {"NO_LEADER", RetryWhen::soon},
    {"BUSY", RetryWhen::soon},
    {"NO_SPACE", RetryWhen::with_free_space},
    {"TIMEOUT", RetryWhen::soon},
    {"UNSUPPORTED"},
    {"SESSION_EXPIRED", RetryWhen::in_new_session},
    {"COMPACTED"},
    {"BAD_REVISION"},
    {"DAMAGED", RetryWhen::soon},
    {"UNAUTHORIZED"},
    {"LEASE_EXPIRED"},
    {"QUOTA_EXCEEDED"},
};
static_assert(std::size(kErrors) == static_cast<std::size_t>(ErrorCode::quota_exceeded) + 1);

constexpr std::string_view to_string(ErrorCode code) {
    return kErrors[static_cast<std::size_t>(code)].name;
}

// Returns nullopt for a name that this release does not know.
constexpr std::optional<ErrorCode> error_named(std::string_view name) {
    for (std::size_t i = 0; i < std::size(kErrors); ++i)
        if (kErrors[i].name == name) return static_cast<ErrorCode>(i);
    return std::nullopt;
}

// Takes a Value or a ValueView. Returns nullopt for a success, and for an unknown error.
std::optional<ErrorCode> error_in(const auto& reply) {
    return error_named(reply[Field::error].text());
}

// An error that this release does not know is never retried.
constexpr RetryWhen retry_after(std::optional<ErrorCode> error) {
    return error ? kErrors[static_cast<std::size_t>(*error)].retry : RetryWhen::never;
}

// False: certain not to have been executed, and never to be.
constexpr bool may_be_executed(ErrorCode code) {
    return code == ErrorCode::timeout;
}

}  // namespace raftbus::client
