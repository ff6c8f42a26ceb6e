// SPDX-License-Identifier: MPL-2.0
#include "observe/page/login.hpp"

#include <map>

#include "base/os/clock.hpp"
#include "base/program/json.hpp"
#include "messages/auth/curve.hpp"
#include "messages/protocol/field.hpp"
#include "observe/page/calls.hpp"
#include "observe/page/gatherer.hpp"

namespace raftbus::observe::page {
namespace {

using namespace std::chrono_literals;

constexpr Duration kSessionLifetime = 12h, kSessionIdleMax = 30min;
constexpr Duration kCredentialCheckEvery = 2s, kUserTimeout = 5s, kLoginWaitMax = 250ms;
constexpr std::size_t kSessionsPerUserMax = 16;
constexpr std::uint64_t kHistoryValueBytesMax = 1 << 20;

// A page of a key's history holds many values in the node's memory, so each value is cut.
Value with_bounded_history(Value request) {
    auto* fields = std::get_if<Value::Map>(&request.data);
    const std::uint64_t wanted = request["value_bytes"].number();
    if (!fields || (wanted > 0 && wanted <= kHistoryValueBytesMax)) return request;
    fields->emplace(fields->begin(), "value_bytes",
                    kHistoryValueBytesMax);  // The first one counts.
    return request;
}

Result<auth::ClientKey> key_in(std::string text, const std::string& server_key) {
    std::erase(text, '\r');
    if (text.starts_with("\xef\xbb\xbf")) text.erase(0, 3);
    Result<auth::ClientKey> key = auth::parse_client_key(text);
    if (!key) return key;
    if (public_key_of(key->own.secret) != key->own.public_key)
        return Error{"its public key and its secret key do not belong together"};
    if (key->server != server_key) return Error{"it belongs to another cluster"};
    return key;
}

}  // namespace

// All sessions of one credential share its connections.
class Login::User {
public:
    // Throws Failure if the node refuses the credential, or does not answer.
    User(const std::string& endpoint, const auth::ClientKey& key,
         const blocking::SharedContext& context, const Trends& of_node)
        : client_({endpoint}, kUserTimeout, key, context),
          name_(client_.ask(client::Status{})[Field::user].text()),
          calls_(client_, true, nullptr),
          feed_(&of_node),
          gatherer_(feed_, Gatherer::Keys::shown, {endpoint}, key, context),
          site_(feed_, {.mode = "login",
                        .writes = true,
                        .call =
                            [this](const Value& request) {
                                return calls_.call(with_bounded_history(request));
                            },
                        .user = name_}) {}

    const auth::ClientKey& key() const { return client_.key(); }

    // A node that does not answer leaves the last result in force.
    bool is_honoured() {
        const std::unique_lock lock(mutex_, std::try_to_lock);
        if (!lock || steady_now() < check_at_) return honoured_;
        const blocking::Answer answer =
            client_.ask_each(client_.endpoints(), client::Status{}, 2s).at(0);
        if (answer.unauthorized ||
            (answer.reply && answer.reply->error() == client::ErrorCode::unauthorized))
            honoured_ = false;
        check_at_ = steady_now() + kCredentialCheckEvery;
        return honoured_;
    }

    http::Response answer(http::Request request) {
        request.query = site_.token();
        return site_.answer(request);
    }

private:
    std::mutex mutex_;  // It guards client_ and check_at_.
    blocking::Client client_;
    Moment check_at_ = steady_now() + kCredentialCheckEvery;
    std::atomic<bool> honoured_{true};
    const std::string name_;
    Calls calls_;
    Feed feed_;
    Gatherer gatherer_;
    Site site_;
};

std::uint64_t Login::files_per_user(std::uint64_t members) {
    return Gatherer::files_max(members) + 4 * (members + 2);
}

Login::Login(std::string endpoint, std::string server_key, std::size_t users_max,
             const Trends& of_node)
    : endpoint_(std::move(endpoint)),
      server_key_(std::move(server_key)),
      users_max_(users_max),
      of_node_(of_node) {}

http::Response Login::answer(const http::Request& request) {
    end_sessions([now = steady_now()](const Session& session) {
        return now - session.began > kSessionLifetime || now - session.used > kSessionIdleMax;
    });
    if (request.path == "/") return entrance_.answer(request);
    if (request.post && request.path == "/login") return log_in(request.read_body());
    if (request.post && request.path == "/logout") {
        end_sessions(
            [&](const Session& session) { return is_secret(request.query, session.token); });
        return {200, "true", "application/json"};
    }
    const std::shared_ptr<User> user = user_of(request.query);
    if (user && user->is_honoured()) return user->answer(request);
    end_sessions([&](const Session& session) { return session.user == user; });
    return {401, "Log in with your key file."};
}

http::Response Login::log_in(const std::string& key_file) try {
    const Result<auth::ClientKey> key = key_in(key_file, server_key_);
    if (!key)
        return {400, "The key file cannot be used: " + key.error().message +
                         ". An admin can create one with raftbus keys add."};
    const std::unique_lock turn(logging_in_, kLoginWaitMax);
    if (!turn) return {429, "Another login is in progress. Try again in a moment."};
    const Session session{draw_secret(), user_with(*key), steady_now(), steady_now()};
    std::unique_lock lock(mutex_);
    sessions_.push_front(session);
    lock.unlock();
    std::map<const User*, std::size_t> kept;  // The number of sessions of each user who stays.
    end_sessions([&](const Session& other) {
        if (kept.size() == users_max_ && !kept.contains(other.user.get())) return true;
        return ++kept[other.user.get()] > kSessionsPerUserMax;
    });
    return {200, to_json(session.token), "application/json"};
} catch (const Failure& failure) {
    return {failure.transient() ? 503 : 403, "The login failed: " + failure.text("; ") + "."};
}

std::shared_ptr<Login::User> Login::user_with(const auth::ClientKey& key) {
    std::shared_ptr<User> known;
    std::unique_lock lock(mutex_);
    for (const Session& session : sessions_)
        if (session.user->key().own.public_key == key.own.public_key) known = session.user;
    lock.unlock();
    return known && known->is_honoured()
               ? known
               : std::make_shared<User>(endpoint_, key, context_, of_node_);
}

std::shared_ptr<Login::User> Login::user_of(std::string_view token) {
    const std::scoped_lock lock(mutex_);
    const auto found = std::ranges::find_if(
        sessions_, [&](const Session& session) { return is_secret(token, session.token); });
    if (found == sessions_.end()) return nullptr;
    found->used = steady_now();
    sessions_.splice(sessions_.begin(), sessions_, found);
    return found->user;
}

// Destroying a user waits for its threads, so the sessions are destroyed after the lock is
// released.
void Login::end_sessions(const std::function<bool(const Session&)>& ends) {
    std::list<Session> ended;
    const std::scoped_lock lock(mutex_);
    for (auto next = sessions_.begin(); next != sessions_.end();)
        if (const auto session = next++; ends(*session))
            ended.splice(ended.end(), sessions_, session);
}

}  // namespace raftbus::observe::page
