// SPDX-License-Identifier: MPL-2.0
// keyring: the names that a cluster knows, each with its public key and its grant, and the public
// keys of the nodes. Part of the replicated state: only commands change it.
//
// Owns: its bytes, which changes are valid, and whether a key is honoured. A name is never removed,
// so that a revoked one cannot be given out again; only the place of a deleted account is reused.
// Pure. Must not know: any secret key.
#pragma once

#include <map>

#include "base/result.hpp"
#include "messages/auth/accounts.hpp"
#include "messages/auth/credential.hpp"
#include "messages/auth/messages.hpp"
#include "messages/auth/roles.hpp"

namespace raftbus::auth {

// Suspended: the cluster went back in time, and may have forgotten that the name was revoked.
enum class Standing : std::uint8_t { active, suspended, revoked };
std::string_view to_string(Standing standing);

struct Holder {
    std::string name;
    PublicKeys keys;
    Grant grant;
    WallTime expires;  // 0: never
    Standing standing = Standing::active;
    LogIndex changed;  // last
    // It stands for the Account of this name, and keys.rotations is that account's generation. The
    // name is empty once the account was deleted.
    bool account = false;
    // Of an invitation: the member that the invited node has yet to replace; 0: none.
    NodeId replaces = {};
    RAFTBUS_FIELDS(Holder, name, keys, grant, expires, standing, changed, account, replaces);
    // Nodes of all versions must encode a keyring without accounts and invitations alike.
    std::size_t fields_in_use() const {
        if (replaces) return 8;
        return account ? 7 : 6;
    }

    // Returns the node that this name invites, or 0 if the name is a user's.
    NodeId invited() const;
};

// A name, and which of its keys it used.
struct Caller {
    std::uint32_t holder = 0;     // its place in the keyring, from 1; 0: it has no name
    std::uint32_t rotations = 0;  // when that key was the current one
    // What a caller without a name is.
    enum class Kind : std::uint8_t {
        other,      // It has an unknown key, or it came by a port that trusts all its clients.
        guest,      // It has no credential, and is served only while no login is required.
        bad_token,  // Its token is invalid.
        node,       // The request is the node's own.
    };
    Kind kind = Kind::other;
    explicit operator bool() const { return holder != 0; }
    bool is_guest() const { return kind == Kind::guest; }
    RAFTBUS_STATE(holder, rotations, kind);
};

enum class Action : std::uint8_t {
    add,
    grant,
    rotate,
    revoke,
    suspend,  // all names except that of the sender
    resume,
    // Nodes propose these two, from their key files:
    found,    // the first admin, unless there is a keyring; the keys of nodes, if they are newer
    endorse,  // a key that becomes an admin's once a majority of the voters has endorsed it
    account,  // KeyChange::account describes the change.
    restore,  // Adds a user as suspended, unless the name exists.
    // The steps of an invitation (docs/operations/security.md). Their name is the invited node's.
    invite,    // It replaces an invitation that was not redeemed.
    redeem,    // The invitation sends it, with the node's key.
    conclude,  // The node proposes it, to revoke the member that it has replaced.
};
std::string_view to_string(Action action);
// Returns true if the action uses KeyChange::grant.
constexpr bool has_grant(Action action) {
    return action <= Action::grant || action == Action::restore;
}

struct KeyChange {
    Action action = Action::add;
    std::string name;                      // "alice"; or a node, "n4"
    std::string key;                       // The public key that the change brings into force.
    Grant grant;                           // See has_grant().
    std::optional<std::uint64_t> life_ms;  // 0: for ever; nullopt: unchanged
    std::uint64_t grace_ms = 0;            // rotate: how long the old key is still honoured
    NodeKeys nodes;                        // found
    AccountChange account = {};
    NodeId replaces = {};  // invite: the member whose place the node takes; 0: none
    RAFTBUS_FIELDS(KeyChange, action, name, key, grant, life_ms, grace_ms, nodes, account,
                   replaces);
    std::size_t fields_in_use() const {
        if (replaces) return 9;
        return action == Action::account ? 8 : 7;
    }
};

// What is wrong with the change in any keyring; empty: nothing.
std::string fault_in(const KeyChange& change);
std::string encode_change(const KeyChange& change);
Result<KeyChange> decode_change(std::string_view bytes);
// "add alice: app, read app/*", for the audit.
[[gnu::cold]] std::string describe(const KeyChange& change);
// "app, read app/*"
[[gnu::cold]] std::string describe(const Grant& grant);

// 32 bytes in Z85 (rfc.zeromq.org/spec/32).
inline bool is_key(std::string_view text) {
    constexpr std::string_view kDigits =
        "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#";
    constexpr std::size_t kLength = 40, kGroup = 5;
    if (text.size() != kLength || text.find_first_not_of(kDigits) != std::string_view::npos)
        return false;
    for (std::size_t at = 0; at < kLength; at += kGroup) {
        std::uint64_t word = 0;
        for (const char c : text.substr(at, kGroup)) word = word * kDigits.size() + kDigits.find(c);
        if (word > UINT32_MAX) return false;
    }
    return true;
}

// The node that "n4" names; 0 for other names.
NodeId node_named(std::string_view name);
// Returns "invitation:n4", which no user can be called.
std::string invitation_name(NodeId node);
// "2026-12-25 09:30:00 UTC"
[[gnu::cold]] std::string date_text(WallTime time);

class Keyring {
public:
    static constexpr char kSpace = 'r';  // the name of its note in the state
    static constexpr std::size_t kBytesMax = 1 << 20;

