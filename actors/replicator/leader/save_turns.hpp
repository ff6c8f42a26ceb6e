// SPDX-License-Identifier: MPL-2.0
// save_turns: lets the nodes save a user's machine one at a time, so that the others keep serving.
//
// Owns: which nodes wait and save. Sends: AskToSaveReply (state machines of all nodes).
// Must not know: what is saved, and why.
#pragma once

#include <map>

#include "actors/context.hpp"

namespace raftbus {

// Turns affect only availability. Nodes repeat their requests, so a lost message, a dead node or a
// new leader needs no recovery: a node that falls silent loses its place.
//
// Invariant: no node both waits and saves.
class SaveTurns {
public:
    // What the leader knows at the moment.
    struct View {
        bool alone = false;          // The cluster has no other member.
        bool has_successor = false;  // Another voter could lead.
        bool hands_over = false;     // A transfer of leadership is under way.
    };

    explicit SaveTurns(Context& context) : context_(context), since_(context.now()) {}

    // Returns true if the leader should hand over, because its own slow save is next.
    bool on(const AskToSave& ask, const Envelope& envelope, const View& view);
    void peer_lost(NodeId peer);

private:
    struct Waiting {
        Moment place;  // The earliest place is served first.
        Moment heard;
        RAFTBUS_STATE(place, heard);
    };

    void forget_silent();
    bool is_next(NodeId node) const;

    Context& context_;
    Moment since_;  // When this leadership began.
    std::map<NodeId, Waiting> waiting_;
    std::map<NodeId, Moment> saving_;  // When each of these nodes was last heard.
    Duration last_save_{};             // How long the last completed save took.
    RAFTBUS_STATE(since_, waiting_, saving_, last_save_);
};

}  // namespace raftbus
