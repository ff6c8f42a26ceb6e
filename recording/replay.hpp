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

#include "recording/steps.hpp"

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

class Replay {
public:
    struct Watch {
        // Before each turn. False: stop there, as if the recording had ended.
        std::function<bool(const Turn&)> turn;
        // What the actor does in it, as bytes for decode_step().
        std::function<void(std::string_view step)> step;
    };
    // `refines`: a one-piece node judges each turn of election and replicator.
    explicit Replay(bool refines, Watch watch = {});
    ~Replay();

    enum class End : std::uint8_t { after_a_turn, anywhere };
    // Plays the next steps. The very first is a picture, or makes an actor. After a fault it must
    // not be called again.
    std::optional<ReplayFault> play(std::string_view steps, End end);

    std::uint64_t turns() const { return turns_; }    // begun so far
    std::uint64_t judged() const { return judged_; }  // of them, by the one-piece node
    bool stopped() const { return stopped_; }         // by the watch, before the last turn
    // What has ended the actor in its last turn, and its process with it; empty: nothing.
    const std::string& disk_failure() const { return disk_failure_; }
    // Each replayed actor, and what it says of itself.
    std::vector<std::pair<ActorName, std::string>> described() const;
    // The rest only after the first turn.
    const Turn& last_turn() const { return turn_; }
    WallTime wall_time() const;  // of the last turn, by the node's clock
    // Only if these two are replayed.
    const Election& election() const;
    const Replicator& replicator() const;

private:
    class Node;
    void take_picture(const Picture& picture);
    void take_made(const Made& made);
    void judge_turn();
    void take_turn(std::string_view recorded, bool may_be_cut);

    const bool refines_;
    const Watch watch_;
    std::unique_ptr<Node> node_;
    std::unique_ptr<OnePieceNode> one_piece_;  // null until the node was seen settled
    Turn turn_;
    std::string disk_failure_;
    bool stopped_ = false;
    Duration wall_ahead_{};
    std::uint64_t turns_ = 0, judged_ = 0;
};

}  // namespace raftbus::recording
