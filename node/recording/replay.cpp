// SPDX-License-Identifier: MPL-2.0
#include "node/recording/replay.hpp"

#include "actors/election/election.hpp"
#include "actors/replicator/replicator.hpp"
#include "base/crc32c.hpp"
#include "messages/msgpack/fields.hpp"
#include "messages/text.hpp"
#include "node/recording/data/recorder.hpp"
#include "node/recording/one_piece_node.hpp"
#include "node/recording/recorder.hpp"

namespace raftbus::recording {
namespace {

void demand_readable(const Status& read) {
    if (!read) throw ReplayFault{ReplayFault::unreadable, read.error().message};
}

Step decoded(std::string_view step) {
    Result<Step> read = decode_step(step);
    if (!read) throw ReplayFault{ReplayFault::unreadable, read.error().message};
    return std::move(*read);
}

std::string step_text(std::string_view step) {
    return step.empty() ? "nothing more" : to_text(decoded(step));
}

bool is_hash_of(std::string_view hashed, std::string_view step) {
    const Hashed recorded = std::get<Hashed>(decoded(hashed));
    return recorded.bytes == step.size() && recorded.crc == crc32c(step);
}

// The refinement mapping: the two actors, seen as one node.
Observed observed(const Replicator& replicator) {
    const RaftLog& log = replicator.log();
    return {{log.tail().before_first(), log.tail().term_starts(), log.last()},
            log.commit(),
            replicator.leads(),
            &log.configuration()};
}

// nullopt while something is under way whose beginning was not recorded.
std::optional<Outset> outset_of(NodeId self, const Election& election, const Replicator& replicator,
                                bool at_start) {
    const bool agree = election.term() == replicator.fence() &&
                       (election.role() == RoleName::leader) == replicator.leads();
    if (!at_start && !(agree && election.settled() && replicator.settled())) return std::nullopt;
    Outset outset{
        self, {election.term(), election.vote()}, observed(replicator), replicator.matched(), {}};
    if (const Leader* leader = replicator.leading())
        for (const auto& [node, peer] : leader->peers()) outset.acknowledged[node] = peer.match();
    return outset;
}

}  // namespace

// The recording ends within a turn.
struct CutOff {};

// What is left of the turn that is being played. As a tape it compares instead of keeping.
struct Script final : Tape {
    void add_picture(std::string_view) override {}
    void add(std::string_view step) override {
        if (!playing) return;
        const std::string_view recorded = is_hashed(rest) ? first_step(rest) : step;
        if (is_hashed(rest) ? !is_hash_of(recorded, step) : !rest.starts_with(step)) differs(step);
        rest.remove_prefix(recorded.size());
        if (watch && !begins_a_turn(step)) watch(step);
    }
    bool replays() const override { return true; }
    std::optional<Asked> next_asked() const override {
        if (rest.empty()) return std::nullopt;
        Step next = decoded(first_step(rest));
        if (!std::holds_alternative<Asked>(next)) return std::nullopt;
        return std::get<Asked>(std::move(next));
    }
    // The recorded answer to the question that the actor asks now.
    std::uint64_t draw() const {
        if (!playing || rest.empty()) return 0;
        const Step next = decoded(first_step(rest));
        return std::holds_alternative<Drawn>(next) ? std::get<Drawn>(next).number : 0;
    }
    void differs(std::string_view step) const {
        if (rest.empty() && may_be_cut) throw CutOff{};
        throw ReplayFault{ReplayFault::differs, "recorded: " + step_text(first_step(rest)) +
                                                    "\nreplayed: " + step_text(step)};
    }

    std::string_view rest;
    bool playing = false;  // false while the actors are being made
    bool may_be_cut = false;
    std::function<void(std::string_view)> watch;
    decltype(Played::Watch::mark) mark;
    Moment now;
    Cause cause;
    std::vector<Sent> sent;
};

// The world of one actor, as it was recorded.
class Playback final : public Context {
public:
    Playback(Address self, Script& script) : self_(self), script_(script) {}

    Address self() const override { return self_; }
    Cause cause() const override { return script_.cause; }
    Moment now() const override { return script_.now; }
    WallTime wall_time() const override { return WallTime(std::int64_t(script_.draw())); }
    std::uint64_t random(std::uint64_t) override { return script_.draw(); }
    bool found(bool) override { return script_.draw() != 0; }
    void set_timer(TimerId, Duration) override {}
    void cancel_timer(TimerId) override {}
    void run_in_background(JobId, JobKind, JobWork) override {}
    void log(LogLevel, std::string_view) override {}
    bool traced() const override { return bool(script_.mark); }
    void mark(RequestId request, std::string_view text, const MarkFacts& facts) override {
        if (script_.mark) script_.mark(request, text, facts);
    }

private:
    void post(Address to, AnyMessage&& message, const Cause& cause) override {
        script_.sent.push_back({to, cause, std::move(message)});
    }

