// SPDX-License-Identifier: MPL-2.0
// auth: etcd's Auth service. Its users and roles are the accounts of the keyring, which KEYS reads
// and CHANGE-KEY changes.
#pragma once

#include "etcd/api/auth_messages.hpp"
#include "etcd/translator/exchange.hpp"
#include "messages/auth/accounts.hpp"

namespace raftbus::etcd {

// Converts a KEYS reply.
auth::Accounts accounts_in(const ValueView& reply);

void serve_authenticate(Exchange& exchange, const AuthenticateRequest& request);
void serve_auth_enable(Exchange& exchange, const Empty& request);
void serve_auth_disable(Exchange& exchange, const Empty& request);
void serve_auth_status(Exchange& exchange, const Empty& request);
void serve_user_add(Exchange& exchange, const UserAddRequest& request);
void serve_user_get(Exchange& exchange, const NameRequest& request);
void serve_user_list(Exchange& exchange, const Empty& request);
void serve_user_delete(Exchange& exchange, const NameRequest& request);
void serve_user_change_password(Exchange& exchange, const UserChangePasswordRequest& request);
void serve_user_grant_role(Exchange& exchange, const UserGrantRoleRequest& request);
void serve_user_revoke_role(Exchange& exchange, const UserRevokeRoleRequest& request);
void serve_role_add(Exchange& exchange, const NameRequest& request);
void serve_role_get(Exchange& exchange, const RoleRequest& request);
void serve_role_list(Exchange& exchange, const Empty& request);
void serve_role_delete(Exchange& exchange, const RoleRequest& request);
void serve_role_grant_permission(Exchange& exchange, const RoleGrantPermissionRequest& request);
void serve_role_revoke_permission(Exchange& exchange, const RoleRevokePermissionRequest& request);

}  // namespace raftbus::etcd
