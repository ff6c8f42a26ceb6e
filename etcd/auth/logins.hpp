// SPDX-License-Identifier: MPL-2.0
// logins: the passwords and tokens of the etcd port, and the limit on failed attempts.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <unordered_map>

#include "etcd/auth/password_hasher.hpp"
#include "etcd/auth/tokens.hpp"
#include "etcd/translator/secrets.hpp"
#include "messages/auth/budget.hpp"

namespace raftbus::etcd {

struct LoginOptions {
    Duration token_ttl = std::chrono::minutes(5);
    unsigned bcrypt_cost = 10;
};

// Failures count for each pair of a client's host and a user, so that one host cannot lock a user
// out for the others. A pair may fail ten times at once, and then once a second.
class Logins final : public Secrets {
public:
    // Another thread calls `wake` when finish_jobs() has something to do.
    Logins(const LoginOptions& options, std::function<void()> wake);

    void finish_jobs() { hasher_.finish_jobs(); }

    const std::string& signer() const override { return tokens_.signer(); }
    std::string issue_token(std::string_view user, std::uint32_t generation) override;
    auth::Login check_token(const std::string& token, Moment now) override;
    bool hash(std::string password, std::function<void(std::string hash)> then) override;
    bool verify(Attempt attempt, std::function<void(bool correct)> then) override;

private:
    void count_failure(const std::string& client);

    const unsigned bcrypt_cost_;
    Tokens tokens_;
    std::unordered_map<std::string, auth::Budget> failures_;  // The key is a host and a user.
    PasswordHasher hasher_;
};

}  // namespace raftbus::etcd
