// SPDX-License-Identifier: MPL-2.0
// lock_queue: the transaction and the rule of the queue protocol (docs/clients/coordination.md).
//
// Owns: what a contender reads, when it may hold the lock, and what it awaits otherwise. Must not
// know: how and when requests are sent.
#pragma once

#include "clients/cpp/core/lock_claim.hpp"

namespace raftbus::v1::detail {

// A lock as one contender has read it. The default is a lock without any keys.
struct QueueView {
    std::optional<LockMarker> marker() const {
        return lock_value ? LockMarker::parse(*lock_value) : std::nullopt;
    }
    // Returns a predicate such as "is held by …", which can contain any bytes.
    std::string obstacle() const;

    std::uint64_t revision = 0;
    std::optional<std::string> lock_value;  // The value of lock/NAME.
    std::uint64_t holders = 0;              // The number of holders' keys.
    std::string predecessor;                // The key of the preceding waiter; empty: none.
    std::string first_contender;  // The value of the queue's first key, which is a holder's if any.
};

// A contender waits for this many deletions of a key, or of keys with a prefix.
struct AwaitedDeletions {
    std::string key;
    bool is_prefix = false;
    std::uint64_t count = 1;
};

// Returns true if the holders have a limit that contradicts the mode.
bool limits_disagree(const QueueView& view, LockMode mode);
// Returns nothing if the contender may be admitted.
std::optional<AwaitedDeletions> awaited_by(const LockClaim& claim, const QueueView& view);

// One transaction of a contender, which reads the lock and then takes at most one step.
struct QueueTurn {
    enum class Step { none, join, admit };

    struct Result {
        QueueView view;          // It is the state before the step.
        std::string waiter_key;  // It is empty if the contender has no such key after the step.
        bool admitted = false;
    };

    Body request() const;
    Result result(const Reply& reply) const;
    // Returns the marker that an admission writes, unless the mode is exclusive.
    LockMarker marker() const;

    const LockClaim& claim;
    std::uint64_t ttl_ms = 0;
    std::string waiter_key;  // It is empty unless the contender has joined the queue.
    Step step = Step::none;
    QueueView expected;  // An admission fails unless it is as safe as in this state.
};

}  // namespace raftbus::v1::detail
