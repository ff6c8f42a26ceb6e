// SPDX-License-Identifier: MPL-2.0
#include "sim/sim_node.hpp"

#include <algorithm>
#include <deque>

#include "actors/election/election.hpp"
#include "actors/gateway/gateway.hpp"
#include "actors/replicator/replicator.hpp"
#include "actors/state_machine/state_machine.hpp"
#include "actors/storage/storage_actor.hpp"
#include "messages/text.hpp"
#include "node/recording/data/recorder.hpp"
#include "node/recording/recorder.hpp"
#include "sim/checked_trail.hpp"
#include "sim/checkers/refinement.hpp"
#include "sim/draws.hpp"
#include "sim/sim_base.hpp"
#include "sim/sim_context.hpp"
#include "sim/sim_value_disk.hpp"
#include "storage/commands/command_body.hpp"
#include "storage/log/recovery.hpp"
#include "storage/sole_survivor.hpp"
#include "storage/startup.hpp"

namespace raftbus::sim {
namespace {

constexpr std::array kActors{ActorName::storage, ActorName::replicator, ActorName::election,
                             ActorName::state_machine, ActorName::gateway};
constexpr std::size_t kBurst = 64;

}  // namespace

// An actor and what waits for it.
struct SimNode::Slot {
    Slot(World& world, SimNode& node, ActorName name, std::uint64_t seed)
        : context(world, node, name, seed) {}

    SimContext context;
    std::unique_ptr<Actor> actor;
    Moment busy_until;
    bool wakes = false;  // will be woken
    std::vector<Waiting> waiting;
};

// Everything that ends with the process.
struct SimNode::Process {
    Process(NodeId node, bool replays_data, Observer* observer, const MachineType* type)
        : machine(type),
          data([&](recording::Part part) { return new_tape(node, part, replays_data, observer); }) {
    }
    // Null if nothing is recorded.
    recording::Tape* new_tape(NodeId node, recording::Part part, bool refines, Observer* observer) {
        if (!refines && !(observer && observer->records())) return nullptr;
        return &refinements.emplace_back(node, part, refines, observer, machine);
    }

