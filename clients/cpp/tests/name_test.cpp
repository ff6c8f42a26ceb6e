// SPDX-License-Identifier: MPL-2.0
// name_test: writes under the default name and under a chosen one. The system test reads the trace.
#include <unistd.h>

#include <raftbus/client.hpp>

int main() {
    const auto unnamed = raftbus::Client::open().value();
    const auto named = raftbus::Client::open_as("billing").value();
    const bool written = unnamed.set("named/default", std::to_string(getpid())).wait() &&
                         named.set("named/chosen", "").wait();
    return written ? 0 : 1;
}
