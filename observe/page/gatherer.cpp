// SPDX-License-Identifier: MPL-2.0
#include "observe/page/gatherer.hpp"

#include <set>

#include "base/os/clock.hpp"
#include "base/os/thread.hpp"
#include "messages/text.hpp"
#include "observe/trace/draw.hpp"
#include "observe/trace/housekeeping.hpp"
#include "observe/trace/names.hpp"
#include "observe/trace/source.hpp"

namespace raftbus::observe::page {
namespace {

// Each class of events has a rate of its own, so that no class crowds out another.
enum class EventClass : std::uint8_t { elections, requests, others };

// The events of one class, from all nodes.
class Tap {
public:
    Tap(const blocking::Client& like, EventClass wanted) : like_(like), query_(query(wanted)) {}

    void drain(const Look& look, Happenings& into) {
        if (!source_ || std::exchange(refused_, false)) source_.emplace(like_, query_);
        for (const NodeLook& node : look.nodes) {
            if (node.figures.empty()) continue;
            source_->connect(node.trace());
            streams_[node.node].clock_ahead = node.vitals.clock_ahead;
        }
        for (TraceEvent& event : source_->receive({})) {
            Stream& stream = streams_[event.node.value];
            if (event.type == kTraceProgress) {
                refused_ |= !event.text.empty();
                if (std::exchange(stream.refusal, event.text) != event.text && !event.text.empty())
                    into.news.emplace_back(
                        wall_now(), to_text(event.node) + " shows no messages: " + event.text);
            }
            if (event.type == kTraceProgress && event.sequence == 1) stream.counted = 0;  // anew
            ++stream.counted;
            event.wall.value -= stream.clock_ahead.count();
            if (event.type != kTraceProgress)
                into.events.push_back(std::move(event));
            else if (event.sequence > stream.counted)
                into.not_shown += event.sequence - std::exchange(stream.counted, event.sequence);
        }
    }

private:
    struct Stream {
        std::uint64_t counted = 0;  // events, shown or not
        Duration clock_ahead{};
        std::string refusal;
    };

    static TraceQuery query(EventClass wanted) {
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

    const blocking::Client& like_;
    const TraceQuery query_;
    std::optional<TraceSource> source_;
    bool refused_ = false;
    std::map<std::uint64_t, Stream> streams_;
};

// The frames of a poll lead only to reports, which no tap asks for. A message with frames therefore
// stays only if it is the cause or the effect of another kind of message, or a direct refusal.
void drop_frames_of_polls(std::vector<TraceEvent>& events) {
    std::set<MessageKey> shown, causes;
    for (const TraceEvent& event : events) {
        if (event.type == "RepliesTaken" || event.kind == TraceKind::mark) continue;
        if (event.cause) causes.insert(key_of(event.cause));
        if (event.type != "ClientReplies") shown.insert(key_of(event.message));
    }
    std::erase_if(events, [&](const TraceEvent& event) {
        if (!carries_client_frames(event.type)) return false;
        return !causes.contains(key_of(event.message)) &&
               !(event.cause && shown.contains(key_of(event.cause)));
    });
}

}  // namespace

Gatherer::Gatherer(Feed& feed, Keys keys, std::vector<std::string> endpoints, auth::ClientKey key,
                   blocking::SharedContext context)
    : feed_(feed),
      keys_(keys),
      client_(std::move(endpoints), kFrameEvery, std::move(key), std::move(context)),
      thread_([this](const std::stop_token& stop) {
          enter_thread("raftbus-page");
          Looker looker(client_);
          if (keys_ == Keys::hidden) looker.hide_keys();
          while (!stop.stop_requested()) {
              try {
                  if (feed_.wait_for_a_reader(stop, kSampleEvery))
                      gather(looker, stop);
                  else if (!stop.stop_requested())
                      sample(looker);
              } catch (const std::exception&) {  // a revoked key, no files: the next look says so
                  feed_.pause(stop, kFrameEvery);
              }
          }
      }) {}

void Gatherer::sample(Looker& looker) {
    const WallTime at = wall_now();
    feed_.trends().add(at, looker.look().back());
}

void Gatherer::gather(Looker& looker, const std::stop_token& stop) {
    Tap taps[] = {{client_, EventClass::elections},
                  {client_, EventClass::requests},
                  {client_, EventClass::others}};
    Housekeeping polls;
    while (feed_.is_read() && !stop.stop_requested()) {
        const Moment next = steady_now() + kFrameEvery;
        const WallTime at = wall_now();
        looker.look();
        const Looks& looks = looker.recall();
        Happenings happenings;
        for (Tap& tap : taps) tap.drain(looks.back(), happenings);
        std::erase_if(happenings.events, [&](const TraceEvent& event) {
            return event.kind == TraceKind::mark && polls.includes(event);
        });
        for (TraceEvent& event : happenings.events)
            if (event.kind == TraceKind::mark && keys_ == Keys::hidden)
                hide_keys(event.text, event.facts);
        drop_frames_of_polls(happenings.events);
        feed_.trends().add(at, looks.back());
        feed_.add(at, looks, happenings);
        feed_.pause(stop, next - steady_now());
    }
}

}  // namespace raftbus::observe::page
