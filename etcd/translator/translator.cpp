// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/translator.hpp"

#include <charconv>

#include "etcd/translator/exchange.hpp"
#include "etcd/translator/failures.hpp"
#include "etcd/translator/methods.hpp"

namespace raftbus::etcd {
namespace {

using namespace std::chrono_literals;

// The facts are refreshed at the first age, and calls wait for new ones from the second age on.
constexpr Duration kRefreshStatusAfter = 500ms, kStatusUsableFor = 2s;
// A stream that requires a leader ends after about three election timeouts without one.
constexpr Duration kLeaderlessMax = 1500ms;

}  // namespace

Translator::Translator(LocalSender& gateway, TranslatorOptions options, Moment now)
    : options_(std::move(options)),
      budget_(options_.memory_bytes),
      native_(gateway, budget_),
      now_(now) {}

std::shared_ptr<Exchange> Translator::begin(Call call, Responder& responder) {
    const bool needs_leader = call.needs_leader, streams = call.method->streams();
    auto exchange = std::make_shared<Exchange>(*this, std::move(call), responder);
    if (needs_leader && streams) {
        if (needing_leader_.empty()) run_at(now_ + kRefreshStatusAfter, [this] { check_leader(); });
        needing_leader_.push_back(exchange);
    }
    const Duration age = status_at_ ? now_ - *status_at_ : Duration::max();
    const bool waits = age >= kStatusUsableFor || (needs_leader && leaderless_since_);
    if (waits || age >= kRefreshStatusAfter) ask_status();
    if (waits)
        waiting_.push_back(exchange);
    else
        exchange->start();
    return exchange;
}

void Translator::advance(Moment now) {
    now_ = now;
    while (!timers_.empty() && timers_.begin()->first <= now_)
        timers_.extract(timers_.begin()).mapped()();
}

std::optional<Moment> Translator::next_due() const {
    return timers_.empty() ? std::nullopt : std::optional(timers_.begin()->first);
}

ResponseHeader Translator::header(std::uint64_t revision) {
    header_.revision = std::max(header_.revision, static_cast<std::int64_t>(revision));
    ResponseHeader header = header_;
    if (revision > 0) header.revision = static_cast<std::int64_t>(revision);
    return header;
}

void Translator::on_status(const Value& status) {
    const std::string_view cluster = status["cluster"].text();
    std::from_chars(cluster.data(), cluster.data() + cluster.size(), header_.cluster_id, 16);
    header_.member_id = status["node"].number();
    header_.raft_term = status["term"].number();
    header(status["applied"].number());
    status_at_ = now_;
    if (status["leader"].number() != 0)
        leaderless_since_.reset();
    else if (!leaderless_since_)
        leaderless_since_ = now_;
}

void Translator::ask_status() {
    if (std::exchange(asking_, true)) return;
    native_.send({}, {{"op", "STATUS"}}, [this](const Value& status) {
        asking_ = false;
        if (succeeded(status)) on_status(status);
        serve_waiting();
    });
}

void Translator::serve_waiting() {
    for (const std::weak_ptr<Exchange>& waiting : std::exchange(waiting_, {})) {
        const std::shared_ptr<Exchange> exchange = waiting.lock();
        if (!exchange) continue;
        if (exchange->call().needs_leader && leaderless_since_) exchange->finish(no_leader());
        exchange->start();
    }
}

void Translator::check_leader() {
    const bool lost = leaderless_since_ && *status_at_ - *leaderless_since_ >= kLeaderlessMax;
    std::erase_if(needing_leader_, [&](const std::weak_ptr<Exchange>& stream) {
        const std::shared_ptr<Exchange> exchange = stream.lock();
        if (exchange && lost) exchange->finish(no_leader());
        return !exchange || !exchange->open();
    });
    if (needing_leader_.empty()) return;
    ask_status();
    run_at(now_ + kRefreshStatusAfter, [this] { check_leader(); });
}

}  // namespace raftbus::etcd
