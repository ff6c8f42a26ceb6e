// SPDX-License-Identifier: MPL-2.0
// lease: a lease that is kept alive.
//
// Owns: granting, renewing and revoking. Must not know: sockets, sessions.
#include <atomic>

#include "clients/cpp/src/activities.hpp"

namespace raftbus::v1 {
namespace detail {

class Keeper;

struct LeaseState {
    bool alive() const { return !engine->inherited() && steady_now() < certain_until.load(); }
    Outcome<Nothing> end() const {
        if (intact) return Nothing();
        return Failure{Code::lease_expired, "lease " + std::to_string(id) + " was lost in use",
                       Executed::unknown};
    }

    const SharedEngine engine;
    LeaseId id = 0;  // set before a Lease exists
    std::atomic<Moment> certain_until{};
    std::atomic<bool> revoked{false};   // revoke() has begun
    std::atomic<bool> intact{false};    // it was alive until then
    std::weak_ptr<Keeper> keeper = {};  // only for the client's thread
};

// Has the lease granted, and then renews it.
class Keeper final : public Activity {
public:
    Keeper(Core& core, std::shared_ptr<LeaseState> state, Milliseconds ttl,
           Call<Lease>::Callback granted)
        : Activity(core),
          state_(std::move(state)),
          ttl_(ttl),
          granted_(std::move(granted)),
          next_(core.loop),
          limit_(core.loop) {}

    void grant() {
        sent_ = steady_now();
        grant_lease(state_->engine, ttl_, {}).then(handler(&Keeper::on_granted));
    }

    void tell_end(Call<Nothing>::Callback callback) { told_.push_back(std::move(callback)); }

    void stop(std::optional<Failure> why) override {
        const auto self = leave();
        stopped_ = true;
        state_->certain_until = Moment();
        if (granted_) return granted_(why.value_or(closed_failure()));
        for (const auto& callback : told_) callback(state_->end());
    }

private:
    // A callback that does nothing once this keeper has stopped.
    template <class T>
    std::function<void(T)> handler(void (Keeper::*method)(T)) {
        return [this, method, alive = weak_from_this()](T outcome) {
            const auto self = alive.lock();
            if (self && !stopped_) (this->*method)(std::move(outcome));
        };
    }

    void on_granted(Outcome<LeaseId> granted) {
        if (!granted) return stop(granted.failure());
        state_->id = granted.value();
        extend();
        if (!state_->alive())
            return stop(Failure{Code::lease_expired,
                                "granting the lease took longer than it lasts: raise its ttl"});
        std::exchange(granted_, {})(Lease(state_));
    }

    // Counts from before the request was sent, so this client gives up before the cluster does.
    void extend() {
        const Duration ttl = bounded(ttl_);
        state_->certain_until = sent_ + ttl;
        const Duration left = sent_ + ttl - steady_now();
        limit_.start(left, [this] { stop({}); });
        renew_after(left - ttl * 2 / 3);
    }

    void renew_after(Duration time) {
        next_.start(std::max(time, bounded(ttl_) / 30), [this] {
            sent_ = steady_now();
            renew_lease(state_->engine, state_->id, {}).then(handler(&Keeper::on_renewed));
        });
    }

    void on_renewed(Outcome<Milliseconds> renewed) {
        if (!state_->alive()) return stop({});  // alive() never becomes true again
        if (renewed) return extend();
        const Code code = renewed.failure().code;
        if (code == Code::lease_expired || code == Code::closed) return stop({});
        renew_after({});
    }

    const std::shared_ptr<LeaseState> state_;
    const Milliseconds ttl_;
    Call<Lease>::Callback granted_;  // empty once the lease is granted
    std::vector<Call<Nothing>::Callback> told_;
    Moment sent_;  // of the last request
    bool stopped_ = false;
    Timer next_;   // the next renewal
    Timer limit_;  // the end of the lease
};

Call<LeaseId> grant_lease(const SharedEngine& engine, Milliseconds ttl, Timeout timeout) {
    return call(engine, {{{"op", "LEASE"}, {"ttl_ms", ttl.count()}}, engine->time_for(timeout)},
                [](const Reply& reply) { return reply["lease"].number; });
}

Call<Milliseconds> renew_lease(const SharedEngine& engine, LeaseId lease, Timeout timeout) {
    return call(engine, {{{"op", "RENEW"}, {"lease", lease}}, engine->time_for(timeout)},
                [](const Reply& reply) { return Milliseconds(reply["ttl_ms"].number); });
}

Call<DeletedKeys> revoke_lease(const SharedEngine& engine, LeaseId lease, Timeout timeout) {
    return call(engine, {{{"op", "REVOKE"}, {"lease", lease}}, engine->time_for(timeout)},
                read_deleted_keys);
}

Call<Lease> lease(const SharedEngine& engine, Milliseconds ttl) {
    const std::shared_ptr<LeaseState> state(new LeaseState{engine});
    return Call<Lease>([=](Call<Lease>::Callback granted) {
        state->engine->post([=](Core* core) {
            if (core == nullptr) return granted(closed_failure());
            const auto keeper = core->begin<Keeper>(state, ttl, granted);
            state->keeper = keeper;
            keeper->grant();
        });
    });
}

}  // namespace detail

Lease::Lease(std::shared_ptr<detail::LeaseState> state) : state_(std::move(state)) {}

Lease& Lease::operator=(Lease&& other) noexcept {
    const Lease old(std::exchange(state_, std::move(other.state_)));
    return *this;
}

Lease::~Lease() {
    if (!state_ || state_->revoked) return;
    const auto revoked = revoke().future();
    if (!on_client_thread()) revoked.wait();
}

LeaseId Lease::id() const {
    return state_->id;
}

bool Lease::alive() const {
    return state_->alive();
}

Call<Nothing> Lease::ended() const {
    return Call<Nothing>([state = state_](Call<Nothing>::Callback callback) {
        state->engine->post([=](detail::Core* core) {
            const auto keeper = core != nullptr ? state->keeper.lock() : nullptr;
            if (keeper) return keeper->tell_end(callback);
            callback(state->end());
        });
    });
}

Call<Nothing> Lease::revoke() const {
    return Call<Nothing>([state = state_](Call<Nothing>::Callback callback) {
        state->engine->post([=](detail::Core* core) {
            if (core == nullptr || state->revoked.exchange(true)) return callback(state->end());
            state->intact = state->alive();
            if (const auto keeper = state->keeper.lock()) keeper->stop({});
            detail::revoke_lease(state->engine, state->id, {}).then([=](Outcome<DeletedKeys> done) {
                // After any other failure the lease is left to expire.
                if (!done && done.failure().code == Code::lease_expired) state->intact = false;
                callback(state->end());
            });
        });
    });
}

}  // namespace raftbus::v1
