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
// Sends the change, and notes its revision.
void send(Session& session, const auth::KeyChange& request);
// Returns the change that the command line names, with its times.
auth::KeyChange request_from(auth::Action action, const Options& options);

// invitation.cpp
// Adds the learner, and writes its invitation.
void invite(Session& session, const client::Add& learner, NodeId replaced);

// accounts.cpp
// Creates a backup's users with passwords and their roles, unless the cluster has its own.
void restore_accounts(const auth::Accounts& backup, Session& session);

// restored_users.cpp
// Returns the cluster's users whose credentials the backup knows as revoked. Only reads, and
// throws Failure if the session has such a credential.
std::vector<std::string> revoked_in(const auth::Keyring& backup, Session& session);
// Returns the backup's users with key files that the cluster lacks, and notes which ones it skips.
// Only reads.
std::vector<auth::Holder> users_to_restore(const auth::Keyring& backup, Session& session);
void restore_users(const std::vector<auth::Holder>& users, Session& session);
// Prints the users with their permissions.
void list_restored(const std::vector<auth::Holder>& users, Session& session);
void revoke_all(const std::vector<std::string>& names, Session& session);
void suspend_others(Session& session);

}  // namespace raftbus::cli::keys
