// SPDX-License-Identifier: MPL-2.0
// restored_users: what a restore does to the users with key files. A backup knows no later
// revocation, so no user becomes active by a restore.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "base/os/clock.hpp"
#include "base/program/display.hpp"
#include "cli/auth/actions.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/key_change_encoding.hpp"
#include "messages/raft/versions.hpp"

namespace raftbus::cli::keys {
namespace {

using auth::Action;

auth::KeyChange restoring(const auth::Holder& user) {
    auth::KeyChange change{Action::restore, user.name, user.keys.current, user.grant};
    // A lifetime of 0 would be unlimited, so an expired user gets the shortest one.
    if (user.expires)
        change.life_ms = std::max<std::int64_t>((user.expires.value - wall_now().value) / 1000, 1);
    return change;
}

}  // namespace

std::vector<auth::Holder> users_to_restore(const auth::Keyring& backup, Session& session) {
    if (!backup.has_keys()) return {};
    if (!session.client->key()) {
        session.output.note("warning: without an admin's key file, the users are not restored");
        return {};
    }
    const Value keyring = ask_keyring(session);
    std::set<std::string_view> names, keys;
    for (const Value& present : keyring[Field::names].list()) {
        names.insert(present[Field::name].text());
        keys.insert({present[Field::public_key].text(), present[Field::previous].text()});
    }
    std::vector<auth::Holder> users;
    for (const auth::Holder& user : backup.holders()) {
        if (user.account || user.invited()) continue;
        if (!names.contains(user.name) && !keys.contains(user.keys.current))
            users.push_back(user);
        else if (user.standing != auth::Standing::revoked)
            session.output.note(fmt::format(
                "the cluster already has the name or the key of the user {}, and keeps its own",
                user.name));
    }
    if (users.empty()) return users;
    // The cluster refuses this request unless it can restore users.
    NativeRequest probe = client::Status{};
    session.client->ask(probe.add(Field::needs_version, kKnowsInvitations));
    return users;
}

// A revoked user is restored too, so that neither its name nor its key can be used again.
void restore_users(const std::vector<auth::Holder>& users, Session& session) {
    for (const auth::Holder& user : users) {
        session.client->ask(restoring(user), blocking::Effect::writes);
        if (user.standing == auth::Standing::revoked)
            session.client->ask(auth::KeyChange{Action::revoke, user.name},
                                blocking::Effect::writes);
    }
}

void list_restored(const std::vector<auth::Holder>& users, Session& session) {
    std::string lines;
    for (const auth::Holder& user : users) {
        if (user.standing == auth::Standing::revoked) continue;
        lines += fmt::format("  {}: {}", user.name, escaped(describe(user.grant)));
        if (user.expires) lines += ", until " + auth::date_text(user.expires);
        lines += '\n';
    }
    if (!lines.empty())
        session.output.note(fmt::format(
            "the restore adds these users as suspended, because they may have been revoked since "
            "the backup:\n{}reactivate the valid ones with raftbus keys resume NAME…, or --all",
            lines));
}

std::vector<std::string> revoked_in(const auth::Keyring& backup, Session& session) {
    if (!backup.has_keys() || !session.client->key()) return {};
    std::vector<std::string> names;
    const Value keyring = ask_keyring(session);
    for (const Value& name : keyring[Field::names].list()) {
        if (name[Field::account].is_true() || name[Field::standing].text() == "revoked" ||
            !backup.ended(name[Field::public_key].text()))
            continue;
        if (name[Field::public_key].text() == session.client->key().own.public_key)
            throw Failure(
                Exit::unauthorized,
                "this credential was revoked or rotated in the cluster that the backup came from",
                "form the new cluster with another admin: raftbus keys init DIR --node-file FILE");
        names.emplace_back(name[Field::name].text());
    }
    return names;
}

void revoke_all(const std::vector<std::string>& names, Session& session) {
    for (const std::string& name : names) send(session, {.action = Action::revoke, .name = name});
}

void suspend_others(Session& session) {
    if (!session.client->key()) return;
    send(session, {.action = Action::suspend});
    session.output.note(
        "the copies may predate a revocation: repeat every rotation and grant made since then, and "
        "reactivate the users that are still valid with raftbus keys resume NAME…");
}

}  // namespace raftbus::cli::keys
