// SPDX-License-Identifier: MPL-2.0
// load: sends requests to a cluster, many at a time, from one thread.
//
// Owns: the connections, which requests are on their way, when the next is due, and how long each
// took. Must not know: which node leads, how results are shown.
//
// Without a rate, each request is sent when an earlier one is answered, and its latency counts from
// then. With a rate, it counts from when the request was due: a cluster that stalls for a second is
// charged for everything that should have been sent meanwhile (coordinated omission).
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

#include "cli/bench/load/histogram.hpp"
#include "cli/bench/load/requests.hpp"
#include "messages/auth/key_files.hpp"

namespace raftbus::bench {

struct LoadOptions {
    std::vector<std::string> endpoints;  // ZeroMQ; clients take turns
    auth::ClientKey key = {};            // for tcp:// endpoints
    std::size_t clients = 1;             // connections
    std::size_t in_flight = 1;  // requests at a time on each connection; clients × in_flight < 2^20
    RequestShape shape;
    std::array<unsigned, kOps> mix{1, 0, 0};  // weights of the operations
    bool in_order = false;                    // keys in order; false: at random
    bool zipfian = false;                     // Random keys follow Zipf's law.
    std::uint64_t seed = 1;                   // of the random numbers
    double rate = 0;  // requests a second, all clients together; 0: as many as possible
    std::chrono::milliseconds warm_up{0};        // not counted
    std::chrono::milliseconds time{0};           // counted; 0: until `count`
    std::uint64_t count = 0;                     // requests; 0: until `time`
    std::chrono::milliseconds patience{10'000};  // how long to wait for an answer
};

// Nothing answers, or something else than a node; or the process may not open enough connections.
class LoadFailed : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

struct LoadResult {
    double seconds = 0;
    std::uint64_t answered = 0;  // with success
    std::array<Histogram, kOps> by_op;
    Histogram all;
    std::map<std::string, std::uint64_t, std::less<>> errors;  // by code
    std::uint64_t unanswered = 0;                              // given up
    double cores = 0;  // processors that the load itself used
};

// Called about once a second with the latencies since the last call, and how long ago that was.
// False: stop.
using Tick = std::function<bool(const Histogram& lately, double seconds)>;
// Blocks until all is done and answered, or nothing was for three times the patience and the time
// is over. Throws LoadFailed.
LoadResult run_load(const LoadOptions& options, const Tick& tick);

}  // namespace raftbus::bench
