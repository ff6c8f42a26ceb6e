// SPDX-License-Identifier: MPL-2.0
// calls: a request from its call to its outcome, over as many attempts as it takes.
//
// Owns: the session, deadlines, what may be sent again, and `executed`. Must not know: sockets.
#pragma once

#include <list>

#include "clients/cpp/src/nodes.hpp"
#include "clients/cpp/src/window.hpp"

namespace raftbus::v1::detail {

struct Request {
    enum class Kind {
        write,
        read,
        repeatable,  // a second execution does no harm, and one may take long
        once         // sent again only if it certainly was not executed
    };

    // `endpoint` is in ZeroMQ's form; empty: any node.
    Request(Value::Map fields, Duration timeout, std::string endpoint = {});

    Kind kind;
    bool in_session;      // false for a write, too, if its caller numbers it
    bool has_timeout_ms;  // its caller has set the field
    Body body;
    Duration timeout;
    std::string at;
};

// All requests of one client, except watches.
class Calls {
public:
    // Gets the reply if it is `ok`, which is valid during the call. Must not call start().
    using Finish = std::function<void(Outcome<Reply>)>;

    Calls(Loop& loop, Nodes& nodes) : loop_(loop), nodes_(nodes) {}

    void start(Request request, Finish finish);
    // Ends all calls with Code::closed.
    void close();

private:
    struct Pending {
        Pending(Calls& calls, Request asked, Finish then);

        const Request request;
        const Finish finish;
        const Moment deadline;
        std::list<Pending>::iterator place;
        Window* window = nullptr;
        std::uint64_t number = 0;   // in its window, and in the session
        std::uint64_t session = 0;  // that it was last sent in
        bool doubtful = false;      // an attempt may have been executed
        Moment sent;
        Duration patience, pause;  // for one attempt; before the next one
        Exchange exchange;
        Timer timer;
    };

    void attempt(Pending& call);
    void ask(Pending& call, Link& link, Body body);
    void on_reply(Pending& call, Outcome<Reply> reply);
    void on_failure(Pending& call, Failure failure);
    bool may_repeat(Pending& call, const Failure& failure);
    void finish(Pending& call, Outcome<Reply> outcome);

    Loop& loop_;
    Nodes& nodes_;
    Window writes_, reads_;
    std::list<Pending> pending_;
    std::uint64_t session_ = 0;
    const Pending* opener_ = nullptr;  // its exchange asks for a session
};

}  // namespace raftbus::v1::detail
