// SPDX-License-Identifier: MPL-2.0
// local_calls: the commands and queries of a program that embeds a node, from call to result.
//
// Owns: the session, deadlines, retries, and whether an outcome is unknown. Must not know: threads.
#pragma once

#include <map>
#include <raftbus/node.hpp>
#include <string>

#include "bus/client_port/local_clients.hpp"
#include "clients/cpp/core/body.hpp"
#include "clients/cpp/core/window.hpp"
#include "messages/protocol/errors.hpp"

namespace raftbus::embedded {

struct LocalCall {
    using Result = embedded::Node::Result;

    bool writes = false;  // It is true for a command, and false for a query.
    std::string value;
    embedded::Node::Consistency consistency = embedded::Node::Consistency::linearizable;
    Moment deadline;
    embedded::Node::Callback done;  // It must neither throw nor call LocalCalls.
};

// Returns the result of a call that has changed nothing.
LocalCall::Result not_executed(std::string error, std::string message);
LocalCall::Result not_executed(client::ErrorCode error, std::string message);
LocalCall::Result node_has_stopped();

// A client of the node's own gateway, which forwards commands to the leader. Every attempt of a
// command has the same session and number, so the command is applied at most once.
//
// Invariants: each started call ends exactly once. A call has at most one attempt in flight.
class LocalCalls {
public:
    // Only the loop's thread may use this object. Both arguments must outlive it.
    LocalCalls(v1::detail::Loop& loop, LocalClients& gateway);

    void start(LocalCall call);
    // Takes the replies that have arrived.
    void read_replies();
    // While the health has an error, all calls end at once with that error.
    void set_health(embedded::Node::Health health);
    // Sends no further attempt, so the calls that are not in flight end.
    void drain();
    // Ends all calls, because no further reply will come.
    void close();

private:
    using Reply = v1::detail::Reply;

    struct Pending {
        Pending(v1::detail::Loop& loop, LocalCall asked)
            : call(std::move(asked)), deadline(loop), retry(loop) {}

        LocalCall call;
        std::uint64_t id = 0;             // It identifies the call and all its attempts.
        v1::detail::Window::Place place;  // Its number is also that in the session.
        Moment sent;                      // The time of the last attempt.
        std::uint64_t session = 0;        // The session of the last attempt.
        bool in_flight = false;
        bool awaits_session = false;
        bool doubtful = false;  // An earlier attempt may have been executed.
        Duration pause = std::chrono::milliseconds(2);  // The time before the next attempt.
        // The result if the deadline passes now.
        LocalCall::Result failure =
            not_executed(client::ErrorCode::busy, "too many earlier calls are waiting");
        v1::detail::Timer deadline, retry;
    };

    void attempt(Pending& pending);
    void send(v1::detail::Body& body, std::uint64_t id, Duration timeout);
    void on_session(const Reply& reply);
    void on_reply(Pending& pending, const Reply& reply);
    void retry_or_fail(Pending& pending, LocalCall::Result failure, bool passes);
    void on_deadline(Pending& pending);
    void fail(Pending& pending, LocalCall::Result failure);
    void finish(Pending& pending, LocalCall::Result result);

    v1::detail::Loop& loop_;
    LocalClients& gateway_;
    v1::detail::Window writes_, reads_;
    std::map<std::uint64_t, Pending> pending_;  // By ID.
    std::uint64_t last_id_ = 0;
    std::uint64_t session_ = 0;          // It is 0 until a session is open.
    std::uint64_t session_request_ = 0;  // The ID of the SESSION in flight, or 0.
    embedded::Node::Health health_;
    bool draining_ = false;
};

}  // namespace raftbus::embedded
