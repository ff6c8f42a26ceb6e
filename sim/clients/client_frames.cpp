// SPDX-License-Identifier: MPL-2.0
#include "sim/clients/client_frames.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/overloaded.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/value_codec.hpp"
#include "sim/cluster.hpp"

namespace raftbus::sim {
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

AskFor transaction(const Set& set, std::string_view key, std::uint64_t ttl_ms) {
    Value::List then{set_step(key, set.value, ttl_ms), read_step(key)};
    for (const std::string_view each : kPair) then.emplace_back(set_step(each, set.value));
    for (const std::string_view each : kPair) then.emplace_back(read_step(each));
    return {"TXN",
            {{"if", conditions_of(key, set.condition)},
             {"then", std::move(then)},
             {"else", Value::List{read_step(key)}}}};
}

AskFor fields_of(const Ask& ask, std::string_view key, Reading reading, const Manner& manner) {
    const std::string_view consistency = client::kConsistencyNames[std::to_underlying(reading)];
    return std::visit(
        Overloaded{
            [&](const Get&) { return AskFor{"GET", {{"key", key}, {"consistency", consistency}}}; },
            [&](const Set& set) {
                if (manner.as_transaction) return transaction(set, key, manner.ttl_ms);
                AskFor made{"SET", {{"key", key}, {"value", set.value}}};
                if (manner.ttl_ms) made.fields.emplace_back("ttl_ms", manner.ttl_ms);
                add_conditions(made.fields, set.condition);
                return made;
            },
            [&](const Erase& erase) {
                AskFor made{"DELETE", {{"key", key}}};
                add_conditions(made.fields, erase.condition);
                return made;
            },
            [&](const ScanAll&) {
                return AskFor{"SCAN", {{"prefix", ""}, {"consistency", consistency}}};
            },
            [](const NoOperation&) { return AskFor{"NO-OP"}; },
            [](const AskFor& any) { return any; },
            [](const AskElection& elect) {
                return AskFor{"ELECT", {{"node", std::uint64_t{elect.node.value}}}};
            },
            [](const AskSession&) { return AskFor{"SESSION"}; },
            [&](const AskWatch& watch) {
                AskFor made{
                    "WATCH",
                    {{watch.prefix ? "prefix" : "key", key}, {"progress_ms", watch.progress_ms}}};
                if (watch.from == 0) return made;
                made.fields.emplace_back("from", watch.from);
                made.fields.emplace_back("from_part", watch.from_part);
                made.fields.emplace_back("incarnation", watch.incarnation);
                return made;
            },
            [](const AskPair&) {
                return AskFor{"TXN",
                              {{"then", Value::List{read_step(kPair[0]), read_step(kPair[1])}}}};
            },
        },
        ask);
}

}  // namespace

Member simulated_member(NodeId node, bool voter) {
    const std::string host = "tcp://machine-" + std::to_string(node.value);
    return {node, voter, host + ":7239", host + ":7238"};
}

// The fields keep their order: the run of a seed depends on every byte that is sent.
std::string pack_request(std::uint64_t id, const Ask& ask, std::string_view key, Reading reading,
                         Duration timeout, const Manner& manner) {
    AskFor own = fields_of(ask, key, reading, manner);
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

Value unpack_reply(std::string_view body) {
    Result<Value> reply = unpack(body);
    if (!reply || !std::holds_alternative<Value::Map>(reply->data))
        throw RuleBroken("a reply that is not one");
    return std::move(*reply);
}

std::string refusal_text(const Value& reply) {
    return std::string(reply[Field::error].text()) + " " +
           std::string(reply[Field::message].text());
}

bool is_transient(const Value& reply) {
    constexpr ErrorCode kCodes[] = {ErrorCode::no_leader, ErrorCode::busy, ErrorCode::no_space,
                                    ErrorCode::unsupported, ErrorCode::damaged};
    const auto error = client::error_in(reply);
    return error && std::ranges::contains(kCodes, *error);
}

SharedBytes attempt_route(std::string_view name, std::size_t client, std::uint64_t attempt) {
    return SharedBytes::own(std::string(name) + "-" + std::to_string(client) + "-" +
                            std::to_string(attempt));
}

std::pair<std::size_t, std::uint64_t> client_and_attempt(const SharedBytes& route) {
    const std::string text(route.view());
    return {std::stoul(text.substr(text.find('-') + 1)),
            std::stoull(text.substr(text.rfind('-') + 1))};
}

}  // namespace raftbus::sim
