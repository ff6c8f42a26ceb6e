// SPDX-License-Identifier: MPL-2.0
// exchange: one call of etcd's API, from its first request to its status.
//
// Owns: the call's native requests and watches. No function that was passed to an exchange is
// called after the exchange has ended, so such a function may refer to it. Must not know: what the
// method does, and the transport.
#pragma once

#include <set>

#include "etcd/api/json.hpp"
#include "etcd/api/protobuf.hpp"
#include "etcd/api/rpc_status.hpp"
#include "etcd/translator/translator.hpp"

namespace raftbus::etcd {

struct Method;

struct Call {
    const Method* method = nullptr;
    Format format = Format::protobuf;
    LocalRoute route = {};                 // The route of the connection.
    std::optional<Duration> timeout = {};  // The client waits this long.
    bool needs_leader = false;             // The client prefers an error to waiting for a leader.
    std::string query = {};                // The query of a page's URL.
    std::string token = {};                // The translator moves its content into the route.
};

// The transport's end of a call. Its methods must not destroy the exchange.
class Responder {
public:
    virtual void send(std::string message) = 0;
    // Sends the next part of a message, which has `message_bytes` in all. Only gRPC accepts parts
    // in a stream of messages.
    virtual void send_part(std::string part, std::uint64_t message_bytes) = 0;
    // One of these two methods is called at most once, and nothing is sent afterwards. The second
    // one ends a call that has had no effect.
    virtual void finish(const RpcStatus& status) = 0;
    virtual void refuse(const RpcStatus& status) { finish(status); }
    // Returns the bytes of this call that wait for the client.
    virtual std::uint64_t unsent() const = 0;

protected:
    ~Responder() = default;
};

class Exchange : public std::enable_shared_from_this<Exchange> {
public:
    Exchange(Translator& translator, Call call, Responder& responder);

    // ---- for the transport and the translator

    // Requests are held until start() is called.
    void start();
    // Ends a call that was not started.
    void refuse(const RpcStatus& status);
    void receive(std::string_view request);
    void end_requests();
    // The client has read some responses.
    void on_sent();
    void on_admitted(ListQueue::Ticket ticket);
    // The client is gone, and the responder is no longer used.
    void abandon();
    bool open() const { return responder_ != nullptr; }
    const Call& call() const { return call_; }
    std::optional<Moment> deadline() const { return deadline_; }
    bool is_overdue() const { return deadline_ && translator_.now() >= *deadline_; }

    // ---- for methods

    // A method sets these handlers. on_request may throw Malformed. on_failure is called if the
    // exchange ends in any other way than with Code::ok.
    std::function<void(std::string_view request)> on_request;
    std::function<void()> on_requests_end, on_failure;
    // If a method sets this handler, the gateway holds the events of a slow client only for a short
    // time. The call is then stalled: events flow again, and the method must not send them. The
    // handler is called once the client has read most of what was sent.
    std::function<void()> on_stall_ended;
    // If a method sets this function, the client gets its result in place of the call's status.
    RpcStatus (*reword)(const RpcStatus& status) = nullptr;

    template <class Message>
    Message decode(std::string_view request) const {
        const DecodingLimits limits(translator_.options().txn_ops_max);
        return call_.format == Format::json ? json::decode<Message>(request, limits)
                                            : protobuf::decode<Message>(request, limits);
    }
    template <class Message>
    std::string encode(const Message& response) const {
        return call_.format == Format::json ? json::encode(response) : protobuf::encode(response);
    }
    template <class Message>
    void send(const Message& response) {
        if constexpr (requires { response.succeeded; })
            if (!response.succeeded) trace_else_branch();
        send_bytes(encode(response));
    }
    void send_bytes(std::string message);
    void send_part(std::string part, std::uint64_t message_bytes);
    // Sends one protobuf message that consists of these parts, none of which is empty.
    void send_parts(std::vector<std::string> parts);
    // Traces the failure of one request of a stream that continues. finish() traces all others.
    void trace_failure(const RpcStatus& status);
    // Does nothing if the exchange has ended.
    void finish(const RpcStatus& status = {});
    template <class Message>
    void reply(const Message& response) {
        send(response);
        finish();
    }

