// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/cluster/guarded_status.hpp"

#include "etcd/services/auth.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

void with_status_for_root(Exchange& exchange, const std::string& name, const OnReply& then) {
    const auto check = [&exchange, name, then](const ValueView& reply) {
        if (!succeeded(reply)) return exchange.finish(status_of(reply));
        const auth::Accounts accounts = accounts_in(reply);
        const auth::Account* const user = accounts.user(name);
        if (user != nullptr && !user->has_role(auth::kRoot))
            return exchange.finish(permission_denied());
        // This request also fails if the user has been deleted in the meantime.
        with_guarded_status(exchange, Audience::users, then);
    };
    exchange.ask_as_node(client::Keys{name}, check);
}

}  // namespace

void with_guarded_status(Exchange& exchange, Audience audience, OnReply then) {
    exchange.ask(client::Status{},
                 [&exchange, audience, then = std::move(then)](const ValueView& status) {
                     exchange.translator().on_status(status);
                     if (!status[Field::login_required].is_true()) return then(status);
                     const std::string user(status[Field::user].text());
                     if (user.empty())
                         return exchange.finish(status_of(Incident::Reason::login_required));
                     if (audience == Audience::users) return then(status);
                     with_status_for_root(exchange, user, then);
                 });
}

}  // namespace raftbus::etcd
