// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/methods.hpp"

#include "etcd/services/auth.hpp"
#include "etcd/services/cluster/cluster.hpp"
#include "etcd/services/cluster/hashes.hpp"
#include "etcd/services/cluster/members.hpp"
#include "etcd/services/health.hpp"
#include "etcd/services/keep_alive_stream.hpp"
#include "etcd/services/leases.hpp"
#include "etcd/services/locks.hpp"
#include "etcd/services/range_stream.hpp"
#include "etcd/services/ranges.hpp"
#include "etcd/services/snapshot.hpp"
#include "etcd/services/transactions.hpp"
#include "etcd/services/watch_stream.hpp"
#include "etcd/services/writes.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus::etcd {
namespace {

template <class Request>
void take_request(Exchange& exchange, void (*serve)(Exchange&, Request)) {
    exchange.on_request = [&exchange, serve](std::string_view request) {
        serve(exchange, exchange.decode<std::remove_cvref_t<Request>>(request));
    };
}
// Adapts a function that serves one decoded request.
template <auto Serve>
void one(Exchange& exchange) {
    take_request(exchange, Serve);
}

constexpr Method kMethods[] = {
    {"/etcdserverpb.KV/Range", "/v3/kv/range", one<serve_range>},
    {"/etcdserverpb.KV/Put", "/v3/kv/put", one<serve_put>},
    {"/etcdserverpb.KV/Txn", "/v3/kv/txn", one<serve_txn>},
    {"/etcdserverpb.KV/DeleteRange", "/v3/kv/deleterange", one<serve_delete_range>},
    {"/etcdserverpb.KV/Compact", "/v3/kv/compaction", one<serve_compact>},
    {"/etcdserverpb.KV/RangeStream", "", one<serve_range_stream>, Shape::response_stream},
    {"/etcdserverpb.Watch/Watch", "/v3/watch", begin_watch_stream, Shape::both_stream},
    {"/etcdserverpb.Lease/LeaseGrant", "/v3/lease/grant", one<serve_grant>},
    {"/etcdserverpb.Lease/LeaseRevoke", "/v3/lease/revoke", one<serve_revoke>},
    {"/etcdserverpb.Lease/LeaseKeepAlive", "/v3/lease/keepalive", begin_keep_alive,
     Shape::both_stream},
    {"/etcdserverpb.Lease/LeaseTimeToLive", "/v3/lease/timetolive", one<serve_time_to_live>},
    {"/etcdserverpb.Lease/LeaseLeases", "/v3/lease/leases", one<serve_leases>},
    {"/v3lockpb.Lock/Lock", "/v3/lock/lock", one<serve_lock>},
    {"/v3lockpb.Lock/Unlock", "/v3/lock/unlock", one<serve_unlock>},
    {"/v3electionpb.Election/Campaign", "/v3/election/campaign", one<serve_campaign>},
    {"/v3electionpb.Election/Proclaim", "/v3/election/proclaim", one<serve_proclaim>},
    {"/v3electionpb.Election/Leader", "/v3/election/leader", one<serve_leader>},
    {"/v3electionpb.Election/Observe", "/v3/election/observe", one<serve_observe>,
     Shape::response_stream},
    {"/v3electionpb.Election/Resign", "/v3/election/resign", one<serve_resign>},
    {"/etcdserverpb.Cluster/MemberList", "/v3/cluster/member/list", one<serve_member_list>},
    {"/etcdserverpb.Cluster/MemberAdd", "/v3/cluster/member/add", one<serve_member_add>},
    {"/etcdserverpb.Cluster/MemberRemove", "/v3/cluster/member/remove", one<serve_member_remove>},
    {"/etcdserverpb.Cluster/MemberUpdate", "/v3/cluster/member/update", one<serve_member_update>},
    {"/etcdserverpb.Cluster/MemberPromote", "/v3/cluster/member/promote",
     one<serve_member_promote>},
    {"/etcdserverpb.Maintenance/Status", "/v3/maintenance/status", one<serve_status>, Shape::unary,
     Purpose::report},
    {"/etcdserverpb.Maintenance/Alarm", "/v3/maintenance/alarm", one<serve_alarm>, Shape::unary,
     Purpose::report},
    {"/etcdserverpb.Maintenance/Snapshot", "/v3/maintenance/snapshot", begin_snapshot,
     Shape::response_stream},
    {"/etcdserverpb.Maintenance/Defragment", "/v3/maintenance/defragment", one<serve_defragment>},
    {"/etcdserverpb.Maintenance/Hash", "/v3/maintenance/hash", one<serve_hash>},
    {"/etcdserverpb.Maintenance/HashKV", "/v3/maintenance/hashkv", one<serve_hash_kv>},
    {"/etcdserverpb.Maintenance/MoveLeader", "/v3/maintenance/transfer-leadership",
     one<serve_move_leader>},
    {"/etcdserverpb.Auth/Authenticate", "/v3/auth/authenticate", one<serve_authenticate>},
    {"/etcdserverpb.Auth/AuthEnable", "/v3/auth/enable", one<serve_auth_enable>},
    {"/etcdserverpb.Auth/AuthDisable", "/v3/auth/disable", one<serve_auth_disable>},
    {"/etcdserverpb.Auth/AuthStatus", "/v3/auth/status", one<serve_auth_status>},
    {"/etcdserverpb.Auth/UserAdd", "/v3/auth/user/add", one<serve_user_add>},
    {"/etcdserverpb.Auth/UserGet", "/v3/auth/user/get", one<serve_user_get>},
    {"/etcdserverpb.Auth/UserList", "/v3/auth/user/list", one<serve_user_list>},
    {"/etcdserverpb.Auth/UserDelete", "/v3/auth/user/delete", one<serve_user_delete>},
    {"/etcdserverpb.Auth/UserChangePassword", "/v3/auth/user/changepw",
     one<serve_user_change_password>},
    {"/etcdserverpb.Auth/UserGrantRole", "/v3/auth/user/grant", one<serve_user_grant_role>},
    {"/etcdserverpb.Auth/UserRevokeRole", "/v3/auth/user/revoke", one<serve_user_revoke_role>},
    {"/etcdserverpb.Auth/RoleAdd", "/v3/auth/role/add", one<serve_role_add>},
    {"/etcdserverpb.Auth/RoleGet", "/v3/auth/role/get", one<serve_role_get>},
    {"/etcdserverpb.Auth/RoleList", "/v3/auth/role/list", one<serve_role_list>},
    {"/etcdserverpb.Auth/RoleDelete", "/v3/auth/role/delete", one<serve_role_delete>},
    {"/etcdserverpb.Auth/RoleGrantPermission", "/v3/auth/role/grant",
     one<serve_role_grant_permission>},
    {"/etcdserverpb.Auth/RoleRevokePermission", "/v3/auth/role/revoke",
     one<serve_role_revoke_permission>},
    {"/grpc.health.v1.Health/Check", "", one<serve_health_check>, Shape::unary, Purpose::report},
    {"/grpc.health.v1.Health/Watch", "", one<serve_health_watch>, Shape::response_stream},
    {"", "/version", one<serve_version>, Shape::unary, Purpose::report},
    {"", "/health", one<serve_health>, Shape::unary, Purpose::report},
    {"", "/metrics", one<serve_metrics>, Shape::unary, Purpose::text_report},
    {"", "/livez", one<serve_liveness>, Shape::unary, Purpose::text_report},
    {"", "/livez/serializable_read", one<serve_liveness>, Shape::unary, Purpose::text_report},
    {"", "/readyz", one<serve_readiness>, Shape::unary, Purpose::text_report},
    {"", "/readyz/data_corruption", one<serve_readiness>, Shape::unary, Purpose::text_report},
    {"", "/readyz/serializable_read", one<serve_readiness>, Shape::unary, Purpose::text_report},
    {"", "/readyz/linearizable_read", one<serve_readiness>, Shape::unary, Purpose::text_report},
    {"", "/readyz/non_learner", one<serve_readiness>, Shape::unary, Purpose::text_report},
};
static_assert(std::size(kMethods) <= Meters::kMethodsMax);

const Method* find_method(std::string_view name, std::string_view Method::* column) {
    const auto* found = std::ranges::find(kMethods, name, column);
    return found == std::end(kMethods) || name.empty() ? nullptr : found;
}

}  // namespace

std::span<const Method> all_methods() {
    return kMethods;
}

const Method* find_grpc_method(std::string_view name) {
    return find_method(name, &Method::grpc_name);
}

const Method* find_json_method(std::string_view path) {
    std::string name(path.substr(0, path.find('?')));
    for (const auto& [alias, usual] :
         {std::pair<std::string_view, std::string_view>{"/v3beta/", "/v3/"},
          {"/v3/kv/lease/", "/v3/lease/"}})
        if (name.starts_with(alias)) name.replace(0, alias.size(), usual);
    return find_method(name, &Method::json_path);
}

RpcStatus unimplemented(std::string_view name_or_path) {
    std::string advice = "docs/etcd/differences.md lists the methods that are";
    if (name_or_path.starts_with("/etcdserverpb.Cluster/") ||
        name_or_path.starts_with("/v3/cluster/"))
        advice = "use raftbus members";
    return own_error(Code::unimplemented,
                     client::printable(name_or_path) + " is not implemented: " + advice);
}

}  // namespace raftbus::etcd
