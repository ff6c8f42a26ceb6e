// SPDX-License-Identifier: MPL-2.0
#include "observe/page/tap.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/check.hpp"
#include "base/crc32c.hpp"
#include "base/os/clock.hpp"
#include "messages/text.hpp"
#include "observe/trace/names.hpp"
#include "observe/trace/past_marks.hpp"

namespace raftbus::observe::page {
namespace {

// A node that serves a query sends a Progress event each second.
constexpr int kSilentFramesMax = std::chrono::seconds(5) / kFrameEvery;
constexpr Duration kRecallPatience = std::chrono::seconds(2);
constexpr std::size_t kRecalledMarksMax = 2'000;  // Of each node.

TraceQuery query_for(EventClass wanted) {
    const bool elections = wanted == EventClass::elections;
    TraceQuery query{.rate = elections ? 200U : 400U};
    if (wanted == EventClass::requests) {
        query.types.emplace_back(kMarkEventType);
        return query;
    }
    for (MessageType type = 0; type < kMessageCount; ++type) {
        const std::string_view name = name_of(type);
        if (tells_of_elections(name) == elections && !serves_only_polling(name))
            query.types.emplace_back(name);
    }
    return query;
}

// The ID depends on the content, because another release may ask for other types.
TraceQuery shared_query_for(EventClass wanted) {
    TraceQuery query = query_for(wanted);
    query.id = std::uint64_t{crc32c(query_topic(query))} + 1;
    return query;
}

}  // namespace

Tap::Tap(const blocking::Client& like, EventClass wanted) : like_(like), wanted_(wanted) {
    source_.emplace(like_, shared_query_for(wanted_));
}

void Tap::drain(const Look& look, Happenings& into) {
    subscribe(look);
    std::vector<TraceEvent> fresh;
    for (TraceEvent& event : source_->receive({})) {
        Stream& stream = streams_[event.node.value];
        stream.silent_frames = 0;
        ++stream.counted;
        if (event.type == kTraceProgress)
            note_progress(event, into);
        else if (stream.begin_us)
            fresh.push_back(std::move(event));
    }
    if (wanted_ == EventClass::requests) recall_requests(look, into);
    for (TraceEvent& event : fresh) add_event(std::move(event), into);
}

// A node refuses a query once, and only the first subscriber may notice. The node would not see a
// repetition while another tap holds that query, so a tap retries with an ID of its own.
void Tap::subscribe(const Look& look) {
    const auto is_silent = [](const Stream& stream) {
        return stream.silent_frames >= kSilentFramesMax;
    };
    if (std::ranges::any_of(std::views::values(streams_), is_silent)) {
        source_.emplace(like_, query_for(wanted_));
        for (Stream& stream : std::views::values(streams_)) stream.silent_frames = 0;
    }
    for (const NodeLook& node : look.nodes) {
        if (node.figures.empty()) continue;
        source_->connect(node.trace());
        Stream& stream = streams_[node.node];
        stream.clock_ahead = node.vitals.clock_ahead;
        ++stream.silent_frames;
    }
}

void Tap::note_progress(const TraceEvent& progress, Happenings& into) {
    Stream& stream = streams_[progress.node.value];
    if (!progress.text.empty() && progress.text != stream.refusal)
        into.news.emplace_back(wall_now(),
                               to_text(progress.node) + " shows no messages: " + progress.text);
    stream.refusal = progress.text;
    if (stream.refusal.empty() && !stream.begin_us) stream.begin_us = progress.steady_us;

    // Another tap may have begun the sequence, and the sequence restarts with the node.
    if (stream.progress == 0 || progress.sequence <= stream.progress)
        stream.counted = progress.sequence;
    stream.progress = progress.sequence;
    if (progress.sequence <= stream.counted) return;
    into.not_shown += progress.sequence - stream.counted;
    stream.counted = progress.sequence;
}

void Tap::recall_requests(const Look& look, Happenings& into) {
    std::vector<blocking::NodeView> asked;
    for (const NodeLook& node : look.nodes) {
        Stream& stream = streams_[node.node];
        if (!stream.begin_us || stream.recalled) continue;
        stream.recalled = true;
        asked.push_back(node);
    }
    if (asked.empty()) return;
    for (const auto& [node, answer] :
         ask_nodes(like_, asked, {{"ask", "marks"}}, kRecallPatience)) {
        if (!answer.error.empty())
            into.news.emplace_back(
                wall_now(), fmt::format("n{} shows no earlier requests: {}", node, answer.error));
        const std::optional<std::int64_t> begin_us = streams_[node].begin_us;
        CHECK(begin_us.has_value());
        std::vector<TraceEvent> marks = marks_since(answer.value, *begin_us - kFramesKept.count());
        std::erase_if(marks, [&](const TraceEvent& mark) { return mark.steady_us >= *begin_us; });
        const std::size_t surplus = marks.size() - std::min(marks.size(), kRecalledMarksMax);
        into.not_shown += surplus;
        for (std::size_t i = surplus; i < marks.size(); ++i) add_event(std::move(marks[i]), into);
    }
}

void Tap::add_event(TraceEvent event, Happenings& into) {
    event.wall.value -= streams_[event.node.value].clock_ahead.count();
    into.events.push_back(std::move(event));
}

}  // namespace raftbus::observe::page