    const Address self_;
    Script& script_;
};

// The actors of one part, from one picture to the next.
class Replay::Node {
public:
    explicit Node(NodeId node) : id(node) {}

    void make_of(const Picture& picture) {
        demand_readable(restore(options_, picture.options));
        script.now = picture.now;
        actors[ActorName::election] = recorder.make_election(world(ActorName::election), {});
        actors[ActorName::replicator] =
            recorder.make_replicator(world(ActorName::replicator), {}, {}, {}, {});
        demand_readable(restore(recorder.election(), picture.election));
        demand_readable(restore(recorder.replicator(), picture.replicator));
    }

    void make_of(const DataPicture& picture) {
        script.now = picture.now;
        actors[picture.actor.actor] = data_.make_again(world(picture.actor.actor), picture);
    }
    const DataRecorder& data() const { return data_; }

    void give(const Turn& turn, const MachineType* machine) {
        script.playing = true;
        script.now = turn.now;
        script.cause = {};
        script.sent.clear();
        if (const auto* made = std::get_if<Made>(&turn.given)) {
            actors.emplace(turn.actor, data_.make_again(world(turn.actor), *made, machine));
            return;
        }
        if (!actors.contains(turn.actor)) throw wire::Malformed{"a turn of another actor"};
        if (const auto* delivery = std::get_if<Delivery>(&turn.given))
            script.cause = delivery->envelope.as_cause();
        if (const auto* drained = std::get_if<Drained>(&turn.given)) script.cause = drained->cause;
        give_to(*actors[turn.actor], turn);
    }
    bool is_raft() const { return actors.contains(ActorName::election); }

    const NodeId id;
    Script script;

private:
    Context& world(ActorName actor) { return worlds_.emplace_back(Address{id, actor}, script); }

