// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/request_encoding.hpp"

namespace raftbus::client {
namespace {

template <class T>
constexpr NativeField kOpField{Field::op, kInfo<T>.name};

// These four functions omit a field that has the protocol's default value.
void add_flag(FieldWriter out, Field name, bool set) {
    if (set) out.add(name, true);
}
void add_nonzero(FieldWriter out, Field name, std::uint64_t number) {
    if (number != 0) out.add(name, number);
}
void add_optional(FieldWriter out, Field name, std::optional<std::uint64_t> number) {
    if (number) out.add(name, *number);
}
void add_nonempty(FieldWriter out, Field name, std::string_view text) {
    if (!text.empty()) out.add(name, text);
}

void add_choice(FieldWriter out, Field name, const auto& names, auto choice) {
    out.add(name, names.at(static_cast<std::size_t>(choice)));
}

NativeField node_field(NodeId node) {
    return {Field::node, std::uint64_t{node.value}};
}

void add_consistency(FieldWriter out, Consistency consistency) {
    if (consistency != Consistency::linearizable)
        add_choice(out, Field::consistency, kConsistencyNames, consistency);
}

void add_condition(FieldWriter out, const Condition& condition) {
    add_optional(out, Field::if_revision, condition.if_revision);
    if (condition.if_value) out.add(Field::if_value, Binary{*condition.if_value});
}

void add_span(FieldWriter out, const KeySpan& keys) {
    if (const auto* prefix = std::get_if<Prefix>(&keys))
        return out.add(Field::prefix, Binary{prefix->prefix});
    const Range& range = std::get<Range>(keys);
    out.add(Field::start, Binary{range.start});
    if (range.end) out.add(Field::end, Binary{*range.end});
    add_flag(out, Field::no_end, !range.end);
}

// Adds the fields that SCAN and COUNT share.
void add_selection(FieldWriter out, const Scan& scan) {
    add_span(out, scan.keys);
    add_consistency(out, scan.consistency);
    add_nonzero(out, Field::at, scan.as_of.value);
    add_nonzero(out, Field::min_revision, scan.min_revision);
    if (scan.max_revision != UINT64_MAX) out.add(Field::max_revision, scan.max_revision);
    add_flag(out, Field::with_version, scan.with_version);
    add_flag(out, Field::pin, scan.pin);
}

// Adds all fields except for the key.
void add_read_options(FieldWriter out, const Get& get) {
    add_consistency(out, get.consistency);
    add_nonzero(out, Field::at, get.as_of.value);
    add_flag(out, Field::with_ttl, get.with_ttl);
    add_flag(out, Field::with_version, get.with_version);
    add_flag(out, Field::pin, get.pin);
}

void add_comparison(FieldWriter out, const Comparison& test) {
    add_choice(out, Field::compare, Comparison::kTargetNames, test.target);
    add_choice(out, Field::is, Comparison::kRelationNames, test.relation);
    if (test.target == Comparison::Target::value)
        out.add(Field::to, Binary{test.bytes});
    else if (test.target == Comparison::Target::lease)
        out.add(Field::to, static_cast<std::uint64_t>(test.number));
    else
        out.add(Field::to, test.number);
}

}  // namespace

// ---- keys

void encode_into(FieldWriter out, const Set& set) {
    out.add({kOpField<Set>,
             {Field::key, Binary{set.key}},
             set.keep_value ? NativeField{Field::keep_value, true}
                            : NativeField{Field::value, Binary{set.value}}});
    add_optional(out, Field::ttl_ms, set.ttl_ms);
    add_nonzero(out, Field::lease, set.lease);
    add_condition(out, set.condition);
    add_flag(out, Field::prev, set.previous);
    add_flag(out, Field::sequence, set.sequence);
    add_flag(out, Field::keep_ttl, set.keep_ttl);
    add_flag(out, Field::existing, set.existing);
    add_flag(out, Field::with_version, set.with_version);
}

void encode_into(FieldWriter out, const Get& get) {
    out.add({kOpField<Get>, {Field::key, Binary{get.key}}});
    add_read_options(out, get);
}

void encode_into(FieldWriter out, const GetMany& get) {
    out.add({kOpField<Get>});
    add_read_options(out, get.options);
    ListWriter keys = out.add_list(Field::keys);
    for (const std::string_view key : get.keys) keys.add(Binary{key});
}

void encode_into(FieldWriter out, const Delete& erase) {
    out.add({kOpField<Delete>, {Field::key, Binary{erase.key}}});
    add_condition(out, erase.condition);
    add_flag(out, Field::prev, erase.previous);
    add_flag(out, Field::with_version, erase.with_version);
}

void encode_into(FieldWriter out, const DeleteRange& erase) {
    out.add({kOpField<Delete>});
    add_span(out, erase.keys);
    add_nonzero(out, Field::limit, erase.limit);
}

void encode_into(FieldWriter out, const Increment& increment) {
    out.add({kOpField<Increment>, {Field::key, Binary{increment.key}}, {Field::by, increment.by}});
    add_condition(out, increment.condition);
}

void encode_into(FieldWriter out, const Append& append) {
    out.add(
        {kOpField<Append>, {Field::key, Binary{append.key}}, {Field::value, Binary{append.value}}});
    add_condition(out, append.condition);
}

void encode_into(FieldWriter out, const Scan& scan) {
    out.add({kOpField<Scan>});
    add_selection(out, scan);
    if (!scan.whole || scan.up_to_limit) out.add(Field::limit, scan.limit);
    add_flag(out, Field::keys_only, scan.keys_only);
    add_flag(out, Field::with_size, scan.with_size);
    add_flag(out, Field::with_crc, scan.with_crc);
    add_flag(out, Field::reverse, scan.reverse);
    add_flag(out, Field::whole, scan.whole);
    if (scan.sort) add_choice(out, Field::sort, kSortByNames, *scan.sort);
}

void encode_into(FieldWriter out, const Count& count) {
    out.add({kOpField<Count>});
    add_selection(out, count.scan);
}

void encode_into(FieldWriter out, const History& history) {
    out.add(
        {kOpField<History>, {Field::key, Binary{history.get.key}}, {Field::limit, history.limit}});
    add_read_options(out, history.get);
    add_optional(out, Field::offset, history.offset);
}

void encode_into(FieldWriter out, const TxnCondition& condition) {
    if (condition.on_key()) out.add(Field::key, Binary{condition.key});
    if (condition.on_prefix()) add_span(out, Prefix{condition.key});
    if (condition.on_range()) add_span(out, Range{condition.key, condition.comparison->end});
    if (condition.value) out.add(Field::value, Binary{*condition.value});
    if (condition.present) out.add(Field::present, *condition.present);
    if (condition.comparison) add_comparison(out, *condition.comparison);
    add_optional(out, Field::revision, condition.revision);
    add_optional(out, Field::unchanged_since, condition.unchanged_since);
    add_optional(out, Field::count, condition.count);
    add_optional(out, Field::lease, condition.lease);
}

// ---- sessions, leases, quotas and settings

void encode_into(FieldWriter out, const OpenSession& session) {
    out.add({kOpField<OpenSession>});
    add_nonzero(out, Field::ttl_ms, session.ttl_ms);
}

void encode_into(FieldWriter out, const GrantLease& grant) {
    out.add({kOpField<GrantLease>, {Field::ttl_ms, grant.ttl_ms}});
    if (grant.lease != 0 || grant.left_ms != 0)
        out.add({{Field::lease, grant.lease}, {Field::left_ms, grant.left_ms}});
    add_nonzero(out, Field::owner, grant.owner);
    add_nonzero(out, Field::lease_id, grant.chosen);
}

void encode_into(FieldWriter out, const RenewOne& renew) {
    out.add({kOpField<Renew>, {Field::lease, renew.lease}});
}

void encode_into(FieldWriter out, const RenewMany& renew) {
    out.add({kOpField<Renew>});
    add_flag(out, Field::with_version, renew.with_version);
    ListWriter leases = out.add_list(Field::leases);
    for (const std::uint64_t lease : renew.leases) leases.add(lease);
}

void encode_into(FieldWriter out, const Revoke& revoke) {
    out.add({kOpField<Revoke>, {Field::lease, revoke.lease}});
}

void encode_into(FieldWriter out, const ListLeases& list) {
    out.add({kOpField<ListLeases>});
    if (list.lease != 0 || list.span) out.add(Field::lease, list.lease);
    if (list.span) add_span(out, *list.span);
    add_nonzero(out, Field::after, list.after);
    if (list.limit != kRenewedMax) out.add(Field::limit, list.limit);
    add_flag(out, Field::all_ids, list.all_ids);
    add_consistency(out, list.consistency);
    add_flag(out, Field::with_version, list.with_version);
}

void encode_into(FieldWriter out, const Compact& compact) {
    out.add({kOpField<Compact>, {Field::revision, compact.revision}});
}

void encode_into(FieldWriter out, const SetQuota& quota) {
    out.add({kOpField<SetQuota>});
    if (quota.action == QuotaAction::set)
        return out.add({{Field::prefix, Binary{quota.prefix}},
                        {Field::keys_max, quota.keys_max},
                        {Field::bytes_max, quota.bytes_max}});
    add_choice(out, Field::action, kQuotaActionNames, quota.action);
    add_nonzero(out, Field::node, quota.node.value);
    add_nonzero(out, Field::bytes_max, quota.bytes_max);
}

void encode_into(FieldWriter out, const Configure& setting) {
    out.add({kOpField<Configure>, {Field::name, setting.name}});
    add_optional(out, Field::value, setting.value);
}

// ---- watches

void encode_into(FieldWriter out, const Watch& watch) {
    out.add({kOpField<Watch>});
    if (watch.range)
        add_span(out, Range{watch.key, watch.end});
    else
        out.add(watch.prefix ? Field::prefix : Field::key, Binary{watch.key});
    add_optional(out, Field::from, watch.from);
    add_nonzero(out, Field::from_part, watch.from_part);
    add_nonzero(out, Field::incarnation, watch.incarnation);
    add_optional(out, Field::progress_ms, watch.progress_ms);
    add_optional(out, Field::keepalive_ms, watch.keepalive_ms);
    if (watch.only != WatchOnly::all) add_choice(out, Field::only, kWatchOnlyNames, watch.only);
    add_flag(out, Field::prev, watch.previous);
    add_flag(out, Field::with_version, watch.with_version);
}

void encode_into(FieldWriter out, const KeepAlive& sign) {
    out.add({kOpField<KeepAlive>});
    add_flag(out, Field::with_progress, sign.with_progress);
}

// ---- the user's machine

void encode_into(FieldWriter out, const ApplyToMachine& apply) {
    out.add({kOpField<ApplyToMachine>, {Field::value, Binary{apply.value}}});
}

void encode_into(FieldWriter out, const QueryMachine& query) {
    out.add({kOpField<QueryMachine>, {Field::value, Binary{query.value}}});
    add_consistency(out, query.consistency);
    add_nonzero(out, Field::confirm_ms, query.confirm_ms);
}

void encode_into(FieldWriter out, const LoadMachine& piece) {
    out.add({kOpField<LoadMachine>,
             {Field::offset, piece.offset},
             {Field::value, Binary{piece.value}}});
    add_optional(out, Field::image_bytes, piece.image_bytes);
    add_nonzero(out, Field::time_us, piece.time_us);
    if (!piece.image_info.empty()) out.add(Field::image_info, Binary{piece.image_info});
}

// ---- administration

void encode_into(FieldWriter out, const Keys& keys) {
    out.add({kOpField<Keys>});
    add_nonempty(out, Field::name, keys.name);
}

void encode_into(FieldWriter out, const Audit& audit) {
    out.add({kOpField<Audit>, {Field::from, audit.from.value}});
    add_optional(out, Field::offset, audit.offset);
    if (!audit.key.empty()) out.add(Field::key, Binary{audit.key});
    if (!audit.by.empty()) out.add(Field::by, Binary{audit.by});
    if (audit.refused) out.add(Field::only, "refused");
}

void encode_into(FieldWriter out, const Log& log) {
    out.add({kOpField<Log>, {Field::from, log.from.value}, {Field::limit, log.limit}});
}

void encode_into(FieldWriter out, const Elect& elect) {
    out.add({kOpField<Elect>});
    if (elect.node) out.add({node_field(*elect.node)});
    add_flag(out, Field::new_term, elect.new_term);
}

void encode_into(FieldWriter out, const Add& add) {
    out.add({kOpField<Add>, node_field(add.node), {Field::peer, add.peer}});
    add_nonempty(out, Field::client, add.client);
    add_flag(out, Field::learner, add.learner);
    add_nonempty(out, Field::peer_urls, add.peer_urls);
}

void encode_into(FieldWriter out, const Remove& remove) {
    out.add({kOpField<Remove>, node_field(remove.node)});
}

void encode_into(FieldWriter out, const Promote& promote) {
    out.add({kOpField<Promote>, node_field(promote.node)});
}

void encode_into(FieldWriter out, const Demote& demote) {
    out.add({kOpField<Demote>, node_field(demote.node)});
    add_flag(out, Field::learner, demote.learner);
    add_nonzero(out, Field::disk, demote.disk);
}

void encode_into(FieldWriter out, const Update& update) {
    out.add({kOpField<Update>, node_field(update.node)});
    add_nonempty(out, Field::peer, update.peer);
    add_nonempty(out, Field::client, update.client);
    add_nonempty(out, Field::name, update.name);
    add_nonempty(out, Field::peer_urls, update.peer_urls);
    add_nonempty(out, Field::client_urls, update.client_urls);
}

void encode_into(FieldWriter out, const Incarnate& incarnate) {
    out.add({kOpField<Incarnate>, {Field::above, incarnate.above.value}});
    add_flag(out, Field::skip_only, incarnate.skip_only);
    add_nonzero(out, Field::epoch, static_cast<std::uint64_t>(incarnate.epoch.value));
    add_nonempty(out, Field::succeeds, incarnate.succeeds);
}

void encode_into(FieldWriter out, const Backup& backup) {
    out.add({kOpField<Backup>});
    add_nonzero(out, Field::backup, backup.backup);
    add_nonzero(out, Field::offset, backup.offset);
    if (backup.local) add_consistency(out, Consistency::local);
    add_flag(out, Field::schedule, backup.schedule);
    if (backup.view_prefix) out.add(Field::prefix, Binary{*backup.view_prefix});
    add_nonzero(out, Field::view, backup.view);
    if (backup.by_revision) add_choice(out, Field::sort, kSortByNames, SortBy::revision);
    add_flag(out, Field::with_ttl, backup.with_ttl);
    add_flag(out, Field::keys_only, backup.keys_only);
    add_flag(out, Field::close, backup.close);
}

}  // namespace raftbus::client
