// SPDX-License-Identifier: MPL-2.0
#include "observe/page/gatherer.hpp"

#include <set>

#include "base/os/clock.hpp"
#include "base/os/thread.hpp"
#include "messages/text.hpp"
#include "observe/page/tap.hpp"
#include "observe/trace/draw.hpp"
#include "observe/trace/housekeeping.hpp"

namespace raftbus::observe::page {
namespace {

// The frames of a poll lead only to reports, which no tap asks for. A message with frames therefore
// stays only if it is the cause or the effect of another kind of message, or a direct refusal.
void drop_frames_of_polls(std::vector<TraceEvent>& events) {
    std::set<MessageId> shown, causes;
    for (const TraceEvent& event : events) {
        if (event.type == "RepliesTaken" || event.kind == TraceKind::mark) continue;
        if (event.cause) causes.insert(event.cause);
        if (event.type != "ClientReplies") shown.insert(event.message);
    }
    std::erase_if(events, [&](const TraceEvent& event) {
        if (!carries_client_frames(event.type)) return false;
        return !causes.contains(event.message) && !(event.cause && shown.contains(event.cause));
    });
}

}  // namespace

Gatherer::Gatherer(Feed& feed, Keys keys, std::vector<std::string> endpoints, auth::ClientKey key,
                   blocking::SharedContext context, std::string key_path)
    : feed_(feed),
      keys_(keys),
      client_(std::move(endpoints), kFrameEvery, std::move(key), std::move(context)),
      thread_([this, key_path = std::move(key_path)](const std::stop_token& stop) {
          enter_thread("raftbus-page");
          if (!key_path.empty()) client_.follow_cluster(key_path);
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
    client_.await_new_key();
    const WallTime at = wall_now();
    looker.set_probing(false);
    feed_.trends().add(at, looker.look().back());
}

void Gatherer::gather(Looker& looker, const std::stop_token& stop) {
    Tap taps[] = {{client_, EventClass::elections},
                  {client_, EventClass::requests},
                  {client_, EventClass::others}};
    Housekeeping polls;
    looker.set_probing(true);
    while (feed_.is_read() && !stop.stop_requested()) {
        client_.await_new_key();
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
