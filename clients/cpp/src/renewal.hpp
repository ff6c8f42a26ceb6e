// SPDX-License-Identifier: MPL-2.0
// renewal: keeps a lease or a lock alive until it is released or lost.
//
// Owns: the times of renewals, and the time until which a lease or lock is certainly valid. Must
// not know: the requests that acquire, renew and release one.
#pragma once

#include <atomic>

#include "clients/cpp/src/engine.hpp"

namespace raftbus::v1::detail {

class Renewer;

// The state that a Lease or a Lock shares with the client's thread.
struct RenewalState {
    bool valid() const { return !engine->inherited() && steady_now() < certain_until.load(); }
    Outcome<Nothing> end() const { return intact ? Outcome<Nothing>(Nothing()) : loss; }

    const SharedEngine engine;
    const Code gone;  // A request fails with this code if the lease or lock no longer exists.
    Failure loss{};   // The user gets this failure after a loss. It is set before a handle exists.
    std::atomic<Moment> certain_until{};
    std::atomic<bool> released{false};  // The user has begun to release the lease or lock.
    std::atomic<bool> intact{false};    // The lease or lock was valid until its release.
    std::weak_ptr<Renewer> renewer{};   // Only the client's thread uses this pointer.
};

// A subclass acquires the lease or lock and calls keep(). This class then renews it.
class Renewer : public Activity {
public:
    using Callback = Call<Nothing>::Callback;

    Renewer(Core& core, std::shared_ptr<RenewalState> state, Milliseconds ttl, Callback acquired)
        : Activity(core),
          ttl_(ttl),
          next_(core.loop),
          limit_(core.loop),
          shared_(std::move(state)),
          acquired_(std::move(acquired)) {}

    void notify_at_end(Callback callback) { at_end_.push_back(std::move(callback)); }

    void stop(std::optional<Failure> why) override {
        const auto self = leave();
        stopped_ = true;
        shared_->certain_until = Moment();
        if (acquired_) return acquired_(why.value_or(closed_failure()));
        for (const Callback& callback : at_end_) callback(shared_->end());
    }

protected:
    // Returns a callback that does nothing once this activity has stopped.
    template <class Self, class T>
    std::function<void(T)> handler(void (Self::*method)(T)) {
        return [this, method, alive = weak_from_this()](T outcome) {
            const auto self = alive.lock();
            if (self && !stopped_) (static_cast<Self*>(this)->*method)(std::move(outcome));
        };
    }

    // Sends a request that starts the time to live anew if it succeeds.
    template <class Self, class T>
    void send(Call<T> request, void (Self::*then)(Outcome<T>)) {
        sent_ = steady_now();
        std::move(request).then(handler(then));
    }

    // Begins the renewals, unless the time to live is already over. `what` names the acquisition.
    void keep(const std::string& what) {
        extend();
        if (shared_->valid()) return std::exchange(acquired_, {})(Nothing());
        stop(Failure{shared_->loss.code, what + " took longer than it lasts: raise its ttl"});
    }

    // Sends one renewal with send(), and has its outcome passed to on_renewed().
    virtual void renew() = 0;

    template <class T>
    void on_renewed(Outcome<T> renewed) {
        if (!shared_->valid()) return stop({});  // valid() never becomes true again
        if (renewed) return extend();
        const Code code = renewed.failure().code;
        if (code == shared_->gone || code == Code::closed) return stop({});
        renew_after({});
    }

    const Milliseconds ttl_;
    Timer next_;   // fires when the next request is due
    Timer limit_;  // fires when the wait for a lock or the time to live is over

private:
    // The time counts from before the request was sent, so the client gives up before the cluster.
    void extend() {
        const Duration ttl = bounded(ttl_);
        shared_->certain_until = sent_ + ttl;
        const Duration left = sent_ + ttl - steady_now();
        limit_.start(left, [this] { stop({}); });
        renew_after(left - ttl * 2 / 3);
    }

    void renew_after(Duration time) {
        next_.start(std::max(time, bounded(ttl_) / 30), [this] { renew(); });
    }

    const std::shared_ptr<RenewalState> shared_;
    Callback acquired_;  // empty once the lease or lock is acquired
    std::vector<Callback> at_end_;
    Moment sent_;  // when the last request was sent
    bool stopped_ = false;
};

// Starts a `Subclass` of Renewer. The call's result is a Lease or a Lock.
template <class Handle, class Subclass, class State, class Options>
Call<Handle> acquire(const std::shared_ptr<State>& state, const Options& options) {
    return Call<Handle>([=](typename Call<Handle>::Callback callback) {
        state->engine->post([=](Core* core) {
            if (core == nullptr) return callback(closed_failure());
            const auto renewer = core->begin<Subclass>(state, options, [=](Outcome<Nothing> done) {
                callback(done ? Outcome<Handle>(Handle(state)) : done.failure());
            });
            state->renewer = renewer;
            renewer->acquire();
        });
    });
}

// The call ends when the lease or lock is released or lost.
inline Call<Nothing> await_end(const std::shared_ptr<RenewalState>& state) {
    return Call<Nothing>([state](Renewer::Callback callback) {
        state->engine->post([=](Core* core) {
            const auto renewer = core != nullptr ? state->renewer.lock() : nullptr;
            if (renewer) return renewer->notify_at_end(callback);
            callback(state->end());
        });
    });
}

// Stops the renewals, and sends the request that `removal` returns.
template <class Removal>
Call<Nothing> give_back(const std::shared_ptr<RenewalState>& state, Removal removal) {
    return Call<Nothing>([=](Renewer::Callback callback) {
        state->engine->post([=](Core* core) {
            if (core == nullptr || state->released.exchange(true)) return callback(state->end());
            state->intact = state->valid();
            if (const auto renewer = state->renewer.lock()) renewer->stop({});
            removal().then([=](auto done) {
                // After any other failure, the lease or lock is left to expire.
                if (!done && done.failure().code == state->gone) state->intact = false;
                callback(state->end());
            });
        });
    });
}

}  // namespace raftbus::v1::detail
