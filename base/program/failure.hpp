// SPDX-License-Identifier: MPL-2.0
// failure: how a verb fails.
//
// Owns: the exit codes, which scripts rely on and which therefore never change, and the one
// exception that carries a cause, the next thing to try, and the code up to the place that prints
// it (cli/runner.cpp).
#pragma once

#include <stdexcept>
#include <string>
#include <utility>

#include "base/result.hpp"

namespace raftbus::inline program {

enum class Exit : int {
    done = 0,
    answered_no = 1,   // key not found, condition failed
    refused = 2,       // wrong usage, or a request that the cluster refuses
    unreachable = 3,   // no node answers
    not_executed = 4,  // no leader, busy, no space: safe to try again
    unknown = 5,       // no answer in time: a write may or may not have happened
    unauthorized = 6,
    sim_wrong = 10,      // `raftbus sim`: a broken rule, or an impossible answer
    sim_stuck = 11,      // no progress although all faults have healed
    sim_crashed = 12,    // a check inside an actor failed
    sim_undecided = 13,  // the history was too hard to judge
    lock_lost = 74,      // `raftbus lock`: the lock was lost while the command ran
    fatal = 70,          // `raftbus node`: a failed disk or a bug
    interrupted = 130,   // SIGINT
    terminated = 143,    // SIGTERM
};

class Failure : public std::runtime_error {
public:
    // `next` says what the user can do about it; may be empty. Neither text ends with a full stop.
    Failure(Exit exit, const std::string& message, std::string next = {})
        : std::runtime_error(message), exit(exit), next(std::move(next)) {}

    // Returns the message, followed by the next step if there is one.
    std::string text(const char* separator) const {
        return what() + (next.empty() ? "" : separator + next);
    }
    // Whether the same request may succeed later, when the cluster has recovered.
    bool transient() const {
        return exit == Exit::unreachable || exit == Exit::not_executed || exit == Exit::unknown;
    }

    Exit exit;
    std::string next;
};

// Returns the value, or throws the error as Failure{refused}. The error for a newer format has its
// own advice, so `next` does not apply to it.
template <class T>
T or_refuse(Result<T> result, const char* next = "") {
    if (!result)
        throw Failure(Exit::refused, result.error().message,
                      result.error().newer_format ? "" : next);
    return std::move(*result);
}

}  // namespace raftbus::inline program
