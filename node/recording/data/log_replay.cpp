// SPDX-License-Identifier: MPL-2.0
#include "node/recording/data/log_replay.hpp"

#include <deque>
#include <set>

#include "actors/state_machine/state_machine.hpp"
#include "messages/text.hpp"

namespace raftbus::recording {

AppliedPast applied_past_in(std::string_view steps) {
    AppliedPast past;
    for (std::string_view one; !(one = first_step(steps)).empty();
         steps.remove_prefix(one.size())) {
        const Result<Step> step = decode_step(one);
        if (!step) break;
        if (const auto* sent = std::get_if<Sent>(&*step))
            if (const auto* apply = sent->message.get_if<Apply>())
                for (const Batch& batch : apply->batches)
                    past.given[batch.header.first] = batch.header;
        if (const auto* turn = std::get_if<Turn>(&*step))
            if (const auto* delivery = std::get_if<Delivery>(&turn->given))
                if (const auto* applied = delivery->message.get_if<Applied>())
                    past.told[applied->index] = *applied;
    }
    return past;
}

// Its clock is that of the log. Only timers that are due at once fire; the others are for
// housekeeping.
class LogReplay::World final : public Context {
public:
    World(NodeId node, const Watch& watch) : node_(node), watch_(watch) {}

    Address self() const override { return {node_, ActorName::state_machine}; }
    Cause cause() const override { return {}; }
    Moment now() const override { return Moment(Duration(time.value)); }
    WallTime wall_time() const override { return time; }
    std::uint64_t random(std::uint64_t) override { return 0; }
    void set_timer(TimerId id, Duration after) override {
        after == Duration() ? void(due.insert(id)) : cancel_timer(id);
    }
    void cancel_timer(TimerId id) override { due.erase(id); }
    void run_in_background(JobId id, JobKind, JobWork work) override {
        jobs.emplace_back(id, std::move(work));
    }
    void log(LogLevel level, std::string_view text) override {
        last_line = text;
        if (watch_.step) watch_.step(bytes_of(Logged{level, last_line}));
    }
    bool traced() const override { return false; }
    void mark(RequestId, std::string_view, const MarkFacts&) override {}

    WallTime time;
    std::set<TimerId> due;
    std::deque<std::pair<JobId, JobWork>> jobs;
    std::optional<Applied> applied;  // the last one that was sent
    std::string last_line;

private:
    void post(Address to, AnyMessage&& message, const Cause& cause) override {
        if (const auto* told = message.get_if<Applied>()) applied = *told;
        if (!watch_.step) return;
        std::string memory;
        watch_.step(write_sent(memory, ActorName::state_machine, to, cause, message).bytes);
    }

    const NodeId node_;
    const Watch& watch_;
};

LogReplay::LogReplay(NodeId node, KvState& state, Log& log, Watch watch)
    : Played(std::move(watch)),
      state_(state),
      log_(log),
      world_(std::make_unique<World>(node, watch_)),
      actor_(std::make_unique<StateMachine>(*world_, state)) {}

LogReplay::~LogReplay() = default;

std::optional<ReplayFault> LogReplay::play(const AppliedPast& past) try {
    constexpr std::uint64_t kReadBytes = 1 << 20;
    CHECK(state_.applied().index < past.last() && past.last() <= log_.last().index,
          "the log has something to apply, and all that was given");
    world_->time = log_.read(state_.applied().index.next(), 1).at(0).header.time;
    if (!give(Started{})) return std::nullopt;
    while (state_.applied().index < past.last())
        for (const Batch& batch : log_.read(state_.applied().index.next(), kReadBytes))
            if (batch.header.first <= past.last() && !apply(batch, past)) return std::nullopt;
    return std::nullopt;
} catch (const ReplayFault& fault) {
    return fault;
} catch (const DiskFailed& failed) {
    return ReplayFault{ReplayFault::unreadable, failed.what()};
} catch (const MachineFailed& failed) {
    return ReplayFault{ReplayFault::crashes, failed.cause};
} catch (const std::logic_error& failed) {
    return ReplayFault{ReplayFault::crashes, failed.what()};
}

// False: the watch has stopped it.
bool LogReplay::apply(const Batch& batch, const AppliedPast& past) {
    const auto given = past.given.find(batch.header.first);
    if (given != past.given.end() && given->second != batch.header)
        throw ReplayFault{ReplayFault::unreadable,
                          "the log has another entry " + std::to_string(given->first.value) +
                              " than the recording: they are not of one cluster"};
    World& world = *world_;
    world.time = std::max(world.time, batch.header.time);
    world.applied.reset();
    const Envelope envelope{.from = {world.self().node, ActorName::replicator}, .to = world.self()};
    if (!give(Delivery{envelope, Apply{{batch}}})) return false;
    for (bool compared = false;;) {
        if (world.applied && !std::exchange(compared, true)) compare(*world.applied, past);
        if (!give(Drained{})) return false;
        if (!world.jobs.empty()) {
            if (!give(JobDone{world.jobs.front().first})) return false;
        } else if (compared) {
            return true;
        } else if (world.due.empty()) {
            throw ReplayFault{ReplayFault::crashes, "it applies no more: " + world.last_line};
        } else if (!give(TimerFired{world.due.extract(world.due.begin()).value()})) {
            return false;
        }
    }
}

bool LogReplay::give(decltype(Turn::given) given) {
    if (!begin_turn({ActorName::state_machine, world_->now(), std::move(given)})) return false;
    if (std::holds_alternative<JobDone>(last_turn().given)) {
        auto job = std::move(world_->jobs.front());
        world_->jobs.pop_front();
        job.second();
    }
    give_to(*actor_, last_turn());
    return true;
}

// `due` and `overloaded` depend on when the node was started, and on its disk.
void LogReplay::compare(const Applied& replayed, const AppliedPast& past) {
    const auto recorded = past.told.find(replayed.index);
    if (recorded == past.told.end()) return;
    if (recorded->second.digest != replayed.digest || recorded->second.clock != replayed.clock)
        throw ReplayFault{
            ReplayFault::differs,
            "recorded: " + raftbus::to_text(AnyMessage(recorded->second)) +
                "\nreplayed: " + raftbus::to_text(AnyMessage(replayed)) + "\n" +
                (last_equal_
                     ? "they were equal up to entry " + std::to_string(last_equal_.value)
                     : "this is the first one that is recorded, so the cause may be older")};
    ++compared_;
    last_equal_ = replayed.index;
}

std::vector<std::pair<ActorName, std::string>> LogReplay::described() const {
    return {{ActorName::state_machine, actor_->describe()}};
}

}  // namespace raftbus::recording
