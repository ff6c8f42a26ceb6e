// SPDX-License-Identifier: MPL-2.0
// signal_witness: tells a signal to this process from a signal to its whole process group.
//
// Must not know: which other processes are in the group.
#pragma once

#include <sys/types.h>

namespace raftbus::cli {

// Owns an idle child in this process group. The child blocks all signals, so a signal to the group
// stays pending there. Linux signals the newest member of a group first, so the child has the
// signal before this process does.
//
// Invariant: the child ends with this object, or with this process.
class SignalWitness {
public:
    SignalWitness();
    ~SignalWitness();
    SignalWitness(const SignalWitness&) = delete;
    SignalWitness& operator=(const SignalWitness&) = delete;

    // True if the child has got the signal since the previous call. False if there is no child.
    bool take(int signal) const;

private:
    pid_t child_ = -1;
    int socket_ = -1;
};

// Discards a blocked signal of this process. Returns true if the signal was pending.
bool take_pending_signal(int signal);

}  // namespace raftbus::cli
