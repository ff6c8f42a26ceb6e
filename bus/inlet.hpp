// SPDX-License-Identifier: MPL-2.0
// inlet: a socket on which another thread, such as libzmq's own, talks to a worker, and whose
// messages go to a function. Must not know: what they say.
#pragma once

#include <functional>
#include <utility>
#include <zmq.hpp>

#include "base/os/event_source.hpp"
#include "bus/frames.hpp"

namespace raftbus {

class Inlet : public EventSource {
public:
    using Take = std::function<void(Frames&)>;  // It may take the frames.

    Inlet(zmq::context_t& context, zmq::socket_type type, Take take)
        : socket_(context, type), take_(std::move(take)) {
        socket_.set(zmq::sockopt::linger, 0);
        // Without a limit: libzmq's own thread would block while this is full.
        socket_.set(zmq::sockopt::rcvhwm, 0);
    }

    zmq::socket_t& socket() { return socket_; }
    int fd() const override { return socket_.get(zmq::sockopt::fd); }
    bool take(std::size_t bound) override {
        for (std::size_t i = 0; i < bound; ++i) {
            if (!receive_frames(socket_, frames_)) return false;
            take_(frames_);
        }
        return true;
    }

private:
    zmq::socket_t socket_;
    Take take_;
    Frames frames_;
};

}  // namespace raftbus
