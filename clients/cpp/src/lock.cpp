// SPDX-License-Identifier: MPL-2.0
// lock: locks, as docs/clients/coordination.md describes them and `raftbus lock` takes them.
//
// Owns: taking, renewing and giving back. Must not know: sockets, sessions.
#include <unistd.h>

#include <atomic>
#include <random>

#include "clients/cpp/src/activities.hpp"

namespace raftbus::v1 {
namespace detail {

class Holder;

struct LockState {
    bool held() const { return !engine->inherited() && steady_now() < certain_until.load(); }
    Failure loss() const {
        return {Code::lock_lost, key + " was lost while in use", Executed::unknown};
    }

    const SharedEngine engine;
    const std::string key, value;
    Revision token = 0;  // set before a Lock exists
    std::atomic<Moment> certain_until{};
    std::atomic<bool> released{false};  // release() has begun
    std::atomic<bool> intact{false};    // it was held until then
    std::weak_ptr<Holder> holder = {};  // only for the client's thread
};

// Takes the lock, and then keeps it.
class Holder final : public Activity {
public:
    Holder(Core& core, std::shared_ptr<LockState> state, const LockOptions& options,
           Call<Lock>::Callback taken)
        : Activity(core),
          state_(std::move(state)),
          ttl_(options.ttl),
          taken_(std::move(taken)),
          next_(core.loop),
          limit_(core.loop) {
        if (options.wait) wait_until_ = steady_now() + bounded(*options.wait);
    }

    void take() {
        limit_.stop();  // a SET that is on its way may take the lock
        write({.if_revision = 0, .ttl = ttl_}, &Holder::on_tried);
    }

    void tell_end(Call<Nothing>::Callback callback) { told_.push_back(std::move(callback)); }

    void stop(std::optional<Failure> why) override {
        const auto self = leave();
        stopped_ = true;
        state_->certain_until = Moment();
        if (taken_) return taken_(why.value_or(closed_failure()));
        for (const auto& callback : told_)
            callback(state_->intact ? Outcome<Nothing>(Nothing()) : state_->loss());
    }

private:
    static constexpr Duration kRetryAfter = Milliseconds(100);

    // A callback that does nothing once this holder has stopped.
    template <class T>
    std::function<void(T)> handler(void (Holder::*method)(T)) {
        return [this, method, alive = weak_from_this()](T outcome) {
            const auto self = alive.lock();
            if (self && !stopped_) (this->*method)(std::move(outcome));
        };
    }

    void write(const WriteOptions& options, void (Holder::*then)(Outcome<Revision>)) {
        sent_ = steady_now();
        set(state_->engine, state_->key, state_->value, options).then(handler(then));
    }

    // ---- taking

    void on_tried(Outcome<Revision> tried) {
        if (!tried && tried.failure().code == Code::condition_failed)
            return wait_for(tried.failure().reply["revision"].number());
        if (!tried) return stop(tried.failure());
        state_->token = tried.value();
        extend();
        if (!state_->held())
            return stop(Failure{Code::lock_lost, "taking " + state_->key +
                                                     " took longer than it lasts: raise its ttl"});
        std::exchange(taken_, {})(Lock(state_));
    }

    void wait_for(Revision other) {
        if (wait_until_)
            limit_.start(*wait_until_ - steady_now(), [this] {
                stop(Failure{Code::lock_held, state_->key + " has another holder"});
            });
        watch(state_->engine, "key", state_->key, {.after = other})
            .then(handler(&Holder::on_watching));
    }

    void on_watching(Outcome<Stream<Change>> changes) {
        if (!changes) return on_watch_ended(changes.failure());
        changes_.emplace(std::move(changes).value()).next().then(handler(&Holder::on_change));
    }

    void on_change(Outcome<std::optional<Change>> change) {
        if (change && change.value() && change.value()->event == Change::Event::set)
            return changes_->next().then(handler(&Holder::on_change));
        changes_.reset();
        if (!change) return on_watch_ended(change.failure());
        take();
    }

