// SPDX-License-Identifier: MPL-2.0
// key_files: the text of the files that hold secret keys: a client's, a node's, an invitation.
//
// Each line is a word and its values, with blanks between; keys are in Z85. Pure. Must not know:
// where the files are, how keys are made.
#pragma once

#include "base/result.hpp"
#include "messages/auth/keyring.hpp"

namespace raftbus::auth {

struct KeyPair {
    std::string public_key, secret;
    bool operator==(const KeyPair&) const = default;
};

// What the connecting side of CURVE needs. False: it connects without a key.
struct ClientKey {
    std::string server;  // public
    KeyPair own;
    explicit operator bool() const { return !server.empty(); }
    bool operator==(const ClientKey&) const = default;
};

// The public part of a node's file: what the node proposes for the keyring.
struct Founding {
    std::string admin;  // the first one's key
    NodeKeys nodes;
    std::string endorsed;  // by `raftbus keys recover`; may be empty
    bool operator==(const Founding&) const = default;
};

// What a node proposes to a cluster without a keyring, and the keyring that it expects of that.
KeyChange founding_change(const Founding& founding);
// Inline, so that libraftbus reads key files without the code of the keyring.
inline Keyring provisional_keyring(const Founding& founding) {
    Keyring keyring;
    const Result<bool> founded = keyring.apply(founding_change(founding), {});
    CHECK(founded.ok(), "an empty keyring takes any admin");
    return keyring;
}

struct NodeKeyFile {
    std::string cluster;  // the name of a cluster that is formed with this file
    NodeId node;
    KeyPair own;                // among peers
    std::string server_secret;  // towards clients and tracers; the same on all nodes
    Founding founding;
    bool operator==(const NodeKeyFile&) const = default;
};

// What a host needs to become a member (docs/operations/security.md, "Invitations").
struct Invitation {
    // A member of the cluster, with its addresses and its public key among peers.
    struct Contact {
        std::string client, peer, public_key;
    };

    NodeId node;
    std::string server;             // The server's public key.
    KeyPair own;                    // The one-time credential.
    std::vector<Contact> contacts;  // It is not empty.
};

[[gnu::cold]] std::string file_text(const ClientKey& key);
[[gnu::cold]] std::string file_text(const Invitation& invitation);
[[gnu::cold]] std::string file_text(const NodeKeyFile& file);
// Errors never repeat a key.
Result<ClientKey> parse_client_key(std::string_view text);
Result<NodeKeyFile> parse_node_keys(std::string_view text);
Result<Invitation> parse_invitation(std::string_view text);
// Only the lines "serial" and "peer" of a node's file, which are no secrets.
Result<NodeKeys> parse_peer_keys(std::string_view text);

}  // namespace raftbus::auth
