// SPDX-License-Identifier: MPL-2.0
#include "node/startup/invitation.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <ranges>
#include <thread>

#include "base/os/clock.hpp"
#include "base/program/ids.hpp"
#include "base/program/interrupt.hpp"
#include "bus/peers/inquiry.hpp"
#include "clients/cpp/blocking/client.hpp"
#include "clients/cpp/blocking/key_files.hpp"
#include "messages/auth/curve.hpp"
#include "messages/protocol/key_change_encoding.hpp"
#include "messages/text.hpp"
#include "node/join.hpp"
#include "storage/disk/posix_disk.hpp"

namespace raftbus::node {
namespace {

// Takes the steps of one invitation.
//
// Invariants: the node's key is durable, in a pending file, before the cluster hears of it. The
// identity is durable before the key file exists. Nothing is sent unless both can be stored.
class InvitedNode {
public:
    explicit InvitedNode(const NodeSettings& settings)
        : settings_(settings),
          invitation_(or_refuse(read_invitation(settings.invitation))),
          pending_path_(fmt::format("{}.pending-{}", settings.keys, to_text(invitation_.node))),
          disk_(or_refuse(open_posix_disk(settings.data, settings.disk))) {
        CHECK(!invitation_.contacts.empty());
    }

    void join() const {
        const Result<auth::ClientKey> pending = read_client_key(pending_path_);
        const std::optional<Identity> known = or_refuse(load_identity(*disk_));
        refuse_other_node(known, pending.ok());
        const auth::KeyPair own = pending ? pending->own : make_key_pair();
        if (!pending) save(pending_path_, file_text(auth::ClientKey{invitation_.server, own}));
        // Only a peer port can tell whether an earlier attempt has redeemed the invitation.
        const std::optional<Failure> refusal = redeem(own);
        if (refusal && !pending) {
            ::unlink(pending_path_.c_str());
            throw Failure(*refusal);
        }
        const Result<ClusterDescription> welcome = await_welcome(own);
        if (!welcome)
            throw refusal.value_or(failure(Exit::unreachable, welcome.error().message,
                                           "open the peer ports to this host, and start it again"));
        const auth::NodeKeyFile file = or_refuse(
            auth::parse_node_keys(fmt::format("{}secret {}\n", welcome->key_file, own.secret)));
        if (!known) store_identity(*welcome);
        save(settings_.keys, file_text(file));
        ::unlink(pending_path_.c_str());
    }

private:
    using Contact = auth::Invitation::Contact;

    static constexpr Duration kPatience = std::chrono::seconds(10);

    Failure failure(Exit exit, std::string_view cause, std::string next) const {
        return {exit,
                fmt::format("cannot join with the invitation {}: {}", settings_.invitation, cause),
                std::move(next)};
    }

    void refuse_other_node(const std::optional<Identity>& known, bool continues) const {
        if (invitation_.node != settings_.id)
            throw failure(Exit::refused,
                          fmt::format("it is for node {}, but --id is {}", invitation_.node.value,
                                      settings_.id.value),
                          "omit --id");
        if (known && !(continues && known->node == invitation_.node))
            throw failure(Exit::refused,
                          fmt::format("{} has the data of node {}, whose key file {} is missing",
                                      settings_.data, known->node.value, settings_.keys),
                          known->node == invitation_.node
                              ? "keep the data, and create a key file with raftbus keys rotate "
                                "(docs/operations/credentials.md)"
                              : "a new member needs an empty --data directory");
    }

    void save(const std::string& path, std::string_view text) const try {
        SecretFile(path, text, SecretFile::Existing::superseded).keep();
    } catch (const Failure& unwritable) {
        throw failure(Exit::refused, unwritable.what(),
                      "the node creates its key file, so --keys must be in a directory of the "
                      "node's user, such as /var/lib/raftbus-keys");
    }

    // Returns the cluster's refusal of the credential, and throws all other failures.
    std::optional<Failure> redeem(const auth::KeyPair& own) const try {
        const auto endpoints = std::views::transform(invitation_.contacts, &Contact::client);
        blocking::Client client(std::ranges::to<std::vector>(endpoints), kPatience,
                                {invitation_.server, invitation_.own});
        client.ask(auth::KeyChange{auth::Action::redeem, to_text(invitation_.node), own.public_key},
                   blocking::Effect::writes);
        return std::nullopt;
    } catch (const Failure& failed) {
        if (failed.exit >= Exit::interrupted) throw;
        if (failed.exit != Exit::unauthorized && failed.exit != Exit::refused)
            throw failure(failed.exit, failed.what(), "start the node again");
        return failure(failed.exit, failed.what(),
                       "an admin can create another one with raftbus members invite; if another "
                       "host has redeemed this one, see docs/operations/security.md");
    }

    // Each round waits longer for a member, because a handshake takes several round trips.
    Result<ClusterDescription> await_welcome(const auth::KeyPair& own) const {
        std::string faults;
        for (const int seconds : {1, 3, 6}) {
            const Duration patience = std::chrono::seconds(seconds);
            faults.clear();
            for (const Contact& contact : invitation_.contacts) {
                throw_if_interrupted();
                const Moment asked = steady_now();
                Result<ClusterDescription> welcome = ask_for_welcome(
                    parse_endpoint(contact.peer).value(), {contact.public_key, own}, patience);
                if (welcome) return welcome;
                faults += fmt::format("{}{}: {}", faults.empty() ? "" : "; ", contact.peer,
                                      welcome.error().message);
                std::this_thread::sleep_for(asked + patience - steady_now());
            }
        }
        return Error{"no member has sent the server key (" + faults + ")"};
    }

    void store_identity(const ClusterDescription& welcome) const {
        Identity identity{.cluster = welcome.name, .node = invitation_.node, .disk = draw_id()};
        for (const Member& member : welcome.configuration.members)
            identity.members.push_back({member.node, member.voter, member.peer});
        expect_saved(save_identity(*disk_, identity), settings_.data);
    }

    const NodeSettings& settings_;
    const auth::Invitation invitation_;
    const std::string pending_path_;
    const std::unique_ptr<Disk> disk_;
};

}  // namespace

void accept_invitation(const NodeSettings& settings, spdlog::logger& log) {
    if (is_invited(settings)) {
        InvitedNode(settings).join();
        log.info("node {} has redeemed its invitation, and created its key file {}",
                 settings.id.value, settings.keys);
    } else if (const auto other = read_invitation(settings.invitation);
               other && other->node != settings.id) {
        throw Failure(
            Exit::refused,
            fmt::format("{} invites node {}, but this host has the key file {} of node {}",
                        settings.invitation, other->node.value, settings.keys, settings.id.value),
            "a new member needs an empty --data directory and no key file; if the "
            "invitation is outdated, delete it");
    }
}

}  // namespace raftbus::node
