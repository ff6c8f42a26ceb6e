// SPDX-License-Identifier: MPL-2.0
#include "messages/auth/accounts.hpp"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "messages/protocol/protocol.hpp"
#include "messages/text.hpp"

namespace raftbus::auth {
namespace {

constexpr std::size_t kAccountNameBytesMax = 256, kHashBytesMax = 128;
// These limits bound the work of checking one key.
constexpr std::size_t kPermissionsMax = 4'096, kRolesOfUserMax = 256;

constexpr std::array<std::string_view, 3> kAccessNames = {"read", "write", "readwrite"};
constexpr std::array<std::string_view, 12> kAccountActionNames = {
    "add-user",    "delete-user", "set-password", "grant-role", "revoke-role", "add-role",
    "delete-role", "permit",      "forbid",       "enable",     "disable",     "sign"};
static_assert(kAccountActionNames.size() == std::size_t(AccountAction::sign) + 1);

// Returns the position that the name has, or would have, in a list that is sorted by name.
template <class List>
auto position_of_name(List& list, std::string_view name) {
    return std::partition_point(list.begin(), list.end(),
                                [&](const auto& entry) { return entry.name < name; });
}

template <class List>
auto* entry_named(List& list, std::string_view name) {
    const auto found = position_of_name(list, name);
    return found != list.end() && found->name == name ? &*found : nullptr;
}

bool precedes(const Permission& a, const Permission& b) {
    return std::tie(a.key, a.range_end) < std::tie(b.key, b.range_end);
}

// Names appear in logs, metrics and the audit, so they have no control characters.
bool is_account_name(std::string_view name) {
    const auto is_control = [](unsigned char c) { return c < ' ' || c == 0x7f; };
    return !name.empty() && name.size() <= kAccountNameBytesMax &&
           std::ranges::none_of(name, is_control);
}

bool is_printable_word(std::string_view text) {
    return text.size() <= kHashBytesMax &&
           std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

bool names_user(AccountAction action) {
    return action <= AccountAction::revoke_role;
}

bool names_role(AccountAction action) {
    return action >= AccountAction::grant_role && action <= AccountAction::forbid;
}

// Applies one change. Each method checks everything before it changes anything.
class AccountEditor {
public:
    using Verdict = std::optional<Rejection>;

    AccountEditor(Accounts& accounts, const AccountChange& change)
        : accounts_(accounts),
          change_(change),
          user_(entry_named(accounts.users, change.user)),
          role_(entry_named(accounts.roles, change.role)) {}

    Verdict add_user() {
        if (user_ != nullptr) return about_user(Reason::user_exists, "already exists");
        accounts_.users.insert(position_of_name(accounts_.users, change_.user),
                               {change_.user, change_.password_hash, {}, ++accounts_.generation});
        return std::nullopt;
    }

    Verdict delete_user() {
        if (accounts_.required && change_.user == kRoot) return root_is_needed();
        if (user_ == nullptr) return no_user();
        accounts_.users.erase(position_of_name(accounts_.users, change_.user));
        return std::nullopt;
    }

    Verdict set_password() {
        if (user_ == nullptr) return no_user();
        user_->password_hash = change_.password_hash;
        user_->generation = ++accounts_.generation;
        return std::nullopt;
    }

    Verdict grant_role() {
        if (user_ == nullptr) return no_user();
        if (role_ == nullptr && change_.role != kRoot) return no_role();
        if (user_->has_role(change_.role)) return std::nullopt;
        if (user_->roles.size() >= kRolesOfUserMax)
            return about_user(Reason::none, "has 256 roles, which is the limit: combine some");
        user_->roles.insert(std::ranges::lower_bound(user_->roles, change_.role), change_.role);
        return std::nullopt;
    }

    Verdict revoke_role() {
        if (accounts_.required && change_.user == kRoot && change_.role == kRoot)
            return root_is_needed();
        if (user_ == nullptr) return no_user();
        if (std::erase(user_->roles, change_.role) > 0) return std::nullopt;
        return about_user(Reason::role_not_granted, "does not have that role");
    }

    Verdict add_role() {
        if (role_ != nullptr) return about_role(Reason::role_exists, "already exists");
        accounts_.roles.insert(position_of_name(accounts_.roles, change_.role), {change_.role});
        return std::nullopt;
    }

    Verdict delete_role() {
        if (accounts_.required && change_.role == kRoot) return root_is_needed();
        if (role_ == nullptr) return no_role();
        accounts_.roles.erase(position_of_name(accounts_.roles, change_.role));
        for (Account& user : accounts_.users) std::erase(user.roles, change_.role);
        return std::nullopt;
    }

    Verdict permit() {
        if (role_ == nullptr) return no_role();
        std::vector<Permission>& all = role_->permissions;
        const auto [first, end] =
            std::equal_range(all.begin(), all.end(), change_.permission, precedes);
        if (first == end && all.size() >= kPermissionsMax)
            return about_role(Reason::none,
                              "has 4096 permissions, which is the limit: use wider ranges");
        all.insert(all.erase(first, end), change_.permission);
        return std::nullopt;
    }

    Verdict forbid() {
        if (role_ == nullptr) return no_role();
        std::vector<Permission>& all = role_->permissions;
        const auto [first, end] =
            std::equal_range(all.begin(), all.end(), change_.permission, precedes);
        if (first == end) return about_role(Reason::not_permitted, "does not have that permission");
        all.erase(first, end);
        return std::nullopt;
    }

    // Anyone could have registered a signer while no login was required.
    Verdict enable() {
        const Account* const root = accounts_.user(kRoot);
        if (root == nullptr) return Rejection{Reason::no_root_user, "add the user root first"};
        if (!root->has_role(kRoot))
            return Rejection{Reason::no_root_role, "grant the role root to the user root first"};
        if (!accounts_.required) accounts_.signers.clear();
        accounts_.required = true;
        return std::nullopt;
    }

    Verdict disable() {
        accounts_.required = false;
        return std::nullopt;
    }

    Verdict sign(const SignerRetention& retention) {
        if (accounts_.has_signer(change_.signer.key)) return std::nullopt;
        std::vector<Signer>& signers = accounts_.signers;
        std::erase_if(signers, [&](const Signer& signer) {
            return !std::ranges::contains(retention.nodes, signer.node);
        });
        signers.push_back(change_.signer);
        const NodeId node = change_.signer.node;
        if (std::cmp_greater(std::ranges::count(signers, node, &Signer::node), retention.per_node))
            signers.erase(std::ranges::find(signers, node, &Signer::node));
        return std::nullopt;
    }

private:
    using Reason = Incident::Reason;

    Rejection about_user(Reason reason, const char* text) const {
        return {reason, "the user " + client::printable(change_.user) + " " + text};
    }
    Rejection about_role(Reason reason, const char* text) const {
        return {reason, "the role " + client::printable(change_.role) + " " + text};
    }
    Rejection no_user() const { return about_user(Reason::no_user, "does not exist"); }
    Rejection no_role() const { return about_role(Reason::no_role, "does not exist"); }
    static Rejection root_is_needed() {
        return {Reason::root_needed,
                "the user root must keep the role root: disable authentication first"};
    }

    Accounts& accounts_;
    const AccountChange& change_;
    Account* const user_;    // It is null if the change names no existing user.
    NamedRole* const role_;  // It is null if the change names no existing role.
};

}  // namespace

std::string_view to_string(Access access) {
    return kAccessNames.at(static_cast<std::size_t>(access));
}

std::optional<Access> access_from(std::string_view name) {
    return choice_named<Access>(name, kAccessNames);
}

std::string_view to_string(AccountAction action) {
    return kAccountActionNames.at(static_cast<std::size_t>(action));
}

std::optional<AccountAction> account_action_from(std::string_view name) {
    return choice_named<AccountAction>(name, kAccountActionNames);
}

bool Permission::contains(std::string_view one) const {
    if (range_end.empty()) return one == key;
    return one >= key && (one < range_end || range_end == std::string_view("\0", 1));
}

std::optional<std::string> Permission::end() const {
    if (range_end.empty()) return key + '\0';
    if (range_end == std::string_view("\0", 1)) return std::nullopt;
    return range_end;
}

bool Account::has_role(std::string_view role) const {
    return std::binary_search(roles.begin(), roles.end(), role);
}

const Account* Accounts::user(std::string_view name) const {
    return entry_named(users, name);
}

const NamedRole* Accounts::role(std::string_view name) const {
    return entry_named(roles, name);
}

bool Accounts::has_signer(std::string_view key) const {
    return std::ranges::contains(signers, key, &Signer::key);
}

std::string Accounts::normalize() {
    std::ranges::sort(users, {}, &Account::name);
    std::ranges::sort(roles, {}, &NamedRole::name);
    if (std::ranges::adjacent_find(users, {}, &Account::name) != users.end() ||
        std::ranges::adjacent_find(roles, {}, &NamedRole::name) != roles.end())
        return "two users, or two roles, have the same name";
    for (Account& one : users) {
        if (std::string fault = fault_in({.user = one.name, .password_hash = one.password_hash});
            !fault.empty())
            return "the user " + client::printable(one.name) + " is invalid: " + fault;
        std::ranges::sort(one.roles);
        generation = std::max(generation, one.generation);
    }
    for (NamedRole& one : roles) {
        std::stable_sort(one.permissions.begin(), one.permissions.end(), precedes);
        for (const Permission& permission : one.permissions)
            if (permission.access > Access::readwrite) return "a permission has an unknown type";
    }
    const Account* const root = user(kRoot);
    if (required && (root == nullptr || !root->has_role(kRoot)))
        return "authentication is enabled, but no user root has the role root";
    return {};
}

std::string fault_in(const AccountChange& change) {
    const AccountAction action = change.action;
    if (action > AccountAction::sign || change.permission.access > Access::readwrite)
        return "unknown action or access";
    if ((names_user(action) && !is_account_name(change.user)) ||
        (names_role(action) && !is_account_name(change.role)))
        return "the name of a user or a role must have 1 to 256 bytes, and no control character";
    if (!is_printable_word(change.password_hash))
        return "a password hash must have at most 128 printable characters";
    if (action == AccountAction::sign &&
        (!change.signer.node || change.signer.key.empty() || !is_printable_word(change.signer.key)))
        return "a signer needs a node, and a public key of at most 128 printable characters";
    const Permission& permission = change.permission;
    if (action == AccountAction::permit &&
        (permission.key.empty() || !permission.contains(permission.key)))
        return "a permission needs a key, and its range must not be empty";
    return {};
}

std::string describe(const AccountChange& change) {
    using enum AccountAction;
    if (change.action == sign) return to_text(change.signer.node) + " signs tokens with a new key";
    std::string text(to_string(change.action));
    if (change.action == enable || change.action == disable) text += " authentication";
    if (names_user(change.action)) text += " " + change.user;
    if (names_role(change.action)) text += " " + change.role;
    if (change.action == permit) text += " " + std::string(to_string(change.permission.access));
    if (change.action == permit || change.action == forbid) text += " " + change.permission.key;
    if (!change.permission.range_end.empty()) text += ".." + change.permission.end().value_or("");
    return text;
}

std::optional<Rejection> change_accounts(Accounts& accounts, const AccountChange& change,
                                         const SignerRetention& retention) {
    AccountEditor editor(accounts, change);
    // clang-format off
    switch (change.action) {
        case AccountAction::add_user: return editor.add_user();
        case AccountAction::delete_user: return editor.delete_user();
        case AccountAction::set_password: return editor.set_password();
        case AccountAction::grant_role: return editor.grant_role();
        case AccountAction::revoke_role: return editor.revoke_role();
        case AccountAction::add_role: return editor.add_role();
        case AccountAction::delete_role: return editor.delete_role();
        case AccountAction::permit: return editor.permit();
        case AccountAction::forbid: return editor.forbid();
        case AccountAction::enable: return editor.enable();
        case AccountAction::disable: return editor.disable();
        case AccountAction::sign: return editor.sign(retention);
            // clang-format on
    }
    return Rejection{.message = "unknown action"};
}

}  // namespace raftbus::auth
