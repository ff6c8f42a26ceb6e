// SPDX-License-Identifier: MPL-2.0
// login: the web UI of a secured node. A user presents a key file, and the node then acts as an
// ordinary client with that credential, so the cluster checks every request. Thread-safe.
//
// Owns: the tokens and their lifetimes. Credentials stay in memory only while a token needs them.
#pragma once

#include <list>

#include "clients/cpp/blocking/client.hpp"
#include "observe/page/site.hpp"

namespace raftbus::observe::page {

class Login {
public:
    // Returns the maximum number of open files of one user's clients.
    static std::uint64_t files_per_user(std::uint64_t members);

    // `endpoint` is this node's client port, and `server_key` is that port's public key. A login of
    // one user more than `users_max` ends the sessions of the user who was inactive longest.
    // `of_node` fills the charts for the time before a login, and must outlive this object.
    Login(std::string endpoint, std::string server_key, std::size_t users_max,
          const Trends& of_node);

    http::Response answer(const http::Request& request);

private:
    class User;
    struct Session {
        std::string token;
        std::shared_ptr<User> user;
        Moment began, used;
    };

    http::Response log_in(const std::string& key_file);
    std::shared_ptr<User> user_with(const auth::ClientKey& key);
    std::shared_ptr<User> user_of(std::string_view token);
    void end_sessions(const std::function<bool(const Session&)>& ends);

    const std::string endpoint_, server_key_;
    const std::size_t users_max_;
    const Trends& of_node_;
    const blocking::SharedContext context_ = blocking::started_context();
    Feed no_feed_;
    Site entrance_{no_feed_, {.mode = "login"}};  // It serves the HTML.
    std::timed_mutex logging_in_;  // Logins take turns, so they cannot occupy every worker.
    std::mutex mutex_;             // It guards sessions_.
    std::list<Session> sessions_;  // The session that was used last comes first.
};

}  // namespace raftbus::observe::page
