// SPDX-License-Identifier: MPL-2.0
// link: the connection to one node.
//
// Owns: its socket, why that has failed, and which reply belongs to which request. Must not know:
// other nodes, retries.
#pragma once

#include <map>
#include <optional>
#include <zmq.hpp>

#include "base/os/resolver.hpp"
#include "clients/cpp/core/body.hpp"
#include "clients/cpp/core/loop.hpp"
#include "messages/auth/key_files.hpp"
#include "messages/protocol/parcel.hpp"

namespace raftbus::v1::detail {

// A node that owes a reply for this long counts as gone.
inline constexpr Duration kSilence = 5s;

// How the links of one client connect.
struct LinkRules {
    std::shared_ptr<zmq::context_t> context;
    auth::ClientKey key;
    // A standing link connects again and again by itself, and asks for its node's status. Any other
    // connects once for each open(), and sends nothing unasked but the sign of life for a watch.
    bool standing = true;
    // The node has to wait while replies are not read, and there are no heartbeats: with a full
    // queue libzmq ends the process at the next one (its issue 4767).
    bool paced = false;
    // Looks up host names, and may block the loop. Empty: another thread does it.
    Resolver::Resolve resolve = {};
    // If it is set, the link leads to a node of this process, has no socket, and is always up. This
    // function takes the requests, and Link::receive() the replies. The link must not be standing.
    std::function<void(std::string_view request)> send_locally = {};
    // The client's name in traces; empty: that of the program.
    std::string name = {};
};

// Why a link is not up.
struct Trouble {
    std::string reason;
    bool about_keys = false;  // this client and the node disagree about them
    bool refused = false;     // nothing listens at the address, or there is no route to it
};

class Link;

// One request at a time that was sent, and waits for its replies.
class Exchange {
public:
    // Gets each reply, which is valid during the call; or Code::timeout, without Failure::reply, if
    // the link breaks or the time is over. It may destroy the exchange.
    using Handler = std::function<void(Outcome<Reply>&&)>;
    enum class Replies { one, many };

    Exchange(Loop& loop, Replies replies, Handler handler)
        : replies_(replies), handler_(std::move(handler)), timer_(loop) {}
    ~Exchange() { close(); }

    // Adds an id to the request, and sends it once, over a link that is up.
    void begin(Link& link, Body& request, Duration patience, Moment now = steady_now());
    // Sets the time for the next reply.
    void expect(Duration patience, Moment now = steady_now());
    // Takes no further replies, and cancels a watch.
    void close();

    bool open() const { return open_; }
    // Of the last begin(). Valid while the exchange is open, and in the handler.
    Link& link() const { return *link_; }

private:
    friend class Link;
    void deliver(Outcome<Reply>&& reply);
    void give_up();

    const Replies replies_;
    const Handler handler_;
    Link* link_ = nullptr;
    std::uint64_t id_ = 0;
    bool open_ = false;
    Timer timer_;
};

// Each connection has a new socket, so that nothing which was queued for an earlier one is sent
// late. Tells the loop's news when it comes up, and when it fails.
class Link {
public:
    // `rules` must outlive it.
    Link(Loop& loop, const LinkRules& rules, std::string endpoint,
         std::function<void(Link&)> on_status = {});
    ~Link();

    // Begins to connect. The link must be down, and not a standing one.
    void open();
    // Whether its client is reading, as far as the last request shows. Only a matter of speed.
    void set_reading(bool reading) { reading_ = reading; }

    // Makes status() available on a link that is not standing, but only if a reply is still
    // missing after a moment. A request that is answered in time costs no further request.
    void ask_status_if_delayed();
    // A standing link asks for the status now, instead of within a second.
    void refresh_status();

    // Passes a reply to its exchange.
    void receive(std::string_view reply) { on_reply(ParsedReply(reply).root()); }

    const std::string& endpoint() const { return endpoint_; }
    bool local() const { return rules_.send_locally != nullptr; }
    bool up() const { return state_ == State::up; }
    bool down() const { return state_ == State::down; }
    // When it last began to connect; nullopt: never.
    std::optional<Moment> opened() const { return opened_; }
    // After a failed handshake this asks the node for its greeting, and may block for 0.6 s.
    const Trouble& trouble();
    // The node's last reply to STATUS on this connection; empty before the first one.
    const Value& status() const { return status_; }
    // Returns true if the node has refused the last STATUS because of this client's credential.
    bool unauthorized() const { return unauthorized_; }
    // Ends all requests as if the connection had broken, but keeps the connection.
    void give_up_exchanges();

private:
    friend class Exchange;
    enum class State { down, opening, up };
    enum class Tcp { none, asked, connected };  // how far a connection has come

    void send(const Body& request);
    void close_parcel();
    void flush();
    void flush_and_read();
    void keep_watches_alive();

    void connect();
    void on_resolved(Resolved resolved);
    void open_socket();
    void disconnect();
    void fail(std::string reason, bool refused = false);
    void fail_handshake(std::string reason);
    void fail_to_connect();
    void read_events();
    void on_event(std::uint16_t event, std::uint32_t value);
    void read_some_replies();
    void read_replies(std::size_t enough);
    void on_reply(const Reply& reply);
    void time_out(std::uint64_t id);
    void ask_status();
    void on_status(const Outcome<Reply>& reply);

    Loop& loop_;
    const LinkRules& rules_;
    const std::string endpoint_;
    const std::function<void(Link&)> on_status_;

    std::optional<Resolver> resolver_;    // only if the host is a name
    std::vector<std::string> addresses_;  // of that name, which were not tried yet
    std::string address_;                 // numeric, of the last socket
    zmq::socket_t socket_, monitor_;
    State state_ = State::down;
    Tcp tcp_ = Tcp::none;
    std::optional<Moment> opened_;
    Trouble trouble_{"no answer"};
    bool keys_suspected_ = false;  // the node's greeting may tell more than `trouble_`
    Value status_;
    bool unauthorized_ = false;
    bool named_ = false;  // A request on this connection has carried the client's name.
    std::uint64_t last_id_ = 0;
    std::pmr::map<std::uint64_t, Exchange*> exchanges_{loop_.memory()};
    std::vector<zmq::message_t> unsent_;
    Parcel parcel_;  // the requests after those
    std::size_t unsent_bytes_ = 0;
    bool reading_ = false;
    bool takes_parcels_ = false;  // the node has said so on this connection
    Exchange asking_;             // for STATUS

    Timer next_;     // the next connection, STATUS or KEEPALIVE
    Timer soon_;     // sends and reads in the next turn
    Timer delayed_;  // for ask_status_if_delayed()
};

}  // namespace raftbus::v1::detail
