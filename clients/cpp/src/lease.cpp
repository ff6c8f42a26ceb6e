// SPDX-License-Identifier: MPL-2.0
// lease: a lease that is kept alive.
//
// Owns: its renewal, revoking and listing the keys. Must not know: sockets, sessions.

#include "clients/cpp/src/activities.hpp"
#include "clients/cpp/src/renewal.hpp"

namespace raftbus::v1 {
namespace detail {

struct LeaseState : RenewalState {
    LeaseId id = 0;  // set before a Lease exists
};

class LeaseRenewer final : public Renewer, private Renewal::Listener {
public:
    LeaseRenewer(Core& core, const std::shared_ptr<LeaseState>& state, Milliseconds ttl,
                 Callback granted)
        : Renewer(core, state, std::move(granted)), state_(*state), ttl_(ttl) {}

    void acquire() {
        const auto finish = [this, sent = steady_now()](Outcome<Reply>&& reply) {
            on_granted(reply, sent);
        };
        core_.calls.start({client::GrantLease{on_wire(ttl_)}, state_.engine->time_for({})},
                          while_alive(alive_, finish));
    }

private:
    void on_granted(const Outcome<Reply>& granted, Moment sent) {
        if (!granted) return stop(granted.failure());
        state_.id = granted.value()[Field::lease].number();
        state_.loss = {Code::lease_expired,
                       "lease " + std::to_string(state_.id) + " was lost in use",
                       Executed::unknown};
        renewal_.emplace(core_.loop, core_.calls, static_cast<Renewal::Listener&>(*this),
                         Renewal::Terms{client::RenewOne{state_.id}, state_.gone, bounded(ttl_),
                                        state_.engine->time_for({}).time});
        if (renewal_->begin(sent)) return acquired();
        stop(Failure{Code::lease_expired,
                     "granting the lease took longer than it lasts: raise its ttl"});
    }

    void on_extended(Moment certain_until) override { state_.certain_until = certain_until; }
    void on_lost(Renewal::Loss) override { stop({}); }
    void end_requests() override {
        alive_.reset();
        renewal_.reset();
    }

    LeaseState& state_;  // The base class keeps the state alive.
    const Milliseconds ttl_;
    std::optional<Renewal> renewal_;
    std::shared_ptr<void> alive_ = std::make_shared<char>();
};

Call<DeletedKeys> revoke_lease(const SharedEngine& engine, LeaseId lease, Timeout timeout) {
    return call(engine, {client::Revoke{lease}, engine->time_for(timeout)}, read_deleted_keys);
}

namespace {

// The state of one lease_keys() call. `rest` is the part of the range that follows `keys`.
struct LeaseKeysListing {
    SharedEngine engine;
    LeaseId lease = 0;
    KeyRange rest;
    Timeout timeout;
    Call<std::vector<std::string>>::Callback done;
    std::vector<std::string> keys = {};
};

void list_remaining_keys(const std::shared_ptr<LeaseKeysListing>& listing) {
    const client::ListLeases list{.lease = listing->lease, .span = on_wire(listing->rest)};
    call(listing->engine, {list, listing->engine->time_for(listing->timeout)}, read_lease_keys)
        .then([listing](Outcome<LeaseKeysPage> page) {
            if (!page) return listing->done(page.failure());
            for (std::string& key : page->keys) listing->keys.push_back(std::move(key));
            if (!page->more || page->keys.empty()) return listing->done(std::move(listing->keys));
            const std::string start = listing->keys.back() + '\0';
            const std::optional<std::string> end = end_of(listing->rest);
            listing->rest = end ? KeyRange::between(start, *end) : KeyRange::from(start);
            list_remaining_keys(listing);
        });
}

}  // namespace

Call<std::vector<std::string>> lease_keys(const SharedEngine& engine, LeaseId lease,
                                          const KeyRange& keys, Timeout timeout) {
    return Call<std::vector<std::string>>([=](Call<std::vector<std::string>>::Callback done) {
        list_remaining_keys(std::make_shared<LeaseKeysListing>(
            LeaseKeysListing{engine, lease, keys, timeout, std::move(done)}));
    });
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
