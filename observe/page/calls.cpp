// SPDX-License-Identifier: MPL-2.0
#include "observe/page/calls.hpp"

#include "messages/protocol/needed_version.hpp"
#include "observe/page/gatherer.hpp"
#include "toolkit/client/watch_feed.hpp"

namespace raftbus::cli::page {
namespace {

// So that the page outlives the node that it was told of.
std::vector<std::string> all_endpoints(Client& client) {
    std::vector<std::string> endpoints = client.endpoints();
    for (const NodeView& view : survey(client, std::chrono::seconds(1)))
        if (view.status && std::ranges::count(endpoints, view.client) == 0)
            endpoints.push_back(view.client);
    return endpoints;
}

}  // namespace

Calls::Calls(Client& like, bool writes, Faults* faults)
    : writes_(writes), faults_(faults), client_(all_endpoints(like), like.timeout(), like.key()) {}

Value Calls::call(const Value& request) {
    const std::string_view op = request["op"].text();
    if (op == "fault" && faults_) {
        faults_->cause(request["line"].text());
        return Value::Map{{"ok", true}};
    }
    const std::scoped_lock lock(mutex_);
    if (op == "history") return history(request["key"]);
    const bool reads = op == "GET" || op == "SCAN", changes_a_key = op == "SET" || op == "DELETE";
    if (!reads && !changes_a_key && op != "ELECT" && op != "SNAPSHOT")
        throw Failure(Exit::refused, "the web UI is not allowed to send this request");
    if (!reads && !writes_)
        throw Failure(Exit::refused, "the web UI is read-only", "run raftbus page --write");
    Value::Map fields;
    for (const char* name : {"op", "key", "value", "if_revision", "prefix", "limit", "keys_only",
                             "node", "with_ttl", "keep_ttl"})
        if (!request[name].empty()) fields.emplace_back(name, request[name]);
    if (!reads) client::add_needed_version(fields);  // the editor copes with a GET without a TTL
    return client_
        .call(fields, reads           ? Effect::reads
                      : changes_a_key ? Effect::writes_once
                                      : Effect::writes)
        .body;
}

// The last changes of a key that the logs still have, the newest first.
Value Calls::history(const Value& key) {
    constexpr std::size_t kChangesMax = 20;
    const std::uint64_t newest = client_.ask({{"op", "GET"}, {"key", key}})["revision"].number();
    std::uint64_t from = 1;
    for (const NodeView& view : survey(client_, std::chrono::seconds(1)))
        if (view.status) from = std::max(from, (*view.status)["first"].number());
    WatchFeed watch(client_, {.key = std::string(key.text()), .from = from},
                    [](std::string_view) {});
    // Of a key that is absent, it is not known which change is the last.
    const auto end =
        WatchFeed::Clock::now() + (newest ? client_.timeout() : std::chrono::seconds(1));
    Value::List changes;
    bool complete = newest && newest < from;
    while (!complete && WatchFeed::Clock::now() < end) {
        const std::optional<Value> change = watch.next(end);
        if (!change) break;
        complete =
            newest && (*change)["revision"].number() >= newest && !(*change)["more"].is_true();
        changes.insert(changes.begin(), *change);
        if (changes.size() > kChangesMax) changes.pop_back();
    }
    return Value::Map{{"ok", true}, {"from", from}, {"changes", changes}, {"complete", complete}};
}

}  // namespace raftbus::cli::page
