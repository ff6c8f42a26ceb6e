// SPDX-License-Identifier: MPL-2.0
// gatherer: fills a feed from a real cluster, as a client and tracer of all its nodes.
//
// Owns: a thread, which takes only one sample for the charts every ten seconds while nobody reads
// the feed; how many events are shown. Must not know: any key, so it asks for no marks.
#pragma once

#include <thread>

#include "observe/page/feed.hpp"

namespace raftbus::cli::page {

class Gatherer {
public:
    // That it has open at a time.
    static constexpr std::uint64_t files_max(std::uint64_t members) { return 48 + 8 * members; }

    Gatherer(Feed& feed, std::vector<std::string> endpoints, auth::ClientKey key = {},
             SharedContext context = started_context());

private:
    void gather(Looker& looker, const std::stop_token& stop);
    void sample(Looker& looker);

    Feed& feed_;
    const Client client_;
    std::jthread thread_;
};

}  // namespace raftbus::cli::page
