// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {

RpcStatus status_of(const Value& failure) {
    const std::string_view error = failure["error"].text(), message = failure["message"].text();
    if (failure["executed"].text() == "unknown")
        return etcd_error(Code::unavailable, "request timed out");
    if (error == "NO_LEADER") return no_leader();
    if (error == "COMPACTED") return compacted();
    if (error == "BAD_REVISION") return future_revision();
    if (error == "LEASE_EXPIRED") return lease_not_found();
    if (error == "CONDITION_FAILED") return etcd_error(Code::invalid_argument, "key not found");
    if (error == "UNAUTHORIZED") return etcd_error(Code::permission_denied, "permission denied");
    if (error == "NO_SPACE" || error == "QUOTA_EXCEEDED")
        return etcd_error(Code::resource_exhausted, "mvcc: database space exceeded");
    // A node that is stopping or has diverged sends its clients to another node.
    if (error == "DAMAGED" || failed_because(failure, Incident::Reason::stopping) ||
        failed_because(failure, Incident::Reason::state_wrong))
        return server_stopped();
    if (error == "BUSY") return too_many_requests();
    if (error == "TOO_LARGE")
        return own_error(failed_because(failure, Incident::Reason::transaction_limit)
                             ? Code::resource_exhausted
                             : Code::invalid_argument,
                         message);
    if (error == "UNSUPPORTED") return own_error(Code::failed_precondition, message);
    return own_error(error == "BAD_REQUEST" ? Code::invalid_argument : Code::internal, message);
}

bool is_throttled(const Value& reply) {
    return failed_with(reply, "BUSY") && status_of(reply).code == Code::resource_exhausted;
}

}  // namespace raftbus::etcd
