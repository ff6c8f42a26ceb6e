// SPDX-License-Identifier: MPL-2.0
// rpc_status: how a call ends: a gRPC code and a message.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace raftbus::etcd {

// The numbers are those of gRPC.
enum class Code : std::uint8_t {
    ok = 0,
    cancelled = 1,
    unknown = 2,
    invalid_argument = 3,
    deadline_exceeded = 4,
    not_found = 5,
    permission_denied = 7,
    resource_exhausted = 8,
    failed_precondition = 9,
    out_of_range = 11,
    unimplemented = 12,
    internal = 13,
    unavailable = 14,
    unauthenticated = 16,
};

// Returns the name that gRPC's Go library and its metrics use.
inline std::string_view name_of(Code code) {
    constexpr std::string_view kNames[] = {
        "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
        "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
        "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
        "DataLoss", "Unauthenticated"};
    static_assert(std::size(kNames) == static_cast<std::size_t>(Code::unauthenticated) + 1);
    return kNames[static_cast<std::size_t>(code)];
}

// The best form of an error with one of these causes depends on the method (client_errors.hpp).
enum class ErrorCause : std::uint8_t { other, load, no_leader };

struct RpcStatus {
    Code code = Code::ok;
    std::string message = {};
    ErrorCause cause = ErrorCause::other;
};

// Clients recognize such an error by its exact text.
inline RpcStatus etcd_error(Code code, std::string_view text) {
    return {code, "etcdserver: " + std::string(text)};
}
// An error for which etcd has no equivalent.
inline RpcStatus own_error(Code code, std::string_view text) {
    return {code, "raftbus: " + std::string(text)};
}
// The call has had no effect, and may be repeated.
inline RpcStatus too_many_requests() {
    return {Code::unavailable, "raftbus: too many requests: try again", ErrorCause::load};
}
inline RpcStatus server_stopped() {
    return etcd_error(Code::unavailable, "server stopped");
}
inline RpcStatus deadline_exceeded() {
    return {Code::deadline_exceeded, "context deadline exceeded"};
}

}  // namespace raftbus::etcd
