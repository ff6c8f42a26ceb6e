// SPDX-License-Identifier: MPL-2.0
// calls: the requests that the web UI may send to the cluster. Thread-safe.
//
// Owns: the list of those requests. The cluster checks each of them against the client's role.
#pragma once

#include <mutex>

#include "clients/cpp/blocking/client.hpp"
#include "observe/page/faults.hpp"

namespace raftbus::observe::page {

class Calls {
public:
    // Connects with the endpoints and the credential of `like`. `faults` may be null, and must
    // outlive this object. Throws Failure if no node answers.
    Calls(blocking::Client& like, bool writes, Faults* faults);

    // Returns the reply to a request of the web UI. Throws Failure.
    Value call(const Value& request);

private:
    Value ask_cluster(const Value& request);

    const bool writes_;
    Faults* const faults_;
    std::mutex mutex_;  // Guards client_.
    blocking::Client client_;
};

}  // namespace raftbus::observe::page
