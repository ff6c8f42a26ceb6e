// SPDX-License-Identifier: MPL-2.0
// lock_holder: the lock of docs/clients/coordination.md, for the library and for `raftbus lock`.
//
// Owns: the lock's time to live, and the step from its acquisition to its renewals. Must not know:
// threads, and what is done under the lock.
#pragma once

#include "clients/cpp/core/lock_contender.hpp"
#include "clients/cpp/core/marker_renewal.hpp"
#include "clients/cpp/core/renewal.hpp"

namespace raftbus::v1::detail {

// Takes the lock as soon as its mode allows that, and then renews it. Destroying the object stops
// both, but does not release the lock.
class LockHolder {
public:
    struct Terms {
        // Zero selects the default: ten seconds, or more if a failover needs that.
        std::int64_t ttl_ms = 0;
        // The longest wait for other holders; nullopt means no limit.
        std::optional<Duration> wait;
        TimeLimit timeout = Duration();  // The time limit of one attempt to take the lock.
        Duration renewal_patience = kQuickPatience;  // See Renewal::Terms.
    };

    class Listener : public Renewal::Listener, public LockContender::Listener {
    public:
        // The fencing token is greater than that of every earlier holder.
        virtual void on_taken(std::uint64_t token) = 0;

    protected:
        ~Listener() = default;
    };

    LockHolder(Loop& loop, Nodes& nodes, Calls& calls, Listener& listener, LockClaim claim,
               const Terms& terms);

    // Call it once, and not from a callback of Calls.
    void take();
    // Returns the lock's time to live. The default is known before the first attempt begins.
    Duration ttl() const;
    // Returns the request that deletes the keys of this holder or waiter, if it may have any.
    std::optional<Body> withdrawal() const;
    // See QueueView::obstacle(). Call it only once the holder has had to wait.
    std::string obstacle() const { return contender_.value().obstacle(); }

private:
    void ask_for_failover_time();
    void on_admitted(const LockContender::Admission& admission);

    Loop& loop_;
    Nodes& nodes_;
    Calls& calls_;
    Listener& listener_;
    const LockClaim claim_;
    Terms terms_;
    const std::optional<Moment> wait_until_;
    std::optional<LockContender> contender_;  // It exists once the time to live is known.
    std::optional<MarkerRenewal> marker_;     // It exists for a holder that is not exclusive.
    std::optional<Renewal> renewal_;          // It exists once the lock is taken.
    Timer next_;                              // It fires when the acquisition can begin.
    std::shared_ptr<void> alive_ = std::make_shared<char>();
};

}  // namespace raftbus::v1::detail
