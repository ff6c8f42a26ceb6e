// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/apply/permission.hpp"

#include <algorithm>
#include <set>

#include "base/overloaded.hpp"
#include "messages/auth/gate.hpp"
#include "storage/kv/apply/leased_sessions.hpp"

namespace raftbus {
namespace {

auth::Needs& add_needs(const TransactionStep& step, auth::Needs& needs) {
    if (step.kind == StepKind::nested) return needs;
    if (step.previous) needs.write(step.key).read(step.key);
    if (!step.on_range()) return step.reads() ? needs.read(step.key) : needs.write(step.key);
    return step.reads() ? needs.read_range(step.key, step.end)
                        : needs.write_range(step.key, step.end);
}

auth::Needs& add_needs(const Transaction& transaction, auth::Needs& needs) {
    for (const TransactionCondition& condition : transaction.conditions)
        auth::add_needs(condition, needs);
    for (const auto* steps : {&transaction.then, &transaction.otherwise})
        for (const TransactionStep& step : *steps) add_needs(step, needs);
    return needs;
}

void add_needs(const Command& command, const commands::Action& action, auth::Needs& needs) {
    using namespace commands;
    using auth::Role;
    const Overloaded add{
        [&](OneOf<SetKey, EraseKey> auto) { needs.write(command.key); },
        [&](const OneOf<NoOp, OpenSession, GrantLease, GrantChosenLease, RenewLeases,
                        RevokeLease> auto&) { needs.role(Role::app); },
        [&](OneOf<SetQuota, SetBackendQuota, RaiseAlarm, DisarmAlarms> auto) { needs.inspect(); },
        [&](OneOf<ChangeSetting, CompactHistory> auto) { needs.role(Role::operator_); },
        [&](const Transaction& transaction) { add_needs(transaction, needs.role(Role::app)); },
        [&](ApplyToMachine) { needs.role(Role::app).write(client::kMachineKey); },
        [&](const MachinePiece&) { needs.role(Role::operator_).write(client::kMachineKey); },
        [&](const OneOf<RestoreLease, AnnounceMachine> auto&) { needs.role(Role::admin); },
        [&](const auth::KeyChange& change) {
            if (change.action != auth::Action::redeem) needs.role(Role::admin);
        }};
    std::visit(add, action);
}

// True if it ends a lease of another name, or gives one a key. A renewal passes those over.
bool uses_foreign_lease(const commands::Action& action, std::uint32_t user, const Leases& leases) {
    const auto foreign = [&](std::uint64_t id) {
        const Leases::Lease* lease = leases.find(id);
        return lease && !lease->usable_by(user);
    };
    if (const auto* revoke = std::get_if<commands::RevokeLease>(&action))
        return foreign(revoke->id);
    const auto* transaction = std::get_if<Transaction>(&action);
    if (!transaction || leases.ids().empty()) return false;
    return std::ranges::any_of(transaction->then, foreign, &TransactionStep::lease) ||
           std::ranges::any_of(transaction->otherwise, foreign, &TransactionStep::lease);
}

// Skips the keys that a permission covers, so the work does not grow with the size of the lease.
// Returns the number of keys for which a permission was looked up.
std::uint64_t add_needs(const LeaseKeys& keys, auth::Access access, auth::Needs& needs) {
    std::uint64_t lookups = 0;
    for (auto key = keys.begin(); key != keys.end(); ++lookups) {
        const std::optional<std::string> uncovered = needs.access_from(access, *key);
        key = uncovered ? keys.lower_bound(*uncovered) : keys.end();
    }
    return lookups;
}

// Like etcd's users, an account may attach a key to a lease only if it may write all its keys.
void add_needs_of_leases(const Transaction& transaction, const Leases& leases, auth::Needs& needs) {
    std::set<std::uint64_t> ids;
    for (const auto* steps : {&transaction.then, &transaction.otherwise})
        for (const TransactionStep& step : *steps)
            if (leases.find(step.lease) != nullptr) ids.insert(step.lease);
    for (const std::uint64_t id : ids) add_needs(leases.find(id)->keys, auth::Access::write, needs);
}

}  // namespace

std::uint32_t lease_user(auth::Caller caller, const auth::Keyring& keyring) {
    if (!caller || keyring.holder(caller).grant.role == auth::Role::admin) return 0;
    return keyring.holder(caller).account ? Leases::kAnyAccount : caller.holder;
}

std::uint32_t lease_owner(auth::Caller caller, const auth::Keyring& keyring) {
    return caller && !keyring.holder(caller).account ? caller.holder : 0;
}

bool permits_keys(const Leases::Lease& lease, auth::Access access, auth::Caller caller,
                  const auth::Keyring& keyring, Work& work) {
    auth::Needs needs = keyring.needs(caller);
    work.spend(add_needs(lease.keys, access, needs) * Work::kItem);
    return needs.met();
}

std::optional<Denied> denial(const Command& command, const commands::Action& action,
                             auth::Caller caller, const KvParts& parts) {
    const auth::Keyring& keyring = parts.keyring;
    const Sessions& sessions = parts.sessions;
    if (command.author.is_guest() && keyring.accounts().required) return Denied{};
    if (!command.author.name.empty()) {
        if (!keyring.refusal(caller, command.author.time()).empty()) return Denied{};
        const std::uint32_t user = lease_user(caller, keyring);
        auth::Needs needs = keyring.needs(caller);
        if (user != 0) add_needs(command, action, needs);
        // Any other user may read what it may write.
        if (user == Leases::kAnyAccount && command.if_revision && !parts.old.unchecked_guards)
            needs.read(command.key);
        if (user == Leases::kAnyAccount && std::holds_alternative<Transaction>(action))
            add_needs_of_leases(std::get<Transaction>(action), parts.leases, needs);
        if (!needs.met()) return Denied{SharedBytes::copy(needs.missing())};
        if (user != 0 && uses_foreign_lease(action, user, parts.leases))
            return Denied{SharedBytes::copy("own lease")};
    }
    if (command.seq && sessions.owner(command.session).value_or(caller.holder) != caller.holder)
        return Denied{SharedBytes::copy("own session")};
    if (const Leases::Lease* lease =
            command.seq ? lease_of_evicted(command.session, parts) : nullptr;
        lease && lease->owner != caller.holder)
        return Denied{SharedBytes::copy("own session")};
    return std::nullopt;
}

}  // namespace raftbus
