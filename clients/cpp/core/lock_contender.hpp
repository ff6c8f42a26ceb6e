// SPDX-License-Identifier: MPL-2.0
// lock_contender: acquires a lock of any mode (docs/clients/coordination.md).
//
// Owns: the order of the requests, the waits between them, and the contender's place in the queue.
// Must not know: how a lock is renewed once it is held.
#pragma once

#include "clients/cpp/core/calls.hpp"
#include "clients/cpp/core/lock_queue.hpp"
#include "clients/cpp/core/watch.hpp"

namespace raftbus::v1::detail {

// Tries until the lock is acquired, the wait is over, or a request fails. An exclusive contender
// follows the plain protocol while the lock has no queue. Destroying the object stops all requests,
// but deletes no key.
//
// Invariant: apart from the renewal of the waiter's key, at most one request or watch is under way.
class LockContender final : Watch::Listener {
public:
    struct Terms {
        std::uint64_t ttl_ms = 0;
        Duration ttl{};                    // It equals `ttl_ms`, unless that would overflow.
        std::optional<Moment> wait_until;  // nullopt means no limit.
        TimeLimit timeout = Duration();    // The time limit of one request.
        Duration renewal_patience = kQuickPatience;  // See Renewal::Terms.
    };

    struct Admission {
        std::uint64_t token = 0;
        Moment sent;                       // The time to live counts from this moment.
        std::optional<LockMarker> marker;  // An exclusive holder has none.
    };

    class Listener {
    public:
        // Nothing follows. This method may destroy the contender. The code is lock_held if the wait
        // is over. See may_have_keys() for what must be released.
        virtual void on_not_taken(const Failure& failure) = 0;
        // The contender begins to wait; obstacle() has the reason.
        virtual void on_waiting() {}
        // These two methods see each write, except for renewals.
        virtual void on_request(Body& /*request*/) {}
        virtual void on_outcome(const Outcome<Reply>& /*outcome*/, const Attempt& /*last*/) {}

    protected:
        ~Listener() = default;
    };
    // Nothing follows. This function may destroy the contender.
    using Admitted = std::function<void(const Admission&)>;

    // `claim` must outlive the object.
    LockContender(Loop& loop, Nodes& nodes, Calls& calls, Listener& listener, Admitted admitted,
                  const LockClaim& claim, const Terms& terms);

    // Call it once, and not from a callback of Calls.
    void start();
    // Returns true if the contender is, or may be, a holder or a waiter with a key.
    bool may_have_keys() const { return may_hold_ || !waiter_key_.empty(); }
    const std::string& waiter_key() const { return waiter_key_; }
    std::string obstacle() const { return view_.obstacle(); }

private:
    using Handler = std::function<void(const Outcome<Reply>&, Moment sent)>;

    void look_for_queue();
    void set_plain_lock();
    void read_plain_lock();
    void take_turn(QueueTurn::Step step);
    void on_turn(const QueueTurn& turn, const Reply& reply, Moment sent);
    void decide();
    bool may_wait() const;
    void await(const AwaitedDeletions& deletions);
    void resume();
    void renew_place_after(Duration delay);
    void on_change(const Reply& change) override;
    void on_end(const Failure& failure) override;

    void read(Body body, Handler handler);
    void write(Body body, bool admits, Handler handler);
    void begin_request();
    void next(Action action, Duration delay = {});
    void end_wait();
    void stop();
    void fail(Failure failure);

    Loop& loop_;
    Nodes& nodes_;
    Calls& calls_;
    Listener& listener_;
    const Admitted admitted_;
    const LockClaim& claim_;
    const Terms terms_;
    QueueView view_;          // The result of the last read.
    std::string waiter_key_;  // It is empty unless the contender is in the queue.
    bool may_hold_ = false;   // An admission has succeeded, or its outcome is unknown.
    bool requesting_ = false;
    int failed_admissions_ = 0;
    std::optional<Watch> watch_;        // It exists only during a wait.
    std::uint64_t deletions_left_ = 0;  // The wait ends after this many further deletions.
    Timer next_;                        // It fires when the next step is due.
    Timer limit_;                       // It fires when the wait is over, but not during a request.
    Timer renewal_;                     // It fires when the waiter's key must be renewed.
    std::shared_ptr<void> alive_ = std::make_shared<char>();
};

}  // namespace raftbus::v1::detail
