// SPDX-License-Identifier: MPL-2.0
#include "messages/auth/gate.hpp"

#include "messages/protocol/op_kinds.hpp"

namespace raftbus::auth {
namespace {

// Adds the permissions on the keys that an operation reads or writes.
struct KeyNeeds {
    const client::Limits& limits;
    Needs& needs;

    void operator()(const client::Get& get) { needs.read(get.key); }
    void operator()(const client::Scan& scan) {
        if (const auto* range = std::get_if<client::Range>(&scan.keys))
            needs.read_range(range->start, range->end);
        else
            needs.read_prefix(std::get<client::Prefix>(scan.keys).prefix);
    }
    void operator()(const client::Count& count) { (*this)(count.scan); }
    void operator()(const client::History& history) { (*this)(history.get); }
    void operator()(const client::Watch& watch) {
        if (watch.range) return void(needs.read_range(watch.key, watch.end));
        watch.prefix ? needs.read_prefix(watch.key) : needs.read(watch.key);
    }
    void operator()(const client::ListLeases& list) {
        if (list.span) (*this)(client::Scan{.keys = *list.span});
    }
    void operator()(const client::DeleteRange& erase) {
        if (const auto* range = std::get_if<client::Range>(&erase.keys)) {
            needs.write_range(range->start, range->end);
        } else {
            const std::string_view prefix = std::get<client::Prefix>(erase.keys).prefix;
            needs.write_range(prefix, client::end_of_prefix(prefix));
        }
    }
    // Both branches count: a refusal must not tell which one would have been taken.
    void operator()(const client::Txn& txn) {
        const client::TxnParts parts = client::read_txn(txn, limits);
        for (const client::TxnCondition& condition : parts.conditions) add_needs(condition, needs);
        for (const auto* steps : {&parts.then, &parts.otherwise})
            for (const client::TxnStep& step : *steps) std::visit(*this, step);
    }
    // Any other operation writes one key, or accesses no particular key.
    template <class T>
    void operator()(const T& operation) {
        constexpr client::OpInfo info = client::kInfo<T>;
        if constexpr (client::HasKey<T> && info.kind == client::OpKind::write)
            needs.write(operation.key);
        else
            static_assert(info.has(client::kAllKeys) || !client::NamesKeys<T>,
                          "add an overload that requires permission for the operation's keys");
    }
};

}  // namespace

void add_needs(const client::TxnCondition& condition, Needs& needs) {
    if (condition.on_key()) needs.read(condition.key);
    if (condition.on_prefix()) needs.read_prefix(condition.key);
    if (condition.on_range()) needs.read_range(condition.key, condition.comparison->end);
}

Certainty gate(const client::Operation& operation, const client::Limits& limits, Needs& needs) {
    const client::OpInfo& info = info_of(client::op_of(operation));
    // Only an admin may restore a lease. The state machine checks who owns a lease.
    const auto* grant = std::get_if<client::GrantLease>(&operation);
    needs.role(grant && grant->lease ? Role::admin : info.role);
    if (info.has(client::kAllKeys)) needs.inspect();
    std::visit(KeyNeeds{limits, needs}, operation);
    const bool local = client::view_of(operation).consistency == client::Consistency::local;
    return local ? Certainty::recent : info.certainty;
}

}  // namespace raftbus::auth
