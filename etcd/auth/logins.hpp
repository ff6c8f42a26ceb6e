// SPDX-License-Identifier: MPL-2.0
// logins: the passwords and tokens of the etcd port, and the log of failed logins.
#pragma once

#include <chrono>
#include <functional>
#include <string>

#include "base/os/inbox.hpp"
#include "base/os/task_threads.hpp"
#include "base/token_bucket.hpp"
#include "etcd/auth/login_queue.hpp"
#include "etcd/auth/tokens.hpp"
#include "etcd/translator/secrets.hpp"

namespace raftbus::etcd {

struct LoginOptions {
    Duration token_ttl = std::chrono::minutes(5);
    unsigned bcrypt_cost = 10;
    Tokens::Expiry token_expiry = Tokens::Expiry::after_last_use;
};

// Computes bcrypt hashes on a thread of its own, so that no request waits for one.
class Logins final : public Secrets {
public:
    // Another thread calls `wake` when finish_jobs() has something to do. `warn` logs a line.
    Logins(const LoginOptions& options, std::function<void()> wake,
           std::function<void(const std::string&)> warn);

    void finish_jobs() {
        if (unfinished_ > 0) hashed_.run_tasks();
    }
    // Resumes the logins that earlier failures have delayed. Call it at next_due() at the latest.
    void advance(Moment now);
    std::optional<Moment> next_due() const { return queue_.next_due(); }

    const std::string& signer() const override { return tokens_.signer(); }
    std::string issue_token(std::string_view user, std::uint32_t generation) override;
    auth::Login check_token(const std::string& token, Moment now) override;
    void verify(Attempt attempt) override;
    bool hash(std::string password, std::string current,
              std::function<void(std::string hash)> then) override;

private:
    // The hash is empty if the password or the setting is invalid. An existing hash can be the
    // setting; the result equals it if the password is correct. Jobs end in their order.
    void start_hash(std::string password, std::string setting,
                    std::function<void(std::string)> then);
    void check_next();
    void log_old_token(std::string_view user, Duration age);
    void log_failure(const LoginQueue::Login& login);

    const unsigned bcrypt_cost_;
    const std::function<void(const std::string&)> warn_;
    Tokens tokens_;
    LoginQueue queue_;
    TokenBucket log_lines_;
    std::uint64_t unlogged_ = 0;  // The number of failures since the last line.
    Moment next_line_on_tokens_;
    std::size_t unfinished_ = 0;  // The number of hashes whose functions have not been called.
    Inbox hashed_;
    TaskThreads thread_;  // It uses the other members, so it comes last.
};

}  // namespace raftbus::etcd
