// SPDX-License-Identifier: MPL-2.0
// client_page: the page, served on this machine by a client of the cluster.
#pragma once

#include "observe/page/calls.hpp"
#include "observe/page/gatherer.hpp"
#include "observe/page/site.hpp"

namespace raftbus::observe::page {

// Any free port.
inline const Endpoint kAnyLocalPort{"127.0.0.1", 0};

class ClientPage {
public:
    // `faults` may be null, and outlives it. Throws Failure if no node answers, or it cannot bind.
    ClientPage(blocking::Client& like, const Endpoint& at, bool writes, Faults* faults);

    // Works once.
    std::string link() const { return server_.url() + "#" + site_.ticket(); }

private:
    Calls calls_;
    Feed feed_;
    Gatherer gatherer_;
    Site site_;
    http::Server server_;
};

}  // namespace raftbus::observe::page
