// SPDX-License-Identifier: MPL-2.0
#include "messages/auth/keyring.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <ctime>
#include <set>

#include "messages/type_tables.hpp"

namespace raftbus::auth {
namespace {

constexpr std::size_t kNameBytesMax = 64;
constexpr std::size_t kPrefixesMax = 256;
constexpr std::size_t kRetiredMax = 1'024;  // the first one, and the newest
constexpr std::uint64_t kLifeMsMax = std::uint64_t{100} * 366 * 24 * 3600 * 1000;
constexpr std::string_view kInvitationPrefix = "invitation:";

bool is_name(std::string_view name) {
    constexpr std::string_view kLetters =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@";
    return !name.empty() && name.size() <= kNameBytesMax && name.front() != '-' &&
           name.find_first_not_of(kLetters) == std::string_view::npos;
}

NodeId invited_by(std::string_view name) {
    return name.starts_with(kInvitationPrefix) ? node_named(name.substr(kInvitationPrefix.size()))
                                               : NodeId();
}

bool has_key(Action action) {
    using enum Action;
    return std::ranges::contains(std::array{add, rotate, found, endorse, restore, invite, redeem},
                                 action);
}

bool is_proposed_by_node(Action action) {
    return action == Action::found || action == Action::endorse || action == Action::conclude;
}

std::string fault_in_invitation(const KeyChange& change) {
    const NodeId node = node_named(change.name);
    if (!node) return "an invitation is for a node, with a name such as n4";
    if (change.replaces == node) return "a node cannot replace itself";
    if ((change.life_ms.value_or(0) > 0) != (change.action == Action::invite))
        return "invite needs an expiry, and no other step of an invitation accepts one";
    return {};
}

// 0 for no time at all, so that no clock decides about it.
WallTime later(WallTime now, std::uint64_t ms) {
    return WallTime(ms ? now.value + static_cast<std::int64_t>(ms) * 1000 : 0);
}

bool is_lasting_admin(const Holder& holder) {
    return holder.grant.role == Role::admin && holder.standing == Standing::active &&
           !holder.expires && !holder.account;
}

Holder new_admin(std::string name, std::string key) {
    return {.name = std::move(name), .keys = {std::move(key)}, .grant = {Role::admin}};
}

void suspend(Holder& holder) {
    if (holder.standing == Standing::active && !holder.account)
        holder.standing = Standing::suspended;
}

}  // namespace

// ---- words and forms

std::string_view to_string(Standing standing) {
    constexpr std::array<std::string_view, 3> kNames = {"active", "suspended", "revoked"};
    return kNames.at(static_cast<std::size_t>(standing));
}

std::string_view to_string(Action action) {
    constexpr std::array<std::string_view, 13> kNames = {
        "add",     "grant",   "rotate",  "revoke", "suspend", "resume",  "found",
        "endorse", "account", "restore", "invite", "redeem",  "conclude"};
    return kNames.at(static_cast<std::size_t>(action));
}

NodeId node_named(std::string_view name) {
    if (!name.starts_with('n')) return {};
    NodeId node;
    const char* const end = name.data() + name.size();
    return std::from_chars(name.data() + 1, end, node.value).ptr == end ? node : NodeId();
}

std::string invitation_name(NodeId node) {
    return std::string(kInvitationPrefix) + "n" + std::to_string(node.value);
}

NodeId Holder::invited() const {
    return account ? NodeId() : invited_by(name);
}

std::string date_text(WallTime time) {
    const auto seconds = static_cast<std::time_t>(time.value / 1'000'000);
    std::tm date{};
    gmtime_r(&seconds, &date);
    std::array<char, 40> text{};
    return {text.data(), std::strftime(text.data(), text.size(), "%F %T UTC", &date)};
}

std::string fault_in(const KeyChange& change) {
    using enum Action;
    const Action action = change.action;
    const Grant& given = change.grant;
    if (action == account) return fault_in(change.account);
    if (action > conclude || given.role > Role::admin) return "unknown action or role";
    if (action == suspend) return change.name.empty() ? "" : "suspend does not accept a user name";
    if (!is_name(change.name) && !(action == revoke && invited_by(change.name)))
        return "a user name must have 1 to 64 letters, digits and . _ - @, and must not begin with "
               "-";
    if (has_key(action) && !is_key(change.key))
        return "a public key must be 40 characters of Z85, as zmq_curve_keypair writes them";
    if (std::max(change.life_ms.value_or(0), change.grace_ms) > kLifeMsMax)
        return "a duration must not exceed 100 years";
    if (given.read.size() + given.write.size() > kPrefixesMax)
        return "a user may have at most 256 prefixes";
    if (given.role == Role::watcher && !given.write.empty())
        return "a watcher cannot write: use the role app";
    if (given.role == Role::admin && given.read.size() + given.write.size() > 0)
        return "an admin can read and write every key, so prefixes are not allowed";
    if (change.replaces && action != invite) return "only an invitation can replace a member";
    if (action >= invite) return fault_in_invitation(change);
    if (node_named(change.name) && (action == grant || action == resume || action == restore ||
                                    change.life_ms || given != Grant()))
        return change.name +
               " is a node, which has a credential but no role, permissions or expiry";
    return {};
}

std::string encode_change(const KeyChange& change) {
    return pack_described(change);
}

Result<KeyChange> decode_change(std::string_view bytes) {
    KeyChange change;
    if (auto wrong = unpack_described(bytes, change)) return *wrong;
    if (std::string fault = fault_in(change); !fault.empty()) return Error{std::move(fault)};
    return change;
}

std::string describe(const Grant& grant) {
    std::string text(to_string(grant.role));
    for (const std::string& one : grant.read) text += ", read " + one + "*";
    for (const std::string& one : grant.write) text += ", write " + one + "*";
    if (grant.rate) text += ", " + std::to_string(grant.rate) + " requests/s";
    if (grant.bytes_per_second) text += ", " + std::to_string(grant.bytes_per_second) + " B/s";
    return text;
}

std::string describe(const KeyChange& change) {
    if (change.action == Action::account) return describe(change.account);
    if (change.action == Action::found) return "keys from a node's key file";
    if (change.action == Action::suspend) return "suspend all other users";
    if (change.action == Action::endorse)
        return change.name + " endorses " + change.key + " as the key of a new admin";
    if (change.action == Action::redeem) return change.name + " redeems its invitation";
    if (change.action == Action::conclude)
        return "revoke the node that " + change.name + " has replaced";
    std::string text = std::string(to_string(change.action)) + " " + change.name;
    if (change.replaces) text += " in the place of n" + std::to_string(change.replaces.value);
    if (has_grant(change.action) && !node_named(change.name)) text += ": " + describe(change.grant);
    if (change.action == Action::rotate)
        text += ", grace " + std::to_string(change.grace_ms / 1000) + " s";
    if (change.life_ms)
        text += *change.life_ms ? ", expires in " + std::to_string(*change.life_ms / 1000) + " s"
                                : ", never expires";
    return text;
}

Result<Keyring> Keyring::decode(std::string_view bytes) {
    Content content;
    if (auto wrong = unpack_described(bytes, content)) return *wrong;
    for (const Holder& holder : content.holders)
        if (holder.grant.role > Role::admin || holder.standing > Standing::revoked)
            return Error{"unknown role or user status"};
    if (std::string fault = content.accounts.normalize(); !fault.empty()) return Error{fault};
    Keyring keyring;
    keyring.take(std::move(content));
    return keyring;
}

Result<Keyring> Keyring::of(Accounts accounts, LogIndex changed) {
    if (std::string fault = accounts.normalize(); !fault.empty()) return Error{fault};
    Content content{.accounts = std::move(accounts)};
    give_places_to_accounts(content);
    if (pack_described(content).size() > kBytesMax)
        return Error{"the users and roles take more than 1 MiB: delete some of them"};
    Keyring keyring;
    keyring.commit(std::move(content), changed);
    return keyring;
}

std::string Keyring::encode() const {
    return pack_described(content_);
}

// ---- who calls

void Keyring::take(Content content) {
    content_ = std::move(content);
    by_key_.clear();
    by_name_.clear();
    std::uint32_t place = 0;
    for (const Holder& holder : holders()) {
        const PublicKeys& keys = holder.keys;
        const Caller caller{++place, keys.rotations};
        if (!holder.name.empty()) by_name_[holder.name] = caller;
        if (!holder.account) by_key_[keys.current] = caller;
        if (!keys.previous.empty()) by_key_[keys.previous] = {place, keys.rotations - 1};
    }
}

Caller Keyring::by_key(std::string_view key) const {
    const auto found = by_key_.find(key);
    return found == by_key_.end() ? Caller() : found->second;
}

Caller Keyring::by_name(std::string_view name, std::uint32_t rotations) const {
    const auto found = by_name_.find(name);
    return found == by_name_.end() ? Caller() : Caller{found->second.holder, rotations};
}

Caller Keyring::by_certificate(std::string_view common_name) const {
    const auto found = by_name_.find(common_name);
    return found == by_name_.end() ? Caller() : found->second;
}

Caller Keyring::by_login(const Login& login) const {
    const Caller caller = by_certificate(login.user);
    const bool valid = caller && holder(caller).account && caller.rotations == login.generation &&
                       accounts().has_signer(login.signer);
    return valid ? caller : Caller{.kind = Caller::Kind::bad_token};
}

Needs Keyring::needs(Caller caller) const {
    const Holder& who = holder(caller);
    const Account* const user = who.account ? accounts().user(who.name) : nullptr;
    return user != nullptr ? Needs(who.grant, accounts(), *user) : Needs(who.grant);
}

std::string Keyring::refusal(Caller caller, WallTime now) const {
    if (caller.is_guest())
        return accounts().required ? "this cluster requires a login: use the etcd port with a user "
                                     "and a password, or the socket in a node's data directory"
                                   : "";
    if (caller.kind == Caller::Kind::bad_token) return "the token is invalid: log in again";
    if (!caller || caller.holder > holders().size())
        return "this credential is unknown to the cluster: an admin can create one with raftbus "
               "keys add";
    const Holder& who = holder(caller);
    if (who.account)
        return who.standing == Standing::active && caller.rotations == who.keys.rotations
                   ? ""
                   : "the user was deleted, or has a new password: log in again";
    const bool expired = who.expires && now >= who.expires;
    if (who.invited()) {
        if (caller.rotations != who.keys.rotations)
            return "this invitation was replaced by a later one";
        if (redeemed_invitation(who.invited())) return "this invitation was already redeemed";
        if (who.standing != Standing::active)
            return "this invitation was revoked, or ended by a restore or recovery";
        return expired ? "this invitation expired at " + date_text(who.expires) : "";
    }
    const auto its_key = [&](const std::string& what) {
        return "the credential of " + who.name + what;
    };
    if (who.standing == Standing::revoked)
        return its_key(" was revoked: ask an admin to create a new user");
    if (who.standing == Standing::suspended)
        return its_key(
            " is suspended after a restore or recovery: an admin can reactivate it with raftbus "
            "keys resume");
    const bool in_grace = caller.rotations + 1 == who.keys.rotations && who.keys.previous_until &&
                          now < who.keys.previous_until;
    if (caller.rotations != who.keys.rotations && !in_grace)
        return its_key(" was rotated, and its grace period has ended: use the new key file");
    if (expired)
        return its_key(" expired at " + date_text(who.expires) + ", and the node's clock reads " +
                       date_text(now) +
                       ": an admin can renew it with raftbus keys grant --expires");
    return {};
}

bool Keyring::ended(std::string_view key) const {
    if (const Caller caller = by_key(key))
        return holder(caller).standing == Standing::revoked || holder(caller).keys.current != key;
    return std::ranges::contains(content_.retired, key);
}

bool Keyring::endorsed(NodeId node, std::string_view key) const {
    return by_key(key) || std::ranges::contains(content_.recovered, key) ||
           std::ranges::contains(content_.endorsements, NodeKey{node, {std::string(key)}});
}

const Holder* Keyring::redeemed_invitation(NodeId node) const {
    const Caller caller = by_name(invitation_name(node));
    const bool redeemed = caller && holder(caller).invited() &&
                          holder(caller).standing == Standing::revoked && nodes().of(node);
    return redeemed ? &holder(caller) : nullptr;
}

// ---- changes

Result<bool> Keyring::apply(const KeyChange& wanted, const Occasion& occasion) {
    Content next = content_;
    if (const Status done = change(next, wanted, occasion); !done) return done.error();
    if (next == content_) return false;
    if (wanted.action != Action::suspend && std::ranges::none_of(next.holders, is_lasting_admin))
        return Error{
            "the cluster needs an active admin without an expiry: add or resume another one first"};
    if ((has_grant(wanted.action) || wanted.action == Action::invite) &&
        pack_described(next).size() > std::max(kBytesMax, encode().size()))
        return Error{"the keyring is full, at 1 MiB: use fewer users, or shorter prefixes"};
    commit(std::move(next), occasion.index);
    return true;
}

std::optional<Rejection> Keyring::apply(const AccountChange& change, const Occasion& occasion) {
    if (change.action == AccountAction::add_user && by_name(change.user))
        return Rejection{Incident::Reason::user_exists, "a user of that name already exists"};
    Content next = content_;
    if (auto rejection = change_accounts(next.accounts, change, occasion.signers)) return rejection;
    if (next == content_) return std::nullopt;
    give_places_to_accounts(next);
    const bool grows = change.action != AccountAction::sign &&
                       change.action != AccountAction::set_password &&
                       pack_described(next).size() > std::max(kBytesMax, encode().size());
    if (grows)
        return Rejection{.message = "the keyring is full, at 1 MiB: delete some users or roles"};
    commit(std::move(next), occasion.index);
    return std::nullopt;
}

// An account owns no lease and no session, so its place can pass to another account.
void Keyring::give_places_to_accounts(Content& next) {
    const auto holder_of = [](const Account& user) {
        return Holder{.name = user.name,
                      .keys = {.rotations = user.generation},
                      .grant = {user.has_role(kRoot) ? Role::admin : Role::app},
                      .account = true};
    };
    std::set<std::string> placed;
    std::vector<std::size_t> vacant;
    for (std::size_t place = 0; place < next.holders.size(); ++place) {
        Holder& who = next.holders[place];
        if (!who.account) continue;
        const Account* const user = next.accounts.user(who.name);
        const LogIndex changed = who.changed;
        who = user ? holder_of(*user) : Holder{.standing = Standing::revoked, .account = true};
        who.changed = changed;
        if (user)
            placed.insert(user->name);
        else
            vacant.push_back(place);
    }
    for (const Account& user : next.accounts.users) {
        if (placed.contains(user.name)) continue;
        if (vacant.empty()) {
            next.holders.push_back(holder_of(user));
        } else {
            next.holders[vacant.back()] = holder_of(user);
            vacant.pop_back();
        }
    }
}

void Keyring::commit(Content next, LogIndex index) {
    next.changed = index;
    if (next.nodes != nodes()) next.nodes.serial = std::max(next.nodes.serial, nodes().serial + 1);
    for (std::size_t i = 0; i < next.holders.size(); ++i)
        if (i >= holders().size() || next.holders[i] != holders()[i])
            next.holders[i].changed = index;
    take(std::move(next));
}

Status Keyring::change(Content& next, const KeyChange& change, const Occasion& occasion) const {
    if (bool(occasion.by) == is_proposed_by_node(change.action))
        return Error{
            "nodes can only create the initial user list and endorse an admin; other changes "
            "require an admin"};
    if (change.action == Action::found) {
        if (!has_keys()) next.holders.push_back(new_admin(unused_name(change.name), change.key));
        if (change.nodes.serial > next.nodes.serial) next.nodes = change.nodes;
    } else if (change.action == Action::endorse) {
        endorse(next, change, occasion);
    } else if (change.action == Action::invite) {
        return invite(next, change, occasion);
    } else if (change.action == Action::redeem) {
        return redeem(next, change, occasion);
    } else if (change.action == Action::conclude) {
        return conclude(next, node_named(change.name), occasion);
    } else if (change.action == Action::suspend) {
        for (Holder& other : next.holders)
            if (other.name != holder(occasion.by).name) suspend(other);
    } else {
        return node_named(change.name) ? change_node(next.nodes, change, occasion)
                                       : change_name(next, change, occasion);
    }
    return Done{};
}

Status Keyring::change_name(Content& next, const KeyChange& change,
                            const Occasion& occasion) const {
    const Caller known = by_name(change.name);
    const bool creates = change.action == Action::add || change.action == Action::restore;
    if (known && change.action == Action::restore) return Done{};
    if (!known && !creates)
        return Error{"there is no user " + change.name + ": raftbus keys list shows all"};
    if (known && holder(known).account)
        return Error{change.name + " is a user with a password: change it with etcdctl user"};
    Holder& who =
        known ? next.holders[known.holder - 1] : next.holders.emplace_back(Holder{change.name});
    if (change.action == Action::revoke) {
        who.standing = Standing::revoked;
        who.grant = {who.grant.role};
        who.replaces = {};
        return Done{};
    }
    if (who.standing == Standing::revoked)
        return Error{who.name +
                     " was revoked, and user names cannot be reused: choose another name"};
    if (known && change.action == Action::add) {
        if (who.keys.current == change.key && who.grant == change.grant) return Done{};
        return Error{
            who.name +
            " already exists: use raftbus keys grant or raftbus keys rotate to change the user"};
    }
    if (change.life_ms) who.expires = later(occasion.time, *change.life_ms);
    if (change.action == Action::resume) who.standing = Standing::active;
    if (change.action == Action::restore) who.standing = Standing::suspended;
    if (has_grant(change.action)) who.grant = change.grant;
    if (change.action == Action::rotate && who.keys.current != change.key &&
        (who.grant.role == Role::admin ||
         &who == &*std::ranges::find(next.holders, false, &Holder::account))) {
        if (next.retired.size() == kRetiredMax) next.retired.erase(next.retired.begin() + 1);
        next.retired.push_back(who.keys.current);
    }
    if (has_key(change.action)) return give_key(who.keys, change, occasion.time);
    return Done{};
}

Status Keyring::change_node(NodeKeys& next, const KeyChange& change,
                            const Occasion& occasion) const {
    const NodeId node = node_named(change.name);
    auto known = std::ranges::find(next.nodes, node, &NodeKey::node);
    if (known == next.nodes.end()) {
        if (change.action != Action::add)
            return Error{change.name + " has no credential: see raftbus keys list"};
        known = next.nodes.insert(known, {node});
    } else if (change.action == Action::add && known->keys.current != change.key) {
        return Error{change.name +
                     " already has a credential: replace it with raftbus keys rotate"};
    }
    if (change.action != Action::revoke) return give_key(known->keys, change, occasion.time);
    if (std::ranges::contains(occasion.voters, node))
        return Error{change.name + " is a voter, and would be cut off: remove it first"};
    next.nodes.erase(known);
    return Done{};
}

Status Keyring::invite(Content& next, const KeyChange& change, const Occasion& occasion) const {
    const NodeId node = node_named(change.name);
    if (nodes().of(node))
        return Error{change.name + " already has a credential: invite a node with another ID"};
    if (!std::ranges::contains(occasion.members, node))
        return Error{change.name + " is not a member of this cluster: ADD it first"};
    const std::string name = invitation_name(node);
    const Caller known = by_name(name);
    if (known && holder(known).account)
        return Error{name + " is a user with a password: invite a node with another ID"};
    Holder& who = known ? next.holders[known.holder - 1] : next.holders.emplace_back(Holder{name});
    if (who.keys.current == change.key) return Done{};  // A repetition must not reopen it.
    who.standing = Standing::active;
    who.expires = later(occasion.time, change.life_ms.value_or(0));
    who.replaces = change.replaces;
    return give_key(who.keys, {.key = change.key}, occasion.time);
}

// The caller's credential is valid, which the state machine has checked.
Status Keyring::redeem(Content& next, const KeyChange& change, const Occasion& occasion) const {
    const NodeId node = node_named(change.name);
    if (holder(occasion.by).invited() != node)
        return Error{"this credential is not an invitation for " + change.name};
    if (!std::ranges::contains(occasion.members, node))
        return Error{change.name + " was removed from the cluster, which ended its invitation"};
    next.holders[occasion.by.holder - 1].standing = Standing::revoked;
    return change_node(next.nodes, {Action::add, change.name, change.key}, occasion);
}

Status Keyring::conclude(Content& next, NodeId node, const Occasion& occasion) const {
    const Holder* const invitation = redeemed_invitation(node);
    if (invitation == nullptr) return Done{};
    const NodeId replaced = invitation->replaces;
    if (std::ranges::contains(occasion.members, replaced))
        return Error{"the replaced node is still a member"};
    std::erase_if(next.nodes.nodes, [&](const NodeKey& one) { return one.node == replaced; });
    next.holders[by_name(invitation->name).holder - 1].replaces = {};
    return Done{};
}

Status Keyring::give_key(PublicKeys& keys, const KeyChange& change, WallTime now) const {
    if (keys.current == change.key) {
        if (change.action == Action::rotate)
            keys.previous_until = std::min(keys.previous_until, later(now, change.grace_ms));
        return Done{};
    }
    const auto has_it = [&](const NodeKey& node) {
        return node.keys.current == change.key || node.keys.previous == change.key;
    };
    if (by_key(change.key) || ended(change.key) || std::ranges::any_of(nodes().nodes, has_it))
        return Error{"that public key has already been used: generate a new key pair"};
    if (keys.current.empty())
        keys.current = change.key;
    else
        keys = {change.key, keys.current, later(now, change.grace_ms), keys.rotations + 1};
    return Done{};
}

void Keyring::endorse(Content& next, const KeyChange& change, const Occasion& occasion) const {
    const NodeId node = node_named(change.name);
    if (endorsed(node, change.key)) return;
    std::erase_if(next.endorsements, [&](const NodeKey& one) { return one.node == node; });
    next.endorsements.push_back({node, {change.key}});
    const auto votes = std::ranges::count_if(occasion.voters, [&](NodeId voter) {
        return std::ranges::contains(next.endorsements, NodeKey{voter, {change.key}});
    });
    if (2 * votes <= std::ssize(occasion.voters)) return;
    const std::string name = unused_name("recovered-" + std::to_string(occasion.index.value));
    next.holders.push_back(new_admin(name, change.key));
    next.recovered.push_back(change.key);
    next.endorsements.clear();
}

std::string Keyring::unused_name(std::string name) const {
    while (by_name(name)) name += '-';
    return name;
}

void Keyring::suspend_all_but_admins(LogIndex index) {
    if (!changed()) return;
    content_.changed = index;
    content_.accounts.signers.clear();
    for (Holder& holder : content_.holders)
        if (holder.grant.role != Role::admin) suspend(holder);
}

}  // namespace raftbus::auth
