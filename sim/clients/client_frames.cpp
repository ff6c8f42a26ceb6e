// SPDX-License-Identifier: MPL-2.0
#include "sim/clients/client_frames.hpp"

#include <algorithm>
#include <iterator>

#include "messages/msgpack/reader.hpp"
#include "messages/protocol/value_codec.hpp"

namespace raftbus::sim {
namespace {

template <class... Functions>
struct Overloaded : Functions... {
    using Functions::operator()...;
};
template <class... Functions>
Overloaded(Functions...) -> Overloaded<Functions...>;

std::string_view consistency_of(Reading reading) {
    switch (reading) {
        case Reading::linearizable:
            return "linearizable";
        case Reading::lease:
            return "lease";
        case Reading::local:
            return "local";
    }
    return {};
}

}  // namespace

Member simulated_member(NodeId node, bool voter) {
    const std::string host = "tcp://machine-" + std::to_string(node.value);
    return {node, voter, host + ":7239", host + ":7238"};
}

namespace {

using Fields = Value::Map;

Fields read_step(std::string_view key) {
    return {{"op", "GET"}, {"key", key}};
}
Fields set_step(std::string_view key, std::string_view value, std::uint64_t ttl_ms = 0) {
    Fields step{{"op", "SET"}, {"key", key}, {"value", value}};
    if (ttl_ms) step.emplace_back("ttl_ms", ttl_ms);
    return step;
}

// One condition for each that is given.
Value::List conditions_of(std::string_view key, const Condition& condition) {
    Value::List all;
    if (condition.if_revision)
        all.emplace_back(Fields{{"key", key}, {"revision", *condition.if_revision}});
    if (condition.if_value) all.emplace_back(Fields{{"key", key}, {"value", *condition.if_value}});
    return all;
}

void add_conditions(Fields& fields, const Condition& condition) {
    if (condition.if_revision) fields.emplace_back("if_revision", *condition.if_revision);
    if (condition.if_value) fields.emplace_back("if_value", *condition.if_value);
}

// The fields that belong to one op alone.
struct OpFields {
    std::string_view op;
    Fields fields = {};
};

OpFields transaction(const Set& set, std::string_view key, std::uint64_t ttl_ms) {
    Value::List then{set_step(key, set.value, ttl_ms), read_step(key)};
    for (const std::string_view each : kPair) then.emplace_back(set_step(each, set.value));
    for (const std::string_view each : kPair) then.emplace_back(read_step(each));
    return {"TXN",
            {{"if", conditions_of(key, set.condition)},
             {"then", std::move(then)},
             {"else", Value::List{read_step(key)}}}};
}

OpFields fields_of(const Ask& ask, std::string_view key, Reading reading, const Manner& manner) {
    const auto on_node = [](std::string_view op, NodeId node) {
        return OpFields{op, {{"node", std::uint64_t(node.value)}}};
    };
    return std::visit(
        Overloaded{
            [&](const Get&) {
                return OpFields{"GET", {{"key", key}, {"consistency", consistency_of(reading)}}};
            },
            [&](const Set& set) {
                if (manner.as_transaction) return transaction(set, key, manner.ttl_ms);
                OpFields made{"SET", {{"key", key}, {"value", set.value}}};
                if (manner.ttl_ms) made.fields.emplace_back("ttl_ms", manner.ttl_ms);
                add_conditions(made.fields, set.condition);
                return made;
            },
            [&](const Erase& erase) {
                OpFields made{"DELETE", {{"key", key}}};
                add_conditions(made.fields, erase.condition);
                return made;
            },
            [&](const ScanAll&) {
                return OpFields{"SCAN", {{"prefix", ""}, {"consistency", consistency_of(reading)}}};
            },
            [](const NoOperation&) { return OpFields{"NO-OP"}; },
            [](const AskStatus&) { return OpFields{"STATUS"}; },
            [](const AskLog& log) {
                return OpFields{"LOG", {{"from", log.from}}};
            },
            [](const AskHeartbeat&) { return OpFields{"HEARTBEAT"}; },
            [&](const AskElection& elect) { return on_node("ELECT", elect.node); },
            [&](const AskToAdd& add) {
                const Member member = simulated_member(add.node, true);
                OpFields made = on_node("ADD", add.node);
                made.fields.emplace_back("peer", member.peer);
                made.fields.emplace_back("client", member.client);
                if (add.learner) made.fields.emplace_back("learner", true);
                return made;
            },
            [&](const AskToRemove& remove) { return on_node("REMOVE", remove.node); },
            [&](const AskToPromote& promote) { return on_node("PROMOTE", promote.node); },
            [&](const AskToDemote& demote) { return on_node("DEMOTE", demote.node); },
            [](const AskSession&) { return OpFields{"SESSION"}; },
            [&](const AskWatch& watch) {
                OpFields made{
                    "WATCH",
                    {{watch.prefix ? "prefix" : "key", key}, {"progress_ms", watch.progress_ms}}};
                if (watch.from == 0) return made;
                made.fields.emplace_back("from", watch.from);
                made.fields.emplace_back("from_part", watch.from_part);
                made.fields.emplace_back("incarnation", watch.incarnation);
                return made;
            },
            [](const AskPair&) {
                return OpFields{"TXN",
                                {{"then", Value::List{read_step(kPair[0]), read_step(kPair[1])}}}};
            },
        },
        ask);
}

}  // namespace

// The fields keep their order: the run of a seed depends on every byte that is sent.
std::string pack_request(std::uint64_t id, const Ask& ask, std::string_view key, Reading reading,
                         Duration timeout, const Manner& manner) {
    OpFields own = fields_of(ask, key, reading, manner);
    Fields request{
        {"op", own.op},
        {"id", id},
        {"timeout_ms", static_cast<std::uint64_t>(timeout / std::chrono::milliseconds(1))}};
    if (manner.session) {
        request.emplace_back("session", manner.session->session);
        request.emplace_back("seq", manner.session->seq);
    }
    std::move(own.fields.begin(), own.fields.end(), std::back_inserter(request));
    return pack(std::move(request));
}

namespace {

template <class Field>
bool each_field(MsgpackReader& reader, Field field) {
    MsgpackValue map;
    if (!reader.enter(map) || map.kind != MsgpackKind::map) return false;
    for (std::uint64_t i = 0; i < map.number; ++i) {
        MsgpackValue name, value;
        if (!reader.read(name) || !reader.read(value)) return false;
        field(name.bytes, value);
    }
    return true;
}

// An array of [key, value, revision].
std::vector<ReplyItem> unpack_items(std::string_view raw) {
    std::vector<ReplyItem> items;
    MsgpackReader reader(raw);
    MsgpackValue array, item, key, value, revision;
    if (!reader.enter(array) || array.kind != MsgpackKind::array) return items;
    for (std::uint64_t i = 0; i < array.number; ++i)
        if (reader.enter(item) && reader.read(key) && reader.read(value) && reader.read(revision))
            items.push_back({std::string(key.bytes), std::string(value.bytes), revision.number});
    return items;
}

std::vector<ReplyFields> unpack_results(std::string_view raw) {
    std::vector<ReplyFields> results;
    MsgpackReader reader(raw);
    MsgpackValue array, map;
    if (!reader.enter(array) || array.kind != MsgpackKind::array) return results;
    for (std::uint64_t i = 0; i < array.number; ++i)
        if (reader.read(map)) results.push_back(unpack_reply(map.raw).value_or(ReplyFields()));
    return results;
}

}  // namespace

std::optional<ReplyFields> unpack_reply(std::string_view body) {
    ReplyFields reply;
    MsgpackReader reader(body);
    const bool whole = each_field(reader, [&](std::string_view name, const MsgpackValue& value) {
        if (name == "id") reply.id = value.number;
        if (name == "ok") reply.ok = value.boolean;
        if (name == "error") reply.error = value.bytes;
        if (name == "message") reply.message = value.bytes;
        if (name == "revision") reply.revision = value.number;
        if (name == "found") reply.found = value.boolean;
        if (name == "value") reply.value = value.bytes;
        if (name == "member") reply.member = value.boolean;
        if (name == "items") reply.items = unpack_items(value.raw);
        if (name == "session") reply.session = value.number;
        if (name == "succeeded") reply.succeeded = value.boolean;
        if (name == "watching") reply.watching = value.boolean;
        if (name == "progress") reply.progress = value.boolean;
        if (name == "more") reply.more = value.boolean;
        if (name == "event") reply.event = value.bytes;
        if (name == "key") reply.key = value.bytes;
        if (name == "first") reply.first = value.number;
        if (name == "seq") reply.seq = value.number;
        if (name == "part") reply.part = value.number;
        if (name == "incarnation") reply.incarnation = value.number;
        if (name == "results") reply.results = unpack_results(value.raw);
    });
    if (!whole) return std::nullopt;
    return reply;
}

}  // namespace raftbus::sim
