// SPDX-License-Identifier: MPL-2.0
// changes: the subcommands of `raftbus keys` that change the keyring. Secret keys are made here,
// and never sent anywhere.
#include <spdlog/fmt/fmt.h>

#include <span>

#include "base/os/clock.hpp"
#include "base/program/display.hpp"
#include "base/program/files.hpp"
#include "cli/auth/actions.hpp"
#include "clients/cpp/blocking/key_files.hpp"
#include "clients/cpp/blocking/survey.hpp"
#include "messages/auth/curve.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/key_change_encoding.hpp"

namespace raftbus::cli::keys {
namespace {

using namespace std::chrono_literals;
using Existing = SecretFile::Existing;

std::uint64_t milliseconds_in(const Options& options, std::string_view name) {
    return std::chrono::ceil<std::chrono::milliseconds>(options.duration(name, 1s).value_or(24h))
        .count();
}

using auth::Action;
using auth::KeyChange;

// The change that the command line names, with its times.
KeyChange request_from(Action action, const Options& options) {
    KeyChange request{.action = action, .name = options.words[1]};
    if (action == Action::rotate) request.grace_ms = milliseconds_in(options, "grace");
    if (!options.given("expires")) return request;
    const bool never = options.text("expires") == "never";
    const std::uint64_t life_ms = never ? 0 : milliseconds_in(options, "expires");
    if (number_from(options.text("expires")))
        refuse("--expires", options.text("expires"), "has no unit",
               "use a value such as 90d, 12h or never");
    if (!never && life_ms == 0)
        refuse("--expires", options.text("expires"), "must be more than zero",
               "use a value such as 90d or never");
    request.life_ms = life_ms;
    return request;
}

std::vector<std::string> given_prefixes(const Options& options, const std::string& option) {
    const auto given = options.lists.find(option);
    if (given == options.lists.end()) return {};
    for (const std::string& prefix : given->second)
        if (prefix.ends_with('*'))
            refuse("--" + option, prefix, "is a prefix, not a pattern",
                   "omit the *; '' matches every key");
    return given->second;
}

// The change with a grant: what is not given stays as it is in `now`. Prefixes are replaced
// together.
KeyChange grant_from(Action action, const Options& options, const Value& now) {
    KeyChange request = request_from(action, options);
    const std::string role = options.text("role", now.empty() ? "app" : now[Field::role].text());
    auth::Grant& grant = request.grant;
    // The entry of a node has no role, and the cluster refuses to grant it anything.
    grant.role = auth::role_from(role).value_or(auth::Role::watcher);
    grant.read = given_prefixes(options, "read");
    grant.write = given_prefixes(options, "write");
    if (options.lists.empty() && grant.role != auth::Role::admin) {
        for (const Value& prefix : now[Field::read].list()) grant.read.emplace_back(prefix.text());
        for (const Value& prefix : now[Field::write].list())
            grant.write.emplace_back(prefix.text());
    }
    grant.rate = options.number("rate").value_or(now[Field::rate].number());
    grant.bytes_per_second =
        options.bytes("bytes-per-second").value_or(now[Field::bytes_per_second].number());
    return request;
}

// Describes one permission that the user has `now`, and that `next` lacks; empty if there is none.
std::string removed_permission(const Value& now, const auth::Grant& next) {
    if (next.role == auth::Role::admin) return {};
    if (next.role < auth::role_from(now[Field::role].text()))
        return fmt::format("the role {}", now[Field::role].text());
    const auto covers = [](const std::vector<std::string>& prefixes, const Value& held) {
        return std::ranges::any_of(
            prefixes, [&](const std::string& prefix) { return held.text().starts_with(prefix); });
    };
    for (const Value& held : now[Field::write].list())
        if (!covers(next.write, held)) return "the permission to write " + in_quotes(held.text());
    for (const Value& held : now[Field::read].list())
        if (!covers(next.read, held) && !covers(next.write, held))
            return "the permission to read " + in_quotes(held.text());
    return {};
}

void send(Session& session, const KeyChange& request) {
    try {
        const blocking::Reply reply = session.client->call(request, blocking::Effect::writes);
        session.output.note(fmt::format("{} {}: effective from revision {}",
                                        to_string(request.action),
                                        request.name.empty() ? "all other users" : request.name,
                                        blocking::succeeded(reply).body[Field::revision].number()));
    } catch (Failure& failure) {
        if (failure.exit == Exit::unknown)
            failure.next = "check with raftbus keys show whether the change was applied";
        throw;
    }
}

// Sends a change that brings a new pair into force, and keeps the file that holds it: at `path`, or
// else on stdout. The file is written first: a key that is in force must not be lost.
template <class Keys>
void send_with(Session& session, KeyChange request, const Keys& keys, const std::string& path,
               Existing existing) {
    request.key = keys.own.public_key;
    if (path.empty()) {
        protect_stdout();
        if (!(session.output.out << file_text(keys) << std::flush))
            throw Failure(Exit::refused, with_reason("cannot print the key file"),
                          "nothing was changed");
        return send(session, request);
    }
    const SecretFile file(path, file_text(keys), existing);
    try {
        send(session, request);
    } catch (Failure& failure) {
        if (failure.exit == Exit::unknown || failure.exit >= Exit::interrupted)
            failure.next =
                "if raftbus keys show lists the new public key, the key file is " + file.draft();
        else
            file.discard();
        throw;
    }
    file.keep();
}

void send_client_key(Session& session, KeyChange request, Existing existing) {
    const Options& options = session.options;
    if (!options.given("public"))
        return send_with(session, request,
                         auth::ClientKey{session.client->key().server, make_key_pair()},
                         options.text("out"), existing);
    if (options.given("out"))
        refuse("--out", options.text("out"),
               "cannot be used with --public, which generates no secret key");
    request.key = options.text("public");
    send(session, request);
    session.output.out << "server " << session.client->key().server << '\n';
}

// The file of --node-file, with the keys that all nodes have now.
auth::NodeKeyFile fresh_node_file(Session& session) {
    const std::string path = session.options.text("node-file");
    auth::NodeKeyFile file = node_keys_in(path);
    const Value keyring = ask_keyring(session);
    if (public_key_of(file.server_secret) != session.client->key().server)
        refuse("--node-file", path, "belongs to another cluster");
    NodeKeys& nodes = file.founding.nodes = {keyring[Field::serial].number()};
    for (const Value& node : keyring[Field::nodes].list())
        nodes.nodes.push_back(
            {NodeId(static_cast<NodeId::rep>(node[Field::node].number())),
             {std::string(node[Field::public_key].text()),
              std::string(node[Field::previous].text()),
              WallTime(static_cast<std::int64_t>(node[Field::previous_until_ms].number()) *
                       1000)}});
    // Should the file ever form a cluster again, its admin is one that is honoured today.
    file.founding.admin = session.client->key().own.public_key;
    file.founding.endorsed.clear();
    return file;
}

// A node that misses a rotation hears of it only from a third one.
void require_all_nodes(Session& session, NodeId except) {
    for (const blocking::NodeView& view :
         blocking::survey(*session.client, session.client->timeout()))
        if (!view.status && view.node != except.value)
            throw Failure(Exit::refused,
                          fmt::format("node {} would not learn of the new credential: {}",
                                      view.node, view.reason),
                          "start that node first; or add --force, and run raftbus keys refresh on "
                          "its key file before it starts");
}

}  // namespace

// ---- names

void add(Session& session) {
    const Options& options = session.options;
    if (options.lists.empty() && !options.given("role"))
        throw Failure(Exit::refused, options.words[1] + " would have no permissions",
                      "give --read PREFIX, --write PREFIX ('' matches every key) or --role");
    send_client_key(session, grant_from(Action::add, options, {}), Existing::refused);
}

void grant(Session& session) {
    const Value now = entry_of(ask_keyring(session), session.options.words[1]);
    const KeyChange request = grant_from(Action::grant, session.options, now);
    const std::string removed = removed_permission(now, request.grant);
    if (!removed.empty() && !session.options.on("replace"))
        throw Failure(Exit::refused, fmt::format("{} would lose {}", request.name, removed),
                      "repeat the permissions that the user keeps, or add --replace");
    send(session, request);
}

// Only the name's own file may be replaced.
void rotate(Session& session) {
    if (!session.options.given("grace"))
        throw Failure(Exit::refused, "keys rotate of a user needs --grace",
                      "use --grace 0 to end the old credential now, or a time such as --grace 24h "
                      "to keep it valid while you deploy the new one");
    const Value now = entry_of(ask_keyring(session), session.options.words[1]);
    const auto old = read_client_key(session.options.text("out"));
    const bool its_own = old && (old->own.public_key == now[Field::public_key].text() ||
                                 old->own.public_key == now[Field::previous].text());
    send_client_key(session, request_from(Action::rotate, session.options),
                    its_own ? Existing::replaced : Existing::refused);
}

void revoke(Session& session) {
    const std::string& name = session.options.words[1];
    const Value members = session.client->ask(client::Members{});
    for (const Value& member : members[Field::members].list())
        if (member[Field::node].number() == auth::node_named(name).value)
            throw Failure(Exit::refused, name + " is a cluster member, and would be disconnected",
                          "run raftbus members remove first, or replace its credential with "
                          "raftbus keys rotate");
    send(session, {.action = Action::revoke, .name = name});
}

void resume(Session& session) {
    for (const std::string& name : std::span(session.options.words).subspan(1))
        send(session, {.action = Action::resume, .name = name});
}

// ---- nodes

void add_node(Session& session) {
    auth::NodeKeyFile file = fresh_node_file(session);
    file.node = auth::node_named(session.options.words[1]);
    file.own = make_key_pair();
    send_with(session, request_from(Action::add, session.options), file,
              session.options.text("out"), Existing::refused);
}

void rotate_node(Session& session) {
    const Options& options = session.options;
    auth::NodeKeyFile file = fresh_node_file(session);
    const NodeId node = auth::node_named(options.words[1]);
    if (std::exchange(file.node, node) != node && !options.given("out"))
        refuse(
            "--node-file", options.text("node-file"), "belongs to another node",
            "pass this node's key file; if that file is lost, add --out FILE to create a new one");
    // With less, the node may be cut off before it has heard of its new key.
    if (milliseconds_in(options, "grace") < 5'000)
        refuse("--grace", options.text("grace"),
               "is too short for a node to load its new credential", "use at least 5s");
    if (!options.on("force")) require_all_nodes(session, node);
    file.own = make_key_pair();
    // The file must still fit if the log forgets the rotation, by a restore.
    ++file.founding.nodes.serial;
    const auto grace_us = static_cast<std::int64_t>(milliseconds_in(options, "grace")) * 1000;
    for (auto& [other, keys] : file.founding.nodes.nodes)
        if (other == node)
            keys = {file.own.public_key, keys.current, WallTime(wall_now().value + grace_us)};
    send_with(session, request_from(Action::rotate, options), file,
              options.text("out", options.text("node-file")),
              options.given("out") ? Existing::refused : Existing::replaced);
    session.output.note(
        "the node loads its new credential automatically once the file is at its --keys path");
}

void refresh(Session& session) {
    if (session.options.given("from")) return refresh_from_file(session);
    const std::string path = session.options.text("node-file");
    SecretFile(path, file_text(fresh_node_file(session)), Existing::replaced).keep();
    session.output.note(path + " now has the current public keys of all nodes; restart its node");
}

// ---- restores

namespace {

bool omits_authentication(const Options& options) {
    return std::ranges::contains(split_list(options.text("without")), "authentication");
}

void require_secured_target(Session& session) {
    const Value status = session.client->ask(client::Status{});
    const std::string_view security = status[Field::security].text();
    if (security == "keys" || security == "transition") return;
    throw Failure(
        Exit::refused,
        "the backup comes from a cluster with authentication, but this cluster serves "
        "anybody",
        "nothing was written; start the nodes with --keys, or use --without authentication");
}

}  // namespace

void revoke_as_in(const auth::Keyring& backup, Session& session) {
    if (!omits_authentication(session.options)) {
        if (backup.has_keys()) require_secured_target(session);
        restore_accounts(backup.accounts(), session);
    }
    if (!backup.has_keys()) return;
    session.output.note(
        "the backup's users are not restored, because some may have been revoked since the backup; "
        "create them again with raftbus keys add");
    if (!session.client->key()) return;
    const Value keyring = ask_keyring(session);
    for (const Value& name : keyring[Field::names].list()) {
        if (name[Field::account].is_true() || name[Field::standing].text() == "revoked" ||
            !backup.ended(name[Field::public_key].text()))
            continue;
        if (name[Field::public_key].text() == session.client->key().own.public_key)
            throw Failure(
                Exit::unauthorized,
                "this credential was revoked or rotated in the cluster that the backup came from",
                "form the new cluster with new key files: raftbus keys init DIR");
        send(session, {.action = Action::revoke, .name = std::string(name[Field::name].text())});
    }
}

void suspend_others(Session& session) {
    if (!session.client->key()) return;
    send(session, {.action = Action::suspend});
    session.output.note(
        "the copies may predate a revocation: repeat every rotation and grant made since then, and "
        "reactivate the users that are still valid with raftbus keys resume NAME…");
}

}  // namespace raftbus::cli::keys
