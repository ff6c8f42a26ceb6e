// SPDX-License-Identifier: MPL-2.0
// actions: the subcommands of `raftbus keys`. Each is called with the words and options that its
// line in cli/auth/keys.cpp allows, and throws Failure.
#pragma once

#include "cli/verb.hpp"
#include "messages/auth/keyring.hpp"

namespace raftbus::cli::keys {

// offline.cpp
void init(Session& session);
void recover(Session& session);
void refresh_from_file(Session& session);

// certificate.cpp
void certificate(Session& session);

// listing.cpp
void list(Session& session);
void show(Session& session);
// The reply to KEYS; and the entry of a name or a node in it.
Value ask_keyring(Session& session);
const Value& entry_of(const Value& keyring, const std::string& name);

// changes.cpp
void add(Session& session);
void grant(Session& session);
void rotate(Session& session);
void revoke(Session& session);
void resume(Session& session);
void add_node(Session& session);
void rotate_node(Session& session);
void refresh(Session& session);

// Creates a backup's users with passwords and their roles, unless the cluster has its own.
void restore_accounts(const auth::Accounts& backup, Session& session);
// For `raftbus restore`, after which no revoked name may be alive again.
void revoke_as_in(const auth::Keyring& backup, Session& session);
void suspend_others(Session& session);

}  // namespace raftbus::cli::keys
