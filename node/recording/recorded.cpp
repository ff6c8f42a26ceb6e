// SPDX-License-Identifier: MPL-2.0
#include "node/recording/recorded.hpp"

#include "base/check.hpp"
#include "base/crc32c.hpp"

namespace raftbus::recording {

Recorded::Recorded(Tape& tape, Context& world, BeforeTurn before_turn)
    : tape_(tape),
      world_(world),
      self_(world.self()),
      before_turn_(std::move(before_turn)),
      hashes_(tape.thrift().hashes && self_.actor == ActorName::gateway),
      to_tape_([&tape](std::string_view step) { tape.add(step); }) {}

// ---- turns

// `write_it` returns the bytes of the turn.
Listening Recorded::begin_with(auto write_it) {
    if (before_turn_ && actor_) before_turn_(*this);
    if (!rests_) add(write_it());
    return {tape_, &to_tape_};
}

Listening Recorded::begin(decltype(Turn::given) given) {
    return begin_with(
        [&] { return write_step(memory_, Turn{self_.actor, now(), std::move(given)}); });
}

void Recorded::adopt(Made made, const std::function<std::unique_ptr<Actor>()>& make) {
    const Listening turn = begin(std::move(made));
    actor_ = make();
}

void Recorded::start() {
    const Listening turn = begin(Started{});
    actor_->start();
}

bool Recorded::receive(const Envelope& envelope, const AnyMessage& message) {
    const Listening turn =
        begin_with([&] { return write_turn(memory_, now(), envelope, message, &splices_); });
    return actor_->receive(envelope, message);
}

void Recorded::on_timer(TimerId timer) {
    const Listening turn = begin(TimerFired{timer});
    actor_->on_timer(timer);
}

void Recorded::on_job_done(JobId id) {
    const Listening turn = begin(JobDone{id});
    std::deque<std::shared_ptr<Job>>& jobs = jobs_[id];
    CHECK(!jobs.empty(), "a job that is done was begun");
    const std::shared_ptr<Job> job = std::move(jobs.front());
    jobs.pop_front();
    if (jobs.empty()) jobs_.erase(id);
    if (job->work) job->work();
    if (!job->asked.empty()) tape_.add(job->asked);
    actor_->on_job_done(id);
}

void Recorded::on_drained() {
    if (self_.actor == ActorName::election) return;  // it answers each message at once
    drains_ = true;
    const Listening turn =
        begin_with([&] { return write_drained(memory_, self_.actor, now(), cause()); });
    drains_ = false;
    actor_->on_drained();
}

// ---- what the actor does

WallTime Recorded::wall_time() const {
    return WallTime(std::int64_t(drawn(std::uint64_t(world_.wall_time().value))));
}

void Recorded::hash_if_long(StepBytes& sent, Address to, MessageType type) {
    constexpr std::size_t kHashedFrom = 256;  // bytes; a short message is of more use than its hash
    if (splices_.empty() && sent.bytes.size() < kHashedFrom) return;
    Hashed hashed{to, type};
    for (const std::string_view piece : splices_.pieces_of(sent.bytes)) {
        hashed.bytes += piece.size();
        hashed.crc = crc32c(piece, hashed.crc);
    }
    splices_.clear();
    sent.bytes = write_step(memory_, hashed).bytes;
}

void Recorded::post(Address to, AnyMessage&& message, const Cause& cause) {
    if (!rests_) {
        StepBytes sent = write_sent(memory_, self_.actor, to, cause, message, &splices_);
        if (hashes_) hash_if_long(sent, to, message.type());
        add(sent);
    }
    world_.send(to, std::move(message), cause);
}

void Recorded::set_timer(TimerId id, Duration after) {
    write(TimerSet{id, after});
    world_.set_timer(id, after);
}

void Recorded::cancel_timer(TimerId id) {
    write(TimerSet{id, std::nullopt});
    world_.cancel_timer(id);
}

void Recorded::run_in_background(JobId id, JobKind kind, JobWork work) {
    world_.run_in_background(id, kind, listened_to(id, std::move(work)));
}

// A job works on data that nobody changes meanwhile, so a replay may run it as late as it likes.
JobWork Recorded::listened_to(JobId id, JobWork work) {
    const auto job = jobs_[id].emplace_back(std::make_shared<Job>());
    if (tape_.replays()) {
        job->work = std::move(work);
        return {};
    }
    return [&tape = tape_, job, work = std::move(work)]() mutable {
        const Tape::Listener to_job = [&](std::string_view step) { job->asked += step; };
        const Listening listening(tape, &to_job);
        work();
    };
}

void Recorded::log(LogLevel level, std::string_view text) {
    write(Logged{level, std::string(text)});
    world_.log(level, text);
}

std::uint64_t Recorded::drawn(std::uint64_t number) const {
    write(Drawn{number});
    return number;
}

void Recorded::write(const Step& step) const {
    if (!rests_) add(write_step(memory_, step));
}

void Recorded::add(const StepBytes& step) const {
    long_bytes_ += step.long_bodies;
    if (splices_.empty())
        tape_.add(step.bytes);
    else
        tape_.add_pieces(splices_.pieces_of(step.bytes));
    splices_.clear();
    if (memory_.size() > kStepMemoryMax) std::string().swap(memory_);
}

}  // namespace raftbus::recording
