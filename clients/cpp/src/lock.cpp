// SPDX-License-Identifier: MPL-2.0
// lock: locks, as docs/clients/coordination.md describes them and `raftbus lock` takes them.
//
// Owns: taking, renewing and giving back. Must not know: sockets, sessions.

#include <random>

#include "clients/cpp/src/activities.hpp"
#include "clients/cpp/src/renewal.hpp"
#include "os/this_process.hpp"

namespace raftbus::v1 {
namespace detail {

struct LockState : RenewalState {
    const std::string key, value;
    Revision token = 0;  // set before a Lock exists
};

// Waits until the lock is free, takes it, and then renews it.
class LockRenewer final : public Renewer {
public:
    LockRenewer(Core& core, const std::shared_ptr<LockState>& state, const LockOptions& options,
                Callback taken)
        : Renewer(core, state, options.ttl, std::move(taken)), state_(*state) {
        if (options.wait) wait_until_ = steady_now() + bounded(*options.wait);
    }

    void acquire() {
        limit_.stop();  // a SET that is on its way may take the lock
        send(set(state_.engine, state_.key, state_.value, {.if_revision = 0, .ttl = ttl_}),
             &LockRenewer::on_tried);
    }

private:
    static constexpr Duration kRetryAfter = Milliseconds(100);

    void on_tried(Outcome<Revision> tried) {
        if (!tried && tried.failure().code == Code::condition_failed)
            return wait_for(tried.failure().reply["revision"].number());
        if (!tried) return stop(tried.failure());
        state_.token = tried.value();
        keep("taking " + state_.key);
    }

    void wait_for(Revision other) {
        if (wait_until_)
            limit_.start(*wait_until_ - steady_now(), [this] {
                stop(Failure{Code::lock_held, state_.key + " has another holder"});
            });
        watch<Change>(state_.engine, {{"key", blob(state_.key)}}, {.after = other})
            .then(handler(&LockRenewer::on_watching));
    }

    void on_watching(Outcome<Stream<Change>> changes) {
        if (!changes) return on_watch_ended(changes.failure());
        changes_.emplace(std::move(changes).value()).next().then(handler(&LockRenewer::on_change));
    }

    void on_change(Outcome<std::optional<Change>> change) {
        if (change && change.value() && change.value()->event == Change::Event::set)
            return changes_->next().then(handler(&LockRenewer::on_change));
        changes_.reset();
        if (!change) return on_watch_ended(change.failure());
        acquire();
    }

    void on_watch_ended(const Failure& why) {
        if (why.code != Code::compacted && why.code != Code::bad_revision) return stop(why);
        next_.start(kRetryAfter, [this] { acquire(); });
    }

    void renew() override {
        send(set(state_.engine, state_.key, state_.value, {.if_value = state_.value, .ttl = ttl_}),
             &LockRenewer::on_renewed<Revision>);
    }

    LockState& state_;  // The base class keeps the state alive.
    std::optional<Moment> wait_until_;
    std::optional<Stream<Change>> changes_;
};

Call<Lock> lock(const SharedEngine& engine, std::string_view name, const LockOptions& options) {
    const std::string key = "lock/" + std::string(name);
    const Failure loss{Code::lock_lost, key + " was lost while in use", Executed::unknown};
    std::random_device random;
    const std::string id = std::to_string(std::uint64_t{random()} << 32 | random());
    const std::shared_ptr<LockState> state(
        new LockState{{engine, Code::condition_failed, loss}, key, describe_holder(id)});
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
    return When::value(state_->key, state_->value);
}

Call<Nothing> Lock::ended() const {
    return detail::await_end(state_);
}

Call<Nothing> Lock::release() const {
    return detail::give_back(state_, [state = state_] {
        return detail::erase(state->engine, state->key, {.if_value = state->value});
    });
}

}  // namespace raftbus::v1
