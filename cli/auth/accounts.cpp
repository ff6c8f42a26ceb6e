// SPDX-License-Identifier: MPL-2.0
// accounts: restores the users with passwords, so that a restored cluster is as closed as its
// original was.
#include <fmt/format.h>

#include <string_view>
#include <utility>

#include "cli/auth/actions.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/key_change_encoding.hpp"

namespace raftbus::cli::keys {
namespace {

// Returns the reply. A user or a role that exists is no failure, so a restore can be repeated.
Value change_account(Session& session, const auth::AccountChange& change) {
    const blocking::Reply reply = session.client->call(change, blocking::Effect::writes);
    const std::string_view reason = reply.body[Field::reason].text();
    const bool exists = reason == to_string(Incident::Reason::user_exists) ||
                        reason == to_string(Incident::Reason::role_exists);
    const bool may_fail = change.action == auth::AccountAction::enable;
    return exists || may_fail ? reply.body : blocking::succeeded(reply).body;
}

}  // namespace

void restore_accounts(const auth::Accounts& backup, Session& session) {
    using enum auth::AccountAction;
    if (backup.users.empty() && backup.roles.empty()) return;
    if (session.client->call(client::Keys{}, blocking::Effect::reads)
            .body[Field::login_required]
            .is_true())
        return session.output.note(
            "the backup's users with passwords are not restored, because this cluster has its own");
    for (const auth::NamedRole& role : backup.roles) {
        change_account(session, {.action = add_role, .role = role.name});
        // etcd's old releases stored an empty key where later ones store a zero byte.
        for (const auth::Permission& one : role.permissions)
            if (const std::string key = one.key.empty() ? std::string(1, '\0') : one.key;
                one.contains(key))
                change_account(session, {.action = permit,
                                         .role = role.name,
                                         .permission = {key, one.range_end, one.access}});
    }
    for (const auth::Account& user : backup.users) {
        const Value added = change_account(
            session, {.action = add_user, .user = user.name, .password_hash = user.password_hash});
        if (!added[Field::ok].is_true())
            change_account(
                session,
                {.action = set_password, .user = user.name, .password_hash = user.password_hash});
        for (const std::string& role : user.roles)
            if (role == auth::kRoot || backup.role(role) != nullptr)
                change_account(session, {.action = grant_role, .user = user.name, .role = role});
    }
    session.output.note(fmt::format(
        "restored {} users with passwords; repeat every change of them made since the backup",
        backup.users.size()));
    if (!backup.required) return;
    if (const Value enabled = change_account(session, {.action = enable});
        !enabled[Field::ok].is_true())
        throw Failure(Exit::refused,
                      fmt::format("the backup's keys are protected by passwords, which this "
                                  "cluster cannot require: {}",
                                  enabled[Field::message].text()),
                      "correct that, or use --without authentication");
}

}  // namespace raftbus::cli::keys
