// SPDX-License-Identifier: MPL-2.0
#include "bus/trace_port.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/os/clock.hpp"

namespace raftbus {
namespace {

// For one listener, or between two threads: all that two workers have recorded.
constexpr int kEventsWaitingMax = 2 * FlightRecorder::kEvents + 1;
constexpr std::int64_t kTopicBytesMax = 4096;
constexpr int kTracerHandshakeMs = 2'000;
constexpr const char* kInbox = "inproc://trace";

void append_event(Frames& frames, std::uint64_t query, const TraceEvent& event) {
    frames.push_back(copied_frame(query ? answer_topic(query) : topic_of(event)));
    frames.push_back(copied_frame(encode_trace(event)));
}

std::string_view traced_name(MessageType type) {
    return type == kMarkType ? "Mark" : name_of(type);
}

// Calls use(actor, type) for all that the query names.
template <class Use>
void each_topic(const TraceQuery& query, Use use) {
    const auto among = [](const std::vector<std::string>& names, std::string_view name) {
        return names.empty() || std::ranges::contains(names, name);
    };
    for (MessageType type = 0; type <= kMarkType; ++type)
        for (std::size_t actor = 0; actor < kActorCount; ++actor)
            if (among(query.actors, to_string(ActorName(actor))) &&
                among(query.types, traced_name(type)))
                use(ActorName(actor), type);
}

}  // namespace

TracePort::TracePort(NodeShared& shared)
    : shared_(shared),
      tracing_(shared.tracing),
      socket_(shared.zmq, zmq::socket_type::xpub),
      inbox_(shared.zmq, zmq::socket_type::pull, [this](Frames& event) { publish(event); }) {
    socket_.set(zmq::sockopt::linger, 0);
    socket_.set(zmq::sockopt::sndhwm, kEventsWaitingMax);
    socket_.set(zmq::sockopt::maxmsgsize, kTopicBytesMax);
    socket_.set(zmq::sockopt::handshake_ivl, kTracerHandshakeMs);
    inbox_.socket().set(zmq::sockopt::rcvhwm, kEventsWaitingMax);
    inbox_.socket().bind(kInbox);
}

void TracePort::publish(std::uint64_t query, const TraceEvent& event) {
    append_event(frames_, query, event);
    publish(frames_);
}

void TracePort::publish(Frames& frames) {
    send_frames(socket_, frames);
    set_ready(true);
}

bool TracePort::take(std::size_t bound) {
    Frames incoming;
    for (std::size_t i = 0; i < bound; ++i) {
        const Receipt receipt = receive_frames(socket_, incoming, {1, kTopicBytesMax});
        if (receipt == Receipt::nothing) return send_past(bound);
        if (receipt == Receipt::oversized || incoming[0].empty()) continue;
        // ZeroMQ reports the first subscription to a topic, and the end of the last one.
        const std::string_view news = view_of(incoming[0]);
        const bool begins = news[0] == 1;
        if (!begins && news[0] != 0) continue;
        if (const auto query = query_in(news.substr(1)))
            begins ? begin(*query) : end(*query);
        else
            count_prefix(news.substr(1), begins ? 1 : -1);
    }
    return true;
}

void TracePort::count_prefix(std::string_view prefix, int change) {
    each_topic({}, [&](ActorName actor, MessageType type) {
        const std::string topic =
            topic_of({.actor = actor, .type = std::string(traced_name(type))});
        if (!topic.starts_with(prefix)) return;
        int& count = prefixes_of_[topic];
        count = std::max(count + change, 0);
        std::atomic<std::uint32_t>& taps = tracing_.taps_of(actor, type);
        taps = count > 0 ? taps | 1U : taps & ~1U;
    });
}

// ---- queries

void TracePort::begin(const TraceQuery& query) {
    if (!query.question.empty()) {
        if (!shared_.on_question || !shared_.on_question(query))
            publish(query.id, progress(1, "it has too many pending queries; try again later"));
        return;
    }
    std::size_t free = 1;
    while (served_.contains(free)) ++free;
    if (free == tracing_.taps.size())
        return publish(query.id, progress(1, "it has too many trace subscribers; try again later"));
    TraceSwitch::Tap& tap = tracing_.taps[free];
    tap.query = query.id;
    tap.term = query.term.value;
    tap.request = query.request.number;
    tap.with_keys = query.with_keys;
    tap.sequence = 0;
    tap.allowed = UINT64_MAX;
    served_[free] = {.query = query, .recalled = query.past_us == 0};
    if (query.past_us) return;
    each_topic(query, [&](ActorName actor, MessageType type) {
        tracing_.taps_of(actor, type) |= 1U << free;
    });
    look(steady_now());
}

void TracePort::end(const TraceQuery& query) {
    std::erase_if(served_, [&](const auto& one) {
        if (one.second.query != query) return false;
        each_topic({}, [&](ActorName actor, MessageType type) {
            tracing_.taps_of(actor, type) &= ~(1U << one.first);
        });
        return true;
    });
}

// A second's events are allowed at once, so that what is shown are whole chains of causes.
void TracePort::look(Moment now) {
    for (auto& [place, served] : served_) {
        if (!served.recalled || !served.past.empty() || now < served.next_second) continue;
        served.next_second = now + std::chrono::seconds(1);
        TraceSwitch::Tap& tap = tracing_.taps[place];
        const std::uint64_t sequence = ++tap.sequence;
        if (served.query.rate) tap.allowed = sequence + std::min(served.query.rate, kIndexEnd);
        publish(served.query.id, progress(sequence, served.shortfall));
    }
}

void TracePort::recall(Served& served, const TraceSwitch::Tap& tap) const {
    const Moment now = steady_now();
    const Moment from = now - Duration(std::min(served.query.past_us, kIndexEnd));
    std::array<std::array<bool, kMarkType + 1>, kActorCount> wanted{};
    each_topic(served.query,
               [&](ActorName actor, MessageType type) { wanted[std::size_t(actor)][type] = true; });
    Recorded recorded = recorded_by(shared_.recorders, [&](const FlightEvent& event) {
        return event.when >= from && event.kind <= FlightKind::handled &&
               wanted[std::size_t(event.actor)][event.type] && tap.wants(event.term, event.request);
    });
    if (recorded.covered > std::max(from, Moment()))
        served.shortfall =
            fmt::format("its recorder covers only the last {:.1f} s",
                        std::chrono::duration<double>(now - recorded.covered).count());
    served.past = std::move(recorded.events);
    std::ranges::reverse(served.past);
    served.wall_ahead = Duration(wall_now().value) - steady_now().time_since_epoch();
    served.recalled = true;
}

// One query after the other, since each holds a copy of the recorders. True: there may be more.
bool TracePort::send_past(std::size_t bound) {
    for (auto& [place, served] : served_) {
        if (served.recalled && served.past.empty()) continue;
        TraceSwitch::Tap& tap = tracing_.taps[place];
        if (!served.recalled) recall(served, tap);
        for (; bound > 0 && !served.past.empty(); --bound, served.past.pop_back())
            publish(served.query.id, recalled(shared_.config.id, ++tap.sequence, served.past.back(),
                                              served.wall_ahead));
        if (served.past.empty()) served.past.shrink_to_fit();
        look(steady_now());
        return true;
    }
    return false;
}

TraceEvent TracePort::progress(std::uint64_t sequence, std::string text) const {
    return {.node = shared_.config.id,
            .sequence = sequence,
            .wall = wall_now(),
            .steady_us = steady_now().time_since_epoch().count(),
            .type = std::string(kTraceProgress),
            .text = std::move(text)};
}

TracePush::TracePush(zmq::context_t& context) : socket_(context, zmq::socket_type::push) {
    socket_.set(zmq::sockopt::linger, 0);
    socket_.set(zmq::sockopt::sndhwm, kEventsWaitingMax);
    socket_.connect(kInbox);
}

void TracePush::publish(std::uint64_t query, const TraceEvent& event) {
    append_event(frames_, query, event);
    send_frames(socket_, frames_);
}

}  // namespace raftbus
