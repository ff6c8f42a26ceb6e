// SPDX-License-Identifier: MPL-2.0
#include "observe/page/calls.hpp"

#include <algorithm>
#include <ranges>

#include "base/program/options.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/key_prefix.hpp"
#include "observe/page/key_history.hpp"
#include "observe/page/listing.hpp"
#include "observe/page/locks.hpp"

namespace raftbus::observe::page {
namespace {

// So that the page outlives the node that it was told of.
std::vector<std::string> all_endpoints(blocking::Client& client) {
    std::vector<std::string> endpoints = client.endpoints();
    for (const blocking::NodeView& view : blocking::survey(client, std::chrono::seconds(1)))
        if (view.status && !std::ranges::contains(endpoints, view.client))
            endpoints.push_back(view.client);
    return endpoints;
}

// Lease ids have 64 bits, which JavaScript's numbers cannot hold, so the web UI gets them as text.
void leases_to_text(Value& value) {
    if (auto* items = std::get_if<Value::List>(&value.data))
        for (Value& item : *items) leases_to_text(item);
    if (auto* fields = std::get_if<Value::Map>(&value.data))
        for (auto& [name, field] : *fields) {
            if (name == "lease" && !field.empty()) field = std::to_string(field.number());
            leases_to_text(field);
        }
}

std::uint64_t lease_from_text(const Value& text) {
    const std::optional<std::uint64_t> id = number_from(text.text());
    if (!id) refuse("the lease", text.text(), "is not a lease ID", "use a decimal number");
    return *id;
}

// The requests that are passed on to the cluster.
constexpr std::pair<std::string_view, blocking::Effect> kForwarded[] = {
    {"GET", blocking::Effect::reads},          {"LEASES", blocking::Effect::reads},
    {"SET", blocking::Effect::writes_once},    {"DELETE", blocking::Effect::writes_once},
    {"REVOKE", blocking::Effect::writes_once}, {"ELECT", blocking::Effect::writes},
    {"SNAPSHOT", blocking::Effect::writes},    {"SCAN", blocking::Effect::reads},
    {"STATUS", blocking::Effect::reads}};

Value::Map forwarded_fields(const Value& request) {
    Value::Map fields;
    for (const char* name : {"op", "key", "value", "if_revision", "if_value", "node", "with_ttl",
                             "keep_ttl", "ttl_ms"})
        if (!request[name].empty()) fields.emplace_back(name, request[name]);
    const std::string_view op = request[Field::op].text();
    for (const char* name : {"prefix", "limit", "keys_only"})
        if (op != "LEASES" && !request[name].empty()) fields.emplace_back(name, request[name]);
    if (op != "LEASES" && op != "REVOKE") return fields;
    for (const char* name : {"lease", "after"})
        if (!request[name].empty()) fields.emplace_back(name, lease_from_text(request[name]));
    if (op == "REVOKE") return fields;
    fields.insert(fields.end(), {{"all_ids", true}, {"limit", 50}});
    if (request[Field::start].empty()) return fields;
    fields.emplace_back("start", request[Field::start]);
    if (const auto end = client::end_of_prefix(request[Field::prefix].text()))
        fields.emplace_back("end", Blob{*end});
    else
        fields.emplace_back("no_end", true);
    return fields;
}

}  // namespace

Calls::Calls(blocking::Client& like, bool writes, Faults* faults)
    : writes_(writes),
      faults_(faults),
      client_(all_endpoints(like), like.timeout(), like.key(), like.context()) {
    client_.follow_cluster(like.key_path());
}

Value Calls::call(const Value& request) {
    if (request[Field::op].text() == "fault" && faults_) {
        faults_->cause(request["line"].text());
        return Value::Map{{"ok", true}};
    }
    if (request[Field::op].text() == "faults" && faults_)
        return Value::Map{{"ok", true},
                          {"faults", std::ranges::to<Value::List>(faults_->active())}};
    Value reply = ask_cluster(request);
    leases_to_text(reply);
    return reply;
}

Value Calls::ask_cluster(const Value& request) {
    const std::string_view op = request[Field::op].text();
    const Read read = [this](NativeRequest asked) { return client_.ask(std::move(asked)); };
    const std::scoped_lock lock(mutex_);
    client_.await_new_key();
    if (op == "list") return list_keys(read, request);
    if (op == "count") return count_keys(read, request);
    if (op == "locks") return list_locks(read, request);
    if (op == "history") return key_history(client_, request);
    for (const auto& [name, effect] : kForwarded) {
        if (name != op) continue;
        Value::Map fields = forwarded_fields(request);
        if (effect != blocking::Effect::reads && !writes_)
            throw Failure(Exit::refused, "the web UI is read-only", "run raftbus page --write");
        return client_.call(NativeRequest(std::move(fields)), effect).body;
    }
    throw Failure(Exit::refused, "the web UI is not allowed to send this request");
}

}  // namespace raftbus::observe::page
