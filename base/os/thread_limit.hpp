// SPDX-License-Identifier: MPL-2.0
// thread_limit: meets the limit on threads before libzmq does, which would abort the process.
#pragma once

#include <zmq.hpp>

namespace raftbus {

// Returns a context whose threads, which start with its first socket, fit within the limit. Throws
// std::system_error as std::thread does, which explain() turns into advice.
zmq::context_t make_zmq_context(int io_threads = 1);

}  // namespace raftbus
