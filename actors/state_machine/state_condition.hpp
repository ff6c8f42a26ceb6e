// SPDX-License-Identifier: MPL-2.0
// state_condition: tells a part of the state machine whether it may use the state now. The answer
// can change between the start and the end of a job.
#pragma once

namespace raftbus {

class StateCondition {
public:
    // A job is replacing the state with a snapshot.
    virtual bool installing() const = 0;
    virtual bool damaged() const = 0;
    // The state is intact, and is not being replaced.
    virtual bool usable() const = 0;
    // No batch is half done, and the state is not being replaced.
    virtual bool at_one_index() const = 0;

protected:
    ~StateCondition() = default;
};

}  // namespace raftbus
