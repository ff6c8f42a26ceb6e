// SPDX-License-Identifier: MPL-2.0
// resolver: resolves host names in threads of its own, since a name server that does not answer
// blocks a thread for many seconds.
//
// Owns: these threads (one for each name under way, eight at most), and the answers until they are
// taken. Must not know: what the addresses are for. libzmq is given numeric addresses only: it
// would resolve names in the one thread that serves all connections.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/os/event_source.hpp"
#include "base/types.hpp"

namespace raftbus {

// The answer of a name server or of the hosts file. Addresses are written as in endpoints
// ("10.0.0.4", "[::1]"), the preferred one first; if there are none, `fault` says why.
struct Resolved {
    std::vector<std::string> addresses;
    std::string fault;
};

// Resolves in the calling thread, and blocks it.
Resolved resolve_host(const std::string& host);

// Resolves in another thread, and waits for `patience` at most.
Resolved resolve_within(const std::string& host, Duration patience);

class Resolver {
public:
    using Resolve = std::function<Resolved(const std::string& host)>;

    // `answered` is called by the worker that serves source(), when there is something to take.
    // `resolve` may block: it is called in threads of its own.
    explicit Resolver(std::function<void()> answered, Resolve resolve = resolve_host);
    // Does not wait for names that are under way.
    ~Resolver();

    // Begins to resolve the name, unless that is under way. Never blocks.
    void ask(const std::string& host);
    // The answers since the last call, by host.
    std::map<std::string, Resolved> take();

    EventSource& source();

private:
    struct State;
    std::shared_ptr<State> state_;  // shared with the threads
};

}  // namespace raftbus
