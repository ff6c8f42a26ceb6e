// SPDX-License-Identifier: MPL-2.0
// write_failures: every way in which a write fails once a gateway has taken it in flight.
//
// Owns: for each the error, whether the write was executed, and the text. What is refused before,
// in Gateway::take, is never executed. Changes of the members are no writes in this sense: see
// GatewayMembers. Must not know: who waits for the answer, which proposal the write is in.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "base/check.hpp"
#include "messages/local/state.hpp"
#include "messages/protocol/protocol.hpp"
#include "messages/raft/membership.hpp"
#include "messages/raft/raft.hpp"

namespace raftbus::write_failures {

using client::ErrorCode;
using client::Failure;

// ---- `executed`: "no". The write is not in the log, or was applied and did nothing.

[[gnu::cold]] inline Failure not_executed(ErrorCode code, std::string message) {
    CHECK(!client::may_be_executed(code), "clients read the code, too");
    return {code, std::move(message), {}};
}

// The request is small enough, but its effects or its results are not.
inline Failure transaction_too_large(std::string message) {
    return {.code = ErrorCode::too_large,
            .message = std::move(message),
            .reason = Incident::Reason::transaction_limit};
}

// The deadline has passed, and no proposal of the write can be in the log.
inline Failure not_taken() {
    return not_executed(
        ErrorCode::no_leader,
        "no leader accepted the write before its deadline, so the write was not executed");
}

// The write has waited for earlier writes until it was too late, and they are not moving.
inline Failure paced() {
    return not_executed(ErrorCode::busy,
                        "the write waited too long behind earlier writes, and was not executed: "
                        "send fewer writes at once, or allow a longer timeout");
}

// The write has waited too long for the stage that `reason` names.
inline Failure overloaded(Incident::Reason reason) {
    return {.code = ErrorCode::busy,
            .message = "overload: " + std::string(overload_text(reason)) +
                       ", so the write was not executed: send fewer writes",
            .reason = reason};
}

// The leader refused the proposal, so it has not appended it. nullopt: another leader may take it,
// so it is proposed again.
inline std::optional<Failure> refused(Refusal why) {
    switch (why) {
        case Refusal::not_leader:
        case Refusal::transferring:
        case Refusal::body_missing:
            return std::nullopt;
        case Refusal::busy:
            return not_executed(ErrorCode::busy, "too many writes are waiting to be committed");
        case Refusal::no_space:
            return not_executed(ErrorCode::no_space,
                                "no disk space for the write: reads still work; delete keys or "
                                "free space on the nodes, then send the write again");
        case Refusal::unsupported:
        case Refusal::invalid:
            break;
    }
    return not_executed(ErrorCode::unsupported, "the leader does not support this write");
}

inline Failure not_done(const ConditionFailed& failed) {
    Failure failure = not_executed(
        ErrorCode::condition_failed,
        failed.found
            ? "the condition did not hold: the key's revision is " + std::to_string(failed.revision)
            : "the condition did not hold: the key is absent");
    failure.current = failed;
    return failure;
}

inline Failure not_done(const AnswerTooLarge& large) {
    return transaction_too_large("the transaction's GETs would return " +
                                 std::to_string(large.bytes) + " bytes; the limit is " +
                                 std::to_string(large.limit) + ": nothing was done");
}

inline Failure not_done(const Rejected& rejected) {
    Failure failure = not_executed(ErrorCode::bad_request, std::string(rejected.why.view()));
    failure.reason = rejected.reason;
    return failure;
}

[[gnu::cold]] inline Failure describe(const Obstructed& refusal) {
    const std::string subject = "'" + client::printable(refusal.subject.view()) + "'";
    const std::string limit = std::to_string(refusal.limit),
                      wanted = std::to_string(refusal.wanted);
    const auto quota = [&](const char* unit) {
        return not_executed(ErrorCode::quota_exceeded,
                            "the quota on " + (refusal.subject.empty() ? "all keys" : subject) +
                                " allows " + limit + unit +
                                ", and this write would increase the usage to " + wanted +
                                ": delete keys there, or raise the quota (raftbus quota)");
    };
    switch (refusal.by) {
        case Obstacle::lease_expired:
            return not_executed(ErrorCode::lease_expired,
                                "lease " + wanted +
                                    " has expired, was revoked, or never existed: "
                                    "ask for a new lease");
        case Obstacle::quota_keys:
            return quota(" keys");
        case Obstacle::quota_bytes:
            return quota(" bytes");
        case Obstacle::not_a_number:
            return not_executed(ErrorCode::bad_request,
                                "the value of " + subject +
                                    " is not a decimal integer that fits into 64 bits: SET the key "
                                    "to a number first");
        case Obstacle::number_overflow:
            return not_executed(ErrorCode::bad_request,
                                "the value of " + subject +
                                    " would no longer fit into 64 bits: "
                                    "SET the key to a smaller number first");
        case Obstacle::value_too_large:
            return not_executed(ErrorCode::too_large,
                                "the value of " + subject + " would be " + wanted +
                                    " bytes long; the limit is " + limit +
                                    ": use another key, or raise value-bytes-max");
        case Obstacle::too_many_leases:
            return not_executed(ErrorCode::quota_exceeded,
                                "a cluster holds at most " + limit +
                                    " leases: revoke some, or let keys share a lease");
        case Obstacle::manual_alarm:
            return not_executed(ErrorCode::quota_exceeded,
                                "a client has raised the alarm NOSPACE, so the store cannot grow: "
                                "end it with etcdctl alarm disarm");
        case Obstacle::too_many_quotas:
            return not_executed(ErrorCode::quota_exceeded,
                                "a cluster holds at most " + limit +
                                    " quotas: remove one, or use a shorter prefix");
        case Obstacle::lease_share:
            return not_executed(ErrorCode::quota_exceeded,
                                "this user holds " + wanted +
                                    " leases, which is the user's share "
                                    "of the cluster's " +
                                    limit + ": revoke some, or let keys share a lease");
        case Obstacle::too_much_written:
            return transaction_too_large(
                "the transaction would write more than " + limit +
                " bytes, where each APPEND counts the whole value: combine the "
                "APPENDs to one key, or split the transaction");
        case Obstacle::too_much_walked:
            return transaction_too_large(
                "the transaction's COUNTs and conditions on prefixes would visit "
                "more than " +
                limit +
                " keys besides its largest range: use fewer "
                "or narrower ranges");
        case Obstacle::key_not_found:
            return not_executed(ErrorCode::condition_failed,
                                "the key " + subject +
                                    " does not exist, but the SET has 'existing', 'keep_value' or "
                                    "'keep_ttl': create the key first");
        case Obstacle::lease_exists:
            return not_executed(
                ErrorCode::condition_failed,
                "the id " + wanted + " belongs to a lease or a session: choose another id");
        case Obstacle::compacted:
            return {.code = ErrorCode::compacted,
                    .message = "the history is already compacted up to revision " + limit +
                               ": only a later revision can be compacted",
                    .first = LogIndex(refusal.limit)};
        case Obstacle::future_revision:
            return {.code = ErrorCode::bad_revision,
                    .message = "revision " + wanted +
                               " is ahead of the newest revision of this cluster, " + limit,
                    .told = LogIndex(refusal.limit)};
        case Obstacle::reply_too_large:
            return {.code = ErrorCode::too_large,
                    .message = "the machine has executed the command, but its reply of " + wanted +
                               " bytes exceeds the limit of " + limit +
                               ": do not repeat the command, and use a query to learn its outcome",
                    .unknown = true};
    }
    return not_executed(ErrorCode::bad_request, "the write cannot be executed");
}

inline Failure not_done(const Obstructed& refusal) {
    Failure failure = describe(refusal);
    if (!refusal.stored_text.empty()) failure.message = refusal.stored_text.view();
    return failure;
}

// A new incarnation of the cluster explains why the session is gone.
inline Failure not_done(const SessionExpired&, const Incarnation& incarnation) {
    const std::string why = told(incarnation);
    return not_executed(
        ErrorCode::session_expired,
        "the session has expired or never existed: open a new session" +
            (why.empty() ? why : "; " + why + ", which ended all earlier sessions"));
}

// ---- `executed`: "unknown". The write may be committed, or was, and its outcome is lost.

inline Failure maybe_executed(ErrorCode code, std::string message) {
    return {.code = code, .message = std::move(message), .current = {}, .unknown = true};
}

// The deadline has passed, and a proposal of the write may be in the log.
// `backlog` is the stage that is working through a backlog, or `none`. If there is such a stage, a
// client sends its retry to this node, where the retry adds no work.
inline Failure maybe_committed(Incident::Reason backlog) {
    Failure failure = maybe_executed(
        ErrorCode::timeout,
        "the write was not confirmed before its deadline, and may still take effect");
    failure.reason = backlog;
    return failure;
}

// This node installed a snapshot in place of the entry that the write may be in.
inline Failure outcome_skipped() {
    return maybe_executed(ErrorCode::timeout,
                          "this node was too far behind and received a snapshot: the write may "
                          "have happened; read to find out");
}

// Applied, but the deadline has passed before the reply's turn came.
inline Failure reply_late() {
    return maybe_executed(ErrorCode::timeout,
                          "the write was executed, but its reply was dropped because other replies "
                          "delayed it: read the key to learn the outcome");
}

// A transaction was applied, but there was no room for its reply.
inline Failure reply_dropped(const std::string& why) {
    return maybe_executed(ErrorCode::busy,
                          "the transaction was executed, but its reply was dropped: " + why +
                              "; read what you need, and send fewer transactions at once");
}

// Sent again under a `seq` whose outcome its session no longer keeps.
inline Failure outcome_forgotten(const OutcomeForgotten& forgotten) {
    if (forgotten.executed)
        return maybe_executed(ErrorCode::too_large,
                              "an earlier attempt has executed the write, but its session had no "
                              "room to keep the reply: do not repeat the write, and read to learn "
                              "its outcome");
    return maybe_executed(ErrorCode::bad_request,
                          "field 'seq' is so old that the write's outcome is no longer known: the "
                          "session's newest is " +
                              std::to_string(forgotten.newest) +
                              "; the write is not executed again");
}

}  // namespace raftbus::write_failures
