// SPDX-License-Identifier: MPL-2.0
// lock: the library's Lock, whose requests the core's LockHolder sends on the client's thread.

#include "clients/cpp/core/lock_holder.hpp"
#include "clients/cpp/src/activities.hpp"
#include "clients/cpp/src/renewal.hpp"

namespace raftbus::v1 {
namespace detail {

struct LockState : RenewalState {
    const LockClaim claim;
    Revision token = 0;  // set before a Lock exists
};

class LockRenewer final : public Renewer, private LockHolder::Listener {
public:
    LockRenewer(Core& core, const std::shared_ptr<LockState>& state, const LockOptions& options,
                Callback taken)
        : Renewer(core, state, std::move(taken)), state_(*state) {
        LockHolder::Terms terms{options.ttl.count(), std::nullopt, state->engine->time_for({})};
        if (options.wait) terms.wait = bounded(*options.wait);
        holder_.emplace(core.loop, core.nodes, core.calls,
                        static_cast<LockHolder::Listener&>(*this), state->claim, terms);
    }

    void acquire() { holder_->take(); }

private:
    void on_taken(std::uint64_t token) override {
        state_.token = token;
        acquired();
    }
    // After a refusal, the caller's next attempt must not queue behind the keys of this one. After
    // any other failure, the cluster may be unable to answer, so the caller does not wait.
    void on_not_taken(const Failure& failure) override {
        std::optional<Body> withdrawal = holder_->withdrawal();
        if (!withdrawal) return stop(failure);
        Request request(std::move(*withdrawal), state_.engine->time_for({}));
        if (failure.code != Code::lock_held && failure.code != Code::bad_request &&
            failure.code != Code::lock_lost) {
            state_.engine->post(std::move(request), [](Outcome<Reply>&&) {});
            return stop(failure);
        }
        state_.engine->post(std::move(request),
                            [this, alive = weak_from_this(), failure](Outcome<Reply>&&) {
                                if (const auto self = alive.lock()) stop(failure);
                            });
    }
    void on_extended(Moment certain_until) override { state_.certain_until = certain_until; }
    void on_lost(Renewal::Loss) override { stop({}); }
    void end_requests() override { holder_.reset(); }

    LockState& state_;  // The base class keeps the state alive.
    std::optional<LockHolder> holder_;
};

Call<Lock> lock(const SharedEngine& engine, std::string_view name, LockMode mode,
                const LockOptions& options) {
    LockClaim claim = LockClaim::draw(name, mode);
    const Failure loss{Code::lock_lost, claim.name() + " was lost while in use", Executed::unknown};
    const std::shared_ptr<LockState> state(
        new LockState{{engine, Code::condition_failed, loss}, std::move(claim)});
    return acquire<Lock, LockRenewer>(state, options);
}

// The call fails with the state's code `gone` if the lock was not held.
static Call<Nothing> send_release(const std::shared_ptr<LockState>& state) {
    return Call<Nothing>([state](Renewer::Callback done) {
        const auto finish = [done = std::move(done), gone = state->gone](Outcome<Reply>&& reply) {
            if (!reply) return done(reply.failure());
            if (reports_no_release(reply.value())) return done(Failure{gone, "the lock was lost"});
            done(Nothing());
        };
        state->engine->post({state->claim.release_request(), state->engine->time_for({})}, finish);
    });
}

}  // namespace detail

Lock::Lock(std::shared_ptr<detail::LockState> state) : state_(std::move(state)) {}

Lock& Lock::operator=(Lock&& other) noexcept {
    const Lock old(std::exchange(state_, std::move(other.state_)));
    return *this;
}

Lock::~Lock() {
    if (!state_ || state_->released) return;
    const auto released = release().future();
    if (!on_client_thread()) released.wait();
}

Revision Lock::token() const {
    return state_->token;
}

bool Lock::held() const {
    return state_->valid();
}

When Lock::guard() const {
    return When::value(state_->claim.held_key(), state_->claim.held_value());
}

Call<Nothing> Lock::ended() const {
    return detail::await_end(state_);
}

Call<Nothing> Lock::release() const {
    return detail::give_back(state_, [state = state_] { return detail::send_release(state); });
}

}  // namespace raftbus::v1
