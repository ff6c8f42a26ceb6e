// SPDX-License-Identifier: MPL-2.0
// roles: what a name may do (docs/operations/security.md).
//
// Owns: the roles, the permissions of each, and whether prefixes cover a range of keys. Pure.
// Must not know: requests, commands, which names there are.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/fields.hpp"
#include "messages/auth/accounts.hpp"

namespace raftbus::auth {

// Each may do all that the one before it may.
enum class Role : std::uint8_t { watcher, app, operator_, admin };

std::string_view to_string(Role role);
std::optional<Role> role_from(std::string_view name);

// How sure a node must be of its keyring before it lets a request pass.
enum class Certainty : std::uint8_t {
    none,       // it shows no data, and has to work when the cluster does not
    at_apply,   // it is checked again at its place in the log: writes and confirmed reads
    recent,     // a majority has confirmed the keyring within the last second
    confirmed,  // a majority has confirmed the keyring since the request arrived
};

struct Grant {
    Role role = Role::watcher;
    // Prefixes; the empty one covers every key. What a name may write it may also read, since the
    // outcome of a write tells about the key. An admin needs no prefixes.
    std::vector<std::string> read, write;
    std::uint64_t rate = 0;              // requests a second at each node; 0: no limit
    std::uint64_t bytes_per_second = 0;  // of requests and their replies; 0: no limit
    RAFTBUS_FIELDS(Grant, role, read, write, rate, bytes_per_second);
};

// Is told all that a request needs, and keeps the first thing that the grant lacks.
class Needs {
public:
    explicit Needs(const Grant& grant) : grant_(grant) {}
    // The permissions of the user's named roles take the place of the grant's prefixes.
    Needs(const Grant& grant, const Accounts& accounts, const Account& user)
        : grant_(grant), accounts_(&accounts), user_(&user) {}

    Needs& role(Role least);
    Needs& write(std::string_view key);
    // Adds read(key) or write(key), and returns the first later key that the same permission does
    // not cover. Returns nullopt if no later key can change the outcome.
    std::optional<std::string> access_from(Access access, std::string_view key);
    Needs& read(std::string_view key);
    // The user's machine needs a permission for all keys, or one that names exactly its key.
    Needs& machine(Access access);
    Needs& read_prefix(std::string_view prefix);
    // `end` is exclusive; nullopt: to the last key. Adjacent prefixes may cover a range together.
    Needs& read_range(std::string_view start, std::optional<std::string_view> end);
    Needs& write_range(std::string_view start, std::optional<std::string_view> end);
    // Adds all that another user, or an earlier version of this one, may read.
    Needs& read_as_much_as(const Needs& other);
    // For what shows all keys at once: the log, backups, the audit, traces, digests.
    Needs& inspect() { return role(Role::operator_).read_prefix({}); }

    // "role operator", "write app/x", "read app/*", "read a..b"; empty: nothing is missing.
    const std::string& missing() const { return missing_; }
    bool met() const { return missing_.empty(); }

private:
    // These two methods return null if nothing permits that access to the key.
    const std::string* prefix_with(Access access, std::string_view key) const;
    const Permission* permission_with(Access access, std::string_view key) const;
    bool permits(Access access, std::string_view key) const;
    bool permits(Access access, std::string_view start, std::optional<std::string_view> end) const;
    // The access to the key must be permitted. Returns nullopt if the permission has no end.
    std::optional<std::string> end_of_permission(Access access, std::string_view key) const;
    bool decided() const { return !met() || grant_.role == Role::admin; }

    const Grant& grant_;
    const Accounts* accounts_ = nullptr;  // These two are null for a native user.
    const Account* user_ = nullptr;
    std::string missing_;
};

}  // namespace raftbus::auth
