// SPDX-License-Identifier: MPL-2.0
// replay: gives the turns of one recording to the real classes, with the recorded clock, random
// numbers and answers of the disk, and compares what they do with what was recorded, byte for byte.
//
// Owns: election and replicator, and the OnePieceNode beside them; or one data actor. At each
// picture it compares the states, too, and then continues with actors that are made from the
// picture. Must not know: files, debuggers.
#pragma once

#include <functional>
#include <memory>

#include "actors/actor.hpp"
#include "node/recording/steps.hpp"
#include "storage/machine/machine_type.hpp"

namespace raftbus::recording {

class OnePieceNode;

// Why a replay has ended early.
struct ReplayFault {
    enum Kind : std::uint8_t {
        unreadable,  // damaged, or made by a program whose messages or members differ
        differs,     // an actor does something else than it did
        crashes,     // a check in an actor fails
        not_raft,    // the one-piece node may not do what this node did
    };
    Kind kind = unreadable;
    std::string what;
};

// What all replays can tell.
class Played {
public:
    struct Watch {
        // Before each turn. False: stop there, as if the recording had ended.
        std::function<bool(const Turn&)> turn;
        // What the actor does in it, as bytes for decode_step().
        std::function<void(std::string_view step)> step;
        // The marks that it would add to a trace, without the addresses of clients.
        std::function<void(RequestId, std::string_view text, const MarkFacts&)> mark = {};
    };
    explicit Played(Watch watch) : watch_(std::move(watch)) {}
    virtual ~Played() = default;

    std::uint64_t turns() const { return turns_; }  // begun so far
    bool stopped() const { return stopped_; }       // by the watch, before the last turn
    // Each replayed actor, and what it says of itself.
    virtual std::vector<std::pair<ActorName, std::string>> described() const = 0;
    // The rest only after the first turn.
    const Turn& last_turn() const { return turn_; }
    // Of the last turn, by the node's clock.
    WallTime wall_time() const {
        return WallTime((turn_.now + wall_ahead_).time_since_epoch().count());
    }

protected:
    // False: the watch stops it here.
    bool begin_turn(Turn turn);
    // Calls the handler of a turn, which does not make the actor.
    static void give_to(Actor& actor, const Turn& turn);

    const Watch watch_;
    Duration wall_ahead_{};  // of the turns' clock

private:
    Turn turn_;
    std::uint64_t turns_ = 0;
    bool stopped_ = false;
};

class Replay final : public Played {
public:
    // `refines`: a one-piece node judges each turn of election and replicator.
    // `machine` is the user's machine of this program, or null.
    explicit Replay(bool refines, Watch watch = {}, const MachineType* machine = nullptr);
    ~Replay() override;

    enum class End : std::uint8_t { after_a_turn, anywhere };
    // Plays the next steps. The very first is a picture, or makes an actor. After a fault it must
    // not be called again.
    std::optional<ReplayFault> play(std::string_view steps, End end);

    std::uint64_t judged() const { return judged_; }  // turns, by the one-piece node
    // What has ended the actor in its last turn, and its process with it; empty: nothing.
    const std::string& disk_failure() const { return disk_failure_; }
    std::vector<std::pair<ActorName, std::string>> described() const override;
    // The members of a replayed actor by their names, as msgpack. Not of the state machine.
    std::string members_of(ActorName actor) const;

private:
    class Node;
    const Election& election() const;
    const Replicator& replicator() const;
    void take_picture(const Picture& picture);
    void take_picture(const DataPicture& picture);
    void begin_anew(NodeId node, WallTime wall, Moment now);
    void judge_turn();
    void take_turn(std::string_view recorded, bool may_be_cut);

    const bool refines_;
    const MachineType* const machine_;
    std::unique_ptr<Node> node_;
    std::unique_ptr<OnePieceNode> one_piece_;  // null until the node was seen settled
    std::string disk_failure_;
    std::uint64_t judged_ = 0;
};

}  // namespace raftbus::recording
