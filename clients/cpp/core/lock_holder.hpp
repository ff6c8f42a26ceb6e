// SPDX-License-Identifier: MPL-2.0
// lock_holder: the lock of docs/clients/coordination.md, for the library and for `raftbus lock`.
//
// Owns: the lock's requests, and the wait for another holder. Must not know: threads, and what is
// done under the lock.
#pragma once

#include "clients/cpp/core/renewal.hpp"
#include "clients/cpp/core/watch.hpp"

namespace raftbus::v1::detail {

// The key of a lock, and the value that distinguishes one holder from all others.
struct LockClaim {
    static LockClaim draw(std::string_view name);
    // Returns the request that gives the lock back. It may be executed twice.
    Body release_request() const;

    std::string key, value;
};

// Takes the lock as soon as it is free, and then renews it. Destroying the object stops both, but
// does not release the lock.
class LockHolder final : Watch::Listener {
public:
    struct Terms {
        // Zero selects the default: ten seconds, or more if a failover needs that.
        std::int64_t ttl_ms = 0;
        // The longest wait for another holder; nullopt means no limit.
        std::optional<Duration> wait;
        TimeLimit timeout = Duration();  // The time limit of one attempt to take the lock.
        Duration renewal_patience = kQuickPatience;  // See Renewal::Terms.
    };

    class Listener : public Renewal::Listener {
    public:
        // The fencing token is greater than that of every earlier holder.
        virtual void on_taken(std::uint64_t token) = 0;
        // Nothing follows. This method may destroy the holder. The code is lock_held if the wait is
        // over. With Executed::unknown, the lock may have been taken all the same.
        virtual void on_not_taken(const Failure& failure) = 0;
        // These two methods see each attempt to take the lock.
        virtual void on_request(Body& /*request*/) {}
        virtual void on_outcome(const Outcome<Reply>& /*outcome*/, const Attempt& /*last*/) {}

    protected:
        ~Listener() = default;
    };

    LockHolder(Loop& loop, Nodes& nodes, Calls& calls, Listener& listener, LockClaim claim,
               const Terms& terms);

    // Call it once, and not from a callback of Calls.
    void take();
    // Returns the lock's time to live. The default is known before the first attempt begins.
    Duration ttl() const;

private:
    void ask_for_failover_time();
    Body set_request(const client::Condition& condition) const;
    void on_tried(const Outcome<Reply>& reply, Moment sent);
    void wait_for(std::uint64_t revision);
    void take_after(Duration delay);
    void on_change(const Reply& change) override;
    void on_end(const Failure& failure) override;

    Loop& loop_;
    Nodes& nodes_;
    Calls& calls_;
    Listener& listener_;
    const LockClaim claim_;
    Terms terms_;
    const std::optional<Moment> wait_until_;
    std::optional<Watch> watch_;      // It exists only while another holder has the lock.
    std::optional<Renewal> renewal_;  // It exists once the lock is taken.
    Timer next_;                      // It fires when the next step is due.
    Timer limit_;  // It fires when the wait is over, but never during an attempt.
    std::shared_ptr<void> alive_ = std::make_shared<char>();
};

}  // namespace raftbus::v1::detail
