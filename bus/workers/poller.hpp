// SPDX-License-Identifier: MPL-2.0
// poller: a worker's sources in the order in which they are served, and which of them may have
// something.
//
// A source stays ready from its first signal until take() finds it empty, so a busy worker makes no
// system call for it, and an idle one makes one for all sources (zmq_poll would make one for each).
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "base/os/event_source.hpp"
#include "base/os/posix_calls.hpp"
#include "base/types.hpp"

namespace raftbus {

class Poller {
public:
    struct Entry {
        EventSource* source;
        int rank;
        std::optional<ActorName> actor;  // whose mailbox it is
        int fd = -1;                     // being watched; -1: none
    };

    Poller();

    // Sources of a lower rank are served first; of one rank in the order they were added.
    Entry& add(EventSource& source, int rank, std::optional<ActorName> actor = std::nullopt);
    // Like add(), not while entries() is being iterated.
    void remove(EventSource& source);
    const std::vector<std::unique_ptr<Entry>>& entries() const { return entries_; }

    // To be called before and after a source's socket is replaced, which changes its descriptor.
    void unwatch(EventSource& source);
    void watch(EventSource& source);
    // Like remove(), for a source that is not being watched.
    void forget(EventSource& source);

    bool any_ready() const;
    // The descriptor is readable while poll() would find something.
    int descriptor() const { return epoll_.get(); }
    // Makes the sources ready whose descriptors are readable. It does not wait.
    void poll();

private:
    Entry& entry_of(EventSource& source);

    std::vector<std::unique_ptr<Entry>> entries_;
    const posix::Fd epoll_;
};

}  // namespace raftbus
