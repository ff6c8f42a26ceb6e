// SPDX-License-Identifier: MPL-2.0
#include "messages/auth/roles.hpp"

#include <algorithm>
#include <array>

#include "messages/protocol/protocol.hpp"

namespace raftbus::auth {
namespace {

constexpr std::array<std::string_view, 4> kRoleNames = {"watcher", "app", "operator", "admin"};

const std::string* prefix_of(std::string_view key, const std::vector<std::string>& prefixes) {
    for (const std::string& prefix : prefixes)
        if (key.starts_with(prefix)) return &prefix;
    return nullptr;
}

}  // namespace

std::string_view to_string(Role role) {
    return kRoleNames.at(static_cast<std::size_t>(role));
}

std::optional<Role> role_from(std::string_view name) {
    return choice_named<Role>(name, kRoleNames);
}

Needs& Needs::role(Role least) {
    if (!decided() && grant_.role < least) missing_ = "role " + std::string(to_string(least));
    return *this;
}

Needs& Needs::write(std::string_view key) {
    role(Role::app);
    if (!decided() && !permits(Access::write, key)) missing_ = "write " + client::printable(key);
    return *this;
}

std::optional<std::string> Needs::access_from(Access access, std::string_view key) {
    if ((access == Access::read ? read(key) : write(key)).decided()) return std::nullopt;
    return end_of_permission(access, key);
}

Needs& Needs::read(std::string_view key) {
    if (!decided() && !permits(Access::read, key)) missing_ = "read " + client::printable(key);
    return *this;
}

Needs& Needs::machine(Access access) {
    constexpr std::string_view kKey = client::kMachineKey;
    if (access == Access::write) role(Role::app);
    if (decided()) return *this;
    const auto names_it = [&](const std::string& key) { return key == kKey; };
    bool named = std::ranges::any_of(grant_.write, names_it) ||
                 (access == Access::read && std::ranges::any_of(grant_.read, names_it));
    if (user_ != nullptr)
        for (const std::string& name : user_->roles)
            if (const NamedRole* const role = accounts_->role(name))
                named = named || std::ranges::any_of(role->permissions, [&](const Permission& one) {
                            return one.allows(access) && names_it(one.key);
                        });
    // No key is empty, so etcd's permission for all keys may begin with a zero byte.
    if (!named && !permits(access, std::string_view("\0", 1), std::nullopt))
        missing_ = (access == Access::read ? "read " : "write ") + std::string(kKey);
    return *this;
}

Needs& Needs::read_prefix(std::string_view prefix) {
    if (!decided() && !permits(Access::read, prefix, client::end_of_prefix(prefix)))
        missing_ = "read " + client::printable(prefix) + "*";
    return *this;
}

Needs& Needs::read_range(std::string_view start, std::optional<std::string_view> end) {
    if (!decided() && !permits(Access::read, start, end))
        missing_ = "read " + client::printable(start) + ".." + client::printable(end.value_or(""));
    return *this;
}

Needs& Needs::write_range(std::string_view start, std::optional<std::string_view> end) {
    role(Role::app);
    if (!decided() && !permits(Access::write, start, end))
        missing_ = "write " + client::printable(start) + ".." + client::printable(end.value_or(""));
    return *this;
}

Needs& Needs::read_as_much_as(const Needs& other) {
    for (const auto* prefixes : {&other.grant_.read, &other.grant_.write})
        for (const std::string& prefix : *prefixes) read_prefix(prefix);
    if (other.user_ == nullptr) return role(other.grant_.role);
    for (const std::string& name : other.user_->roles) {
        const NamedRole* const before = other.accounts_->role(name);
        const NamedRole* const now =
            user_ && user_->has_role(name) ? accounts_->role(name) : nullptr;
        if (before == nullptr || (now != nullptr && *now == *before)) continue;
        for (const Permission& permission : before->permissions)
            if (permission.allows(Access::read)) read_range(permission.key, permission.end());
    }
    return role(other.grant_.role);
}

const std::string* Needs::prefix_with(Access access, std::string_view key) const {
    const std::string* const prefix =
        access == Access::read ? prefix_of(key, grant_.read) : nullptr;
    return prefix != nullptr ? prefix : prefix_of(key, grant_.write);
}

const Permission* Needs::permission_with(Access access, std::string_view key) const {
    for (const std::string& name : user_->roles) {
        const NamedRole* const named = accounts_->role(name);
        if (named == nullptr) continue;
        for (const Permission& permission : named->permissions)
            if (permission.allows(access) && permission.contains(key)) return &permission;
    }
    return nullptr;
}

bool Needs::permits(Access access, std::string_view key) const {
    return user_ != nullptr ? permission_with(access, key) != nullptr
                            : prefix_with(access, key) != nullptr;
}

std::optional<std::string> Needs::end_of_permission(Access access, std::string_view key) const {
    return user_ != nullptr ? permission_with(access, key)->end()
                            : client::end_of_prefix(*prefix_with(access, key));
}

// Hops from the end of one prefix or permission to the end of the next.
bool Needs::permits(Access access, std::string_view start,
                    std::optional<std::string_view> end) const {
    for (std::optional<std::string> at(start); at && (!end || at->compare(*end) < 0);) {
        if (!permits(access, *at)) return false;
        at = end_of_permission(access, *at);
    }
    return true;
}

}  // namespace raftbus::auth
