// SPDX-License-Identifier: MPL-2.0
// client_page: the page, served on this machine by a client of the cluster.
//
// Owns: which requests the page may make. The cluster judges them by that client's key, like any.
#pragma once

#include "observe/page/faults.hpp"
#include "observe/page/gatherer.hpp"
#include "observe/page/site.hpp"

namespace raftbus::cli::page {

// Any free port.
inline const Endpoint kAnyLocalPort{"127.0.0.1", 0};

class ClientPage {
public:
    // `faults` may be null, and outlives it. Throws Failure if no node answers, or it cannot bind.
    ClientPage(Client& like, const Endpoint& at, bool writes, Faults* faults);

    // Works once.
    std::string link() const { return server_.url() + "#" + site_.ticket(); }

private:
    Value call(const Value& request);
    Value history(const Value& key);

    const bool writes_;
    Faults* const faults_;
    std::mutex mutex_;  // of client_
    Client client_;
    Feed feed_;
    Gatherer gatherer_;
    Site site_;
    http::Server server_;
};

}  // namespace raftbus::cli::page
