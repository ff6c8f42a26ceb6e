// SPDX-License-Identifier: MPL-2.0
// service: what the clients have got in some period, according to the nodes' counters. A value.
//
// Owns: when that is slow or failing (findings.md). Must not know: why.
#pragma once

#include <map>
#include <string>

#include "base/value.hpp"
#include "observe/health/look.hpp"

namespace raftbus::observe {

struct Service {
    bool is_known = false;  // At least one node has counters for the whole period.
    // The time of a scan depends on its size, so `reads` has only the times of GET and QUERY.
    TimeBuckets writes = {}, reads = {}, heartbeats = {};
    std::uint64_t requests = 0;  // Polls do not count.
    // The failed requests by their error code. A failed condition is no error.
    std::map<std::string, std::uint64_t> errors = {};
    std::uint64_t failed_conditions = 0;

    void add(const Counters& growth);

    bool is_idle() const { return count_of(writes) + count_of(reads) == 0; }
    // Returns how long the slow requests take, or 0 if they are too few to matter.
    Duration slow_time() const;
    // True if the mean time of one kind of request is slow.
    bool is_slow_throughout() const;
    bool is_failing() const;
    // Returns "12 % of the requests fail, most often with BUSY".
    std::string errors_text() const;

    // Returns the sentences with which a verdict begins, or nothing if the service is unknown.
    std::string text() const;
    Value record() const;
};

Service service_between(const Look& before, const Look& after);

// Returns "0.4 ms", "120 ms" or "2.5 s".
std::string latency_text(Duration latency);

}  // namespace raftbus::observe
