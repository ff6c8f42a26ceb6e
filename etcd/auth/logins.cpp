// SPDX-License-Identifier: MPL-2.0
#include "etcd/auth/logins.hpp"

#include <openssl/crypto.h>

#include <utility>

#include "os/clock.hpp"
#include "os/peer_address.hpp"

namespace raftbus::etcd {
namespace {

constexpr Duration kFailureBurst = std::chrono::seconds(10);  // One failure costs a second.
// Beyond this number of clients with recent failures, only the hasher's speed limits the others.
constexpr std::size_t kFailingClientsMax = 4'096;

bool equal_in_constant_time(const std::string& a, const std::string& b) {
    return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace

Logins::Logins(const LoginOptions& options, std::function<void()> wake)
    : bcrypt_cost_(options.bcrypt_cost), tokens_(options.token_ttl), hasher_(std::move(wake)) {}

std::string Logins::issue_token(std::string_view user, std::uint32_t generation) {
    return tokens_.issue(user, generation, wall_now());
}

auth::Login Logins::check_token(const std::string& token, Moment now) {
    return tokens_.check(token, now, wall_now());
}

bool Logins::hash(std::string password, std::function<void(std::string hash)> then) {
    return hasher_.add(std::move(password), PasswordHasher::new_setting(bcrypt_cost_),
                       std::move(then));
}

bool Logins::verify(Attempt attempt, std::function<void(bool correct)> then) {
    const std::string address = peer_address(attempt.socket);
    const std::string client = address.substr(0, address.rfind(':')) + ' ' + attempt.user;
    const auto failed = failures_.find(client);
    if (failed != failures_.end() && !failed->second.left(steady_now(), kFailureBurst))
        return false;
    // An unknown user takes as long as a known one, so that the time reveals no names.
    std::string setting = attempt.password_hash.empty() ? PasswordHasher::new_setting(bcrypt_cost_)
                                                        : attempt.password_hash;
    return hasher_.add(std::move(attempt.password), std::move(setting),
                       [this, client, expected = std::move(attempt.password_hash),
                        then = std::move(then)](const std::string& hash) {
                           const bool correct =
                               !hash.empty() && equal_in_constant_time(hash, expected);
                           if (!correct) count_failure(client);
                           then(correct);
                       });
}

void Logins::count_failure(const std::string& client) {
    const Moment now = steady_now();
    if (failures_.size() >= kFailingClientsMax)
        std::erase_if(failures_, [&](const auto& entry) { return entry.second.left(now, {}); });
    if (failures_.size() < kFailingClientsMax || failures_.contains(client))
        failures_[client].spend(1, 1, now);
}

}  // namespace raftbus::etcd
