// SPDX-License-Identifier: MPL-2.0
// gatherer: fills a feed from a real cluster, as a client and tracer of all its nodes.
//
// Owns: a thread, which costs the cluster nothing while nobody reads the feed; how many events are
// shown. Must not know: any key, so it asks for no marks.
#pragma once

#include <thread>

#include "observe/page/feed.hpp"

namespace raftbus::cli::page {

class Gatherer {
public:
    // That it has open at a time.
    static constexpr std::uint64_t files_max(std::uint64_t members) { return 48 + 8 * members; }

    Gatherer(Feed& feed, std::vector<std::string> endpoints, auth::ClientKey key = {});

private:
    void gather(const std::stop_token& stop);

    Feed& feed_;
    const Client client_;
    std::jthread thread_;
};

}  // namespace raftbus::cli::page
