// SPDX-License-Identifier: MPL-2.0
// accounts: converts users and roles between etcd's database and the keyring.
#pragma once

#include "etcd/database/schema.hpp"
#include "messages/auth/accounts.hpp"

namespace raftbus::etcd::database {

// The result is not validated. Equal records give equal accounts.
auth::Accounts accounts_of(const AuthRecords& records);
AuthRecords records_of(const auth::Accounts& accounts);

}  // namespace raftbus::etcd::database
