// SPDX-License-Identifier: MPL-2.0
// page: a simulated cluster on the page, as if it were a real one. Times are virtual.
#pragma once

#include "cli/sim/listener.hpp"
#include "observe/page/site.hpp"
#include "sim/cluster.hpp"
#include "sim/simulation.hpp"

namespace raftbus::cli {

class SimPage {
public:
    SimPage();

    std::string link() const { return server_.url(); }
    bool is_open() const { return feed_.is_read(); }

    void on_message(TraceEvent event);
    void on_news(const SimNews& news);
    // Makes a frame if one is due, or if it is the `last`.
    void show(const sim::Cluster& cluster, Duration elapsed, bool last = false);
    // Makes the last frame, which reports the result.
    void end(const sim::Cluster& cluster, Duration elapsed, const sim::RunResult& result);

private:
    observe::page::Feed feed_;
    observe::page::Site site_;
    http::Server server_;
    observe::Looks looks_;
    observe::page::Happenings happenings_;
    std::chrono::steady_clock::time_point next_frame_;
};

}  // namespace raftbus::cli
