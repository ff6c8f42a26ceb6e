// SPDX-License-Identifier: MPL-2.0
#include "observe/page/feed.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/os/clock.hpp"
#include "base/program/display.hpp"
#include "base/program/json.hpp"
#include "base/program/options.hpp"
#include "messages/protocol/field.hpp"
#include "messages/text.hpp"
#include "observe/health/busiest.hpp"
#include "observe/health/connections.hpp"
#include "observe/trace/draw.hpp"
#include "observe/trace/names.hpp"
#include "observe/why/diagnosis.hpp"

namespace raftbus::observe::page {
namespace {

// Rates over a shorter time would mostly show noise.
constexpr Duration kRatesCover = std::chrono::seconds(2);

Value node_record(const NodeLook& node, const Looks& looks) {
    const Look* before = looks.before(kRatesCover);
    Value::Map record = measures_of(node, looks.back(), before ? before : &looks.front());
    record.insert(record.end(), {{"node", node.node},
                                 {"kind", node.kind},
                                 {"client", node.client},
                                 {"peer", node.peer},
                                 {"reason", node.reason},
                                 {"role", node.role()},
                                 {"terms", node.vitals.value["terms"]}});
    for (const Field field : {Field::term, Field::leader, Field::version, Field::cluster_name,
                              Field::uptime_ms, Field::leases, Field::page})
        record.emplace_back(to_string(field), node[field]);
    // The status in the vitals is of the same moment as the terms.
    const Figures& figures = node.figures;
    record.emplace_back("durable", figures.live ? Value(figures.durable.value) : Value());
    for (const Field field : {Field::last, Field::commit, Field::applied})
        record.emplace_back(to_string(field),
                            figures.live ? node.vitals.value["status"][field] : node[field]);
    if (!figures.live) return record;
    record.insert(record.end(), {{"sessions", figures.sessions},
                                 {"watches", figures.watches},
                                 {"keys_expiring", figures.keys_expiring},
                                 {"memory_budget_bytes", figures.memory_budget_bytes},
                                 {"disk_free_bytes", figures.disk_free_bytes},
                                 {"disk_size_bytes", figures.disk_size_bytes},
                                 {"disk_age", seconds_in(node.disk_wait())}});
    return record;
}

Value busiest_record(const Look& look) {
    std::vector<const NodeLook*> nodes;
    for (const NodeLook& node : look.nodes) nodes.push_back(&node);
    const Busiest busiest = busiest_of(nodes);
    return Value::Map{{"prefixes", busiest.prefixes.as_maps()},
                      {"clients", busiest.clients.as_maps()},
                      {"caveat", busiest.caveat},
                      {"waiters", lock_waiters_of(nodes)}};
}

// As web/timeline.js reads it.
Value event_row(const TraceEvent& event) {
    return Value::List{event.wall.value,
                       static_cast<int>(event.kind),
                       to_text(Address{event.node, event.actor}),
                       to_text(event.other),
                       message_name(event.message),
                       message_name(event.cause),
                       with_readable_utf8(whole_text(event)),
                       event.request ? short_request_text(event.request) : "",
                       event.facts.error};
}

}  // namespace

bool tells_of_elections(std::string_view type) {
    constexpr std::string_view kTypes[] = {
        "PreVote",          "PreVoteReply",   "RequestVote",
        "RequestVoteReply", "TimeoutNow",     "TransferLeadership",
        "Campaign",         "Fence",          "Fenced",
        "SaveHardState",    "HardStateSaved", "TermSaved",
        "TermSeen",         "Lead",           "LeaderChanged",
        "QuorumLost",       "PeerUp",         "PeerLost"};
    return std::ranges::contains(kTypes, type);
}

void Feed::add(WallTime at, const Looks& looks, const Happenings& happenings) {
    Value::List nodes, events, news;
    for (const NodeLook& node : looks.back().nodes) nodes.push_back(node_record(node, looks));
    for (const TraceEvent& event : happenings.events) events.push_back(event_row(event));
    for (const auto& [when, text] : happenings.news)
        news.emplace_back(Value::List{when.value, text});
    const std::string json = to_json(Value::Map{{"at", at.value},
                                                {"diagnosis", diagnose(looks).record()},
                                                {"nodes", nodes},
                                                {"busiest", busiest_record(looks.back())},
                                                {"events", events},
                                                {"not_shown", happenings.not_shown},
                                                {"news", news}});
    const auto id = static_cast<std::uint64_t>(steady_now().time_since_epoch().count());
    auto frame = std::make_shared<const std::string>(fmt::format("id: {}\ndata: {}\n\n", id, json));
    const std::scoped_lock lock(mutex_);
    frames_[id] = std::move(frame);
    if (std::ssize(frames_) > kFramesKept / kFrameEvery) frames_.erase(frames_.begin());
}

std::string Feed::after(std::string_view id) {
    std::unique_lock lock(mutex_);
    if (!is_read()) asked_.notify_all();
    read_until_ = steady_now() + kFramesKept;
    // An id that is not among them is too old, or of a process before this one.
    const auto known = frames_.find(number_from(id).value_or(0));
    const decltype(frames_) fresh(known == frames_.end() ? frames_.begin() : std::next(known),
                                  frames_.end());
    // A sample is added after its look, and before the frame of that look. The margin makes up for
    // that delay, and the reader ignores a sample that it already has.
    const Duration seen =
        known == frames_.end() ? Duration::min() : Duration(known->first) - kSampleEvery;
    std::string text =
        fmt::format("retry: {}\n", frames_.empty() ? 100 : milliseconds_of(kFrameEvery));
    lock.unlock();
    if (!fresh.empty()) text += fmt::format("event: samples\ndata: {}\n", trends_.after(seen));
    text += '\n';
    for (const auto& [_, frame] : fresh) text += *frame;
    return text;
}

bool Feed::is_read() const {
    return steady_now() < read_until_.load();
}

bool Feed::wait_for_a_reader(const std::stop_token& stop, Duration patience) {
    std::unique_lock lock(mutex_);
    frames_.clear();
    return asked_.wait_for(lock, stop, patience, [this] { return is_read(); }) &&
           !stop.stop_requested();
}

void Feed::pause(const std::stop_token& stop, Duration time) {
    std::unique_lock lock(mutex_);
    asked_.wait_for(lock, stop, time, [] { return false; });
}

}  // namespace raftbus::observe::page
