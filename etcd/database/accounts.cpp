// SPDX-License-Identifier: MPL-2.0
#include "etcd/database/accounts.hpp"

namespace raftbus::etcd::database {

static_assert(static_cast<int>(auth::Access::read) == PermissionRecord::kRead &&
              static_cast<int>(auth::Access::write) == PermissionRecord::kWrite &&
              static_cast<int>(auth::Access::readwrite) == PermissionRecord::kReadWrite);

auth::Accounts accounts_of(const AuthRecords& records) {
    auth::Accounts accounts{.required = records.enabled};
    for (const UserRecord& user : records.users) {
        const bool has_password = !user.options || !user.options->no_password;
        accounts.users.push_back({.name = user.name,
                                  .password_hash = has_password ? user.password_hash : "",
                                  .roles = user.roles,
                                  .generation = ++accounts.generation});
    }
    for (const RoleRecord& role : records.roles) {
        auto& permissions = accounts.roles.emplace_back(auth::NamedRole{role.name}).permissions;
        for (const PermissionRecord& one : role.permissions)
            permissions.push_back({one.key, one.range_end, static_cast<auth::Access>(one.access)});
    }
    return accounts;
}

AuthRecords records_of(const auth::Accounts& accounts) {
    AuthRecords records{.enabled = accounts.required};
    for (const auth::Account& user : accounts.users)
        records.users.push_back({user.name, user.password_hash, user.roles,
                                 UserOptionsRecord{.no_password = user.password_hash.empty()}});
    for (const auth::NamedRole& role : accounts.roles) {
        auto& permissions = records.roles.emplace_back(RoleRecord{role.name}).permissions;
        for (const auth::Permission& one : role.permissions)
            permissions.push_back({static_cast<std::int32_t>(one.access), one.key, one.range_end});
    }
    return records;
}

}  // namespace raftbus::etcd::database
