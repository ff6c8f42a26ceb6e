// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/blocking/held_lock.hpp"

#include <algorithm>
#include <utility>

#include "clients/cpp/blocking/core.hpp"
#include "clients/cpp/core/lock_holder.hpp"

namespace raftbus::blocking {

// Records what the core's holder reports. The caller acts on it between two turns of the loop,
// where exceptions and further calls are allowed.
class HeldLock::Holding final : public core::LockHolder::Listener {
public:
    Holding(Client& through, const std::string& name, LockMode mode,
            std::optional<Duration> chosen_ttl, std::optional<Duration> wait)
        : client(through), claim(core::LockClaim::draw(name, mode)) {
        Core& core = *client.core_;
        core::LockHolder::Terms terms{.wait = wait,
                                      .timeout = {client.timeout(), client.outlasts_failover()}};
        if (chosen_ttl) {
            terms.ttl_ms = *chosen_ttl / std::chrono::milliseconds(1);
            // A renewal gives up on a node early enough to try another one.
            terms.renewal_patience = std::min(*chosen_ttl / 8, core::kQuickPatience);
        }
        holder.emplace(core.loop, core.nodes, core.calls, *this, claim, terms);
    }

    // Returns the reply to the last attempt, or throws the Failure for its absence.
    Reply take_reply() {
        const Reply reply =
            client.reply_from(*std::exchange(attempt, std::nullopt), Effect::writes_once);
        if (client.observer_ != nullptr) client.observer_->replied(reply);
        return reply;
    }

    [[noreturn]] void throw_not_taken() const {
        if (failure->code == v1::Code::lock_lost) throw Failure(Exit::lock_lost, failure->message);
        if (failure->code == v1::Code::bad_request && failure->reply.empty())
            throw Failure(Exit::refused, failure->message);
        Client::Fate fate;
        fate.note(*failure);
        succeeded(client.reply_from(std::move(fate), Effect::reads));
        throw Failure(Exit::refused, failure->message);
    }

    Client& client;
    const core::LockClaim claim;
    std::optional<core::LockHolder> holder;
    std::optional<Client::Fate> attempt;  // The attempt whose reply has not been taken yet.
    bool begins_to_wait = false;          // The caller has not been told yet.
    std::optional<v1::Failure> failure;
    std::optional<NativeRequest> withdrawal;  // It is set when release() ends the holder.
    std::optional<std::uint64_t> token;
    Duration ttl{};
    Moment certain_until;
    bool removed = false;

private:
    void on_request(NativeRequest& request) override {
        ttl = holder->ttl();
        if (client.observer_ != nullptr) client.observer_->prepare(request);
    }
    void on_outcome(const Outcome<core::Reply>& outcome, const core::Attempt& last) override {
        attempt.emplace().note(outcome);
        attempt->last = last;
    }
    void on_waiting() override { begins_to_wait = true; }
    void on_taken(std::uint64_t fencing_token) override { token = fencing_token; }
    void on_not_taken(const v1::Failure& why) override { failure = why; }
    void on_extended(Moment until) override { certain_until = until; }
    void on_lost(core::Renewal::Loss loss) override { removed = loss == core::Renewal::Loss::gone; }
};

HeldLock::HeldLock(Client& client, const std::string& name, LockMode mode,
                   std::optional<Duration> ttl, std::optional<Duration> wait)
    : holding_(std::make_unique<Holding>(client, name, mode, ttl, wait)) {}

HeldLock::~HeldLock() = default;

bool HeldLock::acquire(const std::function<void()>& on_waiting) {
    Holding& holding = *holding_;
    holding.holder->take();
    for (;;) {
        if (holding.attempt) {
            const Reply reply = holding.take_reply();
            if (reply.error() != ErrorCode::condition_failed) succeeded(reply);
        } else if (std::exchange(holding.begins_to_wait, false)) {
            on_waiting();
        } else if (holding.token) {
            return true;
        } else if (holding.failure) {
            if (holding.failure->code == v1::Code::lock_held) return false;
            holding.throw_not_taken();
        } else {
            turn(holding.client.core_->loop);
        }
    }
}

bool HeldLock::may_have_keys() const {
    return holding_->holder && holding_->holder->withdrawal();
}

std::string HeldLock::obstacle() const {
    return holding_->holder.value().obstacle();
}

void HeldLock::keep(Duration at_most, int descriptor) {
    core::Loop& loop = holding_->client.core_->loop;
    // Without a connection, only the next renewal would notice a restore or recovery.
    holding_->client.core_->nodes.search(steady_now() - std::chrono::milliseconds(500));
    loop.add_reader(descriptor, [] {});
    loop.turn(at_most);
    loop.remove_reader(descriptor);
}

HeldLock::Release HeldLock::release() try {
    // A third of the default time to live outlasts a failover.
    const Duration timeout =
        std::clamp<Duration>(ttl() / 3, std::chrono::seconds(2), std::chrono::seconds(30));
    if (holding_->holder) holding_->withdrawal = holding_->holder->withdrawal();
    holding_->holder.reset();
    const Client& like = holding_->client;
    like.core_->calls.close();
    Client releasing(like, timeout);
    const Reply reply = releasing.call(holding_->withdrawal.value(), Effect::writes_once);
    if (reply.ok()) return core::reports_no_release(reply.body) ? Release::not_held : Release::done;
    return reply.error() == ErrorCode::condition_failed ? Release::not_held : Release::failed;
} catch (const Failure&) {
    return Release::failed;
}

Duration HeldLock::ttl() const {
    return holding_->ttl;
}

std::uint64_t HeldLock::token() const {
    return holding_->token.value();
}

Moment HeldLock::certain_until() const {
    return holding_->certain_until;
}

bool HeldLock::removed() const {
    return holding_->removed;
}

}  // namespace raftbus::blocking
