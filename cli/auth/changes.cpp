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
#include "messages/protocol/lock_keys.hpp"

namespace raftbus::cli::keys {
namespace {

using namespace std::chrono_literals;
using Existing = SecretFile::Existing;

std::uint64_t milliseconds_in(const Options& options, std::string_view name) {
    return std::chrono::ceil<std::chrono::milliseconds>(options.duration(name, 1s).value()).count();
}

// A default, or a guess of the unit, could leave a leaked credential valid or lock its holder out.
std::uint64_t grace_ms_from(const Options& options, std::string_view shortest) {
    if (!options.given("grace"))
        throw Failure(Exit::refused, "keys rotate needs --grace",
                      fmt::format("use --grace {} to end the old credential after a leak, or a "
                                  "time such as --grace 24h to keep it valid while you deploy the "
                                  "new one",
                                  shortest));
    if (options.duration("grace", 1s) != options.duration("grace", 1h))
        refuse(*options.find("grace"), "has no unit",
               fmt::format("write {0}h for hours, or {0}s for seconds", options.text("grace")));
    return milliseconds_in(options, "grace");
}

using auth::Action;
using auth::KeyChange;

std::vector<std::string> given_prefixes(const Options& options, const std::string& option) {
    const auto given = options.lists.find(option);
    if (given == options.lists.end()) return {};
    for (const std::string& prefix : given->second)
        if (prefix.ends_with('*'))
            refuse("--" + option, prefix, "is a prefix, not a pattern",
                   "omit the *; '' matches every key");
    return given->second;
}

// Adds the prefixes that the user has already, unless they are among the given ones.
void keep_prefixes(std::vector<std::string>& prefixes, const Value& held) {
    for (const Value& prefix : held.list())
        if (!std::ranges::contains(prefixes, prefix.text())) prefixes.emplace_back(prefix.text());
}

// The change with a grant: what is not given stays as it is in `now`. With --replace, the given
// prefixes replace all earlier ones.
KeyChange grant_from(Action action, const Options& options, const Value& now) {
    KeyChange request = request_from(action, options);
    const std::string role = options.text("role", now.empty() ? "app" : now[Field::role].text());
    auth::Grant& grant = request.grant;
    // The entry of a node has no role, and the cluster refuses to grant it anything.
    grant.role = auth::role_from(role).value_or(auth::Role::watcher);
    grant.read = given_prefixes(options, "read");
    grant.write = given_prefixes(options, "write");
    for (const std::string& prefix : given_prefixes(options, "lock"))
        grant.write.push_back(std::string(client::kLockPrefix) + prefix);
    const bool replaces = options.on("replace") && !options.lists.empty();
    if (!replaces && grant.role != auth::Role::admin) {
        keep_prefixes(grant.read, now[Field::read]);
        keep_prefixes(grant.write, now[Field::write]);
    }
    grant.rate = options.number("rate").value_or(now[Field::rate].number());
    grant.bytes_per_second =
        options.bytes("bytes-per-second").value_or(now[Field::bytes_per_second].number());
    return request;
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

// An admin may have been revoked since, and could resume everybody else, so it must be named.
void resume_all(Session& session) {
    const Value keyring = ask_keyring(session);
    for (const Value& user : keyring[Field::names].list()) {
        const std::string name(user[Field::name].text());
        if (user[Field::standing].text() != "suspended" || auth::Holder{name}.invited()) continue;
        if (user[Field::role].text() == "admin")
            session.output.note(fmt::format(
                "{0} is an admin, and stays suspended; if it is still valid, run raftbus keys "
                "resume {0}",
                name));
        else
            send(session, {.action = Action::resume, .name = name});
    }
    session.output.note(
        "repeat every revocation, rotation and grant that was made after the state of these users "
        "was saved");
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

KeyChange request_from(Action action, const Options& options) {
    KeyChange request{.action = action, .name = options.words[1]};
    if (action == Action::rotate)
        request.grace_ms = grace_ms_from(options, auth::node_named(request.name) ? "5s" : "0");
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

// ---- names

void add(Session& session) {
    const Options& options = session.options;
    if (options.lists.empty() && !options.given("role"))
        throw Failure(
            Exit::refused, options.words[1] + " would have no permissions",
            "give --read PREFIX, --write PREFIX ('' matches every key), --lock PREFIX or --role");
    send_client_key(session, grant_from(Action::add, options, {}), Existing::refused);
}

void grant(Session& session) {
    const Value now = entry_of(ask_keyring(session), session.options.words[1]);
    const KeyChange request = grant_from(Action::grant, session.options, now);
    const std::string_view role = now[Field::role].text();
    if (request.grant.role < auth::role_from(role) && !session.options.on("replace"))
        throw Failure(Exit::refused, fmt::format("{} would lose the role {}", request.name, role),
                      "to confirm that, add --replace");
    send(session, request);
}

// Only the name's own file may be replaced.
void rotate(Session& session) {
    const KeyChange request = request_from(Action::rotate, session.options);
    const Value now = entry_of(ask_keyring(session), session.options.words[1]);
    const auto old = read_client_key(session.options.text("out"));
    const bool its_own = old && (old->own.public_key == now[Field::public_key].text() ||
                                 old->own.public_key == now[Field::previous].text());
    send_client_key(session, request, its_own ? Existing::replaced : Existing::refused);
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
    const NodeId invited = auth::Holder{name}.invited();
    if (!invited) return;
    for (const Value keyring = ask_keyring(session);
         const Value& node : keyring[Field::nodes].list())
        if (node[Field::node].number() == invited.value)
            throw Failure(Exit::refused, "a host has already redeemed this invitation",
                          fmt::format("to end its access, run raftbus members remove {0} and "
                                      "raftbus keys revoke n{0}",
                                      invited.value));
}

void resume(Session& session) {
    if (session.options.on("all")) return resume_all(session);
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
    const KeyChange request = request_from(Action::rotate, options);
    auth::NodeKeyFile file = fresh_node_file(session);
    const NodeId node = auth::node_named(options.words[1]);
    if (std::exchange(file.node, node) != node && !options.given("out"))
        refuse(
            "--node-file", options.text("node-file"), "belongs to another node",
            "pass this node's key file; if that file is lost, add --out FILE to create a new one");
    // With less, the node may be cut off before it has heard of its new key.
    if (request.grace_ms < 5'000)
        refuse("--grace", options.text("grace"),
               "is too short for a node to load its new credential", "use at least 5s");
    if (!options.on("force")) require_all_nodes(session, node);
    file.own = make_key_pair();
    // The file must still fit if the log forgets the rotation, by a restore.
    ++file.founding.nodes.serial;
    const auto grace_us = static_cast<std::int64_t>(request.grace_ms) * 1000;
    for (auto& [other, keys] : file.founding.nodes.nodes)
        if (other == node)
            keys = {file.own.public_key, keys.current, WallTime(wall_now().value + grace_us)};
    send_with(session, request, file, options.text("out", options.text("node-file")),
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

}  // namespace raftbus::cli::keys
