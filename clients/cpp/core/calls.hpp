// SPDX-License-Identifier: MPL-2.0
// calls: a request from its call to its outcome, over as many attempts as it takes.
//
// Owns: the session, deadlines, what may be sent again, and `executed`. Must not know: sockets.
#pragma once

#include <list>

#include "clients/cpp/core/nodes.hpp"
#include "clients/cpp/core/time_limit.hpp"
#include "clients/cpp/core/window.hpp"

namespace raftbus::v1::detail {

// A node closes the connection on a longer message (docs/reference/protocol.md, Limits).
inline constexpr std::size_t kMessageBytesMax = 16 << 20;

// A node usually gets this long for a first attempt.
inline constexpr Duration kQuickPatience = 1s;

// What a call has sent last.
struct Attempt {
    std::string endpoint;
    Duration took{};           // until its reply, or its end
    bool for_session = false;  // it asked for a session, so the request itself was not sent
    bool broke = false;        // its connection has
    bool refused = false;      // the node did not execute this attempt
    bool withheld = false;  // It was a QUERY that may have crashed its node, and is not repeated.
};

struct Request {
    enum class Kind {
        write,
        read,
        scan,     // a read of many keys, which must not delay other reads
        renewal,  // of a lease or a lock; it is repeated like a read, and waits for no other kind
        query,    // a read that runs the user's code, which may be slow or crash its node
        repeatable,  // a second execution does no harm, and one may take long
        once         // sent again only if it certainly was not executed
    };

    // A write is numbered in the client's session.
    Request(Kind kind, Body body, TimeLimit timeout)
        : kind(kind), in_session(kind == Kind::write), body(std::move(body)), timeout(timeout) {}
    // These two constructors take the kind from the table of operations.
    Request(Body body, TimeLimit timeout);
    // A user has written the fields. `endpoint` is in ZeroMQ's form; empty: any node.
    Request(Value::Map fields, TimeLimit timeout, std::string endpoint = {});

    bool reads() const {
        return kind == Kind::read || kind == Kind::scan || kind == Kind::renewal ||
               kind == Kind::query;
    }

    Kind kind;
    bool in_session;              // false for a write, too, if its caller numbers it
    bool has_timeout_ms = false;  // its caller has set the field
    Body body;
    TimeLimit timeout;
    Duration patience = kQuickPatience;  // The time for the first attempt.
    std::string at;
    // The endpoint that is asked first; it becomes that of the node that answers. May be null.
    std::shared_ptr<std::string> favourite;
    Attempt* last = nullptr;  // is told of each attempt that ends; must outlive the call
};

// All requests of one client, except watches.
class Calls {
public:
    // Gets the reply if it is `ok`, which is valid during the call. Must not call start().
    using Finish = std::function<void(Outcome<Reply>&&)>;

    Calls(Loop& loop, Nodes& nodes) : loop_(loop), nodes_(nodes) {
        scans_.expect_replies_of(Window::kFirstPageBytes);
    }

    void start(Request&& request, Finish&& finish);
    std::size_t under_way() const { return pending_.size(); }
    // Whether a call that changes something is under way, and may have been executed.
    bool in_doubt() const;
    // Ends all calls with Code::closed. Further ones may be started.
    void close();
    // Sends no further attempt. The calls whose request is not in flight end with Code::closed. No
    // call may be started afterwards.
    void drain();

private:
    struct Pending {
        Pending(Calls& calls, Request&& asked, Finish&& then);

        Request request;
        const Body::Mark bare;  // the end of its body without the numbers of an attempt
        const Finish finish;
        Moment search;  // when it began to look for a node for this attempt
        const Moment began;
        Moment deadline;  // It never moves to an earlier time.
        std::pmr::list<Pending>::iterator place;
        Window* window = nullptr;
        Window::Place in_window;           // Its number is also that in the session.
        std::uint64_t session = 0;         // that it was last sent in
        bool doubtful = false;             // an attempt may have been executed
        bool met_overload = false;         // The last attempt was refused for overload.
        std::unique_ptr<Failure> failure;  // of the last attempt
        Moment sent;
        std::vector<std::uint64_t> asked;  // The IDs of the nodes that a query may have crashed.
        Duration patience, pause;          // for one attempt; before the next one
        Exchange exchange;
        Timer timer;
    };

    Window& window_for(Request::Kind kind);
    Duration time_left(Pending& call) const;
    void await_admission(Pending& call);
    void attempt(Pending& call);
    void await_link(Pending& call);
    void await_session(Pending& call);
    void ask(Pending& call, Link& link, Body& body);
    void on_reply(Pending& call, Outcome<Reply>&& reply);
    void on_query_failure(Pending& call, const Link& link, Failure failure);
    void on_failure(Pending& call, Failure failure);
    bool in_flight(const Pending& call) const { return call.exchange.open() && &call != opener_; }
    bool in_doubt(const Pending& call) const;
    bool may_repeat(Pending& call, const Failure& failure);
    void give_up(Pending& call, Failure failure);
    void finish(Pending& call, Outcome<Reply>&& outcome);

    Loop& loop_;
    Nodes& nodes_;
    Window writes_, reads_, scans_, renewals_;
    std::pmr::list<Pending> pending_{loop_.memory()};
    std::uint64_t session_ = 0;
    const Pending* opener_ = nullptr;  // its exchange asks for a session
    bool draining_ = false;
};

}  // namespace raftbus::v1::detail