    const MachineType* const machine;
    CheckedTrail audit{"audit"}, archive{"archive"};
    std::deque<Refinement> refinements;
    recording::DataRecorder data;
    RaftOptions raft;
    NodeId owner;
    std::unique_ptr<Log> log;
    std::unique_ptr<KvState> state;
    GatewayOptions gateway;
    std::optional<recording::Recorder> recorder;
    std::array<std::unique_ptr<Slot>, kActorCount> slots;
    struct Jobs {
        std::deque<std::pair<JobId, JobWork>> waiting;
        Moment until;
    };
    std::map<std::uint64_t, Jobs> jobs;  // by thread
};

SimNode::SimNode(World& world, NodeId id, const NodeOptions& options, std::uint64_t seed)
    : world_(world),
      id_(id),
      options_(options),
      random_(seed),
      cache_random_(~seed),
      base_(new_base()) {
    if (Tamper* tamper = world.tamper()) wrapped_disk_ = tamper->wrap(id, disk_);
}

SimNode::~SimNode() = default;

// ---- the data directory

std::shared_ptr<SimBase> SimNode::new_base() {
    auto base = std::make_shared<SimBase>([this] { return disk_.room_for_flush(); },
                                          [this] { return disk_.takes_snapshots(); });
    if (options_.cache_miss_percent > 0)
        base->page_cache.emplace(options_.cache_miss_percent, cache_random_.below(UINT32_MAX));
    base->tombstones_per_move = options_.tombstones_per_move;
    return base;
}

std::uint64_t SimNode::directory_id() const {
    return process_->raft.disk;
}

std::uint64_t SimNode::log_identity() const {
    return identity_hash(Identity{.cluster = {}, .node = id_, .members = {}});
}

LogOptions SimNode::log_options() const {
    return {.identity = log_identity(),
            .segment_bytes = options_.segment_bytes,
            .keep_bytes = options_.keep_bytes,
            .keep_entries = options_.keep_entries};
}

// As a real node does, except that it does not look whose directory it is: then its log has to
// refuse another node's. nullopt: refusal_ says why not.
std::optional<Identity> SimNode::identify(Disk& disk) {
    if (!options_.identified) {
        Identity none{.cluster = {}, .node = id_, .members = {}};
        none.rejoin_at = options_.raft.rejoin_at;
        return none;
    }
    const auto known = load_identity(disk);
    if (!known) {
        refusal_ = known.error().message;
        return std::nullopt;
    }
    if (*known) return **known;
    Identity fresh{.cluster = {}, .node = id_, .members = {}};
    fresh.disk = random_.next() | 1;
    if (save_identity(disk, fresh)) return fresh;
    refusal_ = "there is no room for its identity";
    return std::nullopt;
}

void SimNode::empty(Term term, const std::optional<Identity>& identity) {
    disk_.begin(std::max(world_.schedule().now(), disk_.busy_until()));
    for (const std::string& name : disk_.list()) disk_.remove(name);
    base_ = new_base();
    CHECK(!identity || save_identity(disk_, *identity), "an empty disk has room");
    const auto log = Log::open(disk_, log_options(), kCommandPolicy);
    CHECK(log.ok() && (*log)->stage(HardState{term, NodeId()}), "an empty disk has room");
    (*log)->sync();
    disk_.kill();
}

DataDirectory SimNode::directory() const {
    const auto state = std::make_shared<SimBase>();
    state->become(*base_);
    return {disk_.copy(), state};
}

void SimNode::put_back(const DataDirectory& directory) {
    CHECK(!alive());
    disk_.begin(std::max(world_.schedule().now(), disk_.busy_until()));
    disk_.put_back(directory.files);
    base_ = new_base();
    base_->become(*directory.state);
    disk_.kill();
}

SoleSurvivor SimNode::survive_alone(std::uint64_t random) {
    CHECK(!alive());
    disk_.begin(std::max(world_.schedule().now(), disk_.busy_until()));
    Inspection found;
    found.identity = identify(disk_);
    found.identity->members = options_.raft.members;
    found.log = report_of(judge_log(disk_, log_options()).value());
    found.state = base_->progress();
    const Result<SoleSurvivor> plan = plan_sole_survivor(found, random);
    CHECK(plan.ok(), plan.error().message);
    const Status done = become_sole_survivor(disk_, found, *plan, log_options());
    CHECK(done.ok(), done.error().message);
    disk_.kill();
    return *plan;
}

// ---- life and death

void SimNode::boot() {
    CHECK(!alive());
    if (state_ == State::starting) return;  // and about to fail
    ++life_;
    refusal_.clear();
    failure_.clear();
    state_ = State::starting;
    disk_.begin(std::max(world_.schedule().now(), disk_.busy_until()));
    try {
        open_process();
    } catch (const DiskFailed& failed) {
        return fail(failed);
    }
    if (!refusal_.empty()) {
        state_ = State::refused;
        process_.reset();
        return;
    }
    world_.on_starting(*this);
    if (world_.runs_by_itself())
        world_.schedule().add(disk_.busy_until(), *this, what(Todo::start, ActorName::bus),
                              of_this_life(0));
    else
        start_actors();
}

RaftOptions SimNode::draw_raft_options() {
    RaftOptions raft = options_.raft;
    if (options_.timings.empty()) return raft;
    const Timing& timing = options_.timings[random_.below(options_.timings.size())];
    raft.election_timeout_min = timing.election_timeout_min;
    raft.election_timeout_max = timing.election_timeout_max;
    raft.lease = timing.lease;
    raft.fast_failover = timing.fast_failover;
    return raft;
}

void SimNode::open_process() {
    Disk& disk = wrapped_disk_ ? *wrapped_disk_ : disk_;
    const auto identity = identify(disk);
    if (!identity) return;
    LogOptions options = log_options();
    options.values =
        std::make_shared<ValueFiles>(std::make_unique<SimValueDisk>(disk_), options_.segment_bytes,
                                     options_.state.values.threshold);
    auto opened = Log::open(disk, options, kCommandPolicy);
    if (!opened) {
        refusal_ = opened.error().message;
        return;
    }
    const bool replays_data = options_.refines && !options_.raft_only;
    auto process =
        std::make_unique<Process>(id_, replays_data, world_.observer(), options_.state.machine);
    process->log = std::move(*opened);
    process->owner = identity->node;
    process->raft = draw_raft_options();
    process->raft.disk = identity->disk;
    process->raft.rejoin_at = identity->rejoin_at;
    recording::DataRecorder& data = process->data;
    data.open_state([&] {
        process->state = std::make_unique<KvLayers>(data.witnessed(base_), options_.state,
                                                    data.witnessed(options.values));
    });
    if (Tamper* tamper = world_.tamper())
        process->state = tamper->wrap(id_, std::move(process->state));
    if (const Status together = bring_together(*process->log, *process->state); !together) {
        refusal_ = together.error().message;
        return;
    }
    process->gateway = options_.gateway;
    process->gateway.life = random_.below(0xffff) + 1;
    for (ActorName name : kActors)
        process->slots[static_cast<std::size_t>(name)] =
            std::make_unique<Slot>(world_, *this, name, random_.next());
    process_ = std::move(process);
    make_actors();
}

void SimNode::make_actors() {
    recording::Recorder& recorder = process_->recorder.emplace(
        process_->new_tape(id_, recording::Part::raft, options_.refines, world_.observer()),
        process_->raft);
    recording::DataRecorder& data = process_->data;
    const RecoveredLog& recovered = process_->log->recovered();
    const auto context = [&](ActorName name) -> Context& { return slot(name).context; };
    slot(ActorName::storage).actor = data.make_storage(context(ActorName::storage), *process_->log);
    slot(ActorName::replicator).actor = recorder.make_replicator(
        context(ActorName::replicator), recovered, process_->state->applied().index,
        process_->state->clock(), process_->state->configuration());
    slot(ActorName::election).actor =
        recorder.make_election(context(ActorName::election), recovered.hard_state);
    slot(ActorName::state_machine).actor = data.make_state_machine(
        context(ActorName::state_machine), *process_->state,
        {options_.state, recovered.last, options_.past_piece_bytes, options_.work_max},
        options_.audit ? &process_->audit : nullptr,
        options_.archive ? &process_->archive : nullptr);
    slot(ActorName::gateway).actor =
        data.make_gateway(context(ActorName::gateway), process_->gateway);
}

void SimNode::start_actors() {
    state_ = State::up;
    for (ActorName name : kActors) {
        guarded(name, [&] {
            slot(name).context.begin_event();
            slot(name).actor->start();
        });
        drain(name);
        if (!alive()) return;
    }
    for (ActorName name : kActors)
        if (!slot(name).waiting.empty()) wake_later(name);
    world_.on_up(*this);
}

void SimNode::die(std::optional<Crash> power_loss, std::uint64_t seed, std::string_view why) {
    // It may still wait for what the last process has left under way.
    const Moment at = std::max(world_.schedule().now(), disk_.begun());
    if (power_loss)
        disk_.crash(at, *power_loss, seed);
    else
        disk_.kill(at);
    bury(why);
}

// As bus and process do at an orderly stop: storage has finished its burst.
void SimNode::stop() {
    if (!failure_.empty()) return;  // it ends anyway
    disk_.begin(world_.schedule().now());
    process_->log->seal();
    process_->log->note_applied(process_->state->applied());
    disk_.kill();
    bury("stops");
}

// The process ends when the disk has got as far as the failure.
void SimNode::fail(const DiskFailed& failed) {
    failure_ = failed.what();
    if (process_) slot(ActorName::storage).busy_until = Moment::max();
    if (!world_.runs_by_itself()) return die_of_failure();
    world_.schedule().add(disk_.busy_until(), *this, what(Todo::fail, ActorName::bus),
                          of_this_life(0));
}

void SimNode::die_of_failure() {
    disk_.kill(std::max(world_.schedule().now(), disk_.busy_until()));
    bury("ends: " + failure_);
}

void SimNode::bury(std::string_view why) {
    const Moment now = world_.schedule().now();
    if (process_) drop_waiting();
    process_.reset();
    failure_.clear();
    world_.mail().drop(id_, id_);
    state_ = State::down;
    if (Observer* observer = world_.observer())
        observer->on_event(now, to_text(id_) + " " + std::string(why));
    world_.on_down(*this);
}

// What had reached the process is lost with it.
void SimNode::drop_waiting() {
    for (const ActorName actor : kActors)
        for (const Waiting& waiting : slot(actor).waiting) {
            if (waiting.todo == Todo::letter) world_.mail().take(waiting.which, Moment::max());
            if (waiting.todo == Todo::stray) world_.mail().take_stray(waiting.which);
        }
}

void SimNode::pause() {
    if (state_ == State::up) state_ = State::paused;
}

void SimNode::resume() {
    if (state_ != State::paused) return;
    state_ = State::up;
    for (ActorName name : kActors)
        if (!slot(name).waiting.empty()) wake_later(name);
}

// ---- what happens to it

std::uint32_t SimNode::what(Todo todo, ActorName actor) {
    return static_cast<std::uint32_t>(todo) << 8 | static_cast<std::uint32_t>(actor);
}

// Marks an event that concerns only this life of the process: the upper 16 bits say which one it
// is.
std::uint64_t SimNode::of_this_life(std::uint64_t which) const {
    return life_ << 48 | which;
}

void SimNode::happen(std::uint32_t what, std::uint64_t which) {
    const auto todo = static_cast<Todo>(what >> 8);
    const auto actor = static_cast<ActorName>(what & 0xff);
    const bool letter = todo == Todo::letter || todo == Todo::stray;
    if (!letter && which >> 48 != (life_ & 0xffff)) return;
    if (todo == Todo::fail) return die_of_failure();
    if (!alive()) {
        // There is no process to take it.
        if (todo == Todo::letter) world_.mail().take(which, world_.schedule().now());
        if (todo == Todo::stray) world_.mail().take_stray(which);
        return;
    }
    if (todo == Todo::start) return start_actors();
    if (todo == Todo::wake) {
        slot(actor).wakes = false;
        if (world_.schedule().now() < slot(actor).busy_until) return wake_later(actor);
        return run_waiting(actor);
    }
    arrive(actor, {todo, which & (letter ? ~0ULL : (1ULL << 48) - 1)});
}

SimNode::Slot& SimNode::slot(ActorName actor) {
    return *process_->slots[static_cast<std::size_t>(actor)];
}

void SimNode::arrive(ActorName actor, Waiting waiting) {
    Slot& receiver = slot(actor);
    const bool free = state_ == State::up && receiver.waiting.empty() &&
                      world_.schedule().now() >= receiver.busy_until;
    if (!free) {
        receiver.waiting.push_back(waiting);
        return wake_later(actor);
    }
    handle(actor, waiting);
    drain(actor);
}

void SimNode::wake_later(ActorName actor) {
    Slot& sleeper = slot(actor);
    if (state_ != State::up || std::exchange(sleeper.wakes, true)) return;
    world_.schedule().add(sleeper.busy_until, *this, what(Todo::wake, actor), of_this_life(0));
}

// What came in while the actor was busy, in any order that keeps the order of each pipe: of a
// waiting letter only the pipe is known.
void SimNode::run_waiting(ActorName actor) {
    if (state_ != State::up) return;
    std::vector<Waiting> burst;
    Slot& worker = slot(actor);
    for (std::size_t i = 0; i < kBurst && !worker.waiting.empty(); ++i) {
        const std::size_t drawn = random_.below(worker.waiting.size());
        burst.push_back(worker.waiting[drawn]);
        worker.waiting[drawn] = worker.waiting.back();
        worker.waiting.pop_back();
    }
    for (const Waiting& waiting : burst) handle(actor, waiting);
    drain(actor);
    if (alive() && !slot(actor).waiting.empty()) wake_later(actor);
}

// ---- steps of an actor

// If the disk fails in a step, the process ends when the disk has got that far, not before.
template <class Step>
void SimNode::guarded(ActorName actor, Step step) {
    const bool storage_is_done_for = actor == ActorName::storage && !failure_.empty();
    if (!alive() || storage_is_done_for) return;
    const Moment now = world_.schedule().now();
    if (actor == ActorName::storage) disk_.begin(now);
    try {
        step();
        world_.stepped(*this, actor);
    } catch (const DiskFailed& failed) {
        fail(failed);
    }
}

void SimNode::handle(ActorName actor, Waiting waiting) {
    Slot& worker = slot(actor);
    switch (waiting.todo) {
        case Todo::letter:
            if (const auto letter = world_.mail().take(waiting.which, world_.schedule().now()))
                take(actor, *letter);
            return;
        case Todo::stray:
            if (const auto letter = world_.mail().take_stray(waiting.which)) take(actor, *letter);
            return;
        case Todo::timer: {
            const auto id = static_cast<TimerId>(waiting.which >> 32 & 0xffff);
            if (!worker.context.fire(id, static_cast<std::uint32_t>(waiting.which))) return;
            return guarded(actor, [&] {
                worker.context.begin_event();
                worker.actor->on_timer(id);
            });
        }
        case Todo::job: {
            auto& jobs = process_->jobs.at(waiting.which).waiting;
            auto [id, work] = std::move(jobs.front());
            jobs.pop_front();
            return guarded(actor, [&] {
                worker.context.begin_event();
                work();
                worker.actor->on_job_done(id);
            });
        }
        case Todo::wake:
        case Todo::start:
        case Todo::fail:
            break;
    }
    CHECK(false, "nothing else waits");
}

void SimNode::take(ActorName actor, const Opened& letter) {
    const Delivery* given = &letter.delivery;
    std::optional<Delivery> changed;
    if (Tamper* tamper = world_.tamper()) {
        changed = letter.delivery;
        given = &*changed;
        if (!tamper->on_receive(*this, changed->envelope, changed->message)) return;
    }
    world_.delivered(*this, letter);
    guarded(actor, [&] {
        const auto& [envelope, message] = *given;
        Slot& worker = slot(actor);
        worker.context.begin_message(envelope);
        worker.context.trace_handled(letter);
        const bool taken = worker.actor->receive(envelope, message);
        const bool optional = envelope.from.node != id_ || envelope.from.actor == ActorName::bus;
        CHECK(taken || optional, "actors send each other only what they take");
    });
}

void SimNode::drain(ActorName actor) {
    slot(actor).context.begin_drained();
    guarded(actor, [&] { slot(actor).actor->on_drained(); });
    if (!alive() || !failure_.empty()) return;
    slot(actor).busy_until = leaves_at(actor) + up_to(random_, world_.pace().burst_max);
    if (actor == ActorName::state_machine) hold_thread_up();
}

// All actors but storage share one thread.
void SimNode::hold_thread_up() {
    const Duration takes = world_.pace().work * state_machine().last_work() / 1'000;
    if (takes == Duration(0)) return;
    const Moment until = world_.schedule().now() + takes;
    for (const ActorName actor : kActors)
        if (actor != ActorName::storage)
            slot(actor).busy_until = std::max(slot(actor).busy_until, until);
}

Moment SimNode::leaves_at(ActorName actor) const {
    const Moment now = world_.schedule().now();
    return actor == ActorName::storage ? std::max(now, disk_.busy_until()) : now;
}

// ---- what its contexts ask for

void SimNode::expect_letter(Moment due, Mail::PipeNumber pipe) {
    world_.schedule().add(due, *this, what(Todo::letter, world_.mail().receiver(pipe).actor), pipe);
}

void SimNode::expect_stray(Moment due, std::uint64_t number, ActorName receiver) {
    world_.schedule().add(due, *this, what(Todo::stray, receiver), number);
}

void SimNode::start_timer(ActorName actor, TimerId id, std::uint32_t setting, Duration after) {
    if (!world_.runs_by_itself()) return;
    const Duration late = up_to(random_, world_.pace().timer_max);
    world_.schedule().add(world_.schedule().now() + clock_.truly(after) + late, *this,
                          what(Todo::timer, actor),
                          of_this_life(std::uint64_t(id) << 32 | setting));
}

// Jobs of one thread run one after the other. A job normally does its work at its end. Half of the
// look-ups work at their start instead, so that the state changes before their results arrive.
void SimNode::start_job(ActorName actor, JobId id, JobKind kind, JobWork work) {
    const bool reads = kind == JobKind::read;
    const std::uint64_t which =
        kind == JobKind::ordered ? kOwnThreadJobsEnd + std::to_underlying(actor) : id;
    const Duration longest = reads || actor == ActorName::storage
                                 ? read_takes(world_.pace(), random_)
                                 : world_.pace().job_max;
    auto& [waiting, until] = process_->jobs[which];
    if (reads && id >= state_job::kReadLookups.first && cache_random_.below(2) == 0)
        std::exchange(work, [] {})();
    until = std::max(until, world_.schedule().now()) + up_to(random_, longest);
    waiting.emplace_back(id, std::move(work));
    world_.schedule().add(until, *this, what(Todo::job, actor), of_this_life(which));
}

// ---- by hand

void SimNode::deliver(Mail::PipeNumber pipe) {
    const auto letter = world_.mail().take(pipe, Moment::max());
    if (!letter || !alive()) return;
    const ActorName actor = world_.mail().receiver(pipe).actor;
    take(actor, *letter);
    drain(actor);
}

void SimNode::deliver_copy(Mail::PipeNumber pipe) {
    const Opened letter = world_.mail().peek(pipe);
    const ActorName actor = world_.mail().receiver(pipe).actor;
    take(actor, letter);
    drain(actor);
}

bool SimNode::fire(ActorName actor, TimerId timer) {
    if (!slot(actor).context.fire(timer)) return false;
    guarded(actor, [&] {
        slot(actor).context.begin_event();
        slot(actor).actor->on_timer(timer);
    });
    drain(actor);
    return true;
}

// ---- what can be seen

std::optional<std::string> SimNode::refine() {
    for (Refinement& refinement : process_->refinements)
        if (auto wrong = refinement.judge()) return wrong;
    return std::nullopt;
}

const Election& SimNode::election() const {
    return process_->recorder->election();
}

const Replicator& SimNode::replicator() const {
    return process_->recorder->replicator();
}

const Configuration& SimNode::configuration() const {
    return replicator().log().configurations().in_force().configuration;
}

const Gateway& SimNode::gateway() const {
    return process_->data.gateway();
}

const StateMachine& SimNode::state_machine() const {
    return process_->data.state_machine();
}

const RaftOptions& SimNode::raft() const {
    return process_->raft;
}

NodeId SimNode::owner() const {
    return process_->owner;
}

const KvState& SimNode::kv() const {
    return *process_->state;
}

KvState& SimNode::kv() {
    return *process_->state;
}

Log& SimNode::log() {
    return *process_->log;
}

}  // namespace raftbus::sim
