// SPDX-License-Identifier: MPL-2.0
#include "observe/trace/filter.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <fnmatch.h>

#include <algorithm>
#include <functional>

#include "base/program/display.hpp"
#include "base/suggest.hpp"
#include "messages/protocol/errors.hpp"
#include "messages/protocol/protocol.hpp"
#include "messages/protocol/traced_keys.hpp"
#include "messages/text.hpp"
#include "observe/health/questions.hpp"

namespace raftbus::observe {
namespace {

// What is sent all the time, even while nothing happens.
constexpr std::string_view kHeartbeats[] = {"Heartbeat", "HeartbeatReply", "LeaderHeard"};

ActorName traced_actor(std::string_view option, std::string_view word) {
    std::vector<std::string> names;
    for (std::size_t i = 0; i < kActorCount; ++i)
        if (same_name(names.emplace_back(to_string(ActorName(i))), word)) return ActorName(i);
    refuse(option, word, fmt::format("is not one of {}", fmt::join(names, ", ")),
           did_you_mean(word, names));
}

NodeId traced_node(std::string_view option, std::string_view word) {
    const std::uint64_t node = node_from(word);
    if (node == 0 || node > UINT32_MAX)
        refuse(option, word, "is not a node ID", "use an ID such as 2 or n2");
    return NodeId(static_cast<std::uint32_t>(node));
}

// Reads "n2.replicator". Returns nullopt for a word without a dot.
std::optional<Address> traced_address(std::string_view option, std::string_view word) {
    const std::size_t dot = word.find('.');
    if (dot == std::string_view::npos) return std::nullopt;
    return Address{traced_node(option, word.substr(0, dot)),
                   traced_actor(option, word.substr(dot + 1))};
}

// Splits a list of nodes, in which "n1→n2" from a trace stands for both nodes.
std::vector<std::string> traced_node_words(std::string list) {
    for (const std::string_view arrow : {"→", "->"})
        for (std::size_t at = 0; (at = list.find(arrow)) != std::string::npos;)
            list.replace(at, arrow.size(), ",");
    return split_list(list);
}

// A mark is not a message, but has a type in the trace.
std::vector<std::string> type_names() {
    std::vector<std::string> names{std::string(kMarkEventType)};
    for (MessageType type = 0; type < kMessageCount; ++type) names.emplace_back(name_of(type));
    return names;
}

// Compares with the key as the mark shows it, "Set colour (3 B)".
bool shows_key(const TraceEvent& mark, const std::string& shown) {
    const std::size_t space = mark.text.find(' ');
    if (space == std::string::npos) return false;
    const std::string rest = with_readable_utf8(mark.text.substr(space + 1));
    const std::string key = with_readable_utf8(shown);
    return rest == key || rest.starts_with(key + " (");
}

bool touches_prefix(const TraceEvent& mark, const std::string& prefix) {
    if (traced_keys_touch_prefix(mark.facts.keys, prefix)) return true;
    // A prefix that was copied from a trace may have escapes.
    const std::size_t space = mark.text.find(' ');
    if (!prefix.contains('\\') || is_reply(mark) || space == std::string::npos) return false;
    return with_readable_utf8(mark.text.substr(space + 1)).starts_with(with_readable_utf8(prefix));
}

bool names_key(const TraceEvent& mark, const std::string& key) {
    if (is_reply(mark) && mark.facts.keys.empty()) return false;
    // A trace shows a prefix as "user/*".
    if (key.ends_with('*') && touches_prefix(mark, key.substr(0, key.size() - 1))) return true;
    // A key that was copied from a trace may have escapes, or be shortened.
    const bool copied = key.contains('\\') || key.ends_with("...");
    if (copied && shows_key(mark, key)) return true;
    return traced_keys_include(mark.facts.keys, key);
}

}  // namespace

bool matches_glob(std::string_view text, std::string_view pattern) {
    return ::fnmatch(std::string(pattern).c_str(), std::string(text).c_str(), FNM_NOESCAPE) == 0;
}

NodeId peer_in(const TraceEvent& event) {
    if (event.kind == TraceKind::mark) return {};
    if (event.other.node != event.node) return event.other.node;
    if (event.type != PeerLost::kName && event.type != PeerUp::kName) return {};
    // The peer is the only field of these two messages.
    return NodeId(static_cast<NodeId::rep>(node_from(event.text.substr(event.text.find('=') + 1))));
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
         .help = "show only these messages or requests, for example Set,Reply or 'RequestVote*'"},
        {.name = "term", .value = "N", .help = "show only messages of this term"},
        {.name = "key",
         .value = "KEY",
         .help =
             "show only requests that read or write this key, also in a range or a transaction"},
        {.name = "prefix",
         .value = "PREFIX",
         .help = "show only requests that read or write a key with this prefix"},
        {.name = "request",
         .value = "ID",
         .help = "show only this request, for example n1-42 or n1-7f3a-42"},
        {.name = "heartbeats", .help = "include heartbeats and other housekeeping messages"},
    };
    return specs;
}

