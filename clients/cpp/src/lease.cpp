// SPDX-License-Identifier: MPL-2.0
// lease: a lease that is kept alive.
//
// Owns: granting, renewing and revoking. Must not know: sockets, sessions.

#include "clients/cpp/src/activities.hpp"
#include "clients/cpp/src/renewal.hpp"

namespace raftbus::v1 {
namespace detail {

struct LeaseState : RenewalState {
    LeaseId id = 0;  // set before a Lease exists
};

class LeaseRenewer final : public Renewer {
public:
    LeaseRenewer(Core& core, const std::shared_ptr<LeaseState>& state, Milliseconds ttl,
                 Callback granted)
        : Renewer(core, state, ttl, std::move(granted)), state_(*state) {}

    void acquire() { send(grant_lease(state_.engine, ttl_, {}), &LeaseRenewer::on_granted); }

private:
    void on_granted(Outcome<LeaseId> granted) {
        if (!granted) return stop(granted.failure());
        state_.id = granted.value();
        state_.loss = {Code::lease_expired,
                       "lease " + std::to_string(state_.id) + " was lost in use",
                       Executed::unknown};
        keep("granting the lease");
    }

    void renew() override {
        send(renew_lease(state_.engine, state_.id, {}), &LeaseRenewer::on_renewed<Milliseconds>);
    }

    LeaseState& state_;  // The base class keeps the state alive.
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
    const std::shared_ptr<LeaseState> state(new LeaseState{{engine, Code::lease_expired}});
    return acquire<Lease, LeaseRenewer>(state, ttl);
}

}  // namespace detail

Lease::Lease(std::shared_ptr<detail::LeaseState> state) : state_(std::move(state)) {}

Lease& Lease::operator=(Lease&& other) noexcept {
    const Lease old(std::exchange(state_, std::move(other.state_)));
    return *this;
}

Lease::~Lease() {
    if (!state_ || state_->released) return;
    const auto revoked = revoke().future();
    if (!on_client_thread()) revoked.wait();
}

LeaseId Lease::id() const {
    return state_->id;
}

bool Lease::alive() const {
    return state_->valid();
}

Call<Nothing> Lease::ended() const {
    return detail::await_end(state_);
}

Call<Nothing> Lease::revoke() const {
    return detail::give_back(
        state_, [state = state_] { return detail::revoke_lease(state->engine, state->id, {}); });
}

}  // namespace raftbus::v1
