// SPDX-License-Identifier: MPL-2.0
// renewal: keeps a lease or a lock alive until it is lost (docs/clients/coordination.md).
//
// Owns: the times of renewals, and the time until which the lease or lock is certainly valid. Must
// not know: how it was acquired, and how it is released.
#pragma once

#include "clients/cpp/core/calls.hpp"

namespace raftbus::v1::detail {

// Returns a callback for Calls::start() that does nothing once `alive` has been destroyed.
Calls::Finish while_alive(const std::shared_ptr<void>& alive, Calls::Finish finish);

// Returns the request that gives a key a new time to live if it still has this value. A node lets
// this form pass the writes that wait.
Body key_renewal(std::string_view key, std::string_view value, std::uint64_t ttl_ms);

// Renews after a third of the time to live, and retries until that time is over. The time counts
// from before a request was sent, so the client gives up before the cluster does. A loss is final.
// Destroying the object ends the renewals.
class Renewal {
public:
    struct Terms {
        Body request;  // Its success starts the time to live anew. It may be executed twice.
        Code gone;     // The request fails with this code if the lease or lock no longer exists.
        Duration ttl;
        Duration timeout;                    // The time limit of one renewal.
        Duration patience = kQuickPatience;  // The time for its first attempt.
        // Unless it is empty, it is called at the loop's news. True means that the claim is gone.
        std::function<bool()> superseded = {};
        // Unless it is empty, it runs before each request, and its failure counts as the request's.
        std::function<void(Calls::Finish)> prelude = {};
    };
    enum class Loss { gone, unconfirmed };

    class Listener {
    public:
        virtual void on_extended(Moment certain_until) = 0;
        // Nothing follows. This method may destroy the renewal.
        virtual void on_lost(Loss loss) = 0;

    protected:
        ~Listener() = default;
    };

    Renewal(Loop& loop, Calls& calls, Listener& listener, Terms terms)
        : calls_(calls),
          listener_(listener),
          terms_(std::move(terms)),
          next_(loop),
          limit_(loop),
          news_(loop) {}

    // `sent` is when the acquiring request was sent. Returns false, and does nothing, if the time
    // to live is over already.
    bool begin(Moment sent);

private:
    void await_news();
    void extend(Moment sent);
    void renew_after(Duration delay);
    void send(Moment began);
    void on_reply(const Outcome<Reply>& reply, Moment sent);
    void lose(Loss loss);

    Calls& calls_;
    Listener& listener_;
    const Terms terms_;
    Moment certain_until_;
    Timer next_;   // It fires when the next renewal is due.
    Timer limit_;  // It fires when the time to live is over.
    Timer news_;   // It fires when the client has learnt something about its nodes.
    std::shared_ptr<void> alive_ = std::make_shared<char>();
};

}  // namespace raftbus::v1::detail
