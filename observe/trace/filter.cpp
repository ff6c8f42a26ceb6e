// SPDX-License-Identifier: MPL-2.0
#include "observe/trace/filter.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>

#include "messages/protocol/protocol.hpp"
#include "messages/protocol/traced_keys.hpp"
#include "messages/text.hpp"
#include "observe/health/questions.hpp"
#include "toolkit/suggest.hpp"

namespace raftbus::cli {
namespace {

// What is sent all the time, even while nothing happens.
constexpr std::string_view kHeartbeats[] = {"Heartbeat", "HeartbeatReply", "LeaderHeard"};

void check_actor(const std::string& actor) {
    std::vector<std::string> names;
    for (std::size_t i = 0; i < kActorCount; ++i) names.emplace_back(to_string(ActorName(i)));
    if (std::find(names.begin(), names.end(), actor) != names.end()) return;
    refuse("--actor", actor, fmt::format("is not one of {}", fmt::join(names, ", ")),
           did_you_mean(actor, names));
}

// A mark is not a message, but has a type in the trace.
std::vector<std::string> type_names() {
    std::vector<std::string> names{"Mark"};
    for (MessageType type = 0; type < kMessageCount; ++type) names.emplace_back(name_of(type));
    return names;
}

void check_type(const std::string& glob) {
    const std::vector<std::string> names = type_names();
    const auto fits = [&](const std::string& name) { return matches_glob(name, glob); };
    if (std::any_of(names.begin(), names.end(), fits)) return;
    refuse("--type", glob, "matches no message type",
           did_you_mean(glob, names,
                        "use a message type such as AppendEntries (see "
                        "docs/internals/architecture.md), or a pattern such as '*Vote*'"));
}

NodeId traced_node(std::string_view word) {
    const std::uint64_t node = node_from(word);
    if (node == 0 || node > UINT32_MAX)
        refuse("--node", word, "is not a node ID", "use an ID such as 2 or n2");
    return NodeId(static_cast<std::uint32_t>(node));
}

// The marks of older releases have only their text, "Set colour (3 B)", which no longer changes.
bool names_key(const TraceEvent& mark, std::string_view key) {
    if (!mark.keys.empty()) return traced_keys_include(mark.keys, key);
    const std::size_t space = mark.text.find(' ');
    if (space == std::string::npos) return false;
    const std::string rest = mark.text.substr(space + 1), shown = client::printable(key);
    return rest == shown || rest.starts_with(shown + " (");
}

}  // namespace

bool matches_glob(std::string_view text, std::string_view pattern) {
    if (pattern.empty()) return text.empty();
    if (pattern.front() == '*') {
        return matches_glob(text, pattern.substr(1)) ||
               (!text.empty() && matches_glob(text.substr(1), pattern));
    }
    if (text.empty() || (pattern.front() != '?' && pattern.front() != text.front())) return false;
    return matches_glob(text.substr(1), pattern.substr(1));
}

const std::vector<OptionSpec>& trace_filter_specs() {
    static const std::vector<OptionSpec> specs = {
        {.name = "node", .value = "N,…", .help = "show only events of these nodes"},
        {.name = "actor",
         .value = "NAME,…",
         .help = "show only events of these actors: election, replicator, storage, state_machine, "
                 "gateway, bus"},
        {.name = "type",
         .value = "GLOB,…",
         .help = "show only these message types, for example 'RequestVote*'"},
        {.name = "term", .value = "N", .help = "show only messages of this term"},
        {.name = "key",
         .value = "KEY",
         .help =
             "show only requests that read or write this key, also in a range or a transaction"},
        {.name = "request",
         .value = "ID",
         .help = "show only this request, for example n1-7f3a-42"},
        {.name = "heartbeats", .help = "include heartbeats and other housekeeping messages"},
    };
    return specs;
}

TraceFilter TraceFilter::from(const Options& options) {
    TraceFilter filter;
    for (const std::string& node : split_list(options.text("node")))
        filter.nodes_.insert(traced_node(node));
    filter.actors_ = split_list(options.text("actor"));
    for (const std::string& actor : filter.actors_) check_actor(actor);
    filter.types_ = split_list(options.text("type"));
    for (const std::string& type : filter.types_) check_type(type);
    filter.term_ = Term(options.number("term").value_or(0));
    filter.key_ = options.text("key");
    if (const Setting* request = options.find("request")) {
        const auto id = request_from_text(request->value);
        if (!id) refuse(*request, "is not a request ID", "a request ID looks like n1-7f3a-42");
        filter.requests_.insert(*id);
    }
    filter.by_request_ = options.given("request") || options.given("key");
    const bool type_asks = std::ranges::any_of(filter.types_, [](const std::string& type) {
        const auto matches = [&](std::string_view beat) { return matches_glob(beat, type); };
        return type != "*" && std::ranges::any_of(kHeartbeats, matches);
    });
    filter.heartbeats_ = options.on("heartbeats") || type_asks || filter.by_request_;
    return filter;
}

bool TraceFilter::wants(const TraceEvent& event) {
    if (by_request_ && !of_wanted_request(event)) return false;
    if (!nodes_.empty() && !nodes_.contains(event.node)) return false;
    if (term_ && event.term != term_) return false;
    const std::string_view actor = to_string(event.actor);
    if (!actors_.empty() && std::find(actors_.begin(), actors_.end(), actor) == actors_.end())
        return false;
    return wants_type(event.type);
}

bool TraceFilter::wants_type(std::string_view type) const {
    if (!heartbeats_ && std::ranges::count(kHeartbeats, type) > 0) return false;
    return types_.empty() || std::ranges::any_of(types_, std::bind_front(matches_glob, type));
}

// Only the gateway that took a request knows its key.
TraceQuery TraceFilter::query() const {
    if (!key_.empty()) return {};
    TraceQuery query{.actors = actors_, .types = type_names(), .term = term_};
    std::erase_if(query.types, [&](const std::string& type) { return !wants_type(type); });
    if (!requests_.empty()) query.request = *requests_.begin();
    return query;
}

bool TraceFilter::of_wanted_request(const TraceEvent& event) {
    if (!key_.empty() && event.kind == TraceKind::mark && event.request && names_key(event, key_)) {
        requests_.insert(event.request);
    }
    return event.request && requests_.contains(event.request);
}

}  // namespace raftbus::cli
