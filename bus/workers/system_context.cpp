// SPDX-License-Identifier: MPL-2.0
#include "bus/workers/system_context.hpp"

#include "base/os/clock.hpp"
#include "base/os/strand.hpp"
#include "messages/text.hpp"

namespace raftbus {

SystemContext::SystemContext(NodeShared& shared, WorkerParts parts, ActorName actor)
    : shared_(shared),
      parts_(parts),
      self_(shared.address(actor)),
      random_(splitmix(shared.seed) ^ static_cast<std::uint64_t>(actor)),
      now_(steady_now()) {
    if (actor == ActorName::state_machine) marks_ = &shared.expiries;
    if (actor != ActorName::gateway) return;
    marks_ = &shared.marks;
    failures_ = &shared.failures;
}

void SystemContext::begin_message(const Envelope& envelope, const AnyMessage& message) {
    now_ = steady_now();
    cause_ = envelope.as_cause();
    parts_.recorder.record({.when = now_,
                            .kind = FlightKind::handled,
                            .actor = self_.actor,
                            .other = envelope.from,
                            .type = static_cast<std::uint32_t>(message.type()),
                            .term = term_of(message),
                            .number = envelope.number,
                            .cause = envelope.cause,
                            .request = envelope.request,
                            .refusal = vote_refusal_of(message)});
    trace_message(TraceKind::handled, envelope, message);
}

void SystemContext::begin_timer(TimerId id) {
    begin_event();
    parts_.recorder.record(
        {.when = now_, .kind = FlightKind::timer, .actor = self_.actor, .type = id});
}

void SystemContext::begin_job(JobId id) {
    begin_event();
    parts_.recorder.record(
        {.when = now_, .kind = FlightKind::job, .actor = self_.actor, .type = id});
}

void SystemContext::begin_event() {
    now_ = steady_now();
    cause_ = {};
}

void SystemContext::begin_drained() {
    now_ = steady_now();
    cause_.request = {};
}

void SystemContext::post(Address to, AnyMessage&& message, const Cause& cause) {
    if (shared_.failed.load(std::memory_order_acquire)) return;
    const Envelope envelope{.from = self_,
                            .to = to,
                            .number = ++sent_,
                            .cause = cause.message,
                            .request = cause.request,
                            .sent = wall_now()};
    // now_ is the start of the turn, and the handler may have blocked since, as in a disk sync.
    parts_.recorder.record({.when = steady_now(),
                            .kind = FlightKind::sent,
                            .actor = self_.actor,
                            .other = to,
                            .type = static_cast<std::uint32_t>(message.type()),
                            .term = term_of(message),
                            .number = envelope.number,
                            .cause = cause.message,
                            .request = cause.request,
                            .refusal = vote_refusal_of(message)});
    trace_message(TraceKind::sent, envelope, message);
    parts_.post->send(envelope, message);
}

void SystemContext::set_timer(TimerId id, Duration after) {
    CHECK(after >= Duration::zero());
    parts_.timers.set(self_.actor, id, now_ + after);
}

void SystemContext::cancel_timer(TimerId id) {
    parts_.timers.cancel(self_.actor, id);
}

WallTime SystemContext::wall_time() const {
    return wall_now();
}

void SystemContext::run_in_background(JobId id, JobKind kind, JobWork work) {
    shared_.jobs.submit(kind, {parts_.index, self_.actor, id, std::move(work)});
}

void SystemContext::pass_on_messages() {
    StrandPool::share_carried();
}

void SystemContext::log(LogLevel level, std::string_view text) {
    shared_.log.write(level, self_.actor, text);
}

TraceEvent SystemContext::new_event(TraceKind kind, std::uint64_t sequence) const {
    TraceEvent event;
    event.node = self_.node;
    event.sequence = sequence;
    event.wall = wall_now();
    event.steady_us = steady_now().time_since_epoch().count();
    event.kind = kind;
    event.actor = self_.actor;
    return event;
}

void SystemContext::trace_message(TraceKind kind, const Envelope& envelope,
                                  const AnyMessage& message) {
    if (!shared_.tracing.taps_of(self_.actor, message.type()) || parts_.trace == nullptr) return;
    const auto publish = [&](std::uint64_t query, std::uint64_t sequence) {
        TraceEvent event = new_event(kind, sequence);
        event.other = kind == TraceKind::sent ? envelope.to : envelope.from;
        event.type = name_of(message.type());
        event.term = term_of(message);
        event.message = envelope.id();
        event.cause = envelope.cause;
        event.request = envelope.request;
        event.bytes = body_bytes(message);
        if (kind == TraceKind::handled) event.took_us = event.wall.value - envelope.sent.value;
        event.text = to_text(message);
        parts_.trace->publish(query, event);
    };
    shared_.tracing.offer(self_.actor, message.type(), term_of(message), envelope.request, publish);
}

void SystemContext::mark(RequestId request, std::string_view text, const MarkFacts& facts) {
    if (parts_.trace == nullptr) return;
    RecentMarks* const marks = !facts.error.empty() && keeps(failures_) ? failures_ : marks_;
    if (keeps(marks))
        marks->add({.when = now_,
                    .handling = cause_.message,
                    .request = request,
                    .text = std::string(text),
                    .facts = facts,
                    .actor = self_.actor});
    const auto publish = [&](std::uint64_t query, std::uint64_t sequence) {
        TraceEvent event = new_event(TraceKind::mark, sequence);
        event.other = self_;
        event.type = "Mark";
        event.message = cause_.message;
        event.cause = cause_.message;
        event.request = request;
        event.text = text;
        if (shared_.tracing.wants_keys(query)) event.facts = facts;
        parts_.trace->publish(query, event);
    };
    shared_.tracing.offer(self_.actor, kMarkType, Term(), request, publish);
}

}  // namespace raftbus
