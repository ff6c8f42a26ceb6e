// SPDX-License-Identifier: MPL-2.0
#include "base/os/monitor.hpp"

#include <atomic>
#include <string>

namespace raftbus {

void monitor_socket(zmq::socket_t& socket, int events, zmq::socket_t& reports) {
    static std::atomic<std::uint64_t> count{0};  // a name stays taken for a while after its socket
    const std::string name = "inproc://monitor-" + std::to_string(++count);
    reports.set(zmq::sockopt::linger, 0);
    if (zmq_socket_monitor(socket.handle(), name.c_str(), events) != 0) throw zmq::error_t();
    reports.connect(name);
}

}  // namespace raftbus
