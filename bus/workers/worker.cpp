// SPDX-License-Identifier: MPL-2.0
#include "bus/workers/worker.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/os/clock.hpp"
#include "base/os/memory_limit.hpp"
#include "base/os/thread.hpp"
#include "messages/text.hpp"

namespace raftbus {
namespace {

// Only a thread that stays with its worker can be pinned for it, or poll for it.
std::shared_ptr<Strand> strand_for(const WorkerSpec& spec, std::size_t index,
                                   const NodeConfig& config) {
    const bool keeps_thread =
        spec.keeps_thread || !config.threads.cpus.empty() || config.threads.spin > Duration::zero();
    const auto pool =
        keeps_thread ? std::make_shared<StrandPool>("raftbus-" + spec.name) : config.pool;
    return pool->add(index == 0 ? Strand::Kind::actors : Strand::Kind::blocking);
}

}  // namespace

struct Worker::Slot {
    Slot(NodeShared& shared, WorkerParts parts, ActorName actor, Strand& strand,
         Mailbox::Deliver deliver)
        : name(actor),
          context(shared, parts, actor),
          mailbox(shared.zmq, actor, strand, std::move(deliver)) {}

    ActorName name;
    SystemContext context;
    Mailbox mailbox;
    std::unique_ptr<Actor> actor;
    bool touched = false;  // was given something since it was last drained
    bool busy = false;     // one of its handlers runs
};

Worker::Worker(NodeShared& shared, std::size_t index, const WorkerSpec& spec)
    : shared_(shared),
      index_(index),
      name_(spec.name),
      strand_(strand_for(spec, index, shared.config)),
      gauge_(shared.meters),
      wakeup_([this] {
          if (woken_) woken_();
      }),
      jobs_(shared.zmq, index, [this](ActorName actor, JobId id) { job_done(actor, id); }) {
    sources_.add(wakeup_, static_cast<int>(Rank::control));
    sources_.add(jobs_, static_cast<int>(Rank::control));
}

// A job that has finished after the last turn must release what it holds while its actor exists.
Worker::~Worker() {
    end();
    join();
    for (Frames finished; receive_frames(jobs_.socket(), finished);) finished.clear();
}

Context& Worker::prepare(ActorName actor) {
    auto& slot = slots_[static_cast<std::size_t>(actor)];
    CHECK(!slot, "an actor lives once in a node");
    // The router is made later, when all mailboxes exist; contexts refer to it.
    slot = std::make_unique<Slot>(shared_, WorkerParts{index_, timers_, recorder_, post_, trace_},
                                  actor, *strand_, std::bind_front(&Worker::deliver_mail, this));
    shared_.mailboxes[static_cast<std::size_t>(actor)] = &slot->mailbox;
    sources_.add(slot->mailbox, rank_of(actor), actor);
    return slot->context;
}

void Worker::adopt(ActorName actor, std::unique_ptr<Actor> object) {
    served(actor).actor = std::move(object);
}

void Worker::add(EventSource& source, Rank rank) {
    sources_.add(source, static_cast<int>(rank));
}

void Worker::open_post() {
    post_ = std::make_unique<Router>(shared_, *this, *strand_);
}

void Worker::start() {
    strand_->start(sources_.descriptor(), std::bind_front(&Worker::turn, this));
}

void Worker::end() noexcept {
    ending_.store(true, std::memory_order_release);
    strand_->end();
}

void Worker::join() {
    strand_->join();
}

Worker::Slot& Worker::served(ActorName actor) {
    const auto& found = slot(actor);
    CHECK(found, "the actor lives on another worker");
    return *found;
}

std::optional<Moment> Worker::turn(Strand::Cause cause) try {
    if (!std::exchange(started_, true)) start_actors();
    if (cause.readable) sources_.poll();
    round();
    return next_turn();
} catch (const std::exception& error) {
    fail(error);
    end();
    return std::nullopt;
}

void Worker::start_actors() {
    const std::vector<int>& cpus = shared_.config.threads.cpus;
    if (!cpus.empty() && !pin_thread(cpus[index_ % cpus.size()]))
        shared_.log.write(
            LogLevel::warning, ActorName::bus,
            fmt::format("cannot pin thread {} to CPU {}; the thread may run on any CPU", name_,
                        cpus[index_ % cpus.size()]));
    for (const auto& slot : slots_) {
        if (!slot) continue;
        handling_ = slot.get();
        slot->context.begin_event();
        slot->actor->start();
        slot->touched = true;
    }
}

void Worker::round() {
    const Moment now = steady_now();
    fire_timers(now);
    for (const auto& entry : sources_.entries()) {
        if (ending_.load(std::memory_order_acquire)) return;
        visit(*entry);
    }
    if (now < chore_.due) return;
    chore_.due = now + chore_.interval;
    begin_bus_event();
    chore_.run();
}

void Worker::visit(Poller::Entry& entry) {
    EventSource& source = *entry.source;
    if (source.ready()) {
        if (!entry.actor) begin_bus_event();
        source.set_ready(false);  // unless something arrives during take(), or is left
        if (source.take(kBurst)) source.set_ready(true);
    }
    if (!entry.actor) return;
    Slot& slot = served(*entry.actor);
    if (!slot.touched) return;
    slot.touched = false;
    handling_ = &slot;
    slot.context.begin_drained();
    gauge_.begin(slot.context.now(), slot.name, TurnKind::drained);
    slot.actor->on_drained();
}

void Worker::begin_bus_event() {
    if (const auto& bus = slot(ActorName::bus)) {
        handling_ = bus.get();
        bus->context.begin_event();
        gauge_.begin(bus->context.now(), ActorName::bus, TurnKind::message);
    }
}

void Worker::fire_timers(Moment now) {
    for (std::size_t i = 0; i < kBurst; ++i) {
        const auto due = timers_.take(now);
        if (!due) return;
        Slot& slot = served(due->actor);
        handling_ = &slot;
        slot.context.begin_timer(due->id);
        gauge_.begin(slot.context.now(), slot.name, TurnKind::timer, due->id);
        slot.actor->on_timer(due->id);
        slot.touched = true;
    }
}

void Worker::job_done(ActorName actor, JobId id) {
    Slot& slot = served(actor);
    handling_ = &slot;
    slot.context.begin_job(id);
    gauge_.begin(slot.context.now(), actor, TurnKind::job, id);
    slot.actor->on_job_done(id);
    slot.touched = true;
}

void Worker::deliver_mail(const Delivery& mail) {
    ActorMeters& meters = shared_.meters.of(mail.envelope.to.actor);
    meters.queued.fetch_sub(1, std::memory_order_relaxed);
    if (mail.envelope.from.node == shared_.config.id)  // a peer has another clock
        meters.waits.add(Duration(wall_now().value - mail.envelope.sent.value));
    deliver(mail.envelope, mail.message);
}

bool Worker::deliver(const Envelope& envelope, const AnyMessage& message) {
    Slot& slot = served(envelope.to.actor);
    CHECK(!slot.busy, "an actor handles one message at a time");
    Slot* const outer = handling_;
    handling_ = &slot;
    slot.busy = true;
    slot.touched = true;
    slot.context.begin_message(envelope, message);
    gauge_.begin(slot.context.now(), slot.name, TurnKind::message,
                 static_cast<std::uint32_t>(message.type()));
    shared_.meters.of(slot.name).handled[message.type()].add();
    const bool taken = slot.actor->receive(envelope, message);
    slot.busy = false;
    handling_ = outer;
    // The bus sends its news to actors that may ignore it, and peers may send anything. Between
    // actors of this node it would be a bug.
    const bool optional =
        envelope.from.node != shared_.config.id || envelope.from.actor == ActorName::bus;
    CHECK(taken || optional,
          fmt::format("{} takes no {}", to_text(envelope.to), name_of(message.type())));
    return taken;
}

std::optional<Moment> Worker::next_turn() {
    for (const auto& slot : slots_)
        if (slot && slot->touched) return Strand::kAtOnce;
    if (sources_.any_ready()) return Strand::kAtOnce;
    const Moment now = steady_now();
    gauge_.leave_thread(now);
    const std::optional<Moment> due = timers_.next();
    const Duration spin = shared_.config.threads.spin;
    if (spin > Duration::zero() && something_before(std::min(now + spin, due.value_or(now + spin))))
        return Strand::kAtOnce;
    return due;
}

// Polls until then. True: a source is ready, or the worker is to end.
bool Worker::something_before(Moment end) {
    do {
        sources_.poll();
        if (sources_.any_ready() || ending_.load(std::memory_order_acquire)) return true;
    } while (steady_now() < end);
    return false;
}

void Worker::fail(const std::exception& error) {
    WorkerFailure failure{.what = explain(error)};
    if (handling_ != nullptr) {
        failure.actor = handling_->name;
        failure.state = handling_->actor->describe();
    }
    shared_.fail(failure);
}

}  // namespace raftbus
