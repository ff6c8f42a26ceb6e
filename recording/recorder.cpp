// SPDX-License-Identifier: MPL-2.0
#include "recording/recorder.hpp"

#include "actors/election/election.hpp"
#include "actors/replicator/replicator.hpp"

namespace raftbus::recording {

// An actor to the world, and the world to the actor inside.
class Recorder::Recorded final : public Actor, private Context {
public:
    Recorded(Recorder& recorder, Context& world)
        : recorder_(recorder), world_(world), self_(world.self()) {}

    Context& as_context() { return *this; }
    void adopt(std::unique_ptr<Actor> actor) { actor_ = std::move(actor); }

    // ---- Actor

    void start() override {
        begin(Started{});
        actor_->start();
    }
    bool receive(const Envelope& envelope, const AnyMessage& message) override {
        recorder_.maybe_take_picture(world_);
        append_turn(fresh_step(), now(), envelope, message);
        write();
        return actor_->receive(envelope, message);
    }
    void on_timer(TimerId timer) override {
        begin(TimerFired{timer});
        actor_->on_timer(timer);
    }
    void on_drained() override {
        if (self_.actor == ActorName::election) return;  // it answers each message at once
        begin(Drained{cause()});
        actor_->on_drained();
    }
    std::string describe() const override { return actor_->describe(); }

private:
    // ---- Context

    Address self() const override { return self_; }
    Cause cause() const override { return world_.cause(); }
    Moment now() const override { return world_.now(); }
    WallTime wall_time() const override {
        return WallTime(std::int64_t(drawn(std::uint64_t(world_.wall_time().value))));
    }
    std::uint64_t random(std::uint64_t bound) override { return drawn(world_.random(bound)); }
    bool found(bool fact) override { return drawn(world_.found(fact)) != 0; }
    void post(Address to, AnyMessage&& message, const Cause& cause) override {
        append_sent(fresh_step(), to, cause, message);
        write();
        world_.send(to, std::move(message), cause);
    }
    void set_timer(TimerId id, Duration after) override {
        write(TimerSet{id, after});
        world_.set_timer(id, after);
    }
    void cancel_timer(TimerId id) override {
        write(TimerSet{id, std::nullopt});
        world_.cancel_timer(id);
    }
    void log(LogLevel level, std::string_view text) override {
        write(Logged{level, std::string(text)});
        world_.log(level, text);
    }
    void note(const Incident& incident, std::string_view text) override {
        world_.note(incident, text);
    }
    bool traced() const override { return false; }
    void mark(RequestId, std::string_view) override {}
    void run_in_background(JobId, std::function<void()>) override {
        CHECK(false, "jobs cannot be replayed");
    }
    void read_in_background(JobId id, std::function<void()> work) override {
        run_in_background(id, std::move(work));
    }

    // ---- the tape

    void begin(decltype(Turn::given) given) {
        recorder_.maybe_take_picture(world_);
        write(Turn{self_.actor, now(), std::move(given)});
    }
    std::uint64_t drawn(std::uint64_t number) const {
        write(Drawn{number});
        return number;
    }
    std::string& fresh_step() const {
        recorder_.step_.clear();
        return recorder_.step_;
    }
    void write() const { recorder_.tape_->add(recorder_.step_); }
    void write(const Step& step) const {
        append_step(fresh_step(), step);
        write();
    }

    Recorder& recorder_;
    Context& world_;
    const Address self_;
    std::unique_ptr<Actor> actor_;
};

static_assert(std::is_same_v<decltype(&Election::on_drained), decltype(&Actor::on_drained)>,
              "election does nothing when it is drained, so that is not recorded");

template <class Inside, class... Arguments>
std::unique_ptr<Actor> Recorder::make(Inside*& inside, Context& world,
                                      const Arguments&... arguments) {
    auto recorded = tape_ ? std::make_unique<Recorded>(*this, world) : nullptr;
    auto made =
        std::make_unique<Inside>(recorded ? recorded->as_context() : world, options_, arguments...);
    inside = made.get();
    if (!recorded) return made;
    recorded->adopt(std::move(made));
    return recorded;
}

std::unique_ptr<Actor> Recorder::make_election(Context& context, HardState saved) {
    return make(election_, context, saved);
}

std::unique_ptr<Actor> Recorder::make_replicator(Context& context, const RecoveredLog& recovered,
                                                 LogIndex applied, WallTime clock,
                                                 const StoredConfiguration& configured) {
    return make(replicator_, context, recovered, applied, clock, configured);
}

void Recorder::maybe_take_picture(const Context& context) {
    const bool at_start = !std::exchange(begun_, true);
    if (!at_start && !tape_->wants_picture()) return;
    CHECK(election_ && replicator_, "both are made before either is started");
    std::string step;
    append_step(step,
                Picture{context.self().node, at_start, context.now(), context.wall_time(),
                        picture_of(options_), picture_of(*election_), picture_of(*replicator_)});
    tape_->add_picture(step);
}

}  // namespace raftbus::recording