TraceFilter TraceFilter::from(const Options& options) {
    TraceFilter filter;
    for (const std::string& word : traced_node_words(options.text("node"))) {
        const auto address = traced_address("--node", word);
        filter.nodes_.push_back(address ? Place{address->node, address->actor}
                                        : Place{traced_node("--node", word), std::nullopt});
    }
    for (const std::string& word : split_list(options.text("actor"))) {
        const auto address = traced_address("--actor", word);
        filter.actors_.push_back(address ? Place{address->node, address->actor}
                                         : Place{NodeId(), traced_actor("--actor", word)});
    }
    for (const std::string& type : split_list(options.text("type"))) filter.add_type(type);
    filter.term_ = Term(options.number("term").value_or(0));
    filter.key_ = options.text("key");
    if (options.given("prefix")) filter.prefix_ = options.text("prefix");
    filter.only_errors_ = options.on("errors");
    if (options.given("request"))
        filter.request_ = RequestName::parse("--request", options.text("request"));
    filter.by_request_ = options.given("request") || options.given("key") || filter.prefix_;
    const bool type_asks = std::ranges::any_of(filter.types_, [](const std::string& type) {
        const auto matches = [&](std::string_view beat) { return matches_glob(beat, type); };
        return type != "*" && std::ranges::any_of(kHeartbeats, matches);
    });
    filter.heartbeats_ = options.on("heartbeats") || options.on("all") || type_asks ||
                         filter.by_request_ || filter.only_errors_;
    return filter;
}

// A name selects both the message and the request of that name, such as Append. A pattern selects
// requests only if it matches no message, so that '*Reply' means the replies between actors.
void TraceFilter::add_type(const std::string& typed) {
    const auto is_code = [&](const client::ErrorInfo& error) { return error.name == typed; };
    if (typed.starts_with('/') || std::ranges::any_of(client::kErrors, is_code)) {
        marks_.push_back(typed);
        return;
    }
    std::vector<std::string> names = type_names();
    const bool is_pattern = typed.find_first_of("*?[") != std::string::npos;
    const auto fits = [&](const std::string& name) {
        return is_pattern ? matches_glob(name, typed) : same_name(name, typed);
    };
    const auto message = std::ranges::find_if(names, fits);
    const bool is_message = message != names.end();
    if (is_message) types_.push_back(is_pattern ? typed : *message);
    if (is_message && is_pattern) return;

    const std::vector<std::string> marks = mark_names();
    std::ranges::copy_if(marks, std::back_inserter(marks_), fits);
    if (is_message || std::ranges::any_of(marks, fits)) return;
    names.append_range(marks);
    refuse("--type", typed, "matches no message type",
           suggest_name(typed, names,
                        "use a name from raftbus help messages, or a pattern such as '*Vote*'"));
}

std::set<NodeId> TraceFilter::nodes() const {
    std::set<NodeId> nodes;
    for (const Place& place : nodes_) nodes.insert(place.node);
    return nodes;
}

bool TraceFilter::is_at_any(const std::vector<Place>& places, const TraceEvent& event) {
    return places.empty() || std::ranges::any_of(places, [&](const Place& place) {
               return (!place.node || place.node == event.node) &&
                      (!place.actor || place.actor == event.actor);
           });
}

bool TraceFilter::wants(const TraceEvent& event) {
    if (by_request_ && !of_wanted_request(event)) return false;
    if (!is_at_any(nodes_, event) || !is_at_any(actors_, event)) return false;
    if (term_ && event.term != term_) return false;
    if (event.type != kMarkEventType) return wants_type(event.type, bool(event.request));
    return wants_mark(step_name(event)) || std::ranges::any_of(marks_, [&](const auto& name) {
               return name == event.facts.error ||
                      event.text == fmt::format("{} {}", kOtherRequestMark, name);
           });
}

bool TraceFilter::wants_as_witness(const TraceEvent& event, bool with_heartbeats) const {
    const TraceEvent there{.node = peer_in(event), .actor = event.other.actor};
    if (nodes_.empty() || !is_at_any(nodes_, there) || !is_at_any(actors_, there)) return false;
    if (by_request_ && !request_.matches(event.request) && !requests_.contains(event.request))
        return false;
    if (term_ && event.term != term_) return false;
    return (with_heartbeats && types_.empty() && marks_.empty()) ||
           wants_type(event.type, bool(event.request));
}

bool TraceFilter::wants_mark(std::string_view name) const {
    return wants_type(kMarkEventType, true) ||
           std::ranges::any_of(marks_, std::bind_front(same_name, name));
}

bool TraceFilter::wants_type(std::string_view type, bool of_request) const {
    if (!heartbeats_ && std::ranges::contains(kHeartbeats, type) &&
        !(heartbeats_of_requests_ && of_request && type != LeaderHeard::kName))
        return false;
    return (types_.empty() && marks_.empty()) ||
           std::ranges::any_of(types_, std::bind_front(matches_glob, type));
}

// Only the gateway that took a request knows its key and its outcome.
TraceQuery TraceFilter::query() const {
    if (follows_marks()) return {};
    TraceQuery query{.term = term_, .request = request_.whole().value_or(RequestId())};
    for (const Place& place : actors_)
        if (place.actor) query.actors.emplace_back(to_string(*place.actor));
    // Heartbeats may be the only sign of a node that is frozen.
    if (!nodes_.empty() && types_.empty() && marks_.empty()) return query;
    for (const std::string& type : type_names())
        if (wants_type(type, true) || (type == kMarkEventType && !marks_.empty()))
            query.types.push_back(type);
    return query;
}

bool TraceFilter::of_wanted_request(const TraceEvent& event) {
    if (event.kind == TraceKind::mark && ((!key_.empty() && names_key(event, key_)) ||
                                          (prefix_ && touches_prefix(event, *prefix_)))) {
        if (!event.request) return true;  // An expiry belongs to no request.
        requests_.insert(event.request);
    }
    return request_.matches(event.request) || requests_.contains(event.request);
}

}  // namespace raftbus::observe
