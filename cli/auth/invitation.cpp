// SPDX-License-Identifier: MPL-2.0
// invitation: `raftbus members invite` (docs/operations/security.md, "Invitations").
#include <fmt/format.h>

#include <filesystem>

#include "base/endpoint.hpp"
#include "cli/auth/actions.hpp"
#include "clients/cpp/blocking/key_files.hpp"
#include "clients/cpp/blocking/survey.hpp"
#include "messages/auth/curve.hpp"
#include "messages/protocol/field.hpp"
#include "messages/text.hpp"

namespace raftbus::cli::keys {
namespace {

// Returns the entry with that ID in a list of members or of nodes' keys, or an empty value.
Value entry_of_node(const Value& entries, std::uint64_t node) {
    for (const Value& entry : entries.list())
        if (entry[Field::node].number() == node) return entry;
    return {};
}

std::vector<auth::Invitation::Contact> contacts_among(const Value& members, const Value& nodes) {
    std::vector<auth::Invitation::Contact> contacts;
    for (const Value& member : members.list()) {
        const Value keys = entry_of_node(nodes, member[Field::node].number());
        if (keys.empty() || !parse_reachable(member[Field::client].text())) continue;
        contacts.push_back({std::string(member[Field::client].text()),
                            std::string(member[Field::peer].text()),
                            std::string(keys[Field::public_key].text())});
    }
    if (contacts.empty())
        throw Failure(Exit::refused, "no member has a TCP address for clients",
                      "give the nodes --client tcp://HOST:PORT, which a new node needs to join");
    return contacts;
}

void check_invitation(const client::Add& learner, NodeId replaced, const Value& members,
                      const Value& nodes) {
    if (!entry_of_node(nodes, learner.node.value).empty())
        throw Failure(Exit::refused, to_text(learner.node) + " already has a credential",
                      "its host has redeemed an invitation; correct its addresses with raftbus "
                      "members update, or invite a node with an unused ID");
    if (!replaced) return;
    if (entry_of_node(nodes, replaced.value).empty())
        refuse("--replace", to_text(replaced), "has no credential in this cluster",
               "raftbus keys list shows the nodes");
    const Value old = entry_of_node(members, replaced.value);
    if (old[Field::peer].text() == learner.peer || old[Field::client].text() == learner.client)
        throw Failure(Exit::refused,
                      fmt::format("{} still has that address, and two members cannot share one",
                                  to_text(replaced)),
                      fmt::format("run raftbus members remove {} first, and repeat this command",
                                  replaced.value));
}

void note_replacement(Session& session, NodeId node, NodeId replaced) {
    constexpr std::chrono::seconds kPatience(1);
    session.output.note(fmt::format("once {} votes, the cluster removes and revokes {}",
                                    to_text(node), to_text(replaced)));
    for (const blocking::NodeView& view : blocking::survey(*session.client, kPatience))
        if (view.node == replaced.value && view.status)
            session.output.note(fmt::format(
                "warning: {} is running; if you meant another node, repeat this command with its "
                "ID before you start the new node",
                to_text(replaced)));
}

}  // namespace

void invite(Session& session, const client::Add& learner, NodeId replaced) {
    constexpr std::uint64_t kDefaultLifeMs = 3'600'000;
    const std::string path = session.options.text("out");
    if (path.empty())
        throw Failure(Exit::refused, "members invite needs --out FILE",
                      "name the file that you will copy to the new host");
    if (!session.client->key())
        throw Failure(Exit::refused,
                      "an invitation needs a secured cluster, and an admin's key file",
                      "pass --key-file; without authentication, start the new node with --join");
    auth::Invitation invitation{learner.node, session.client->key().server, make_key_pair()};
    auth::KeyChange change = request_from(auth::Action::invite, session.options);
    change.name = to_text(learner.node);
    change.key = invitation.own.public_key;
    change.life_ms = change.life_ms.value_or(kDefaultLifeMs);
    change.replaces = replaced;
    if (const std::string fault = fault_in(change); !fault.empty())
        throw Failure(Exit::refused, fault, "see raftbus members invite --help");

    NativeRequest ask_for_keys = client::Keys{};
    const Value nodes = session.client->ask(
        ask_for_keys.add(Field::needs_version, kKnowsInvitations))[Field::nodes];
    const Value members = session.client->ask(client::Members{})[Field::members];
    check_invitation(learner, replaced, members, nodes);
    invitation.contacts = contacts_among(members, nodes);

    // Only an invitation may be overwritten, because a new one can always take its place.
    std::error_code unknown;  // Writing the file reports it.
    const bool is_free = read_invitation(path).ok() || !std::filesystem::exists(path, unknown);
    const SecretFile file(
        path, file_text(invitation),
        is_free ? SecretFile::Existing::superseded : SecretFile::Existing::refused);
    try {
        // A learner that has never replicated may have a mistyped address from an earlier attempt.
        if (const Value known = entry_of_node(members, learner.node.value);
            !known.empty() && !known[Field::bound].is_true())
            session.client->ask(
                client::Update{
                    .node = learner.node, .peer = learner.peer, .client = learner.client},
                blocking::Effect::writes);
        session.client->ask(learner, blocking::Effect::writes);
        send(session, change);
    } catch (Failure& failure) {
        file.discard();
        if (failure.transient()) failure.next = "repeat the command";
        throw;
    }
    file.keep();
    session.output.note(fmt::format(
        "{} admits one host as {}, within {}. Keep the file secret, and pass it to the new node "
        "as --invitation",
        path, change.name, session.options.text("expires", "1h")));
    if (replaced) note_replacement(session, learner.node, replaced);
}

}  // namespace raftbus::cli::keys
