// SPDX-License-Identifier: MPL-2.0
#include "etcd/auth/login_queue.hpp"

#include <openssl/crypto.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.hpp"
#include "base/token_bucket.hpp"

namespace raftbus::etcd {
namespace {

constexpr Duration kLoginPenalty = std::chrono::seconds(1);
constexpr int kFailedLoginsAtOnce = 10;
constexpr Duration kLoginWaitMax = std::chrono::seconds(60);
constexpr std::size_t kWaitingLoginsMax = 8'192;  // One client may have half of them.
// Beyond this number of clients with recent failures, only the hasher's speed limits the others.
constexpr std::size_t kFailingClientsMax = 4'096;

// All names without a password count as one user, so that invented names gain no further turns.
std::string client_of(const LoginQueue::Login& login) {
    return login.host + ' ' + (login.attempt.password_hash.empty() ? "" : login.attempt.user);
}

bool is_same_guess(const Secrets::Attempt& a, const Secrets::Attempt& b) {
    return a.user == b.user && a.password_hash == b.password_hash &&
           equal_in_constant_time(a.password, b.password);
}

}  // namespace

bool equal_in_constant_time(const std::string& a, const std::string& b) {
    return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

void LoginQueue::add(Login login) {
    Line& line = lines_[client_of(login)];
    const auto has_room = [&] {
        return within_fair_share(line.size(), waiting_, kWaitingLoginsMax);
    };
    if (!has_room())
        waiting_ -= std::erase_if(line, [](const Login& one) { return !one.attempt.awaited(); });
    if (!has_room()) return login.attempt.then(Secrets::Verdict::unchecked);
    line.push_back(std::move(login));
    ++waiting_;
}

LoginQueue::Login LoginQueue::take_first(Line& line) {
    CHECK(!line.empty() && waiting_ >= line.size());
    Login first = std::move(line.front());
    line.pop_front();
    --waiting_;
    return first;
}

const LoginQueue::Login* LoginQueue::begin_check(Moment now) {
    if (checked_) return nullptr;
    due_.reset();
    const auto is_stale = [now](const Login& login) {
        return now - login.arrived >= kLoginWaitMax || !login.attempt.awaited();
    };
    for (std::size_t left = lines_.size(); left > 0; --left) {
        auto next = lines_.upper_bound(turn_);
        if (next == lines_.end()) next = lines_.begin();
        turn_ = next->first;
        Line& line = next->second;
        while (!line.empty() && is_stale(line.front()))
            take_first(line).attempt.then(Secrets::Verdict::unchecked);
        if (line.empty()) {
            lines_.erase(next);
        } else if (const Moment allowed = allowed_at(turn_); allowed > now) {
            due_ = std::min(allowed, due_.value_or(allowed));
        } else {
            due_.reset();
            return &checked_.emplace(take_first(line));
        }
    }
    return nullptr;
}

// A correct password is compared only with logins that could be checked now. To compare it with
// all waiting logins would test their guesses without any penalty.
void LoginQueue::end_check(bool correct, Moment now) {
    CHECK(checked_.has_value(), "a check has begun");
    const Login login = *std::exchange(checked_, std::nullopt);
    const auto is_same = [&](const Login& one) {
        return is_same_guess(one.attempt, login.attempt);
    };
    std::vector<Login> decided{login};
    if (correct) {
        for (auto& [client, line] : lines_)
            while (!line.empty() && allowed_at(client) <= now && is_same(line.front()))
                decided.push_back(take_first(line));
    } else {
        count_failure(turn_, now);
        Line& line = lines_.at(turn_);
        const auto same = std::stable_partition(line.begin(), line.end(), std::not_fn(is_same));
        std::move(same, line.end(), std::back_inserter(decided));
        line.erase(same, line.end());
        waiting_ -= decided.size() - 1;
    }
    for (const Login& one : decided)
        one.attempt.then(correct ? Secrets::Verdict::correct : Secrets::Verdict::wrong);
}

Moment LoginQueue::allowed_at(const std::string& client) const {
    const auto penalty = penalty_ends_.find(client);
    if (penalty == penalty_ends_.end()) return Moment::min();
    return penalty->second - (kFailedLoginsAtOnce - 1) * kLoginPenalty;
}

void LoginQueue::count_failure(const std::string& client, Moment now) {
    if (penalty_ends_.size() >= kFailingClientsMax)
        std::erase_if(penalty_ends_, [now](const auto& entry) { return entry.second <= now; });
    if (penalty_ends_.size() >= kFailingClientsMax && !penalty_ends_.contains(client)) return;
    Moment& end = penalty_ends_[client];
    end = std::max(end, now) + kLoginPenalty;
}

}  // namespace raftbus::etcd
