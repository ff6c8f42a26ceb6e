// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/translation.hpp"

#include <algorithm>
#include <forward_list>
#include <utility>

#include "storage/commands/actions.hpp"
#include "storage/kv/key_interval.hpp"

namespace raftbus {
namespace {

KeyInterval interval_of(const client::KeySpan& keys) {
    if (const auto* range = std::get_if<client::Range>(&keys))
        return KeyInterval::of(range->start, range->end);
    return KeyInterval::of_prefix(std::get<client::Prefix>(keys).prefix);
}

WriteCost cost_of_steps(const Transaction& transaction) {
    const auto cost_of = [](const std::vector<TransactionStep>& steps) {
        // The GETs of a branch share one limit on their bytes, so together they count as one step.
        WriteCost cost{.lookups =
                           std::ranges::contains(steps, StepKind::get, &TransactionStep::kind)};
        for (const TransactionStep& step : steps)
            if (info_of(step.kind).has(StepInfo::kExpensive))
                ++(step.on_key() ? cost.lookups : cost.walks);
        return cost;
    };
    const WriteCost then = cost_of(transaction.then), otherwise = cost_of(transaction.otherwise);
    WriteCost cost{.lookups = std::max(then.lookups, otherwise.lookups),
                   .walks = std::max(then.walks, otherwise.walks)};
    for (const TransactionCondition& condition : transaction.conditions)
        if (condition.on_prefix() || condition.on_range()) ++cost.walks;
    return cost;
}

class CommandMaker {
public:
    CommandMaker(const GatewayOptions& options, std::string& bytes)
        : options_(options), bytes_(bytes) {}

    PricedCommand operator()(const client::Set& set) {
        if (!set.plain()) return alone(step_of(set), set.condition);
        return {{CommandKind::set, set.key, set.value, set.condition.if_revision,
                 set.condition.if_value, set.ttl_ms.value_or(0)}};
    }
    PricedCommand operator()(const client::Delete& erase) {
        if (erase.previous) return alone(step_of(erase), erase.condition);
        return {{CommandKind::erase,
                 erase.key,
                 {},
                 erase.condition.if_revision,
                 erase.condition.if_value}};
    }
    PricedCommand operator()(const client::DeleteRange& erase) { return alone(step_of(erase), {}); }
    PricedCommand operator()(const client::NoOp&) { return {}; }
    PricedCommand operator()(const client::Txn& txn) {
        const client::TxnParts& parts = *txn.parts;
        const std::uint64_t bytes_max = std::max(options_.scan_bytes_max, options_.txn_bytes_max);
        return packed({options_.scan_items_max, bytes_max, parts.conditions, steps_of(parts.then),
                       steps_of(parts.otherwise)});
    }

    // A session with a lease must not end of itself while the lease lives.
    PricedCommand operator()(const client::OpenSession& session) {
        if (!session.ttl_ms)
            return {{.kind = CommandKind::session, .ttl_ms = options_.session_life_ms}};
        const std::uint64_t life_ms =
            std::min(options_.session_life_ms + session.ttl_ms, kIndexEnd - 1);
        return encoded(commands::GrantLease{session.ttl_ms, life_ms});
    }
    PricedCommand operator()(const client::GrantLease& lease) {
        if (lease.chosen) return encoded(commands::GrantChosenLease{lease.chosen, lease.ttl_ms});
        if (!lease.lease) return encoded(commands::GrantLease{lease.ttl_ms});
        return encoded(
            commands::RestoreLease{lease.lease, lease.ttl_ms, lease.left_ms, lease.owner});
    }
    PricedCommand operator()(const client::Revoke& revoke) {
        return encoded(commands::RevokeLease{revoke.lease});
    }
    PricedCommand operator()(const client::Compact& compact) {
        return encoded(commands::CompactHistory{compact.revision});
    }
    PricedCommand operator()(const client::SetQuota& quota) {
        switch (quota.action) {
            case QuotaAction::set_backend:
                return encoded(commands::SetBackendQuota{quota.bytes_max, quota.node}, kOneWalk);
            case QuotaAction::raise_alarm:
                return encoded(commands::RaiseAlarm{quota.node}, kOneWalk);
            case QuotaAction::disarm:
                return encoded(commands::DisarmAlarms{}, kOneWalk);
            case QuotaAction::set:
                break;
        }
        return encoded(commands::SetQuota{quota.prefix, quota.keys_max, quota.bytes_max}, kOneWalk);
    }
    PricedCommand operator()(const client::Configure& setting) {
        return encoded(commands::ChangeSetting{setting.name, setting.value});
    }
    PricedCommand operator()(const client::ApplyToMachine& apply) {
        return {{.kind = CommandKind::apply, .value = apply.value}, kOneWalk};
    }
    PricedCommand operator()(const client::LoadMachine& piece) {
        return encoded(MachinePiece{piece.offset, piece.image_bytes, piece.value, piece.time_us,
                                    piece.image_info});
    }
    // Any other write is a transaction of one step.
    template <class T>
    PricedCommand operator()(const T& write) {
        if constexpr (client::kInfo<T>.kind == client::OpKind::write)
            return alone(step_of(write), write.condition);
        CHECK(false, "the operation is not a write");
        return {};
    }

private:
    static constexpr WriteCost kOneWalk{.walks = 1};

