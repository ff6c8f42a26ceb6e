// SPDX-License-Identifier: MPL-2.0
// login_queue: decides which login is checked next. It bounds guessing by delay instead of refusal,
// so that a wrong password locks nobody out.
//
// A client is a pair of a host and a user. Clients take turns, and each client's logins keep their
// order. A client may fail ten checks at once; after that, it gets one check a second until it
// stops failing. Must not know: how a password is checked, and any clock.
//
// Invariants: at most one login is being checked. A login has its verdict only after its password
// was the subject of a check, or while it is next in line for a client that may fail a check.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>

#include "etcd/translator/secrets.hpp"

namespace raftbus::etcd {

// The time of the comparison depends only on the lengths.
bool equal_in_constant_time(const std::string& a, const std::string& b);

class LoginQueue {
public:
    struct Login {
        Secrets::Attempt attempt;
        std::string host;
        Moment arrived;
    };

    // The login ends as unchecked if too many logins wait.
    void add(Login login);
    // Returns the login to check now; null if one is being checked, or if all logins must wait. The
    // result is valid until end_check(). Logins that have waited too long end as unchecked.
    const Login* begin_check(Moment now);
    // Passes the verdict to that login, and to waiting logins with the same user and password.
    void end_check(bool correct, Moment now);
    // Returns when begin_check() must be called again, unless a check ends or a login arrives.
    std::optional<Moment> next_due() const { return due_; }

private:
    using Line = std::deque<Login>;

    Login take_first(Line& line);
    // Returns the time from which the client may fail another check.
    Moment allowed_at(const std::string& client) const;
    void count_failure(const std::string& client, Moment now);

    std::map<std::string, Line> lines_;  // The key is a client.
    std::size_t waiting_ = 0;            // The number of logins in all lines.
    std::string turn_;                   // The client that has had the last turn.
    std::optional<Login> checked_;       // It belongs to that client.
    std::optional<Moment> due_;
    // Each failure of a client moves its time one second further into the future.
    std::unordered_map<std::string, Moment> penalty_ends_;
};

}  // namespace raftbus::etcd