    // Sends a native request. If that fails, the exchange finishes with the matching error. Once a
    // request of the call has succeeded, later ones wait for the user's limits instead of failing.
    // `on_any_reply` is called first, and even after the end of the exchange, so it must not refer
    // to the exchange.
    void ask(NativeRequest request, OnReply on_success, OnReply on_any_reply = {});
    // Sends a native request, and passes on a failure too.
    void try_to(NativeRequest request, OnReply on_reply, OnReply on_any_reply = {});
    // The further requests of the call may take a time that grows with the store. Without a
    // deadline, they time out only on a node that has no leader or does not serve.
    void allow_long_work() {
        if (!deadline_ && !long_work_) long_work_ = LongWork{};
    }
    // Finishes the exchange as ask() does after this failure.
    void fail(const ValueView& reply);
    // These two methods ask in the name of the node, so they need no permission. The second one
    // also makes the header current.
    void ask_as_node(NativeRequest request, OnReply on_reply);
    void with_status(OnReply then) { translator_.view().with_status(while_open(std::move(then))); }

    // Returns true if the call may collect a large response, until it sends one or begins a watch.
    bool enter_lists();
    // Returns the pool for results that the call keeps while it reads further ones. They count as a
    // list only if the call has entered, because it could otherwise wait for its own memory.
    Pool pool_for(std::uint64_t bytes) {
        return bytes > Budget::kSmallBytes && enter_lists() ? Pool::lists : Pool::calls;
    }
    void leave_lists() { ticket_.reset(); }
    // These two methods call `then` once the call has entered the lists, and once the client has
    // read most of what was sent. Only one function may wait at a time.
    // A `refusable` call has had no effect, and is refused if it is too late at its turn.
    void await_lists(std::function<void()> then, bool refusable = false);
    // Returns true if enter_lists() would fail because other calls are waiting.
    bool is_behind_lists() const { return !ticket_ && translator_.lists().has_waiting(); }
    void await_reader(std::function<void()> then);
    // Calls `then` once a stream may read its next page: the client has read most of what was sent,
    // the responses of all streams are within their share, and the call has entered the lists.
    void await_room(std::function<void()> then);

    // Begins a native watch, and returns its id. All watches of an exchange share one route.
    std::uint64_t watch(const client::Watch& request, OnReply on_message);
    // Does nothing if the watch has failed or was cancelled.
    void cancel_watch(std::uint64_t id);
    // Asks for the revision that all watches have reached. The reply is in line with their events.
    void ask_progress(OnReply on_reply);
    bool stalled() const { return flow_ == Flow::stalled; }

    // Returns a function that calls `then` only while the exchange is open.
    auto if_open(auto then) {
        return [weak = weak_from_this(), then = std::move(then)](const auto&... arguments) {
            if (const auto self = weak.lock(); self && self->open()) then(arguments...);
        };
    }
    void run_after(Duration delay, std::function<void()> work);
    Translator& translator() { return translator_; }
    ResponseHeader header(StoreRevision revision = {}) {
        return translator_.view().header(revision);
    }

private:
    void deliver(std::string_view request);
    void supervise();
    Duration default_timeout() const;
    OnReply track_long_request(OnReply on_reply);
    void poll_long_work();
    NativeField native_timeout(Duration least) const;
    void persist(NativeRequest request, OnReply on_reply, OnReply on_any_reply, Moment until);
    void send_native(NativeRequest request, OnReply on_reply, OnReply on_any_reply);
    void await_budget(std::function<void()> then);
    void pause_events();
    void trace_else_branch();
    void trace_end(const RpcStatus& status);
    void close(Code code);
    OnReply while_open(OnReply on_reply);

    Translator& translator_;
    const Call call_;
    Responder* responder_;  // It is null once the exchange has ended.
    const Moment begun_;
    std::optional<Moment> deadline_;
    struct LongWork {
        std::uint32_t requests = 0;  // The number of unanswered requests with a long timeout.
        Moment since = {};           // That number has last risen from 0 at this time.
        bool polled = false;         // The timer of poll_long_work() runs.
    };
    std::optional<LongWork> long_work_;  // See allow_long_work().
    bool started_ = false, requests_ended_ = false, supervised_ = false;
    bool admitted_ = false;  // A native request of the call has succeeded.
    // What the trace shows of the latest request, through the native requests that it has caused.
    enum class Traced : std::uint8_t { nothing, request, failure };
    Traced traced_ = Traced::nothing;
    ListQueue::Ticket ticket_;
    std::function<void()> on_admitted_, on_read_;
    std::vector<std::string> held_;  // These requests arrived before start().
    Charge held_bytes_;

    std::optional<LocalRoute> watch_route_;
    std::set<std::uint64_t> watches_;
    enum class Flow : std::uint8_t {
        open,
        paused,   // The gateway holds events back, because the client reads too slowly.
        stalled,  // See on_stall_ended.
    };
    Flow flow_ = Flow::open;
    std::uint64_t pauses_ = 0;  // The number of pauses that have begun.
};

}  // namespace raftbus::etcd
