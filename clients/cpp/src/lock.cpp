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
    void on_not_taken(const Failure& failure) override {
        if (failure.code != Code::lock_held) return stop(failure);
        call(state_.engine, {client::Get{state_.claim.key}, state_.engine->time_for({})},
             [](const Reply& held) { return std::string(held[Field::value].text()); })
            .then([this, alive = weak_from_this(), failure](const Outcome<std::string>& holder) {
                if (const auto self = alive.lock()) stop(naming_holder(failure, holder));
            });
    }
    // The holder is unknown if the lock has just been released, or if no node has answered.
    Failure naming_holder(Failure held, const Outcome<std::string>& holder) const {
        constexpr std::size_t kHolderBytesMax = 200;
        if (holder && !holder->empty())
            held.message = state_.claim.key + " is held by " + holder->substr(0, kHolderBytesMax);
        return held;
    }
    void on_extended(Moment certain_until) override { state_.certain_until = certain_until; }
    void on_lost(Renewal::Loss) override { stop({}); }
    void end_requests() override { holder_.reset(); }

    LockState& state_;  // The base class keeps the state alive.
    std::optional<LockHolder> holder_;
};

Call<Lock> lock(const SharedEngine& engine, std::string_view name, const LockOptions& options) {
    LockClaim claim = LockClaim::draw(name);
    const Failure loss{Code::lock_lost, claim.key + " was lost while in use", Executed::unknown};
    const std::shared_ptr<LockState> state(
        new LockState{{engine, Code::condition_failed, loss}, std::move(claim)});
    return acquire<Lock, LockRenewer>(state, options);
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
    return When::value(state_->claim.key, state_->claim.value);
}

Call<Nothing> Lock::ended() const {
    return detail::await_end(state_);
}

Call<Nothing> Lock::release() const {
    return detail::give_back(state_, [state = state_] {
        return detail::call(state->engine,
                            {state->claim.release_request(), state->engine->time_for({})},
                            detail::read_deleted);
    });
}

}  // namespace raftbus::v1