    static Result<Keyring> decode(std::string_view bytes);
    std::string encode() const;
    // Returns a keyring that has only these accounts, as if the entry `changed` had created them.
    static Result<Keyring> of(Accounts accounts, LogIndex changed);

    // The index of the last change; 0: the cluster has no keyring.
    LogIndex changed() const { return content_.changed; }
    const std::vector<Holder>& holders() const { return content_.holders; }
    const Accounts& accounts() const { return content_.accounts; }
    // Returns false while no key file has founded the keyring, which may have accounts already.
    bool has_keys() const { return !by_key_.empty(); }
    const NodeKeys& nodes() const { return content_.nodes; }
    // Keys that became admins' by endorsement, oldest first.
    const std::vector<std::string>& recovered() const { return content_.recovered; }

    // False if the key, or the name, is unknown.
    Caller by_key(std::string_view key) const;
    Caller by_name(std::string_view name, std::uint32_t rotations = 0) const;
    // These two methods return the user that a certificate, or a token, stands for.
    Caller by_certificate(std::string_view common_name) const;
    Caller by_login(const Login& login) const;
    // The caller must have a name. The result is valid until the keyring changes.
    Needs needs(Caller caller) const;
    const Holder& holder(Caller caller) const { return holders().at(caller.holder - 1); }
    // Why the caller may do nothing at that time, and the next step; empty: it is honoured.
    std::string refusal(Caller caller, WallTime now) const;
    // True if the key is known to be revoked, or replaced by another.
    bool ended(std::string_view key) const;
    // True if the node need not endorse the key, or not again.
    bool endorsed(NodeId node, std::string_view key) const;
    // Returns null unless the node was invited, has a key, and its invitation has ended.
    const Holder* redeemed_invitation(NodeId node) const;

    struct Occasion {
        LogIndex index;
        WallTime time;
        Caller by;
        std::vector<NodeId> voters;
        SignerRetention signers = {};
        std::vector<NodeId> members = {};  // The voters and the learners.
    };
    // False: it was so already. After an error nothing has changed.
    Result<bool> apply(const KeyChange& change, const Occasion& occasion);
    // After a rejection, or if the change had no effect, changed() stays as it was.
    std::optional<Rejection> apply(const AccountChange& change, const Occasion& occasion);
    // The cluster was recovered from one survivor. Accounts stay active, but their tokens end.
    void suspend_all_but_admins(LogIndex index);

private:
    struct Content {
        LogIndex changed;
        std::vector<Holder> holders;
        NodeKeys nodes;
        std::vector<NodeKey> endorsements;   // at most one of each node
        std::vector<std::string> recovered;  // endorsed keys that have become admins'
        std::vector<std::string> retired;    // earlier keys of admins, which key files may name
        Accounts accounts;
        RAFTBUS_FIELDS(Content, changed, holders, nodes, endorsements, recovered, retired,
                       accounts);
        std::size_t fields_in_use() const { return accounts == Accounts() ? 6 : 7; }
    };

    Status change(Content& next, const KeyChange& change, const Occasion& occasion) const;
    Status change_name(Content& next, const KeyChange& change, const Occasion& occasion) const;
    Status change_node(NodeKeys& next, const KeyChange& change, const Occasion& occasion) const;
    Status invite(Content& next, const KeyChange& change, const Occasion& occasion) const;
    Status redeem(Content& next, const KeyChange& change, const Occasion& occasion) const;
    Status conclude(Content& next, NodeId node, const Occasion& occasion) const;
    void endorse(Content& next, const KeyChange& change, const Occasion& occasion) const;
    Status give_key(PublicKeys& keys, const KeyChange& change, WallTime now) const;
    std::string unused_name(std::string name) const;
    static void give_places_to_accounts(Content& next);
    void commit(Content next, LogIndex index);
    void take(Content content);

    Content content_;
    std::map<std::string, Caller, std::less<>> by_key_, by_name_;
    RAFTBUS_STATE(content_, by_key_, by_name_);
};

}  // namespace raftbus::auth
