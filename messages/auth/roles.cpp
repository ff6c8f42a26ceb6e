// SPDX-License-Identifier: MPL-2.0
#include "messages/auth/roles.hpp"

#include <algorithm>
#include <array>
#include <functional>

#include "messages/protocol/protocol.hpp"

namespace raftbus::auth {
namespace {

constexpr std::array<std::string_view, 4> kRoleNames = {"watcher", "app", "operator", "admin"};

const std::string* prefix_of(std::string_view key, const std::vector<std::string>& prefixes) {
    for (const std::string& prefix : prefixes)
        if (key.starts_with(prefix)) return &prefix;
    return nullptr;
}

// Hops from the end of one prefix to the end of the next.
template <class PrefixOf>
bool covered(std::string_view start, std::optional<std::string_view> end, PrefixOf prefix_of_key) {
    for (std::optional<std::string> at(start); at && (!end || at->compare(*end) < 0);) {
        const std::string* const prefix = prefix_of_key(*at);
        if (prefix == nullptr) return false;
        at = client::end_of_prefix(*prefix);
    }
    return true;
}

}  // namespace

std::string_view to_string(Role role) {
    return kRoleNames.at(static_cast<std::size_t>(role));
}

std::optional<Role> role_from(std::string_view name) {
    const auto* const found = std::ranges::find(kRoleNames, name);
    if (found == kRoleNames.end()) return std::nullopt;
    return static_cast<Role>(found - kRoleNames.begin());
}

Needs& Needs::role(Role least) {
    if (!decided() && grant_.role < least) missing_ = "role " + std::string(to_string(least));
    return *this;
}

Needs& Needs::write(std::string_view key) {
    role(Role::app);
    if (!decided() && !prefix_of(key, grant_.write)) missing_ = "write " + client::printable(key);
    return *this;
}

Needs& Needs::read(std::string_view key) {
    if (!decided() && !readable_prefix_of(key)) missing_ = "read " + client::printable(key);
    return *this;
}

Needs& Needs::read_prefix(std::string_view prefix) {
    const auto readable = std::bind_front(&Needs::readable_prefix_of, this);
    if (!decided() && !covered(prefix, client::end_of_prefix(prefix), readable))
        missing_ = "read " + client::printable(prefix) + "*";
    return *this;
}

Needs& Needs::read_range(std::string_view start, std::optional<std::string_view> end) {
    if (!decided() && !covered(start, end, std::bind_front(&Needs::readable_prefix_of, this)))
        missing_ = "read " + client::printable(start) + ".." + client::printable(end.value_or(""));
    return *this;
}

Needs& Needs::write_range(std::string_view start, std::optional<std::string_view> end) {
    role(Role::app);
    const auto writable = [&](std::string_view key) { return prefix_of(key, grant_.write); };
    if (!decided() && !covered(start, end, writable))
        missing_ = "write " + client::printable(start) + ".." + client::printable(end.value_or(""));
    return *this;
}

const std::string* Needs::readable_prefix_of(std::string_view key) const {
    const std::string* const prefix = prefix_of(key, grant_.read);
    return prefix ? prefix : prefix_of(key, grant_.write);
}

bool shows_as_much(const Grant& now, const Grant& before) {
    Needs needs(now);
    for (const auto* prefixes : {&before.read, &before.write})
        for (const std::string& prefix : *prefixes) needs.read_prefix(prefix);
    return needs.role(before.role).met();
}

}  // namespace raftbus::auth
