// SPDX-License-Identifier: MPL-2.0
// client: sends requests to a cluster, through whichever node answers.
//
// Owns: one connection per endpoint, the choice among them, the session for writes, and the rules
// for retries. Reads, and requests that a node did not execute, are repeated until the timeout; a
// write whose outcome is unknown is repeated only in a session, under its number. Must not know:
// Raft, output, verbs.
//
// Not for use from several threads at once.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/connection.hpp"
#include "client/failure.hpp"
#include "messages/client/value.hpp"

namespace raftbus::cli {

enum class Effect {  // may it be asked twice?
    reads,           // yes
    writes,          // not if it may have happened
    writes_once,     // yes: in a session it happens once
};

struct Reply {
    Value body;
    std::string endpoint;            // of the node that replied
    std::chrono::microseconds took;  // from sending to receiving

    bool ok() const { return body["ok"].is_true(); }
    std::string_view error() const { return body["error"].text(); }
};

// The reply of one of several nodes.
struct Answer {
    std::string endpoint;
    std::optional<Reply> reply;
    std::string reason;         // why there is no reply
    bool unauthorized = false;  // the reason is about keys
};

class Client {
public:
    // `endpoints` as tcp://host:port, at least one.
    Client(std::vector<std::string> endpoints, std::chrono::microseconds timeout,
           auth::ClientKey key = {}, SharedContext context = std::make_shared<zmq::context_t>());

    // Sends a request: the field `op` and the fields that belong to it. Returns the reply, which
    // may be a refusal. Throws Failure: unreachable, unknown (no reply in time, or the connection
    // broke during a write), interrupted. The first call with `writes_once` opens a session for all
    // later ones. If the cluster does not support sessions, the request is sent as with `writes`.
    Reply call(Value::Map request, Effect effect);

    // Asks all endpoints once, at the same time. Does not throw if some do not answer.
    std::vector<Answer> ask_each(const std::vector<std::string>& endpoints, Value::Map request,
                                 std::chrono::microseconds timeout);

    const std::vector<std::string>& endpoints() const { return endpoints_; }
    // The endpoint that is asked first: the last that answered.
    const std::string& preferred() const { return endpoints_[preferred_]; }
    std::chrono::microseconds timeout() const { return timeout_; }
    const auth::ClientKey& key() const { return key_; }
    const SharedContext& context() const { return context_; }

private:
    using Clock = std::chrono::steady_clock;

    // The outcome of a request: the last reply, and whether an earlier attempt got none.
    struct Fate {
        Reply reply;
        bool doubtful = false;
    };

    Reply write_once(Value::Map request, Clock::time_point deadline);
    std::optional<Reply> open_session(Clock::time_point deadline);
    Fate try_until(const Value::Map& request, Effect effect, Clock::time_point deadline);
    Connection& reach(Clock::time_point deadline);
    std::optional<Reply> ask(Connection& connection, Value::Map request,
                             Clock::time_point deadline);
    void give_up_on_preferred();
    void pause(Clock::time_point until);

    std::vector<std::string> endpoints_;
    std::chrono::microseconds timeout_;
    auth::ClientKey key_;
    SharedContext context_;
    std::vector<std::unique_ptr<Connection>> connections_;  // one per endpoint; null: not opened
    std::size_t preferred_ = 0;
    std::uint64_t last_id_ = 0;
    std::optional<std::uint64_t> session_;  // nullopt: not opened yet, or expired
    std::uint64_t last_seq_ = 0;            // the last number used in it
    bool knows_sessions_ = true;            // whether the cluster has sessions, as far as is known
};

// A node closes the connection on a longer message (docs/protocol.md, Limits).
inline constexpr std::size_t kMessageBytesMax = 16 << 20;

// The exit code for a refusal.
Exit exit_of(const Value& reply);
// Returns the reply if it is a success, and throws the Failure for a refusal.
const Reply& succeeded(const Reply& reply);

}  // namespace raftbus::cli