    PricedCommand encoded(const auto& action, std::optional<WriteCost> steps = WriteCost{}) {
        return {commands::encode(action, bytes_), steps};
    }
    PricedCommand packed(const Transaction& transaction) {
        if (!transaction.valid()) return encoded(transaction, std::nullopt);
        return encoded(transaction, cost_of_steps(transaction));
    }
    // It may return one value, however large.
    PricedCommand alone(const TransactionStep& step, const client::Condition& condition) {
        Transaction transaction{.bytes_max = UINT64_MAX, .then = {step}, .alone = true};
        if (condition.if_revision)
            transaction.conditions.push_back({.key = step.key, .revision = condition.if_revision});
        if (condition.if_value)
            transaction.conditions.push_back({.key = step.key, .value = condition.if_value});
        return packed(transaction);
    }

    std::vector<TransactionStep> steps_of(const std::vector<client::TxnStep>& steps) {
        std::vector<TransactionStep> all;
        all.reserve(steps.size());
        for (const client::TxnStep& step : steps)
            all.push_back(std::visit([this](const auto& one) { return step_of(one); }, step));
        return all;
    }
    TransactionStep step_of(const client::Set& set) {
        return {.kind = set.keep_value ? StepKind::touch : StepKind::set,
                .key = set.key,
                .value = set.value,
                .ttl_ms = set.ttl_ms.value_or(0),
                .lease = set.lease,
                .previous = set.previous,
                .sequence = set.sequence,
                .keep_ttl = set.keep_ttl,
                .with_version = set.previous && set.with_version,
                .existing = set.existing || set.keep_value};
    }
    TransactionStep step_of(const client::Nested& nested) {
        return {.kind = StepKind::nested, .nested = nested};
    }
    TransactionStep step_of(const client::Delete& erase) {
        return {.kind = StepKind::erase,
                .key = erase.key,
                .previous = erase.previous,
                .with_version = erase.previous && erase.with_version};
    }
    TransactionStep step_of(const client::Get& get) {
        return {.kind = StepKind::get,
                .key = get.key,
                .with_ttl = get.with_ttl,
                .with_version = get.with_version};
    }
    TransactionStep step_of(const client::Increment& add) {
        return {.kind = StepKind::increment, .key = add.key, .by = add.by};
    }
    TransactionStep step_of(const client::Append& add) {
        return {.kind = StepKind::append,
                .key = add.key,
                .value = add.value,
                .limit = options_.value_bytes_max};
    }
    TransactionStep step_of(const client::Scan& scan) {
        return on(scan.keys, {.kind = StepKind::scan,
                              .limit = scan.limit,
                              .keys_only = scan.keys_only,
                              .reverse = scan.reverse,
                              .with_version = scan.with_version,
                              .whole = scan.whole,
                              .up_to_limit = scan.up_to_limit});
    }
    TransactionStep step_of(const client::Count& count) {
        return on(count.scan.keys, {StepKind::count});
    }
    TransactionStep step_of(const client::DeleteRange& erase) {
        return on(erase.keys, {.kind = StepKind::erase_range, .limit = erase.limit});
    }
    TransactionStep on(const client::KeySpan& keys, TransactionStep step) {
        const KeyInterval& kept = intervals_.emplace_front(interval_of(keys));
        step.key = kept.start;
        step.end = kept.end;
        return step;
    }

