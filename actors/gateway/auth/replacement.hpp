// SPDX-License-Identifier: MPL-2.0
// replacement: has the leader remove the member whose place this node was invited to take.
//
// Takes MembersChanged; sends ChangeMembers. Must not know: the keyring.
//
// Invariant: a removal is asked for only in reply to the news that this node is a voter. A request
// that is refused or lost is not repeated. Instead, a later round begins with the promotion again.
#pragma once

#include "actors/context.hpp"

namespace raftbus {

class Replacement {
public:
    explicit Replacement(Context& context) : context_(context) {}

    // Call it regularly. `replaced` is 0 while this node replaces no member.
    void tick(NodeId replaced, NodeId leader);
    void on(const MembersChanged& changed);
    // Returns true once the removal of that node is known to be committed.
    bool has_removed(NodeId node) const { return node && node == removed_; }

private:
    void ask(ChangeKind kind, NodeId node);

    Context& context_;
    NodeId replaced_, leader_;  // They are the arguments of the last tick.
    NodeId removed_;
    ChangeNumber asked_;  // The number of the last request; 0 if no answer is expected.
    Moment next_round_;
    RAFTBUS_STATE(replaced_, leader_, removed_, asked_, next_round_);
};

}  // namespace raftbus
