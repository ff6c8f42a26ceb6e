// SPDX-License-Identifier: MPL-2.0
// link: the connection to one node.
//
// Owns: its socket, why that has failed, and which reply belongs to which request. Must not know:
// other nodes, retries.
#pragma once

#include <map>
#include <optional>
#include <zmq.hpp>

#include "clients/cpp/core/body.hpp"
#include "clients/cpp/core/host_name.hpp"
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
    // Even a link that is not standing asks for its node's status, which identifies the cluster.
    bool identifies = false;
    std::shared_ptr<KnownNames> names = std::make_shared<KnownNames>();
    // If it is set, the link leads to a node of this process, has no socket, and is always up. This
    // function takes the requests, and Link::receive() the replies. The link must not be standing.
    std::function<void(std::string_view request)> send_locally = {};
    // The client's name in traces; empty: that of the program.
    std::string name = {};

    bool asks_status() const { return standing || identifies; }
};

// Why a link is not up.
struct Trouble {
    std::string reason;
    bool about_keys = false;  // this client and the node disagree about them
    bool refused = false;     // nothing listens at the address, or there is no route to it
    bool reached = false;     // A server has caused it, in the current round of a name's addresses.
    bool may_pass =
        false;  // A search tries the link again: the host is silent, or the name is stale.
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
    // A link that asks for the status needs both functions.
    struct Observer {
        std::function<void(Link&)> on_status;  // It is also called after a refusal.
        // A link with a host name leaves a node that is not wanted, because the name may be stale.
        std::function<bool(const Link&)> is_wanted;
    };

    // `rules` must outlive it.
    Link(Loop& loop, const LinkRules& rules, std::string endpoint, Observer observer = {});
    ~Link();

    // Begins to connect. The link must be down, and not a standing one.
    void open();
    // Replaces the connection, after the key in the rules has changed.
    void reconnect();
    // Whether its client is reading, as far as the last request shows. Only a matter of speed.
    void set_reading(bool reading) { reading_ = reading; }

    // Makes status() available on a link that is not standing, but only if a reply is still
    // missing after a moment. A request that is answered in time costs no further request.
    void ask_status_if_delayed();
    // A link that asks for the status does so now, instead of within a second.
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
    // Returns the node's refusal of the last STATUS, unless that was one that passes.
    const std::optional<Failure>& refusal() const { return refusal_; }
    // Whether a node has ever answered STATUS, or an attempt to connect has failed.
    bool tried() const { return tried_; }
    bool may_pass() const { return trouble_.may_pass; }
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
    void on_round();
    void open_socket();
    void disconnect();
    void fail(Trouble trouble);
    void fail_handshake(std::string reason);
    void fail_to_connect();
    void read_events();
    void on_event(std::uint16_t event, std::uint32_t value);
    void read_some_replies();
    void read_replies(std::size_t enough);
    void on_reply(const Reply& reply);
    void time_out(std::uint64_t id);
    void ask_status();
    void poll_later();
    void poll();
    void on_status(const Outcome<Reply>& reply);

    Loop& loop_;
    const LinkRules& rules_;
    const std::string endpoint_;
    const Observer observer_;

    std::optional<HostName> host_;  // only if the host is a name
    std::string address_;           // numeric, of the last socket
    zmq::socket_t socket_, monitor_;
    State state_ = State::down;
    Tcp tcp_ = Tcp::none;
    std::optional<Moment> opened_;
    Trouble trouble_{"no answer"};
    std::string suspect_;  // The greeting at this address may tell more than `trouble_`.
    bool tried_ = false;
    Value status_;
    std::optional<Failure> refusal_;
    bool named_ = false;  // A request on this connection has carried the client's name.
    std::uint64_t last_id_ = 0;
    std::pmr::map<std::uint64_t, Exchange*> exchanges_{loop_.memory()};
    std::vector<zmq::message_t> unsent_;
    Parcel parcel_;  // the requests after those
    std::size_t unsent_bytes_ = 0;
    bool reading_ = false;
    bool takes_parcels_ = false;  // the node has said so on this connection
    Exchange asking_;             // for STATUS

    Timer next_;     // the next connection or KEEPALIVE
    Timer soon_;     // sends and reads in the next turn
    Timer polling_;  // the next STATUS
};

}  // namespace raftbus::v1::detail
