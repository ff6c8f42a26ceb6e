// SPDX-License-Identifier: MPL-2.0
// link: the connection to one node.
//
// Owns: its socket, and which reply belongs to which request. Must not know: other nodes, retries.
#pragma once

#include <map>
#include <optional>
#include <zmq.hpp>

#include "clients/cpp/src/loop.hpp"
#include "clients/cpp/src/wire.hpp"
#include "messages/access/key_files.hpp"
#include "process/resolver.hpp"

namespace raftbus::v1::detail {

// A node that owes a reply for this long counts as gone.
inline constexpr Duration kSilence = std::chrono::seconds(5);

class Link;

// One request at a time that was sent, and waits for its replies.
class Exchange {
public:
    // Gets each reply, which is valid during the call; or Code::timeout, without Failure::reply, if
    // the link breaks or the time is over. It may destroy the exchange.
    using Handler = std::function<void(Outcome<Reply>)>;
    enum class Replies { one, many };

    Exchange(Loop& loop, Replies replies, Handler handler)
        : replies_(replies), handler_(std::move(handler)), timer_(loop) {}
    ~Exchange() { close(); }

    // Sends the request once, over a link that is up.
    void begin(Link& link, Body request, Duration patience);
    // Sets the time for the next reply.
    void expect(Duration patience);
    // Takes no further replies, and cancels a watch.
    void close();

    bool open() const { return open_; }
    // Of the last begin(). Valid while the exchange is open, and in the handler.
    Link& link() const { return *link_; }

private:
    friend class Link;
    void deliver(Outcome<Reply> reply);
    void give_up();

    const Replies replies_;
    const Handler handler_;
    Link* link_ = nullptr;
    std::uint64_t id_ = 0;
    bool open_ = false;
    Timer timer_;
};

// Keeps connecting until it is destroyed. Each connection has a new socket, so that nothing which
// was queued for an earlier one is sent late.
class Link {
public:
    Link(Loop& loop, zmq::context_t& context, std::string endpoint, auth::ClientKey key,
         std::function<void(Link&)> on_status);
    ~Link();

    const std::string& endpoint() const { return endpoint_; }
    bool up() const { return up_; }
    // Why it is not up.
    const std::string& trouble() const { return trouble_; }
    // The node's last reply to STATUS on this connection; empty before the first one.
    const Value& status() const { return status_; }

private:
    friend class Exchange;
    void send(const Body& request);

    void connect();
    void on_resolved();
    void open_socket(const std::string& address);
    void disconnect();
    void reconnect(std::string trouble);
    void read_events();
    void read_replies();
    void ask_status();
    void on_status(Outcome<Reply> reply);

    Loop& loop_;
    zmq::context_t& context_;
    const std::string endpoint_;
    const auth::ClientKey key_;
    const std::function<void(Link&)> on_status_;

    std::optional<Resolver> resolver_;    // only if the host is a name
    std::vector<std::string> addresses_;  // of that name, which were not tried yet
    zmq::socket_t socket_, monitor_;
    bool up_ = false;
    std::string trouble_ = "no connection";
    Value status_;
    std::uint64_t last_id_ = 0;
    std::map<std::uint64_t, Exchange*> exchanges_;
    Exchange asking_;  // for STATUS

    Timer next_;  // the next connection, or the next STATUS
    Timer read_soon_;
};

}  // namespace raftbus::v1::detail
