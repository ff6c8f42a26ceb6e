// SPDX-License-Identifier: MPL-2.0
// watch_failures: the failures that clients get when a watch does not begin, or ends.
//
// Owns: their texts. Must not know: when they are sent.
#pragma once

#include <string_view>

#include "messages/local/watches.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus::watch_failures {

// Why a watch ends that the client may resume; over() adds the revision.
struct Interruption {
    std::string_view text;
    Incident::Reason reason = {};
};
inline constexpr Interruption kFellBehind{
    "the watch fell behind because its client did not read: resume it",
    Incident::Reason::fell_behind};
inline constexpr Interruption kStopping{"this node is stopping: resume the watch at another node",
                                        Incident::Reason::stopping};
inline constexpr Interruption kExpelled{
    "this node was removed from the cluster: resume the watch at another node"};
inline constexpr Interruption kLeaderless{
    "this node has lost contact with the leader, so it may miss changes: resume the watch at "
    "another node"};
inline constexpr Interruption kUnconfirmed{
    "no quorum has confirmed this node's user list for a second, so the credential may have been "
    "revoked: resume the watch at another node"};
inline constexpr Interruption kSilent{
    "the client sent no request within keepalive_ms: resume the watch"};
inline constexpr Interruption kSilentBehindProxy{
    "the client is behind a proxy, so this node cannot see whether it is still there, and it sent "
    "nothing for a long time: watch with keepalive_ms, and resume"};

// `told`: every change up to this revision was sent.
client::Failure over(const Interruption& why, LogIndex told);
client::Failure compacted(const WatchEnded& ended);
// `newest`: the cluster's newest revision.
client::Failure ahead(LogIndex from, LogIndex newest);
client::Failure other_incarnation(std::uint64_t claimed, const WatchEnded& ended, LogIndex newest);

}  // namespace raftbus::watch_failures
