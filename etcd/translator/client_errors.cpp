// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/client_errors.hpp"

#include <algorithm>

#include "etcd/translator/failures.hpp"
#include "etcd/translator/methods.hpp"

namespace raftbus::etcd {
namespace {

constexpr std::string_view kWatchMethod = "/etcdserverpb.Watch/Watch";

// The client repeats these methods after a pause if they are unavailable; a login as a part of
// resuming a watch. It never repeats the others, except for a single keep-alive, and that without
// any pause.
constexpr std::string_view kRepeatedMethods[] = {"/etcdserverpb.KV/Range",
                                                 kWatchMethod,
                                                 "/etcdserverpb.Lease/LeaseGrant",
                                                 "/etcdserverpb.Lease/LeaseRevoke",
                                                 "/etcdserverpb.Lease/LeaseTimeToLive",
                                                 "/etcdserverpb.Lease/LeaseLeases",
                                                 "/etcdserverpb.Cluster/MemberList",
                                                 "/etcdserverpb.Maintenance/Alarm",
                                                 "/etcdserverpb.Maintenance/Status",
                                                 "/etcdserverpb.Maintenance/Hash",
                                                 "/etcdserverpb.Maintenance/HashKV",
                                                 "/etcdserverpb.Maintenance/Snapshot",
                                                 "/etcdserverpb.Maintenance/MoveLeader",
                                                 "/etcdserverpb.Auth/Authenticate",
                                                 "/etcdserverpb.Auth/UserList",
                                                 "/etcdserverpb.Auth/UserGet",
                                                 "/etcdserverpb.Auth/RoleList",
                                                 "/etcdserverpb.Auth/RoleGet"};

}  // namespace

RpcStatus as_clients_need_it(const Call& call, RpcStatus status) {
    const std::string_view method = call.method->grpc_name;
    // Programs recognize etcd's error as a call without any effect, and repeat the call themselves.
    if (status.cause == ErrorCause::load && !call.method->is_page() &&
        !std::ranges::contains(kRepeatedMethods, method))
        return final_too_many_requests();
    // etcd's text ends all watches of the stream for good.
    if (status.cause == ErrorCause::no_leader && method == kWatchMethod && !call.needs_leader)
        return own_error(Code::unavailable, "the watch cannot be confirmed without a leader");
    return status;
}

}  // namespace raftbus::etcd
