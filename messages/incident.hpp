// SPDX-License-Identifier: MPL-2.0
// incident: something rare that a node keeps in its journal, so that `raftbus trace why` can
// explain what followed from it.
//
// Owns: the kinds, and their names on the wire. Must not know: what explains what.
#pragma once

#include <string>
#include <vector>

#include "base/types.hpp"

namespace raftbus {

struct Incident {
    enum Kind : std::uint8_t {
        // elections; `term` is the one that the node is in
        leader_disconnected,  // from `other`
        leader_silent,        // `other` has not been heard for `took`
        quorum_lost,          // this leader has heard no majority for `took`
        lease_awaited,        // it may not campaign for another `took`
        asked_to_lead,        // by an operator
        told_to_campaign,     // by the leader, `other`
        campaigns,
        campaigns_at_once,  // without a pre-vote
        elected,            // by `voters`
        follows,            // `other`
        leaderless,
        // leaders that hand over, and why
        hands_over,  // to `other`
        stopping,
        prefers,  // `other`
        disk_hangs,
        disk_full,
        state_unfit,
        saves_machine,
        no_voter,
        // peers
        peer_up,  // `other` is connected
        peer_lost,
        snapshot_begun,  // for `other`
        snapshot_ended,  // likewise
        // the process
        started,
        stalled,       // its main thread has not run for `took`
        clock_jumped,  // its wall clock, by `took`
        slow_sync,     // of the log, which took `took`
        log_full,
        state_wrong,  // damaged, or not like the others'
        // clients
        refused,       // `request`, after `took`, with the error `code`, for `reason`
        slow_request,  // `request`, whose operation is `code`, took `took`
        // the state machine
        apply_stalled,  // The work on an entry does not advance. A leader hands over to `other`.
        // the disk
        slow_disk,  // Several syncs in a row were slow, and took `took` on average.
        // how clients use the node; each of these has a `request` with its `keys` and `sender`
        flood,        // The sender has thousands of requests in flight, and this one was slow.
        large_scans,  // The sender reads many megabytes with scans.
        hot_key,      // Most writes to the key fail their condition.
    };

    // Why a request was refused, where the error's code has several causes. Clients get it too.
    enum class Reason : std::uint8_t {
        none,
        state_wrong,
        key_expired,
        key_rotated,
        key_suspended,
        key_unknown,
        stopping,
        fell_behind,
        watch_limit,
        transaction_limit,
        // These reasons concern users with passwords.
        login_required,
        token_invalid,
        user_exists,
        no_user,
        role_exists,
        no_role,
        role_not_granted,
        not_permitted,
        no_root_user,
        no_root_role,
        root_needed,
        // These reasons name the stage that cannot keep up with the requests.
        commit_overload,
        apply_overload,
        scan_overload,
    };

    Kind kind = started;
    Term term = {};
    NodeId other = {};
    Duration took = {};
    RequestId request = {};
    std::string code = {};  // as in the client protocol: "NO_SPACE", "SET"
    Reason reason = Reason::none;
    std::vector<NodeId> voters = {};
    std::string keys = {};    // The keys of `request`, as displayed text.
    std::string sender = {};  // Its sender, likewise.
};

inline constexpr std::string_view kIncidentNames[] = {"leader-disconnected",
                                                      "leader-silent",
                                                      "quorum-lost",
                                                      "lease-awaited",
                                                      "asked-to-lead",
                                                      "told-to-campaign",
                                                      "campaigns",
                                                      "campaigns-at-once",
                                                      "elected",
                                                      "follows",
                                                      "leaderless",
                                                      "hands-over",
                                                      "stopping",
                                                      "prefers",
                                                      "disk-hangs",
                                                      "disk-full",
                                                      "state-unfit",
                                                      "saves-machine",
                                                      "no-voter",
                                                      "peer-up",
                                                      "peer-lost",
                                                      "snapshot-begun",
                                                      "snapshot-ended",
                                                      "started",
                                                      "stalled",
                                                      "clock-jumped",
                                                      "slow-sync",
                                                      "log-full",
                                                      "state-wrong",
                                                      "refused",
                                                      "slow-request",
                                                      "apply-stalled",
                                                      "slow-disk",
                                                      "flood",
                                                      "large-scans",
                                                      "hot-key"};
static_assert(std::size(kIncidentNames) == Incident::hot_key + 1);

inline constexpr std::string_view kIncidentReasonNames[] = {"",
                                                            "state-wrong",
                                                            "key-expired",
                                                            "key-rotated",
                                                            "key-suspended",
                                                            "key-unknown",
                                                            "stopping",
                                                            "fell-behind",
                                                            "watch-limit",
                                                            "transaction-limit",
                                                            "login-required",
                                                            "token-invalid",
                                                            "user-exists",
                                                            "no-user",
                                                            "role-exists",
                                                            "no-role",
                                                            "role-not-granted",
                                                            "not-permitted",
                                                            "no-root-user",
                                                            "no-root-role",
                                                            "root-needed",
                                                            "commit-overload",
                                                            "apply-overload",
                                                            "scan-overload"};
static_assert(std::size(kIncidentReasonNames) == std::size_t(Incident::Reason::scan_overload) + 1);
constexpr std::string_view to_string(Incident::Reason reason) {
    return kIncidentReasonNames[static_cast<std::size_t>(reason)];
}

// Takes a reason as it is on the wire. Returns `none` unless it names an overloaded stage.
constexpr Incident::Reason overload_named(std::string_view name) {
    using enum Incident::Reason;
    for (const Incident::Reason stage : {commit_overload, apply_overload, scan_overload})
        if (name == to_string(stage)) return stage;
    return none;
}
// Describes one of those reasons.
constexpr std::string_view overload_text(Incident::Reason reason) {
    if (reason == Incident::Reason::scan_overload)
        return "scans or queries arrive faster than the state machine answers them";
    return reason == Incident::Reason::commit_overload
               ? "writes arrive faster than the log commits them"
               : "writes arrive faster than the state machine applies them";
}

// STATUS reports an overload for this long after the last refusal.
inline constexpr Duration kOverloadShownFor = std::chrono::seconds(2);

// A sync or a request is worth an incident from this time on.
inline constexpr Duration kSlowFrom = std::chrono::milliseconds(50);

}  // namespace raftbus
