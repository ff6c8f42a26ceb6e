// SPDX-License-Identifier: MPL-2.0
#include "messages/auth/gate.hpp"

#include "messages/protocol/op_kinds.hpp"
#include "messages/protocol/operation_keys.hpp"

namespace raftbus::auth {
namespace {

void add_key_needs(const client::KeyUse& use, Needs& needs) {
    switch (use.extent) {
        case client::KeyUse::Extent::key:
            if (use.writes) needs.write(use.key);
            if (!use.writes || use.returns_previous) needs.read(use.key);
            return;
        case client::KeyUse::Extent::prefix:
            use.writes ? needs.write_range(use.key, client::end_of_prefix(use.key))
                       : needs.read_prefix(use.key);
            return;
        case client::KeyUse::Extent::range:
            use.writes ? needs.write_range(use.key, use.end) : needs.read_range(use.key, use.end);
            return;
    }
}

// The state machine checks who owns a lease, and which node an invitation is for.
Role least_role(const client::Operation& operation, const client::OpInfo& info) {
    if (const auto* grant = std::get_if<client::GrantLease>(&operation); grant && grant->lease)
        return Role::admin;  // It restores the lease.
    const auto* change = std::get_if<client::ChangeKey>(&operation);
    return change && change->redeems ? Role::watcher : info.role;
}

void add_flag_needs(const client::OpInfo& info, Needs& needs) {
    if (info.has(client::kAllKeys)) needs.inspect();
    if (info.has(client::kMachine))
        needs.machine(info.kind == client::OpKind::write ? Access::write : Access::read);
}

}  // namespace

void add_needs(const client::TxnCondition& condition, Needs& needs) {
    if (const auto use = client::use_of(condition)) add_key_needs(*use, needs);
}

Certainty gate(const client::Operation& operation, Needs& needs) {
    const client::OpInfo& info = info_of(client::op_of(operation));
    needs.role(least_role(operation, info));
    if (info.flags != 0) add_flag_needs(info, needs);
    // Both branches of a TXN count: a refusal must not tell which one would have been taken.
    client::for_each_key(operation, [&](const auto& use) { add_key_needs(use, needs); });
    const bool local = client::view_of(operation).consistency == client::Consistency::local;
    return local ? Certainty::recent : info.certainty;
}

}  // namespace raftbus::auth
