// SPDX-License-Identifier: MPL-2.0
// keys: what a gateway knows of the keyring, and how sure it is.
//
// Owns: the copy of the keyring; the newest keys of nodes, be they from the key file, the state or
// a peer; what the node has to propose from its key file or its invitation. Takes KeyringChanged,
// NodeKeys, ReadIndexReply; sends ReadIndex, NodeKeys, KeysInForce. Must not know: requests.
#pragma once

#include <set>

#include "actors/context.hpp"
#include "actors/gateway/auth/confirmations.hpp"
#include "actors/gateway/auth/replacement.hpp"
#include "messages/auth/key_files.hpp"
#include "messages/auth/keyring.hpp"

namespace raftbus {

class GatewayKeys {
public:
    // `founding` is nullopt if the node has no key file.
    GatewayKeys(Context& context, const std::optional<auth::Founding>& founding,
                Duration confirmation_lasts);

    bool has_file() const { return has_file_; }
    bool login_required() const { return keyring_.accounts().required; }
    // While this is false, no request depends on the keyring, and nothing confirms it.
    bool in_force() const { return has_file_ || login_required(); }

    // Until the state has a keyring, it is the one that this node would found.
    const auth::Keyring& keyring() const { return keyring_; }
    bool founded() const { return bool(keyring_.changed()); }
    bool recent() const {
        return founded() && confirmations_.recent(context_.now(), confirmation_lasts_);
    }
    // The number to give confirmed_since() for what arrives now. Brings a question forward.
    ReadNumber want_confirmation() { return wanted_ = confirmations_.asked(); }
    bool confirmed_since(ReadNumber number) const {
        return founded() && confirmations_.confirmed() > number;
    }
    // What the keyring lacks of this node's key file, or of the last step of its invitation.
    std::optional<auth::KeyChange> to_propose() const;

    // Returns the keyring of before.
    auth::Keyring on(const KeyringChanged& changed);
    void on(const NodeKeys& nodes);
    void on(const ReadIndexReply& reply) { confirmations_.answered(reply.read, reply.index); }
    void on(const MembersChanged& changed) { replacement_.on(changed); }
    void on_applied(LogIndex index) { confirmations_.applied(index); }
    void on_leader(NodeId leader);
    void on_peer_up(NodeId peer);
    void on_peer_lost(NodeId peer) { peers_.erase(peer); }
    // Call it every Confirmations::kEvery.
    void tick();
    void send_waiting();

private:
    NodeId replaced() const;
    void ask();
    void gossip(NodeId peer);
    void tell_bus();

    Context& context_;
    const bool has_file_;
    const Duration confirmation_lasts_;  // See GatewayOptions::confirmation_lasts.
    auth::Founding founding_;            // with the newest keys of nodes
    auth::Keyring keyring_;
    Confirmations confirmations_;
    ReadNumber wanted_;  // a later question than this one is
    NodeId leader_;
    std::set<NodeId> peers_;  // that are connected
    std::uint64_t ticks_ = 0;
    Replacement replacement_{context_};
    RAFTBUS_STATE(founding_, keyring_, confirmations_, wanted_, leader_, peers_, ticks_,
                  replacement_);
};

}  // namespace raftbus