    const GatewayOptions& options_;
    std::string& bytes_;
    std::forward_list<KeyInterval> intervals_;  // steps point into them
};

RangeQuery range_query_of(const client::Scan& scan, const GatewayOptions& options) {
    RangeQuery query{interval_of(scan.keys).query(), scan.as_of, scan.min_revision,
                     scan.max_revision};
    query.scan.limit = std::min(scan.limit, options.scan_items_max);
    query.scan.bytes_max = options.scan_bytes_max;
    query.scan.keys_only = scan.keys_only;
    query.scan.reverse = scan.reverse;
    query.scan.with_version = scan.with_version;
    query.scan.with_size = scan.with_size;
    query.scan.with_crc = scan.with_crc;
    query.pin = scan.pin;
    query.on_trial = true;
    return query;
}

struct QueryMaker {
    const GatewayOptions& options;
    ShortCopies& keys;

    Query operator()(const client::Get& get) {
        if (get.with_ttl) return TtlQuery{SharedBytes::copy(get.key)};
        if (!get.list.empty()) return query_of_list(get);
        return GetQuery{keys.copy(get.key), get.as_of, get.with_version, get.pin};
    }
    [[gnu::noinline]] Query query_of_list(const client::Get& get) const {
        KeysQuery query{{}, options.scan_bytes_max, get.as_of, get.with_version, get.pin};
        const SharedBytes list = SharedBytes::copy(get.list);
        const std::vector<std::string_view> listed =
            client::read_keys({.key = get.key, .list = list.view()});
        query.keys.reserve(listed.size());
        for (const std::string_view key : listed) query.keys.push_back(list.part(key));
        return query;
    }
    Query operator()(const client::Scan& scan) {
        RangeQuery query = range_query_of(scan, options);
        if (scan.sort) {
            query.scan.limit = std::min(query.scan.limit, SortedKeys::kKeysMax);
            query.sorted = {*scan.sort, std::exchange(query.scan.reverse, false)};
            query.counted = 0;
        }
        if (scan.as_of || scan.filters() || scan.sort || scan.pin) return query;
        return std::move(query.scan);
    }
    Query operator()(const client::Count& count) {
        RangeQuery query = range_query_of(count.scan, options);
        query.scan.keys_only = true;
        query.counted = 0;
        return query;
    }
    Query operator()(const client::History& history) {
        return HistoryQuery{SharedBytes::copy(history.get.key),
                            std::min(history.limit, options.scan_items_max), options.scan_bytes_max,
                            history.get.as_of, history.offset};
    }
    Query operator()(const client::ListLeases& list) {
        LeaseQuery query{.form = LeaseForm::list,
                         .leases = {},
                         .owner = 0,
                         .after = list.after,
                         .limit = list.limit,
                         .all_ids = list.all_ids};
        query.with_version = list.with_version;
        if (list.lease) query.leases = {list.lease};
        if (list.span)
            query.keys = range_query_of({.keys = *list.span, .limit = list.limit}, options).scan;
        return query;
    }
    Query operator()(const client::ListQuotas&) { return QuotaQuery{}; }
    Query operator()(const client::QueryMachine& query) {
        return MachineQuery{keys.copy(query.value), std::chrono::milliseconds(query.confirm_ms)};
    }
    template <class T>
    Query operator()(const T&) {
        static_assert(client::kInfo<T>.kind != client::OpKind::query, "add an overload above");
        CHECK(false, "the operation is not a query");
        return {};
    }
};

}  // namespace

PricedCommand command_of(const client::Operation& operation, const GatewayOptions& options,
                         std::string& bytes) {
    return std::visit(CommandMaker(options, bytes), operation);
}

Query query_of(const client::Operation& operation, const GatewayOptions& options,
               ShortCopies& keys) {
    return std::visit(QueryMaker{options, keys}, operation);
}

}  // namespace raftbus
