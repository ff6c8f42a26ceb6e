// SPDX-License-Identifier: MPL-2.0
// gatherer: fills a feed from a real cluster, as a client and tracer of all its nodes.
//
// Owns: a thread, which takes only one sample for the charts every ten seconds while nobody reads
// the feed.
#pragma once

#include <thread>

#include "observe/page/feed.hpp"

namespace raftbus::observe::page {

class Gatherer {
public:
    // Returns the maximum number of open files. Each member takes a client and three subscriptions.
    static constexpr std::uint64_t files_max(std::uint64_t members) { return 48 + 12 * members; }

    // Whether the feed's readers may see the keys of requests.
    enum class Keys : std::uint8_t { hidden, shown };

    // If `key` comes from a file that may be replaced, `key_path` names that file.
    Gatherer(Feed& feed, Keys keys, std::vector<std::string> endpoints, auth::ClientKey key = {},
             blocking::SharedContext context = blocking::started_context(),
             std::string key_path = {});

private:
    void gather(Looker& looker, const std::stop_token& stop);
    void sample(Looker& looker);

    Feed& feed_;
    const Keys keys_;
    blocking::Client client_;  // After the constructor, only the thread uses it.
    std::jthread thread_;
};

}  // namespace raftbus::observe::page
