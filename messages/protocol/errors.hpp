// SPDX-License-Identifier: MPL-2.0
// errors: the table of the client protocol's errors (docs/reference/protocol.md, "Failures").
#pragma once

#include <cstdint>
#include <iterator>
#include <string_view>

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

// Takes the field `error` of a reply. An error that this release does not know is never retried.
constexpr RetryWhen retry_after(std::string_view error) {
    for (const ErrorInfo& info : kErrors)
        if (info.name == error) return info.retry;
    return RetryWhen::never;
}

// False: certain not to have been executed, and never to be.
constexpr bool may_be_executed(ErrorCode code) {
    return code == ErrorCode::timeout;
}

}  // namespace raftbus::client
