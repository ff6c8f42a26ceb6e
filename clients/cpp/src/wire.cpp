// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/src/wire.hpp"

#include <algorithm>
#include <charconv>

#include "messages/protocol/key_prefix.hpp"

namespace raftbus::v1 {
namespace {

KeyValue key_in_row(const ValueView& item) {
    return {std::string(item[0].text()), std::string(item[1].text()), item[2].number()};
}

std::optional<KeyValue> read_previous(std::string_view key, const detail::Reply& reply) {
    const ValueView& previous = reply[Field::previous];
    if (previous.empty()) return std::nullopt;
    return KeyValue{std::string(key), std::string(previous[Field::value].text()),
                    previous[Field::revision].number()};
}

OpResult read_step(const Value& step, const detail::Reply& result) {
    const std::string_view op = step[Field::op].text();
    if (step[Field::prev].is_true() || step[Field::sequence].is_true())
        return detail::read_written(step[Field::key].text(), result);
    if (op == "GET") return detail::read_item(step[Field::key].text(), result);
    if (op == "SCAN") return detail::read_page(result);
    if (op == "COUNT") return detail::read_counted(result);
    if (op == "INCREMENT") return detail::read_incremented(result);
    if (op == "APPEND") return detail::read_appended(result);
    if (op == "DELETE" && step[Field::key].empty()) return detail::read_deleted_keys(result);
    if (op == "DELETE") return detail::read_deleted(result);
    return detail::read_revision(result);
}

// `fields` is a found key or a `previous` map.
VersionedKey versioned_key(std::string_view key, const detail::Reply& fields) {
    return {{std::string(key), std::string(fields[Field::value].text()),
             fields[Field::revision].number()},
            fields[Field::created].number(),
            fields[Field::version].number(),
            fields[Field::lease].number()};
}

std::optional<VersionedKey> read_versioned_previous(std::string_view key,
                                                    const detail::Reply& reply) {
    const ValueView& previous = reply[Field::previous];
    if (previous.empty()) return std::nullopt;
    return versioned_key(key, previous);
}

ExtendedOpResult read_extended_step(const Value& step, const detail::Reply& result) {
    const std::string_view op = step[Field::op].text(), key = step[Field::key].text();
    if (op == "TXN") return detail::read_extended_txn(step, result);
    if (op == "GET" && step[Field::with_ttl].is_true()) return detail::read_lifetime(result);
    if (step[Field::with_version].is_true()) {
        if (op == "GET") return detail::read_versioned(key, result);
        if (op == "SCAN") return detail::read_versioned_page(result);
        if (step[Field::prev].is_true() || step[Field::sequence].is_true())
            return detail::read_versioned_written(key, result);
    }
    OpResult plain = read_step(step, result);
    return std::visit([](auto& one) { return ExtendedOpResult(std::move(one)); }, plain);
}

}  // namespace

namespace detail {

Duration bounded(Milliseconds time) {
    return std::clamp<Milliseconds>(time, {}, std::chrono::days(365));
}

client::Consistency on_wire(Consistency consistency) {
    if (consistency == Consistency::linearizable) return client::Consistency::linearizable;
    return consistency == Consistency::lease ? client::Consistency::lease
                                             : client::Consistency::local;
}

std::uint64_t on_wire(Milliseconds time) {
    return static_cast<std::uint64_t>(time.count());
}

client::KeySpan on_wire(const KeyRange& keys) {
    if (keys.is_prefix()) return client::Prefix{keys.start()};
    return client::Range{keys.start(), keys.end()};
}

client::Set set_of(std::string_view key, std::string_view value, std::optional<Milliseconds> ttl,
                   LeaseId lease) {
    client::Set set{.key = key, .value = value, .lease = lease};
    if (ttl) set.ttl_ms = on_wire(*ttl);
    return set;
}

std::optional<std::string> end_of(const KeyRange& keys) {
    return keys.is_prefix() ? client::end_of_prefix(keys.start()) : keys.end();
}

Value::Map bound_fields(const KeyRange& keys) {
    const std::optional<std::string> end = end_of(keys);
    if (!end) return {{"start", blob(keys.start())}, {"no_end", true}};
    return {{"start", blob(keys.start())}, {"end", blob(*end)}};
}

Value::Map range_request(std::string_view op, const KeyRange& keys) {
    Value::Map fields =
        keys.is_prefix() ? Value::Map{{"prefix", blob(keys.start())}} : bound_fields(keys);
    fields.emplace(fields.begin(), "op", op);
    return fields;
}

Revision read_revision(const Reply& reply) {
    return reply[Field::revision].number();
}

Deleted read_deleted(const Reply& reply) {
    return {read_revision(reply), reply[Field::found].is_true()};
}

DeletedKeys read_deleted_keys(const Reply& reply) {
    return {read_revision(reply), reply[Field::deleted].number()};
}

Written read_written(std::string_view key, const Reply& reply) {
    const std::string_view named = reply[Field::key].text();
    return {std::string(named.empty() ? key : named), read_revision(reply),
            read_previous(key, reply)};
}

Incremented read_incremented(const Reply& reply) {
    Incremented done{read_revision(reply)};
    const std::string_view digits = reply[Field::value].text();
    std::from_chars(digits.data(), digits.data() + digits.size(), done.value);
    return done;
}

Appended read_appended(const Reply& reply) {
    return {read_revision(reply), reply[Field::size].number()};
}

MachineResult read_machine_result(const Reply& reply) {
    return {std::string(reply[Field::value].text()), reply[Field::rejected].is_true(),
            std::max(reply[Field::revision].number(), reply[Field::at].number())};
}

Counted read_counted(const Reply& reply) {
    return {reply[Field::count].number(), reply[Field::at].number()};
}

std::optional<KeyValue> read_item(std::string_view key, const Reply& reply) {
    if (!reply[Field::found].is_true()) return std::nullopt;
    return KeyValue{std::string(key), std::string(reply[Field::value].text()),
                    read_revision(reply)};
}

std::optional<VersionedKey> read_versioned(std::string_view key, const Reply& reply) {
    if (!reply[Field::found].is_true()) return std::nullopt;
    return versioned_key(key, reply);
}

std::optional<Lifetime> read_lifetime(const Reply& reply) {
    if (!reply[Field::found].is_true()) return std::nullopt;
    Lifetime lifetime{.lease = reply[Field::lease].number()};
    if (const std::uint64_t ms = reply[Field::ttl_ms].number()) lifetime.ttl = Milliseconds(ms);
    return lifetime;
}

Page read_page(const Reply& reply) {
    Page page{.more = reply[Field::more].is_true(), .at = reply[Field::at].number()};
    for (const ValueView& item : reply[Field::items].list()) page.items.push_back(key_in_row(item));
    return page;
}

Change read_change(const Reply& reply) {
    const std::string_view event = reply[Field::event].text();
    return {.event = event == "set"      ? Change::Event::set
                     : event == "expire" ? Change::Event::expire
                                         : Change::Event::erase,
            .key = std::string(reply[Field::key].text()),
            .value = std::string(reply[Field::value].text()),
            .revision = read_revision(reply),
            .part = reply[Field::part].number(),
            .more = reply[Field::more].is_true(),
            .previous = read_previous(reply[Field::key].text(), reply)};
}

History read_history(const Reply& reply) {
    History history{.first = reply[Field::first].number(), .more = reply[Field::more].is_true()};
    for (const ValueView& event : reply[Field::events].list()) {
        history.changes.push_back(read_change(event));
    }
    return history;
}

LeaseList read_leases(const Reply& reply) {
    LeaseList list{.more = reply[Field::more].is_true()};
    for (const ValueView& one : reply[Field::leases].list()) {
        list.leases.push_back(
            {one[Field::lease].number(), Milliseconds(one[Field::ttl_ms].number()),
             Milliseconds(one[Field::left_ms].number()), one[Field::keys].number()});
    }
    return list;
}

std::vector<LeaseId> read_gone_leases(const Reply& reply) {
    std::vector<LeaseId> gone;
    for (const LeaseInfo& one : read_leases(reply).leases)
        if (one.ttl.count() == 0) gone.push_back(one.lease);
    return gone;
}

TxnResult read_txn(const Txn& txn, const Reply& reply) {
    TxnResult done{reply[Field::succeeded].is_true(), read_revision(reply)};
    const Value::List& steps = done.succeeded ? txn.if_so : txn.if_not;
    for (const ValueView& result : reply[Field::results].list()) {
        const std::size_t next = done.results.size();
        if (next < steps.size()) done.results.push_back(read_step(steps[next], result));
    }
    return done;
}

VersionedWritten read_versioned_written(std::string_view key, const Reply& reply) {
    const std::string_view named = reply[Field::key].text();
    return {std::string(named.empty() ? key : named), read_revision(reply),
            read_versioned_previous(key, reply)};
}

VersionedPage read_versioned_page(const Reply& reply) {
    VersionedPage page{.more = reply[Field::more].is_true(),
                       .at = reply[Field::at].number(),
                       .applied = reply[Field::applied].number()};
    // A sorted scan without versions has only the first three columns.
    for (const ValueView& item : reply[Field::items].list())
        page.items.push_back(
            {key_in_row(item), item[3].number(), item[4].number(), item[5].number()});
    return page;
}

VersionedChange read_versioned_change(const Reply& reply) {
    VersionedChange versioned{read_change(reply), reply[Field::created].number(),
                              reply[Field::version].number(), reply[Field::lease].number(),
                              read_versioned_previous(reply[Field::key].text(), reply)};
    versioned.change.previous.reset();
    return versioned;
}

HistoryPage read_history_page(const Reply& reply) {
    HistoryPage page{.first = reply[Field::first].number(), .more = reply[Field::more].is_true()};
    for (const ValueView& event : reply[Field::events].list()) {
        Lifetime replaced{.lease = event[Field::prev_lease].number()};
        if (const std::uint64_t ms = event[Field::prev_ttl_ms].number())
            replaced.ttl = Milliseconds(ms);
        page.entries.push_back({read_change(event), replaced});
    }
    return page;
}

ExtendedTxnResult read_extended_txn(const Value& request, const Reply& reply) {
    ExtendedTxnResult done{reply[Field::succeeded].is_true(), read_revision(reply), {}};
    const Value::List& steps = request[done.succeeded ? Field::then : Field::else_].list();
    for (const ValueView& result : reply[Field::results].list()) {
        const std::size_t next = done.results.size();
        if (next < steps.size()) done.results.push_back(read_extended_step(steps[next], result));
    }
    return done;
}

LeaseKeysPage read_lease_keys(const Reply& reply) {
    LeaseKeysPage page{.more = reply[Field::more].is_true()};
    for (const ValueView& key : reply[Field::keys].list()) page.keys.emplace_back(key.text());
    return page;
}

}  // namespace detail
}  // namespace raftbus::v1
