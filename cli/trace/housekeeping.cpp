// SPDX-License-Identifier: MPL-2.0
#include "cli/trace/housekeeping.hpp"

#include <algorithm>

#include "cli/trace/filter.hpp"

namespace raftbus::cli {
namespace {

constexpr std::string_view kHousekeepingTypes[] = {
    "*Report", "CompareDigest*", "LongestTurn", "LogRoom", "NodeKeys", "Introduction",
    "ClientsConnected", "PeersUnreachable",
    // These only carry frames between the bus and the gateway, whose marks describe the requests.
    "ClientRequests", "ClientReplies", "RepliesTaken", "StreamsTaken"};

constexpr std::size_t kPollsMax = 1'000;  // the replies of some are dropped from a trace

}  // namespace

bool Housekeeping::includes(const TraceEvent& event) {
    if (event.kind != TraceKind::mark)
        return std::ranges::any_of(kHousekeepingTypes, [&](std::string_view pattern) {
            return matches_glob(event.type, pattern);
        });
    if (event.text != "Status" && event.text != "KeepAlive") return polls_.erase(event.request) > 0;
    if (polls_.size() == kPollsMax) polls_.erase(polls_.begin());
    polls_.insert(event.request);
    return true;
}

}  // namespace raftbus::cli
