// SPDX-License-Identifier: MPL-2.0
// failures: turns the native protocol's errors into those of etcd.
#pragma once

#include "etcd/api/rpc_status.hpp"
#include "messages/incident.hpp"
#include "messages/protocol/errors.hpp"
#include "messages/protocol/value_view.hpp"

namespace raftbus::etcd {

using client::ErrorCode;

inline bool succeeded(const ValueView& reply) {
    return reply[Field::ok].is_true();
}
inline bool failed_with(const ValueView& reply, ErrorCode error) {
    return reply[Field::error].text() == to_string(error);
}

inline bool failed_because(const ValueView& reply, Incident::Reason reason) {
    return reply[Field::reason].text() == to_string(reason);
}

// Returns true if a running watch has ended because the user's key is no longer valid. A
// certificate stands for the user's current key, so a new watch succeeds if the key was only
// rotated.
inline bool lost_its_key(const ValueView& message) {
    return failed_with(message, ErrorCode::unauthorized) && !message[Field::revision].empty();
}

// A write whose outcome is unknown always times out, so that no client takes it for refused.
RpcStatus status_of(const ValueView& failure);
// The reason must be one that concerns users with passwords.
RpcStatus status_of(Incident::Reason reason);
// Returns true if a limit on the load has refused the request, so that it may pass later.
bool is_throttled(const ValueView& reply);

inline RpcStatus no_leader() {
    return {Code::unavailable, "etcdserver: no leader", ErrorCause::no_leader};
}
// etcd's client treats this error as final. A list always gets it, because the client would repeat
// an unavailable read until its deadline, and so multiply the overload.
inline RpcStatus final_too_many_requests() {
    return etcd_error(Code::resource_exhausted, "too many requests");
}
inline RpcStatus permission_denied() {
    return etcd_error(Code::permission_denied, "permission denied");
}
inline RpcStatus compacted() {
    return etcd_error(Code::out_of_range, "mvcc: required revision has been compacted");
}
inline RpcStatus future_revision() {
    return etcd_error(Code::out_of_range, "mvcc: required revision is a future revision");
}
inline RpcStatus lease_not_found() {
    return etcd_error(Code::not_found, "requested lease not found");
}
inline RpcStatus request_too_large() {
    return etcd_error(Code::invalid_argument, "request is too large");
}
inline RpcStatus key_not_provided() {
    return etcd_error(Code::invalid_argument, "key is not provided");
}

}  // namespace raftbus::etcd
