// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/auth.hpp"

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "etcd/translator/failures.hpp"
#include "messages/protocol/key_change_encoding.hpp"

namespace raftbus::etcd {
namespace {

using auth::AccountAction;
using OnAccounts = std::function<void(const auth::Accounts& accounts, std::uint64_t revision)>;

RpcStatus invalid(std::string_view text) {
    return etcd_error(Code::invalid_argument, text);
}

RpcStatus needs_secrets() {
    return own_error(Code::unimplemented, "this port does not handle passwords");
}

// ---- reading

// Waits until this node knows every change that was acknowledged before the call.
void once_current(Exchange& exchange, std::function<void()> then) {
    exchange.ask_as_node(client::Get{.key = std::string(1, '\0')},
                         [&exchange, then = std::move(then)](const ValueView& reply) {
                             succeeded(reply) ? then() : exchange.finish(status_of(reply));
                         });
}

OnReply with_accounts_of_reply(Exchange& exchange, OnAccounts then) {
    return [&exchange, then = std::move(then)](const ValueView& reply) {
        if (!succeeded(reply)) return exchange.finish(status_of(reply));
        then(accounts_in(reply), reply[Field::revision].number());
    };
}

// While a login is required, only root may read the accounts.
void read_accounts(Exchange& exchange, OnAccounts then) {
    once_current(exchange, [&exchange, then = std::move(then)] {
        exchange.try_to(client::Keys{}, with_accounts_of_reply(exchange, then));
    });
}

// Any other user may read the part that `is_own` accepts for it.
void read_own_accounts(Exchange& exchange, const std::function<bool(const auth::Account&)>& is_own,
                       const OnAccounts& then) {
    const auto as_user = [&exchange, is_own, then](const RpcStatus& denied,
                                                   const ValueView& status) {
        const auto check = [&exchange, is_own, then, denied,
                            name = std::string(status[Field::user].text())](
                               const auth::Accounts& accounts, std::uint64_t revision) {
            const auth::Account* const user = accounts.user(name);
            user != nullptr&& is_own(*user) ? then(accounts, revision) : exchange.finish(denied);
        };
        exchange.ask_as_node(client::Keys{}, with_accounts_of_reply(exchange, check));
    };
    once_current(exchange, [&exchange, as_user, then] {
        exchange.try_to(client::Keys{}, [&exchange, as_user, then](const ValueView& reply) {
            if (!failed_with(reply, ErrorCode::unauthorized))
                return with_accounts_of_reply(exchange, then)(reply);
            exchange.ask(client::Status{}, std::bind_front(as_user, status_of(reply)));
        });
    });
}

// ---- changing

void change(Exchange& exchange, const auth::AccountChange& wanted) {
    exchange.ask(wanted, [&exchange](const ValueView& reply) {
        exchange.reply(HeaderResponse{exchange.header(revision_in(reply))});
    });
}

// An unchanged password is not stored again, because a new hash would end the user's logins.
void hash_and_store(Exchange& exchange, AccountAction action, const std::string& user,
                    const std::string& password, const std::string& current) {
    const auto store = [&exchange, action, user, current](const std::string& hash) {
        if (hash.empty())
            return exchange.finish(
                own_error(Code::invalid_argument, "a password must have no zero byte"));
        if (hash == current) return exchange.reply(HeaderResponse{exchange.header()});
        change(exchange, {.action = action, .user = user, .password_hash = hash});
    };
    if (!exchange.translator().options().secrets->hash(password, current, exchange.if_open(store)))
        exchange.finish(too_many_requests());
}

// The permission is checked before the password is hashed, because hashing is expensive.
void change_password(Exchange& exchange, AccountAction action, const std::string& user,
                     const std::string& password) {
    constexpr std::size_t kPasswordBytesMax = 72;  // bcrypt ignores further bytes.
    if (exchange.translator().options().secrets == nullptr) return exchange.finish(needs_secrets());
    if (password.size() > kPasswordBytesMax)
        return exchange.finish(own_error(
            Code::invalid_argument, "password length exceeds 72 bytes: choose a shorter password"));
    const auto hash = [&exchange, action, user, password](const ValueView& reply) {
        const auth::Accounts accounts = accounts_in(reply);
        const auth::Account* const known =
            action == AccountAction::set_password ? accounts.user(user) : nullptr;
        hash_and_store(exchange, action, user, password, known ? known->password_hash : "");
    };
    once_current(exchange, [&exchange, user, hash] { exchange.ask(client::Keys{user}, hash); });
}

// ---- logging in

// The first token of a process is issued once the keyring has the process's public key.
void reply_with_token(Exchange& exchange, Secrets& secrets, const auth::Account& user,
                      bool signer_known) {
    const auto reply = [&exchange, token = secrets.issue_token(user.name, user.generation)] {
        exchange.reply(AuthenticateResponse{exchange.header(), {token}});
    };
    if (signer_known) return reply();
    const auth::Signer signer{NodeId(exchange.header().member_id), secrets.signer()};
    exchange.ask_as_node(auth::AccountChange{.action = AccountAction::sign, .signer = signer},
                         [&exchange, reply](const ValueView& changed) {
                             succeeded(changed) ? reply() : exchange.finish(status_of(changed));
                         });
}

void log_in(Exchange& exchange, const AuthenticateRequest& request,
            const auth::Accounts& accounts) {
    Secrets* const secrets = exchange.translator().options().secrets;
    // After this error, a client that has a password continues without it.
    if (!accounts.required)
        return exchange.finish(
            etcd_error(Code::failed_precondition, "authentication is not enabled"));
    if (secrets == nullptr) return exchange.finish(needs_secrets());
    const auth::Account* const known = accounts.user(request.name.value);
    const auth::Account user = known != nullptr ? *known : auth::Account{};
    const bool signer_known = accounts.has_signer(secrets->signer());
    const auto conclude = [&exchange, secrets, user, signer_known](Secrets::Verdict verdict) {
        switch (verdict) {
            case Secrets::Verdict::correct:
                return reply_with_token(exchange, *secrets, user, signer_known);
            case Secrets::Verdict::wrong:
                return exchange.finish(
                    invalid("authentication failed, invalid user ID or password"));
            case Secrets::Verdict::unchecked:
                return exchange.finish(too_many_requests());
        }
    };
    const auto awaited = [weak = exchange.weak_from_this()] {
        const auto call = weak.lock();
        return call && call->open();
    };
    secrets->verify({exchange.call().route.socket, request.name.value, request.password.value,
                     user.password_hash, awaited, exchange.if_open(conclude)});
}

// etcd's client logs in before it resumes a watch. If that login fails with a text of etcd, the
// client loses the code, and ends the watch even if the error is temporary.
RpcStatus retryable_login_failure(const RpcStatus& status) {
    if (status.code != Code::unavailable) return status;
    return own_error(Code::unavailable, "the login cannot be checked now (" + status.message + ")");
}

// A client that requires a leader wants its watch to end without one, but for no other reason.
RpcStatus retryable_unless_leaderless(const RpcStatus& status) {
    return status.cause == ErrorCause::no_leader ? status : retryable_login_failure(status);
}

// Returns false, and ends the call, if a name is empty. No user and no role has such a name.
bool has_name(Exchange& exchange, const Text& name, const char* kind) {
    if (name.value.empty()) exchange.finish(invalid(std::string(kind) + " name is empty"));
    return !name.value.empty();
}

RpcStatus hashed_password_refused() {
    return own_error(Code::invalid_argument, "hashedPassword is not supported: send the password");
}

}  // namespace

auth::Accounts accounts_in(const ValueView& reply) {
    const auto text_of = [](const ValueView& field) { return std::string(field.text()); };
    auth::Accounts accounts{.required = reply[Field::login_required].is_true()};
    for (const ValueView& entry : reply[Field::accounts].list()) {
        auth::Account& user = accounts.users.emplace_back();
        user.name = text_of(entry[Field::name]);
        user.password_hash = text_of(entry[Field::password_hash]);
        user.generation = static_cast<std::uint32_t>(entry[Field::generation].number());
        for (const ValueView& role : entry[Field::roles].list())
            user.roles.push_back(text_of(role));
    }
    for (const ValueView& entry : reply[Field::roles].list()) {
        auth::NamedRole& role = accounts.roles.emplace_back();
        role.name = text_of(entry[Field::name]);
        for (const ValueView& one : entry[Field::permissions].list())
            role.permissions.push_back({text_of(one[Field::key]), text_of(one[Field::end]),
                                        auth::access_from(one[Field::access].text()).value()});
    }
    for (const ValueView& entry : reply[Field::signers].list())
        accounts.signers.push_back({NodeId(static_cast<NodeId::rep>(entry[Field::node].number())),
                                    text_of(entry[Field::public_key])});
    return accounts;
}

void serve_authenticate(Exchange& exchange, const AuthenticateRequest& request) {
    exchange.reword =
        exchange.call().needs_leader ? retryable_unless_leaderless : retryable_login_failure;
    once_current(exchange, [&exchange, request] {
        // Without a name, the reply would have all accounts.
        const std::string name = request.name.value.empty() ? "\n" : request.name.value;
        exchange.ask_as_node(
            client::Keys{name},
            with_accounts_of_reply(
                exchange, [&exchange, request](const auth::Accounts& accounts, std::uint64_t) {
                    log_in(exchange, request, accounts);
                }));
    });
}

void serve_auth_enable(Exchange& exchange, const Empty&) {
    change(exchange, {.action = AccountAction::enable});
}

void serve_auth_disable(Exchange& exchange, const Empty&) {
    change(exchange, {.action = AccountAction::disable});
}

// Any client may ask, so that it can find out whether it has to log in.
void serve_auth_status(Exchange& exchange, const Empty&) {
    const auto reply = [&exchange](const auth::Accounts& accounts, std::uint64_t revision) {
        exchange.reply(AuthStatusResponse{exchange.header(), accounts.required,
                                          std::max<std::uint64_t>(revision, 1)});
    };
    once_current(exchange, [&exchange, reply] {
        exchange.ask_as_node(client::Keys{}, with_accounts_of_reply(exchange, reply));
    });
}

// ---- users

void serve_user_add(Exchange& exchange, const UserAddRequest& request) {
    if (!has_name(exchange, request.name, "user")) return;
    if (request.options.no_password)
        return change(exchange, {.action = AccountAction::add_user, .user = request.name.value});
    if (request.password.value.empty() && !request.hashed_password.value.empty())
        return exchange.finish(hashed_password_refused());
    change_password(exchange, AccountAction::add_user, request.name.value, request.password.value);
}

void serve_user_get(Exchange& exchange, const NameRequest& request) {
    const std::string& name = request.name.value;
    read_own_accounts(
        exchange, [name](const auth::Account& user) { return user.name == name; },
        [&exchange, name](const auth::Accounts& accounts, std::uint64_t) {
            const auth::Account* const user = accounts.user(name);
            if (user == nullptr) return exchange.finish(status_of(Incident::Reason::no_user));
            RolesResponse response{exchange.header()};
            for (const std::string& role : user->roles) response.roles.push_back({role});
            exchange.reply(response);
        });
}

void serve_user_list(Exchange& exchange, const Empty&) {
    read_accounts(exchange, [&exchange](const auth::Accounts& accounts, std::uint64_t) {
        UserListResponse response{exchange.header()};
        for (const auth::Account& user : accounts.users) response.users.push_back({user.name});
        exchange.reply(response);
    });
}

void serve_user_delete(Exchange& exchange, const NameRequest& request) {
    change(exchange, {.action = AccountAction::delete_user, .user = request.name.value});
}

void serve_user_change_password(Exchange& exchange, const UserChangePasswordRequest& request) {
    if (!has_name(exchange, request.name, "user")) return;
    if (!request.password.value.empty())
        return change_password(exchange, AccountAction::set_password, request.name.value,
                               request.password.value);
    if (!request.hashed_password.value.empty()) return exchange.finish(hashed_password_refused());
    change(exchange, {.action = AccountAction::set_password, .user = request.name.value});
}

void serve_user_grant_role(Exchange& exchange, const UserGrantRoleRequest& request) {
    change(exchange, {.action = AccountAction::grant_role,
                      .user = request.user.value,
                      .role = request.role.value});
}

void serve_user_revoke_role(Exchange& exchange, const UserRevokeRoleRequest& request) {
    change(exchange, {.action = AccountAction::revoke_role,
                      .user = request.name.value,
                      .role = request.role.value});
}

// ---- roles

void serve_role_add(Exchange& exchange, const NameRequest& request) {
    if (has_name(exchange, request.name, "role"))
        change(exchange, {.action = AccountAction::add_role, .role = request.name.value});
}

void serve_role_get(Exchange& exchange, const RoleRequest& request) {
    const std::string& name = request.role.value;
    read_own_accounts(
        exchange, [name](const auth::Account& user) { return user.has_role(name); },
        [&exchange, name](const auth::Accounts& accounts, std::uint64_t) {
            const auth::NamedRole* const role = accounts.role(name);
            if (role == nullptr) return exchange.finish(status_of(Incident::Reason::no_role));
            RoleGetResponse response{exchange.header()};
            for (const auth::Permission& one : role->permissions)
                response.permissions.push_back(
                    {static_cast<PermissionType>(one.access), one.key, one.range_end});
            if (name == auth::kRoot)
                response.permissions = {{PermissionType::readwrite, {}, Bytes(1, '\0')}};
            exchange.reply(response);
        });
}

void serve_role_list(Exchange& exchange, const Empty&) {
    read_accounts(exchange, [&exchange](const auth::Accounts& accounts, std::uint64_t) {
        RolesResponse response{exchange.header()};
        for (const auth::NamedRole& role : accounts.roles) response.roles.push_back({role.name});
        exchange.reply(response);
    });
}

void serve_role_delete(Exchange& exchange, const RoleRequest& request) {
    change(exchange, {.action = AccountAction::delete_role, .role = request.role.value});
}

void serve_role_grant_permission(Exchange& exchange, const RoleGrantPermissionRequest& request) {
    if (!request.permission) return exchange.finish(invalid("permission not given"));
    const auto& [type, key, range_end] = *request.permission;
    const auth::Permission permission{key, range_end, static_cast<auth::Access>(type)};
    if (key.empty() || !permission.contains(key))
        return exchange.finish(invalid("invalid auth management"));
    change(exchange,
           {.action = AccountAction::permit, .role = request.name.value, .permission = permission});
}

void serve_role_revoke_permission(Exchange& exchange, const RoleRevokePermissionRequest& request) {
    change(exchange, {.action = AccountAction::forbid,
                      .role = request.role.value,
                      .permission = {request.key, request.range_end}});
}

}  // namespace raftbus::etcd
