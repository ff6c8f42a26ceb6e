// SPDX-License-Identifier: MPL-2.0
// threads: whether a client's threads, its own and libzmq's, may preempt others when they wake.
//
// Under SCHED_BATCH they may not. With many calls under way each then finds many messages at once,
// which saves the client time in the kernel, and the nodes syncs. With few calls it could
// only delay them. Owns: the policy of these threads, unless the program has chosen one. Must not
// know: what the calls are.
#pragma once

#include <sys/types.h>

#include <vector>
#include <zmq.hpp>

namespace raftbus::v1::detail {

class Threads {
public:
    // On the client's thread, before the context has a socket.
    explicit Threads(zmq::context_t& context);

    void adapt(std::size_t calls_under_way);

private:
    const bool may_change_;
    bool batch_ = false;
    std::vector<pid_t> ids_;  // looked up when they are first needed
};

}  // namespace raftbus::v1::detail