    void on_watch_ended(const Failure& why) {
        if (why.code != Code::compacted && why.code != Code::bad_revision) return stop(why);
        next_.start(kRetryAfter, [this] { take(); });
    }

    // ---- keeping

    // Counts from before the write was sent, so this holder gives up before the key expires.
    void extend() {
        const Duration ttl = bounded(ttl_);
        state_->certain_until = sent_ + ttl;
        const Duration left = sent_ + ttl - steady_now();
        limit_.start(left, [this] { stop(state_->loss()); });
        renew_after(left - ttl * 2 / 3);
    }

    void renew_after(Duration time) {
        next_.start(std::max(time, bounded(ttl_) / 30), [this] {
            write({.if_value = state_->value, .ttl = ttl_}, &Holder::on_renewed);
        });
    }

    void on_renewed(Outcome<Revision> renewed) {
        if (!state_->held()) return stop(state_->loss());  // held() never becomes true again
        if (renewed) return extend();
        const Code code = renewed.failure().code;
        if (code == Code::condition_failed || code == Code::closed) return stop(state_->loss());
        renew_after({});
    }

    const std::shared_ptr<LockState> state_;
    const Milliseconds ttl_;
    std::optional<Moment> wait_until_;
    Call<Lock>::Callback taken_;  // empty once the lock is taken
    std::vector<Call<Nothing>::Callback> told_;
    std::optional<Stream<Change>> changes_;
    Moment sent_;  // of the last write
    bool stopped_ = false;
    Timer next_;   // the next write
    Timer limit_;  // the end of the wait, or of the lock
};

namespace {

std::string describe_holder() {
    char host[256] = "unknown";
    (void)gethostname(host, sizeof host - 1);
    std::random_device random;
    const std::uint64_t id = std::uint64_t{random()} << 32 | random();
    return std::string("host=") + host + " pid=" + std::to_string(getpid()) +
           " id=" + std::to_string(id);
}

Outcome<Nothing> end_of(const LockState& state) {
    return state.intact ? Outcome<Nothing>(Nothing()) : state.loss();
}

void give_back(const std::shared_ptr<LockState>& state, const Call<Nothing>::Callback& callback) {
    if (state->released.exchange(true)) return callback(end_of(*state));
    state->intact = state->held();
    if (const auto holder = state->holder.lock()) holder->stop({});
    erase(state->engine, state->key, {.if_value = state->value}).then([=](Outcome<Deleted> done) {
        // After any other failure the key is left to expire.
        if (!done && done.failure().code == Code::condition_failed) state->intact = false;
        callback(end_of(*state));
    });
}

}  // namespace

Call<Lock> lock(const SharedEngine& engine, std::string_view name, const LockOptions& options) {
    const std::shared_ptr<LockState> state(
        new LockState{engine, "lock/" + std::string(name), describe_holder()});
    return Call<Lock>([=](Call<Lock>::Callback taken) {
        state->engine->post([=](Core* core) {
            if (core == nullptr) return taken(closed_failure());
            const auto holder = core->begin<Holder>(state, options, taken);
            state->holder = holder;
            holder->take();
        });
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
    return state_->held();
}

When Lock::guard() const {
    return When::value(state_->key, state_->value);
}

Call<Nothing> Lock::ended() const {
    return Call<Nothing>([state = state_](Call<Nothing>::Callback callback) {
        state->engine->post([=](detail::Core* core) {
            const auto holder = core != nullptr ? state->holder.lock() : nullptr;
            if (holder) return holder->tell_end(callback);
            callback(detail::end_of(*state));
        });
    });
}

Call<Nothing> Lock::release() const {
    return Call<Nothing>([state = state_](Call<Nothing>::Callback callback) {
        state->engine->post([=](detail::Core* core) {
            if (core == nullptr) return callback(detail::end_of(*state));
            detail::give_back(state, callback);
        });
    });
}

}  // namespace raftbus::v1
