// SPDX-License-Identifier: MPL-2.0
// accounts: the users with passwords, and their named roles, which etcd's Auth calls manage. They
// are part of the keyring.
//
// Owns: which changes are valid. Pure. Must not know: any password or token, and how either is
// checked.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/fields.hpp"
#include "base/types.hpp"
#include "messages/incident.hpp"

namespace raftbus::auth {

// The user that must exist while logins are required, and the role that permits everything.
inline constexpr std::string_view kRoot = "root";

// Unlike a native user's, the permission to write does not include the permission to read.
enum class Access : std::uint8_t { read, write, readwrite };
std::string_view to_string(Access access);
std::optional<Access> access_from(std::string_view name);

struct Permission {
    std::string key;
    // The exclusive end of a range. It is empty for one key, and one zero byte for no end.
    std::string range_end;
    Access access = Access::read;
    RAFTBUS_FIELDS(Permission, key, range_end, access);

    bool allows(Access wanted) const { return access == wanted || access == Access::readwrite; }
    bool contains(std::string_view one) const;
    // Returns the first key after the permitted ones, or nullopt if they include the last key.
    std::optional<std::string> end() const;
};

struct NamedRole {
    std::string name;
    std::vector<Permission> permissions = {};  // They are sorted by key and range_end.
    RAFTBUS_FIELDS(NamedRole, name, permissions);
};

struct Account {
    std::string name;
    std::string password_hash = {};       // It is bcrypt's text, or empty without a password.
    std::vector<std::string> roles = {};  // They are sorted.
    // A token is valid for one generation. Each password gets a number that no other one has had.
    std::uint32_t generation = 0;
    RAFTBUS_FIELDS(Account, name, password_hash, roles, generation);

    bool has_role(std::string_view role) const;
};

// The public key with which a node signs tokens. The secret key exists only in its memory.
struct Signer {
    NodeId node;
    std::string key;
    RAFTBUS_FIELDS(Signer, node, key);
};

// Invariants: users and roles are sorted by their unique names. While `required` is set, the user
// root exists and has the role root.
struct Accounts {
    bool required = false;  // Clients without a credential are refused.
    std::vector<Account> users = {};
    std::vector<NamedRole> roles = {};
    std::vector<Signer> signers = {};  // The oldest comes first.
    std::uint32_t generation = 0;      // No user has a higher one.
    RAFTBUS_FIELDS(Accounts, required, users, roles, signers, generation);

    // These two methods return null if the name is unknown.
    const Account* user(std::string_view name) const;
    const NamedRole* role(std::string_view name) const;
    bool has_signer(std::string_view key) const;
    // Establishes the order, and returns what violates the other invariants; empty: nothing does.
    std::string normalize();
};

// The log stores the enumerators' numbers.
enum class AccountAction : std::uint8_t {
    add_user,
    delete_user,
    set_password,
    grant_role,
    revoke_role,
    add_role,
    delete_role,
    permit,
    forbid,
    enable,
    disable,
    sign,
};
std::string_view to_string(AccountAction action);
std::optional<AccountAction> account_action_from(std::string_view name);

struct AccountChange {
    AccountAction action = AccountAction::add_user;
    std::string user = {}, role = {};
    std::string password_hash = {};  // add_user, set_password
    Permission permission = {};      // permit, forbid
    Signer signer = {};              // sign
    RAFTBUS_FIELDS(AccountChange, action, user, role, password_hash, permission, signer);
};

// Returns what is wrong with the change whatever the accounts are; empty: nothing is.
std::string fault_in(const AccountChange& change);
// Returns a text for the audit, such as "grant-role shop sales". It never has a password's hash.
std::string describe(const AccountChange& change);

struct Rejection {
    Incident::Reason reason = Incident::Reason::none;
    std::string message;
};
// Selects the signers that remain when another one is added.
struct SignerRetention {
    static constexpr std::size_t kPerMember = 4;
    std::vector<NodeId> nodes = {};  // The signers of other nodes, such as removed ones, go.
    std::size_t per_node = 1;        // A node keeps this many of its newest signers; at least 1.
};
// The change must have no fault. After a rejection, the accounts are unchanged.
std::optional<Rejection> change_accounts(Accounts& accounts, const AccountChange& change,
                                         const SignerRetention& retention);

}  // namespace raftbus::auth
