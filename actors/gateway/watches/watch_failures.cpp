// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/watches/watch_failures.hpp"

#include <string>

namespace raftbus::watch_failures {

using client::ErrorCode;
using client::Failure;

Failure over(const Interruption& why, LogIndex told) {
    Failure failure{ErrorCode::busy,
                    std::string(why.text) + " from revision " + std::to_string(told.next().value),
                    {}};
    failure.told = told;
    failure.reason = why.reason;
    return failure;
}

Failure compacted(const WatchEnded& ended) {
    const std::string first = std::to_string(ended.first.value);
    const std::string why = told(ended.incarnation);
    const bool broke_off = !why.empty() && ended.first <= ended.incarnation.since.next();
    Failure failure{
        ErrorCode::compacted,
        broke_off ? why + ", so its history restarts at revision " + first +
                        ": read the keys, and watch from the next revision"
                  : "changes before revision " + first +
                        " have been compacted: read the keys, and watch from the next revision",
        {}};
    if (ended.why == WatchEnd::forgotten)
        failure.message = "the values of these keys before revision " + first +
                          " are unavailable: watch without 'prev', or from that revision. To keep "
                          "them in future, enable or lengthen the history (raftbus config set "
                          "history 1h)";
    failure.first = ended.first;
    failure.incarnation = ended.incarnation.id;
    return failure;
}

Failure ahead(LogIndex from, LogIndex newest) {
    Failure failure{ErrorCode::bad_revision,
                    "revision " + std::to_string(from.value) +
                        " is more than one ahead of the newest revision of this cluster, " +
                        std::to_string(newest.value) +
                        ": it was read in another cluster, or in this one before it lost its data. "
                        "Read the keys, and watch from the next revision",
                    {}};
    failure.told = newest;
    return failure;
}

Failure other_incarnation(std::uint64_t claimed, const WatchEnded& ended, LogIndex newest) {
    const std::string why = told(ended.incarnation);
    Failure failure{ErrorCode::bad_revision,
                    "revisions of incarnation " + std::to_string(claimed) +
                        " are invalid after a restore or recovery; the current incarnation is " +
                        std::to_string(ended.incarnation.id) + (why.empty() ? why : ": " + why) +
                        ". Read the keys, and watch from the next revision",
                    {}};
    failure.told = newest;
    failure.incarnation = ended.incarnation.id;
    return failure;
}

}  // namespace raftbus::watch_failures
