// SPDX-License-Identifier: MPL-2.0
#include "messages/auth/gate.hpp"

namespace raftbus::auth {
namespace {

struct Gate {
    using enum Certainty;

    const client::Limits& limits;
    Needs& needs;

    Certainty operator()(const client::Status&) { return none; }
    Certainty operator()(const client::Members&) { return none; }
    Certainty operator()(const client::Heartbeat&) { return none; }
    Certainty operator()(const client::Cancel&) { return none; }
    Certainty operator()(const client::KeepAlive&) { return none; }

    Certainty operator()(const client::Get& get) {
        needs.read(get.key);
        return of(get.consistency);
    }
    Certainty operator()(const client::Scan& scan) {
        if (const auto* range = std::get_if<client::Range>(&scan.keys))
            needs.read_range(range->start, range->end);
        else
            needs.read_prefix(std::get<client::Prefix>(scan.keys).prefix);
        return of(scan.consistency);
    }
    Certainty operator()(const client::Count& count) { return (*this)(count.scan); }
    Certainty operator()(const client::History& history) { return (*this)(history.get); }
    Certainty operator()(const client::Watch& watch) {
        watch.prefix ? needs.read_prefix(watch.key) : needs.read(watch.key);
        return recent;
    }

    Certainty operator()(const client::Set& set) { return write(set.key); }
    Certainty operator()(const client::Delete& erase) { return write(erase.key); }
    Certainty operator()(const client::Increment& increment) { return write(increment.key); }
    Certainty operator()(const client::Append& append) { return write(append.key); }
    Certainty operator()(const client::DeleteRange& erase) {
        if (const auto* range = std::get_if<client::Range>(&erase.keys)) {
            needs.write_range(range->start, range->end);
        } else {
            const std::string_view prefix = std::get<client::Prefix>(erase.keys).prefix;
            needs.write_range(prefix, client::end_of_prefix(prefix));
        }
        return at_apply;
    }
    // Whose a lease is, is looked at where it is kept.
    Certainty operator()(const client::GrantLease& grant) {
        return role(grant.lease ? Role::admin : Role::app, at_apply);
    }
    Certainty operator()(const client::Renew&) { return role(Role::app, at_apply); }
    Certainty operator()(const client::Revoke&) { return role(Role::app, at_apply); }
    Certainty operator()(const client::ListLeases&) { return role(Role::app, at_apply); }
    Certainty operator()(const client::SetQuota&) { return inspect(at_apply); }
    Certainty operator()(const client::ListQuotas&) { return inspect(at_apply); }
    Certainty operator()(const client::Configure&) { return role(Role::operator_, at_apply); }
    Certainty operator()(const client::NoOp&) { return role(Role::app, at_apply); }
    Certainty operator()(const client::OpenSession&) { return role(Role::app, at_apply); }
    // Both branches count: a refusal must not tell which one would have been taken.
    Certainty operator()(const client::Txn& txn) {
        needs.role(Role::app);
        const client::TxnParts parts = client::read_txn(txn, limits);
        for (const client::TxnCondition& condition : parts.conditions) add_needs(condition, needs);
        for (const auto* steps : {&parts.then, &parts.otherwise})
            for (const client::TxnStep& step : *steps) std::visit(*this, step);
        return at_apply;
    }

    Certainty operator()(const client::Snapshot&) { return role(Role::operator_, none); }
    Certainty operator()(const client::Elect&) { return role(Role::operator_, confirmed); }
    Certainty operator()(const client::Add&) { return role(Role::operator_, confirmed); }
    Certainty operator()(const client::Remove&) { return role(Role::operator_, confirmed); }
    Certainty operator()(const client::Promote&) { return role(Role::operator_, confirmed); }
    Certainty operator()(const client::Demote&) { return role(Role::operator_, confirmed); }
    Certainty operator()(const client::Update&) { return role(Role::operator_, confirmed); }

    Certainty operator()(const client::Log&) { return inspect(confirmed); }
    Certainty operator()(const client::Audit&) { return inspect(confirmed); }
    Certainty operator()(const client::Backup&) { return inspect(recent); }

    Certainty operator()(const client::Incarnate&) { return role(Role::admin, confirmed); }
    Certainty operator()(const client::Keys&) { return role(Role::admin, confirmed); }
    Certainty operator()(const client::ChangeKey&) { return role(Role::admin, at_apply); }

    static Certainty of(client::Consistency consistency) {
        return consistency == client::Consistency::local ? recent : at_apply;
    }
    Certainty write(std::string_view key) {
        needs.write(key);
        return at_apply;
    }
    Certainty role(Role least, Certainty certainty) {
        needs.role(least);
        return certainty;
    }
    Certainty inspect(Certainty certainty) {
        needs.inspect();
        return certainty;
    }
};

}  // namespace

void add_needs(const client::TxnCondition& condition, Needs& needs) {
    if (condition.on_key()) needs.read(condition.key);
    if (condition.on_prefix()) needs.read_prefix(condition.key);
}

Certainty gate(const client::Operation& operation, const client::Limits& limits, Needs& needs) {
    return std::visit(Gate{limits, needs}, operation);
}

}  // namespace raftbus::auth
