// SPDX-License-Identifier: MPL-2.0
// renewal: connects a Lease or a Lock with its renewal on the client's thread.
//
// Owns: the state that both threads share, and the callbacks that wait for the end. Must not know:
// the requests that acquire, renew and release one.
#pragma once

#include <atomic>

#include "clients/cpp/core/renewal.hpp"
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

// A subclass acquires the lease or lock, and then calls acquired(). Its renewals end with stop().
class Renewer : public Activity {
public:
    using Callback = Call<Nothing>::Callback;

    Renewer(Core& core, std::shared_ptr<RenewalState> state, Callback acquired)
        : Activity(core), shared_(std::move(state)), acquired_(std::move(acquired)) {}

    void notify_at_end(Callback callback) { at_end_.push_back(std::move(callback)); }

    void stop(std::optional<Failure> why) override {
        const auto self = leave();
        end_requests();
        shared_->certain_until = Moment();
        if (acquired_) return acquired_(why.value_or(closed_failure()));
        for (const Callback& callback : at_end_) callback(shared_->end());
    }

protected:
    void acquired() { std::exchange(acquired_, {})(Nothing()); }
    // No request is sent, and no reply is handled, after this call.
    virtual void end_requests() = 0;

private:
    const std::shared_ptr<RenewalState> shared_;
    Callback acquired_;  // empty once the lease or lock is acquired
    std::vector<Callback> at_end_;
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
            const Moment certain_until = state->certain_until;
            if (const auto renewer = state->renewer.lock()) renewer->stop({});
            removal().then([=](auto done) {
                // After any other failure, the lease or lock is left to expire. The renewals have
                // ended, so a request that has waited beyond the time to live proves no loss.
                if (!done && done.failure().code == state->gone && steady_now() < certain_until)
                    state->intact = false;
                callback(state->end());
            });
        });
    });
}

}  // namespace raftbus::v1::detail