    RaftOptions options_;
    std::deque<Playback> worlds_;
    DataRecorder data_{[this](Part) { return &script; }};

public:  // last, since they use all of the above
    Recorder recorder{&script, options_};
    std::map<ActorName, std::unique_ptr<Actor>> actors;
};

bool Played::begin_turn(Turn turn) {
    turn_ = std::move(turn);
    ++turns_;
    stopped_ = watch_.turn && !watch_.turn(turn_);
    return !stopped_;
}

void Played::give_to(Actor& actor, const Turn& turn) {
    if (const auto* delivery = std::get_if<Delivery>(&turn.given))
        actor.receive(delivery->envelope, delivery->message);
    else if (const auto* fired = std::get_if<TimerFired>(&turn.given))
        actor.on_timer(fired->timer);
    else if (const auto* done = std::get_if<JobDone>(&turn.given))
        actor.on_job_done(done->job);
    else if (std::holds_alternative<Drained>(turn.given))
        actor.on_drained();
    else
        actor.start();
}

Replay::Replay(bool refines, Watch watch, const MachineType* machine)
    : Played(std::move(watch)), refines_(refines), machine_(machine) {}

Replay::~Replay() = default;

std::optional<ReplayFault> Replay::play(std::string_view steps, End end) try {
    for (std::string_view step; !(step = first_step(steps)).empty();) {
        Step next = decoded(step);
        const auto* of_raft = std::get_if<Picture>(&next);
        if (const auto* of_data = std::get_if<DataPicture>(&next); of_raft || of_data) {
            of_raft ? take_picture(*of_raft) : take_picture(*of_data);
            steps.remove_prefix(step.size());
            continue;
        }
        const Turn* const turn = std::get_if<Turn>(&next);
        if (!turn || (!node_ && !std::holds_alternative<Made>(turn->given)))
            return ReplayFault{ReplayFault::unreadable, "its steps are out of order"};
        std::size_t size = step.size();
        while (!(step = first_step(steps.substr(size))).empty() && !begins_a_turn(step))
            size += step.size();
        if (const auto* made = std::get_if<Made>(&turn->given))
            begin_anew(made->node, made->wall, turn->now);
        if (!begin_turn(std::get<Turn>(std::move(next)))) break;
        take_turn(steps.substr(0, size), step.empty() && end == End::anywhere);
        steps.remove_prefix(size);
    }
    return std::nullopt;
} catch (const CutOff&) {
    return std::nullopt;
} catch (const ReplayFault& fault) {
    return fault;
} catch (const wire::Malformed& malformed) {
    return ReplayFault{ReplayFault::unreadable, malformed.what};
} catch (const NotRaft& broken) {
    return ReplayFault{ReplayFault::not_raft, broken.what()};
} catch (const MachineFailed& failed) {
    return ReplayFault{ReplayFault::crashes, failed.cause};
} catch (const std::logic_error& failed) {
    return ReplayFault{ReplayFault::crashes, failed.what()};
}

void Replay::take_picture(const Picture& picture) {
    if (node_ && !node_->is_raft()) throw wire::Malformed{"a picture of another actor"};
    if (node_ && !picture.at_start) {
        if (picture_of(election()) != picture.election)
            throw ReplayFault{ReplayFault::differs, "election's state is not the recorded one"};
        if (picture_of(replicator()) != picture.replicator)
            throw ReplayFault{ReplayFault::differs,
                              "the replicator's state is not the recorded one"};
    }
    node_ = std::make_unique<Node>(picture.node);
    node_->make_of(picture);
    node_->script.watch = watch_.step;
    node_->script.mark = watch_.mark;
    wall_ahead_ = Duration(picture.wall.value) - picture.now.time_since_epoch();
    if (refines_ && picture.at_start)
        one_piece_ = std::make_unique<OnePieceNode>(
            outset_of(picture.node, election(), replicator(), true).value());
}

void Replay::take_picture(const DataPicture& picture) {
    const ActorName actor = picture.actor.actor;
    if (!disk_failure_.empty()) return;  // as in take_turn()
    if (node_ && !node_->actors.contains(actor))
        throw wire::Malformed{"a picture of another actor"};
    const auto before = std::move(node_);
    begin_anew(picture.actor.node, picture.wall, picture.now);
    node_->make_of(picture);
    if (before && !picture.after_a_rest && before->data().members_of(actor) != picture.members)
        throw ReplayFault{ReplayFault::differs, "its state is not the recorded one"};
}

void Replay::begin_anew(NodeId node, WallTime wall, Moment now) {
    node_ = std::make_unique<Node>(node);
    node_->script.watch = watch_.step;
    node_->script.mark = watch_.mark;
    one_piece_.reset();
    disk_failure_.clear();
    wall_ahead_ = Duration(wall.value) - now.time_since_epoch();
}

void Replay::take_turn(std::string_view recorded, bool may_be_cut) {
    if (!disk_failure_.empty()) return;  // a simulated process lives a moment longer
    Script& script = node_->script;
    script.rest = recorded;
    script.may_be_cut = may_be_cut;
    try {
        node_->give(last_turn(), machine_);
    } catch (const DiskFailed& failed) {
        disk_failure_ = failed.what();
        return;
    }
    if (!script.rest.empty()) script.differs({});
    if (node_->is_raft()) judge_turn();
}

void Replay::judge_turn() {
    if (one_piece_) {
        ++judged_;
        if (const auto* delivery = std::get_if<Delivery>(&last_turn().given))
            one_piece_->hears(delivery->envelope.from, delivery->message);
        if (last_turn().actor == ActorName::replicator) one_piece_->becomes(observed(replicator()));
        for (const Sent& sent : node_->script.sent) one_piece_->says(sent.to, sent.message);
    } else if (refines_) {
        if (const auto outset = outset_of(node_->id, election(), replicator(), false))
            one_piece_ = std::make_unique<OnePieceNode>(*outset);
    }
}

std::vector<std::pair<ActorName, std::string>> Replay::described() const {
    std::vector<std::pair<ActorName, std::string>> all;
    if (!node_) return all;
    for (const auto& [name, actor] : node_->actors) all.emplace_back(name, actor->describe());
    return all;
}

std::string Replay::members_of(ActorName actor) const {
    CHECK(node_ && node_->actors.contains(actor), "it is replayed");
    return actor == ActorName::election     ? picture_of(election(), true)
           : actor == ActorName::replicator ? picture_of(replicator(), true)
                                            : node_->data().members_of(actor, true);
}

const Election& Replay::election() const {
    return node_->recorder.election();
}

const Replicator& Replay::replicator() const {
    return node_->recorder.replicator();
}

}  // namespace raftbus::recording
