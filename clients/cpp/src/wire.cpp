// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/src/wire.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "messages/protocol/key_prefix.hpp"

namespace raftbus::v1 {
namespace {

template <class Visit>
void for_each_item(const MsgpackValue& list, const Visit& visit) {
    MsgpackReader reader(list.raw);
    MsgpackValue item;
    if (list.kind != MsgpackKind::array || !reader.enter(item)) return;
    for (std::uint64_t left = list.number; left > 0 && reader.read(item); --left) visit(item);
}

std::optional<KeyValue> read_previous(std::string_view key, const detail::Reply& reply) {
    const MsgpackValue field = reply["previous"];
    if (field.kind != MsgpackKind::map) return std::nullopt;
    const detail::Reply previous(field.raw);
    return KeyValue{std::string(key), std::string(previous["value"].bytes),
                    previous["revision"].number};
}

OpResult read_step(const Value& step, const detail::Reply& result) {
    const std::string_view op = step["op"].text();
    if (step["prev"].is_true() || step["sequence"].is_true())
        return detail::read_written(step["key"].text(), result);
    if (op == "GET") return detail::read_item(step["key"].text(), result);
    if (op == "SCAN") return detail::read_page(result);
    if (op == "COUNT") return detail::read_counted(result);
    if (op == "INCREMENT") return detail::read_incremented(result);
    if (op == "APPEND") return detail::read_appended(result);
    if (op == "DELETE" && step["key"].empty()) return detail::read_deleted_keys(result);
    if (op == "DELETE") return detail::read_deleted(result);
    return detail::read_revision(result);
}

// `fields` is a found key or a `previous` map.
VersionedKey versioned_key(std::string_view key, const detail::Reply& fields) {
    return {{std::string(key), std::string(fields["value"].bytes), fields["revision"].number},
            fields["created"].number,
            fields["version"].number,
            fields["lease"].number};
}

std::optional<VersionedKey> read_versioned_previous(std::string_view key,
                                                    const detail::Reply& reply) {
    const MsgpackValue field = reply["previous"];
    if (field.kind != MsgpackKind::map) return std::nullopt;
    return versioned_key(key, detail::Reply(field.raw));
}

ExtendedOpResult read_extended_step(const Value& step, const detail::Reply& result) {
    const std::string_view op = step["op"].text(), key = step["key"].text();
    if (op == "TXN") return detail::read_extended_txn(step, result);
    if (op == "GET" && step["with_ttl"].is_true()) return detail::read_lifetime(result);
    if (step["with_version"].is_true()) {
        if (op == "GET") return detail::read_versioned(key, result);
        if (op == "SCAN") return detail::read_versioned_page(result);
        if (step["prev"].is_true() || step["sequence"].is_true())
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

Value to_value(Consistency consistency) {
    if (consistency == Consistency::linearizable) return {};  // the default
    return consistency == Consistency::lease ? "lease" : "local";
}

std::optional<std::string> end_of(const KeyRange& keys) {
    return keys.is_prefix() ? client::end_of_prefix(keys.start()) : keys.end();
}

Value::Map bound_fields(const KeyRange& keys) {
    const std::optional<std::string> end = end_of(keys);
    if (!end) return {{"start", blob(keys.start())}, {"no_end", true}};
    return {{"start", blob(keys.start())}, {"end", blob(*end)}};
}

Value::Map range_fields(const KeyRange& keys) {
    if (keys.is_prefix()) return {{"prefix", blob(keys.start())}};
    return bound_fields(keys);
}

Value::Map range_request(std::string_view op, const KeyRange& keys) {
    Value::Map fields = range_fields(keys);
    fields.emplace(fields.begin(), "op", op);
    return fields;
}

Revision read_revision(const Reply& reply) {
    return reply["revision"].number;
}

Deleted read_deleted(const Reply& reply) {
    return {read_revision(reply), reply["found"].boolean};
}

DeletedKeys read_deleted_keys(const Reply& reply) {
    return {read_revision(reply), reply["deleted"].number};
}

Written read_written(std::string_view key, const Reply& reply) {
    const std::string_view named = reply["key"].bytes;
    return {std::string(named.empty() ? key : named), read_revision(reply),
            read_previous(key, reply)};
}

Incremented read_incremented(const Reply& reply) {
    Incremented done{read_revision(reply)};
    const std::string_view digits = reply["value"].bytes;
    std::from_chars(digits.data(), digits.data() + digits.size(), done.value);
    return done;
}

Appended read_appended(const Reply& reply) {
    return {read_revision(reply), reply["size"].number};
}

MachineResult read_machine_result(const Reply& reply) {
    return {std::string(reply["value"].bytes), reply["rejected"].boolean,
            std::max(reply["revision"].number, reply["at"].number)};
}

Counted read_counted(const Reply& reply) {
    return {reply["count"].number, reply["at"].number};
}

std::optional<KeyValue> read_item(std::string_view key, const Reply& reply) {
    if (!reply["found"].boolean) return std::nullopt;
    return KeyValue{std::string(key), std::string(reply["value"].bytes), read_revision(reply)};
}

std::optional<VersionedKey> read_versioned(std::string_view key, const Reply& reply) {
    if (!reply["found"].boolean) return std::nullopt;
    return versioned_key(key, reply);
}

std::optional<Lifetime> read_lifetime(const Reply& reply) {
    if (!reply["found"].boolean) return std::nullopt;
    Lifetime lifetime{.lease = reply["lease"].number};
    if (const std::uint64_t ms = reply["ttl_ms"].number) lifetime.ttl = Milliseconds(ms);
    return lifetime;
}

Page read_page(const Reply& reply) {
    Page page{.more = reply["more"].boolean, .at = reply["at"].number};
    for_each_item(reply["items"], [&](const MsgpackValue& item) {
        MsgpackReader reader(item.raw);
        MsgpackValue head, key, value, revision;
        if (reader.enter(head) && reader.read(key) && reader.read(value) && reader.read(revision))
            page.items.push_back(
                {std::string(key.bytes), std::string(value.bytes), revision.number});
    });
    return page;
}

Change read_change(const Reply& reply) {
    const std::string_view event = reply["event"].bytes;
    return {.event = event == "set"      ? Change::Event::set
                     : event == "expire" ? Change::Event::expire
                                         : Change::Event::erase,
            .key = std::string(reply["key"].bytes),
            .value = std::string(reply["value"].bytes),
            .revision = read_revision(reply),
            .part = reply["part"].number,
            .more = reply["more"].boolean,
            .previous = read_previous(reply["key"].bytes, reply)};
}

History read_history(const Reply& reply) {
    History history{.first = reply["first"].number, .more = reply["more"].boolean};
    for_each_item(reply["events"], [&](const MsgpackValue& event) {
        history.changes.push_back(read_change(Reply(event.raw)));
    });
    return history;
}

LeaseList read_leases(const Reply& reply) {
    LeaseList list{.more = reply["more"].boolean};
    for_each_item(reply["leases"], [&](const MsgpackValue& item) {
        const Reply one(item.raw);
        list.leases.push_back({one["lease"].number, Milliseconds(one["ttl_ms"].number),
                               Milliseconds(one["left_ms"].number), one["keys"].number});
    });
    return list;
}

std::vector<LeaseId> read_gone_leases(const Reply& reply) {
    std::vector<LeaseId> gone;
    for (const LeaseInfo& one : read_leases(reply).leases)
        if (one.ttl.count() == 0) gone.push_back(one.lease);
    return gone;
}

TxnResult read_txn(const Txn& txn, const Reply& reply) {
    TxnResult done{reply["succeeded"].boolean, read_revision(reply)};
    const Value::List& steps = done.succeeded ? txn.if_so : txn.if_not;
    for_each_item(reply["results"], [&](const MsgpackValue& result) {
        const std::size_t next = done.results.size();
        if (next < steps.size()) done.results.push_back(read_step(steps[next], Reply(result.raw)));
    });
    return done;
}

VersionedWritten read_versioned_written(std::string_view key, const Reply& reply) {
    const std::string_view named = reply["key"].bytes;
    return {std::string(named.empty() ? key : named), read_revision(reply),
            read_versioned_previous(key, reply)};
}

VersionedPage read_versioned_page(const Reply& reply) {
    VersionedPage page{.more = reply["more"].boolean,
                       .at = reply["at"].number,
                       .applied = reply["applied"].number};
    for_each_item(reply["items"], [&](const MsgpackValue& item) {
        // A sorted scan without versions has only the first three columns.
        std::array<MsgpackValue, 6> columns{};
        std::size_t count = 0;
        for_each_item(item, [&](const MsgpackValue& column) {
            if (count < columns.size()) columns[count++] = column;
        });
        const auto& [key, value, revision, created, version, lease] = columns;
        page.items.push_back({{std::string(key.bytes), std::string(value.bytes), revision.number},
                              created.number,
                              version.number,
                              lease.number});
    });
    return page;
}

VersionedChange read_versioned_change(const Reply& reply) {
    VersionedChange versioned{read_change(reply), reply["created"].number, reply["version"].number,
                              reply["lease"].number,
                              read_versioned_previous(reply["key"].bytes, reply)};
    versioned.change.previous.reset();
    return versioned;
}

HistoryPage read_history_page(const Reply& reply) {
    HistoryPage page{.first = reply["first"].number, .more = reply["more"].boolean};
    for_each_item(reply["events"], [&](const MsgpackValue& item) {
        const Reply event(item.raw);
        Lifetime replaced{.lease = event["prev_lease"].number};
        if (const std::uint64_t ms = event["prev_ttl_ms"].number) replaced.ttl = Milliseconds(ms);
        page.entries.push_back({read_change(event), replaced});
    });
    return page;
}

ExtendedTxnResult read_extended_txn(const Value& request, const Reply& reply) {
    ExtendedTxnResult done{reply["succeeded"].boolean, read_revision(reply), {}};
    const Value::List& steps = request[done.succeeded ? "then" : "else"].list();
    for_each_item(reply["results"], [&](const MsgpackValue& result) {
        const std::size_t next = done.results.size();
        if (next < steps.size())
            done.results.push_back(read_extended_step(steps[next], Reply(result.raw)));
    });
    return done;
}

LeaseKeysPage read_lease_keys(const Reply& reply) {
    LeaseKeysPage page{.more = reply["more"].boolean};
    for_each_item(reply["keys"],
                  [&](const MsgpackValue& key) { page.keys.emplace_back(key.bytes); });
    return page;
}

}  // namespace detail
}  // namespace raftbus::v1
