// SPDX-License-Identifier: MPL-2.0
// event_source: something that a worker receives from.
#pragma once

#include <atomic>
#include <cstddef>

namespace raftbus {

class EventSource {
public:
    virtual ~EventSource() = default;

    // Becomes readable when there may be something new. A ZeroMQ socket signals that only once, and
    // a send on the same socket may consume the signal: so rely on it only after take() has
    // returned false, and call set_ready(true) after each send. A source without a descriptor
    // returns -1; its senders call set_ready(true), and signal its strand.
    virtual int fd() const { return -1; }
    // Handles up to about `bound` waiting items. True: more may be waiting.
    virtual bool take(std::size_t bound) = 0;

    // Whether take() may find something. A source that is not ready is visited only once its
    // descriptor becomes readable. Any thread may make a source ready.
    bool ready() const { return ready_; }
    void set_ready(bool ready) { ready_ = ready; }

private:
    std::atomic<bool> ready_ = true;
};

}  // namespace raftbus
