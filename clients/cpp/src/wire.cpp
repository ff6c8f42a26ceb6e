// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/src/wire.hpp"

#include <algorithm>
#include <charconv>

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

}  // namespace

namespace detail {

Duration bounded(Milliseconds time) {
    return std::clamp<Milliseconds>(time, {}, std::chrono::days(365));
}

Value to_value(Consistency consistency) {
    if (consistency == Consistency::linearizable) return {};  // the default
    return consistency == Consistency::lease ? "lease" : "local";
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

Counted read_counted(const Reply& reply) {
    return {reply["count"].number, reply["at"].number};
}

std::optional<KeyValue> read_item(std::string_view key, const Reply& reply) {
    if (!reply["found"].boolean) return std::nullopt;
    return KeyValue{std::string(key), std::string(reply["value"].bytes), read_revision(reply)};
}

std::optional<VersionedKey> read_versioned(std::string_view key, const Reply& reply) {
    std::optional<KeyValue> item = read_item(key, reply);
    if (!item) return std::nullopt;
    return VersionedKey{*std::move(item), reply["created"].number, reply["version"].number,
                        reply["lease"].number};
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

}  // namespace detail
}  // namespace raftbus::v1
