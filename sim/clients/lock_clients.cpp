// SPDX-License-Identifier: MPL-2.0
#include "sim/clients/lock_clients.hpp"

#include <algorithm>

#include "messages/protocol/field.hpp"

namespace raftbus::sim {
namespace {

constexpr std::size_t kLocks = 2;
constexpr std::uint64_t kTtlMinMs = 400;
constexpr std::uint64_t kTtlMaxMs = 3'000;
constexpr Duration kThinkMax{1'000'000};
constexpr Duration kHoldMax{2'000'000};
constexpr Duration kTimeout{500'000};
constexpr Duration kGraceOfNode{50'000};    // beyond a request's timeout
constexpr Duration kAgainAfter{100'000};    // after a request that was refused or not answered
constexpr Duration kSilenceMax{1'500'000};  // then another node is asked
constexpr std::uint64_t kSignOfLifeMs = 200;

const Value kNoReply = Value::Map{{"error", to_string(ErrorCode::timeout)}};

}  // namespace

LockClients::LockClients(Cluster& cluster, const LockOptions& options)
    : cluster_(cluster), options_(options) {
    for (std::size_t i = 0; i < options.clients; ++i)
        all_.emplace_back(splitmix(options.seed + 104'729 * (i + 1)));
}

void LockClients::start() {
    for (std::size_t i = 0; i < all_.size(); ++i) later(i, kThinkMax);
}

bool LockClients::idle() const {
    return std::ranges::all_of(all_, [](const One& one) { return one.does == Does::nothing; });
}

// ---- what a client does

void LockClients::during_attempt(std::size_t number, Duration wait, std::function<void()> action) {
    cluster_.after(wait, [=, this, attempt = all_[number].attempt] {
        if (all_[number].attempt == attempt) action();
    });
}

void LockClients::later(std::size_t number, Duration wait_max) {
    const Duration wait = between(all_[number].random, Duration(1), wait_max);
    during_attempt(number, wait, [=, this] { next(number); });
}

void LockClients::next(std::size_t number) {
    switch (all_[number].does) {
        case Does::nothing:
            return want_some(number);
        case Does::takes:
            return take(number);
        case Does::waits:
            return wait(number);
        case Does::holds:
            return keep(number);
        case Does::gives_back:
            return give_back(number, all_[number].again);
    }
}

void LockClients::want_some(std::size_t number) {
    if (calm_) return;
    One& one = all_[number];
    one.key = "lock/" + std::to_string(one.random.below(kLocks));
    one.ttl_ms = kTtlMinMs + one.random.below(kTtlMaxMs - kTtlMinMs + 1);
    take(number);
}

void LockClients::take(std::size_t number) {
    One& one = all_[number];
    one.does = Does::takes;
    one.holder = "holder-" + std::to_string(++holders_);
    one.newest = newest_[one.key];
    send(number, Set{one.holder, {.if_revision = 0, .if_value = {}}}, kTimeout, one.ttl_ms);
}

// Until the key is gone.
void LockClients::wait(std::size_t number) {
    One& one = all_[number];
    one.does = Does::waits;
    one.heard = cluster_.now();
    send(number, AskWatch{.from = one.held_at + 1, .progress_ms = kSignOfLifeMs}, kTimeout);
}

// It gives up first: the key may be gone as soon as the certain time is over.
void LockClients::keep(std::size_t number) {
    One& one = all_[number];
    const Duration life = certain(one.ttl_ms);
    if (cluster_.now() >= std::min(one.wants_until, one.certain_until - life / 3))
        return give_back(number, false);
    send(number, Set{one.holder, {.if_revision = {}, .if_value = one.holder}}, life / 8,
         one.ttl_ms);
}

void LockClients::give_back(std::size_t number, bool again) {
    One& one = all_[number];
    one.does = Does::gives_back;
    one.again = again;
    send(number, Erase{{.if_revision = {}, .if_value = one.holder}}, kTimeout);
}

// ---- requests and replies

void LockClients::send(std::size_t number, const Ask& ask, Duration timeout, std::uint64_t ttl_ms) {
    One& one = all_[number];
    const std::uint64_t attempt = ++one.attempt;
    one.sent = cluster_.now();
    const Manner manner{.session = {}, .ttl_ms = ttl_ms};
    const ClientFrame frame{attempt_route("locker", number, attempt),
                            SharedBytes::own(pack_request(attempt, ask, one.key,
                                                          Reading::linearizable, timeout, manner))};
    const Duration way = up_to(one.random, options_.way_max);
    if (!chance(one.random, options_.lost)) {
        const NodeId node = cluster_.some_node(one.random, calm_);
        cluster_.after(way, [=, this] { cluster_.request(node, frame); });
    }
    const Duration patience = one.does == Does::waits ? kSilenceMax : timeout + kGraceOfNode;
    during_attempt(number, patience, [=, this] { receive(number, kNoReply); });
}

void LockClients::on_reply(const ClientFrame& frame) {
    const auto [number, attempt] = client_and_attempt(frame.route);
    const Value reply = unpack_reply(frame.body->view());
    One& one = all_.at(number);
    if (one.attempt != attempt || chance(one.random, options_.lost)) return;
    during_attempt(number, up_to(one.random, options_.way_max),
                   [this, number = number, reply] { receive(number, reply); });
}

ClientEvents::Heard LockClients::on_stream(const StreamFrame& frame) {
    const auto [number, attempt] = client_and_attempt(frame.route);
    if (all_.at(number).attempt != attempt) return ClientEvents::Heard::gone;
    receive(number, unpack_reply(frame.whole().view()));
    return ClientEvents::Heard::taken;
}

void LockClients::receive(std::size_t number, const Value& reply) {
    One& one = all_[number];
    if (one.does == Does::waits) return told(number, reply);
    ++one.attempt;  // it is answered
    const bool answers =
        reply[Field::ok].is_true() || client::error_in(reply) == ErrorCode::condition_failed;
    if (!answers && client::error_in(reply) != ErrorCode::timeout && !is_transient(reply))
        throw RuleBroken("a good request is refused: " + refusal_text(reply));
    if (!answers) {
        // It may have the lock, or get it yet: under this name it does not want it.
        if (one.does == Does::takes && client::error_in(reply) == ErrorCode::timeout)
            return give_back(number, true);
        return later(number, kAgainAfter);
    }
    if (one.does == Does::takes) return taken(number, reply);
    if (one.does == Does::holds) return renewed(number, reply);
    if (reply[Field::ok].is_true() && reply[Field::found].is_true())
        freed_[one.key] = std::max(freed_[one.key], reply[Field::revision].number());
    one.does = one.again ? Does::takes : Does::nothing;
    later(number, one.again ? kAgainAfter : kThinkMax);
}

void LockClients::taken(std::size_t number, const Value& reply) {
    One& one = all_[number];
    if (!reply[Field::ok].is_true()) {
        one.held_at = reply[Field::revision].number();
        return wait(number);
    }
    const std::uint64_t token = reply[Field::revision].number();
    if (!tokens_.insert(token).second)
        throw RuleBroken("two holders of locks have the token " + std::to_string(token));
    if (token <= one.newest)
        throw RuleBroken("a token falls: " + one.key + " had " + std::to_string(one.newest) +
                         ", and its next holder gets " + std::to_string(token));
    newest_[one.key] = std::max(newest_[one.key], token);
    one.does = Does::holds;
    one.wants_until = cluster_.now() + Duration(one.random.below(kHoldMax.count()));
    renewed(number, reply);
}

void LockClients::renewed(std::size_t number, const Value& reply) {
    One& one = all_[number];
    if (!reply[Field::ok].is_true()) {
        if (cluster_.now() < one.certain_until)
            throw RuleBroken(one.key + " is lost before its time is over");
        one.does = Does::nothing;
        return later(number, kThinkMax);
    }
    one.held_at = reply[Field::revision].number();
    one.certain_until = one.sent + certain(one.ttl_ms);
    check_alone(one);
    later(number, certain(one.ttl_ms) / 3);
}

void LockClients::check_alone(const One& one) const {
    const Moment now = cluster_.now();
    if (now >= one.certain_until) return;
    for (const One& other : all_)
        if (&other != &one && other.does == Does::holds && other.key == one.key &&
            now < other.certain_until)
            throw RuleBroken(one.key + " has two holders: " + other.holder + " and " + one.holder);
}

// A watch. Silence, or a refusal, sends the client to another node, and back from an earlier
// revision if that one is gone.
void LockClients::told(std::size_t number, const Value& reply) {
    One& one = all_[number];
    const Moment now = cluster_.now();
    if (client::error_in(reply) == ErrorCode::timeout) {
        if (now - one.heard >= kSilenceMax) return wait(number);
        return during_attempt(number, one.heard + kSilenceMax - now,
                              [=, this] { told(number, kNoReply); });
    }
    one.heard = now;
    const bool gone =
        reply[Field::event].text() == "delete" || reply[Field::event].text() == "expire";
    if (gone || client::error_in(reply) == ErrorCode::compacted ||
        client::error_in(reply) == ErrorCode::bad_revision) {
        ++one.attempt;
        one.does = Does::takes;
        return later(number, kAgainAfter);
    }
    if (!reply[Field::ok].is_true()) {
        ++one.attempt;
        return later(number, kAgainAfter);
    }
    const std::uint64_t freed = freed_[one.key];
    if (reply[Field::progress].is_true() && freed > one.held_at &&
        reply[Field::revision].number() >= freed)
        throw RuleBroken("a client that waits for " + one.key + " is not told that it is free");
}

}  // namespace raftbus::sim
