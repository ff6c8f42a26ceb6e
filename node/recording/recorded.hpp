// SPDX-License-Identifier: MPL-2.0
// recorded: an actor to the world, and the world to the actor inside. It writes all that passes to
// a tape.
//
// Owns: the actor, and what its jobs have asked until they are done. A turn is written before it is
// taken, so the tape has the one in which the node crashes. Must not know: whether the world is
// real or simulated.
#pragma once

#include <deque>
#include <map>
#include <memory>

#include "actors/actor.hpp"
#include "node/recording/tape.hpp"

namespace raftbus::recording {

class Recorded final : public Actor, private Context {
public:
    // Tape and world outlive it. `before_turn` may be empty; it is not called before the actor is
    // made.
    using BeforeTurn = std::function<void(Recorded&)>;
    Recorded(Tape& tape, Context& world, BeforeTurn before_turn = {});

    // The context to make the actor with.
    Context& as_context() { return *this; }
    void adopt(std::unique_ptr<Actor> actor) { actor_ = std::move(actor); }
    // The same as a turn of its own, in which `make` is called.
    void adopt(Made made, const std::function<std::unique_ptr<Actor>()>& make);

    // While it rests nothing is written. Only for an actor that asks no witness.
    void rest(bool rests) { rests_ = rests, long_bytes_ = 0; }
    // Returns true while the turn that is about to begin is that of on_drained().
    bool drains() const { return drains_; }
    bool rests() const { return rests_; }
    // Of the long bodies that were written since the last call.
    std::uint64_t take_long_bytes() { return std::exchange(long_bytes_, 0); }
    bool has_jobs() const { return !jobs_.empty(); }

    void start() override;
    bool receive(const Envelope& envelope, const AnyMessage& message) override;
    void on_timer(TimerId timer) override;
    void on_job_done(JobId job) override;
    void on_drained() override;
    std::string describe() const override { return actor_ ? actor_->describe() : "not made"; }

private:
    struct Job {
        std::string asked;  // its steps; the job's thread writes them
        JobWork work;       // only in a replay
    };

    Address self() const override { return self_; }
    Cause cause() const override { return world_.cause(); }
    Moment now() const override { return world_.now(); }
    WallTime wall_time() const override;
    std::uint64_t random(std::uint64_t bound) override { return drawn(world_.random(bound)); }
    bool found(bool fact) override { return drawn(world_.found(fact)) != 0; }
    void post(Address to, AnyMessage&& message, const Cause& cause) override;
    void set_timer(TimerId id, Duration after) override;
    void cancel_timer(TimerId id) override;
    void run_in_background(JobId id, JobKind kind, JobWork work) override;
    void pass_on_messages() override { world_.pass_on_messages(); }
    void log(LogLevel level, std::string_view text) override;
    // Nothing that an actor does may depend on these eight.
    void note(const Incident& incident, std::string_view text) override {
        world_.note(incident, text);
    }
    void add_load(const LoadSample& sample) override { world_.add_load(sample); }
    void add_lock_write(const LockWrite& write) override { world_.add_lock_write(write); }
    void name_client(std::string_view route, const client::ClientName& name) override {
        world_.name_client(route, name);
    }
    bool traced() const override { return world_.traced(); }
    void mark(RequestId request, std::string_view text, const MarkFacts& facts) override {
        world_.mark(request, text, facts);
    }
    bool traces_failures() const override { return world_.traces_failures(); }
    RequestSender sender_of(std::string_view route) const override {
        return world_.sender_of(route);
    }

    [[nodiscard]] Listening begin(decltype(Turn::given) given);
    [[nodiscard]] Listening begin_with(auto write_it);
    JobWork listened_to(JobId id, JobWork work);
    std::uint64_t drawn(std::uint64_t number) const;
    void write(const Step& step) const;
    // Adds the step with the bodies in splices_, and clears those.
    void add(const StepBytes& step) const;
    void hash_if_long(StepBytes& sent, Address to, MessageType type);

    Tape& tape_;
    Context& world_;
    const Address self_;
    const BeforeTurn before_turn_;
    const bool hashes_;
    const Tape::Listener to_tape_;
    std::map<JobId, std::deque<std::shared_ptr<Job>>> jobs_;  // those of one id end in order
    mutable std::string memory_;                              // for one step
    mutable Splices splices_;                                 // of that step
    bool rests_ = false;
    bool drains_ = false;
    mutable std::uint64_t long_bytes_ = 0;
    std::unique_ptr<Actor> actor_;
};

}  // namespace raftbus::recording
