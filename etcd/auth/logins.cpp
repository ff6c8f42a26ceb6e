// SPDX-License-Identifier: MPL-2.0
#include "etcd/auth/logins.hpp"

#include <crypt.h>
#include <fmt/format.h>

#include <array>
#include <memory>
#include <utility>

#include "base/os/clock.hpp"
#include "base/os/peer_address.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus::etcd {
namespace {

constexpr std::size_t kWaitingPasswordsMax = 1'024;  // This limit applies to new passwords.
// No name and no password is this long, so a waiting login need not keep more of either.
constexpr std::size_t kLoginTextBytesMax = 512;
constexpr Duration kLoginLogBurst = std::chrono::seconds(20);  // One line costs a second.

// A setting of another method, or with an absurd cost, could occupy the thread for days.
bool is_usable_setting(const std::string& setting) {
    constexpr std::size_t kCostAt = 4;
    return setting.size() > kCostAt + 2 && setting.starts_with("$2") &&
           setting[kCostAt - 1] == '$' && setting.substr(kCostAt, 2) <= "16";
}

std::string bcrypt_of(const std::string& password, const std::string& setting) {
    if (password.contains('\0') || !is_usable_setting(setting)) return {};
    const auto scratch = std::make_unique<crypt_data>();
    const char* const hash =
        ::crypt_rn(password.c_str(), setting.c_str(), scratch.get(), sizeof *scratch);
    return hash != nullptr ? hash : "";
}

// Returns a setting with a random salt. The work doubles with each step of the cost.
std::string new_setting(unsigned cost) {
    std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> setting{};
    const char* const made =
        ::crypt_gensalt_rn("$2b$", cost, nullptr, 0, setting.data(), setting.size());
    return made != nullptr ? made : "";
}

}  // namespace

Logins::Logins(const LoginOptions& options, std::function<void()> wake,
               std::function<void(const std::string&)> warn)
    : bcrypt_cost_(options.bcrypt_cost),
      warn_(std::move(warn)),
      tokens_(options.token_ttl, options.token_expiry,
              std::bind_front(&Logins::log_old_token, this)),
      hashed_(std::move(wake)) {
    thread_.start("raftbus-bcrypt");
}

void Logins::start_hash(std::string password, std::string setting,
                        std::function<void(std::string)> then) {
    ++unfinished_;
    thread_.post([this, password = std::move(password), setting = std::move(setting),
                  then = std::move(then)]() mutable {
        hashed_.post([this, hash = bcrypt_of(password, setting), then = std::move(then)]() mutable {
            --unfinished_;
            then(std::move(hash));
        });
    });
}

std::string Logins::issue_token(std::string_view user, std::uint32_t generation) {
    return tokens_.issue(user, generation, wall_now());
}

auth::Login Logins::check_token(const std::string& token, Moment now) {
    return tokens_.check(token, now, wall_now());
}

bool Logins::hash(std::string password, std::string current,
                  std::function<void(std::string hash)> then) {
    if (unfinished_ >= kWaitingPasswordsMax) return false;
    const auto salt_unless_unchanged = [this, password, current,
                                        then = std::move(then)](const std::string& hash) {
        if (!current.empty() && hash == current) return then(current);
        start_hash(password, new_setting(bcrypt_cost_), then);
    };
    start_hash(std::move(password), std::move(current), salt_unless_unchanged);
    return true;
}

void Logins::verify(Attempt attempt) {
    for (std::string* const text : {&attempt.user, &attempt.password}) {
        text->resize(std::min(text->size(), kLoginTextBytesMax));
        text->shrink_to_fit();
    }
    const std::string address = peer_address(attempt.socket);
    queue_.add({std::move(attempt), address.substr(0, address.rfind(':')), steady_now()});
    check_next();
}

void Logins::advance(Moment now) {
    if (const std::optional<Moment> due = queue_.next_due(); due && now >= *due) check_next();
}

void Logins::check_next() {
    const LoginQueue::Login* const login = queue_.begin_check(steady_now());
    if (login == nullptr) return;
    const std::string& expected = login->attempt.password_hash;
    // An unknown user takes as long as a known one, so that the time reveals no names.
    start_hash(login->attempt.password, expected.empty() ? new_setting(bcrypt_cost_) : expected,
               [this, login](const std::string& hash) {
                   const bool correct =
                       !hash.empty() && equal_in_constant_time(hash, login->attempt.password_hash);
                   if (!correct) log_failure(*login);
                   queue_.end_check(correct, steady_now());
                   check_next();
               });
}

// Tokens also expire while all clocks agree, so one line in ten minutes is enough.
void Logins::log_old_token(std::string_view user, Duration age) {
    const Moment now = steady_now();
    if (now < next_line_on_tokens_) return;
    next_line_on_tokens_ = now + std::chrono::minutes(10);
    warn_(fmt::format(
        "refused a token of the user \"{}\" as expired, because it is {} s old by this machine's "
        "clock; if the client has only just logged in, synchronize the clocks of the members",
        client::printable(user), age / std::chrono::seconds(1)));
}

void Logins::log_failure(const LoginQueue::Login& login) {
    ++unlogged_;
    const Moment now = steady_now();
    if (!log_lines_.left(now, kLoginLogBurst)) return;
    log_lines_.spend(1, 1, now);
    const std::uint64_t omitted = std::exchange(unlogged_, 0) - 1;
    warn_(fmt::format(
        "failed login of the user \"{}\" from {}: {}{}", client::printable(login.attempt.user),
        login.host,
        login.attempt.password_hash.empty() ? "the user is unknown, or has no password"
                                            : "the password is wrong",
        omitted > 0 ? fmt::format(" ({} earlier failures were not logged)", omitted) : ""));
}

}  // namespace raftbus::etcd
