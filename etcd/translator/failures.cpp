// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/failures.hpp"

#include <algorithm>
#include <array>

#include "base/check.hpp"

namespace raftbus::etcd {
namespace {

struct AuthError {
    Incident::Reason reason;
    Code code;
    std::string_view text;
};
constexpr auto kAuthErrors = [] {
    using enum Incident::Reason;
    using enum Code;
    return std::to_array<AuthError>({
        {login_required, invalid_argument, "user name is empty"},
        {token_invalid, unauthenticated, "invalid auth token"},
        {user_exists, failed_precondition, "user name already exists"},
        {no_user, failed_precondition, "user name not found"},
        {role_exists, failed_precondition, "role name already exists"},
        {no_role, failed_precondition, "role name not found"},
        {role_not_granted, failed_precondition, "role is not granted to the user"},
        {not_permitted, failed_precondition, "permission is not granted to the role"},
        {no_root_user, failed_precondition, "root user does not exist"},
        {no_root_role, failed_precondition, "root user does not have root role"},
        {root_needed, invalid_argument, "invalid auth management"},
    });
}();

// A node that is stopping or has diverged sends its clients to another node.
bool sends_clients_away(const ValueView& failure) {
    return failed_because(failure, Incident::Reason::stopping) ||
           failed_because(failure, Incident::Reason::state_wrong);
}

}  // namespace

RpcStatus status_of(const ValueView& failure) {
    const auto error = client::error_in(failure);
    const std::string_view message = failure[Field::message].text();
    if (failure[Field::executed].text() == "unknown")
        return etcd_error(Code::unavailable, "request timed out");
    if (error == ErrorCode::no_leader) return no_leader();
    if (error == ErrorCode::compacted) return compacted();
    if (error == ErrorCode::bad_revision) return future_revision();
    if (error == ErrorCode::lease_expired) return lease_not_found();
    if (error == ErrorCode::condition_failed)
        return etcd_error(Code::invalid_argument, "key not found");
    for (const auto& [reason, code, text] : kAuthErrors)
        if (failed_because(failure, reason)) return etcd_error(code, text);
    if (error == ErrorCode::unauthorized) return permission_denied();
    if (error == ErrorCode::no_space || error == ErrorCode::quota_exceeded)
        return etcd_error(Code::resource_exhausted, "mvcc: database space exceeded");
    if (error == ErrorCode::damaged || sends_clients_away(failure)) return server_stopped();
    if (failed_because(failure, Incident::Reason::scan_overload)) return final_too_many_requests();
    if (error == ErrorCode::busy) return too_many_requests();
    if (error == ErrorCode::too_large)
        return own_error(failed_because(failure, Incident::Reason::transaction_limit)
                             ? Code::resource_exhausted
                             : Code::invalid_argument,
                         message);
    if (error == ErrorCode::unsupported) return own_error(Code::failed_precondition, message);
    return own_error(error == ErrorCode::bad_request ? Code::invalid_argument : Code::internal,
                     message);
}

RpcStatus status_of(Incident::Reason reason) {
    const auto* const found = std::ranges::find(kAuthErrors, reason, &AuthError::reason);
    CHECK(found != kAuthErrors.end());
    return etcd_error(found->code, found->text);
}

bool is_throttled(const ValueView& reply) {
    return failed_with(reply, ErrorCode::busy) && reply[Field::executed].text() != "unknown" &&
           !sends_clients_away(reply);
}

}  // namespace raftbus::etcd
