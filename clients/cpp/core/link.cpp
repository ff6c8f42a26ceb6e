// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/link.hpp"

#include <cerrno>
#include <cstring>
#include <span>
#include <utility>

#include "base/endpoint.hpp"
#include "base/os/monitor.hpp"
#include "clients/cpp/core/cluster_identity.hpp"
#include "clients/cpp/core/own_name.hpp"
#include "messages/auth/curve.hpp"

namespace raftbus::v1::detail {
namespace {

constexpr Duration kStatusEvery = 1s;      // it also keeps the link's watches alive
constexpr Duration kDelayedAfter = 500ms;  // less than the time for a first attempt
constexpr Duration kReconnectAfter = 100ms, kResolveAfter = 500ms;
constexpr Duration kConnectPatience = 2s;
constexpr Duration kHandshakePatience = 1s;    // of a link that is not standing
constexpr Duration kNextAddressAfter = 500ms;  // if the name has another address to try
constexpr int kPingMs = 500, kPingTimeoutMs = 2000;
constexpr int kReconnectMs = 600'000;  // of libzmq, in effect never: a failed socket is replaced
// After the replies of a turn the requests that they have led to are sent. A node can work on some
// reads while the rest is read here; but each batch of writes costs it a sync.
constexpr std::size_t kReadsPerTurn = 128, kRepliesPerTurn = 2048;
constexpr std::size_t kUnsentBytesMax = 128 << 10, kParcelBytesMax = 8 << 10;
constexpr int kEvents = ZMQ_EVENT_CONNECT_DELAYED | ZMQ_EVENT_CONNECTED | ZMQ_EVENT_CLOSED |
                        ZMQ_EVENT_CONNECT_RETRIED | ZMQ_EVENT_DISCONNECTED |
                        ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |
                        ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;

constexpr const char* kBroke = "the connection broke";
constexpr const char* kUnresolved = "the host name cannot be resolved";
constexpr const char* kHangsUp =
    "the server closed the connection; the address may be a node's trace port or HTTP port";

// A signal interrupts libzmq even where it does not wait.
template <class Function>
bool despite_signals(const Function& function) {
    while (function() < 0)
        if (zmq_errno() != EINTR) return false;
    return true;
}

// Returns false if no frame waits.
bool receive_frame(zmq::socket_t& socket, zmq::message_t& frame) {
    return socket && despite_signals([&] {
               return zmq_msg_recv(frame.handle(), socket.handle(), ZMQ_DONTWAIT);
           });
}

bool send_frame(zmq::socket_t& socket, zmq::message_t& frame, int flags) {
    return despite_signals(
        [&] { return zmq_msg_send(frame.handle(), socket.handle(), flags | ZMQ_DONTWAIT); });
}

bool on_this_machine(std::string_view address) {
    return address.starts_with("tcp://127.") || address.starts_with("tcp://[::1]");
}

}  // namespace

void Exchange::begin(Link& link, Body& request, Duration patience, Moment now) {
    close();
    link_ = &link;
    id_ = ++link.last_id_;
    open_ = true;
    link.exchanges_.emplace_hint(link.exchanges_.end(), id_, this);
    link.send(request.add(Field::id, id_));
    if (replies_ == Replies::many) link.keep_watches_alive();
    expect(patience, now);
}

void Exchange::expect(Duration patience, Moment now) {
    timer_.start_at(now + patience, [this] { link_->time_out(id_); });
}

void Exchange::close() {
    if (!std::exchange(open_, false)) return;
    timer_.stop();
    link_->exchanges_.erase(id_);
    // A node compares ids byte for byte, so this one is packed as begin() has packed it.
    if (replies_ == Replies::many) link_->send(Body(client::Cancel{}).add(Field::id, id_));
}

void Exchange::deliver(Outcome<Reply>&& reply) {
    if (replies_ == Replies::one || !reply) close();
    Handler{handler_}(std::move(reply));
}

void Exchange::give_up() {
    deliver(Failure{Code::timeout, "no answer from " + link_->endpoint(), Executed::unknown});
}

Link::Link(Loop& loop, const LinkRules& rules, std::string endpoint, Observer observer)
    : loop_(loop),
      rules_(rules),
      endpoint_(std::move(endpoint)),
      observer_(std::move(observer)),
      asking_(loop, Exchange::Replies::one,
              [this](const Outcome<Reply>& reply) { this->on_status(reply); }),
      next_(loop),
      soon_(loop),
      polling_(loop) {
    if (local()) state_ = State::up;
    if (rules_.standing) next_.start({}, [this] { connect(); });
}

Link::~Link() {
    disconnect();
}

void Link::open() {
    if (trouble_.reason == kBroke) trouble_ = {"no answer"};  // any other is likely to come again
    connect();
}

void Link::reconnect() {
    if (down() || !endpoint_.starts_with("tcp://")) return;
    disconnect();
    if (host_) host_->end_round();
    connect();
}

// A node hangs up without a word on a key that it cannot use, so its greeting has to tell why.
const Trouble& Link::trouble() {
    if (suspect_.empty()) return trouble_;
    const std::string mechanism = mechanism_at(std::exchange(suspect_, {}));
    if (mechanism == "NULL" && rules_.key)
        trouble_ = {"the node runs without authentication, but this client has a key file", true};
    if (mechanism == "CURVE")
        trouble_ = {rules_.key
                        ? "wrong server key: the key file belongs to another cluster, or the "
                          "address is not a client port"
                        : "the node requires authentication, but this client has no key file",
                    true};
    return trouble_;
}

// Requests are handed over together: libzmq's thread would send the first ones one by one, and a
// node would sync for each few of them.
void Link::send(const Body& request) {
    if (!up()) return;
    const std::string_view body = request.bytes();
    if (local()) return rules_.send_locally(body);
    // The name must not push a request over the limit of a frame.
    if (!named_ && body.size() < kUnsentBytesMax) {
        named_ = true;
        return send(with_own_name(request, rules_.name));
    }
    if (!parcel_.has_room(body, kParcelBytesMax)) close_parcel();
    if (takes_parcels_ && parcel_.has_room(body, kParcelBytesMax))
        parcel_.add(body);
    else
        unsent_.emplace_back(body.data(), body.size());
    unsent_bytes_ += body.size();
    if (unsent_bytes_ >= kUnsentBytesMax) flush();
    if (!soon_.running()) soon_.start({}, [this] { flush_and_read(); });
}

void Link::close_parcel() {
    if (parcel_.bodies() == 0) return;
    unsent_.emplace_back(parcel_.packed().data(), parcel_.packed().size());
    parcel_.clear();
}

void Link::flush() {
    close_parcel();
    zmq::message_t empty;
    // A send fails only if the connection has just broken, as the monitor will tell.
    for (zmq::message_t& body : unsent_)
        if (send_frame(socket_, empty, ZMQ_SNDMORE)) send_frame(socket_, body, 0);
    unsent_.clear();
    unsent_bytes_ = 0;
}

// Sending may use up the signal that replies have come.
void Link::flush_and_read() {
    flush();
    read_some_replies();
}

void Link::keep_watches_alive() {
    if (rules_.standing || exchanges_.empty()) return;
    next_.start(kStatusEvery, [this] {
        send(Body(client::KeepAlive{}).add(Field::id, ++last_id_));
        keep_watches_alive();
    });
}

// libzmq gets numeric addresses only: it would look up a name in the thread of all connections.
void Link::connect() try {
    if (down()) opened_ = steady_now();
    state_ = State::opening;
    const auto parsed = parse_endpoint(endpoint_);
    if (!parsed || parsed->kind != HostKind::name) {
        address_ = endpoint_;
        return open_socket();
    }
    if (!host_) {
        host_.emplace(loop_, rules_.names, parsed->host);
        trouble_ = {kUnresolved};  // in case the name server is silent
    }
    if (!host_->has_next()) return host_->begin_round([this] { on_round(); });
    address_ = Endpoint{host_->take_next(), parsed->port}.text();
    open_socket();
} catch (const std::exception& error) {  // no file descriptor, or an address that libzmq refuses
    fail({error.what()});
}

void Link::on_round() {
    trouble_.reached = false;
    if (!host_->has_next()) return fail({kUnresolved});
    if (trouble_.reason == kUnresolved) trouble_ = {"no answer"};
    connect();
}

void Link::open_socket() {
    opened_ = steady_now();
    tcp_ = Tcp::none;
    socket_ = zmq::socket_t(*rules_.context, zmq::socket_type::dealer);
    socket_.set(zmq::sockopt::linger, 0);
    // A full queue would hold up heartbeats. Windows and watches set the limits instead.
    socket_.set(zmq::sockopt::sndhwm, 0);
    if (!rules_.paced) {
        socket_.set(zmq::sockopt::rcvhwm, 0);
        socket_.set(zmq::sockopt::heartbeat_ivl, kPingMs);
        socket_.set(zmq::sockopt::heartbeat_timeout, kPingTimeoutMs);
    }
    // A firewall may drop one address family of a name silently.
    const bool has_next = host_ && host_->has_next();
    socket_.set(zmq::sockopt::connect_timeout,
                milliseconds_of(has_next ? kNextAddressAfter : kConnectPatience));
    socket_.set(zmq::sockopt::handshake_ivl,
                milliseconds_of(rules_.standing ? kSilence : kHandshakePatience));
    socket_.set(zmq::sockopt::reconnect_ivl, kReconnectMs);
    socket_.set(zmq::sockopt::ipv6, address_.contains('['));
    if (address_.starts_with("tcp://")) connect_with(socket_, rules_.key);
    monitor_ = zmq::socket_t(*rules_.context, zmq::socket_type::pair);
    monitor_socket(socket_, kEvents, monitor_);

    loop_.add_reader(socket_.get(zmq::sockopt::fd), [this] { read_some_replies(); });
    loop_.add_reader(monitor_.get(zmq::sockopt::fd), [this] { read_events(); });
    read_events();  // a socket signals only after it was found empty
    socket_.connect(address_);
}

void Link::disconnect() {
    state_ = State::down;
    status_ = {};
    refusal_.reset();
    named_ = false;
    takes_parcels_ = false;
    next_.stop();
    polling_.stop();
    unsent_.clear();
    parcel_.clear();
    unsent_bytes_ = 0;
    asking_.close();
    while (!exchanges_.empty()) exchanges_.begin()->second->give_up();
    if (socket_) zmq_socket_monitor(socket_.handle(), nullptr, 0);
    for (zmq::socket_t* socket : {&socket_, &monitor_}) {
        if (*socket) loop_.remove_reader(socket->get(zmq::sockopt::fd));
        socket->close();
    }
}

void Link::give_up_exchanges() {
    asking_.close();
    while (!exchanges_.empty()) exchanges_.begin()->second->give_up();
    poll_later();
}

// The fault of a server explains more than a later address of the same name without a server.
void Link::fail(Trouble trouble) {
    if (!host_ || trouble.reached || !trouble_.reached) {
        trouble_ = std::move(trouble);
        suspect_.clear();
    }
    if (host_ && up() && (!rules_.asks_status() || observer_.is_wanted(*this))) host_->end_round();
    disconnect();
    if (host_ && host_->has_next()) {
        state_ = State::opening;
        return next_.start({}, [this] { connect(); });
    }
    tried_ = true;
    if (!rules_.standing) return loop_.tell_news();
    next_.start(host_ ? kResolveAfter : kReconnectAfter, [this] { connect(); });
}

void Link::fail_handshake(std::string reason) {
    fail({.reason = std::move(reason), .reached = true});
    suspect_ = address_;
}

void Link::fail_to_connect() {
    if (tcp_ == Tcp::connected) return fail({.reason = kHangsUp, .reached = true});
    // libzmq's timer counts whole milliseconds.
    if (steady_now() - *opened_ >= kConnectPatience - 10ms)
        return fail({.reason = "no answer", .may_pass = true});
    // If it fails at once, there may also be no route to another machine.
    fail({.reason = tcp_ == Tcp::asked || on_this_machine(address_)
                        ? "connection refused"
                        : "connection refused, or no route to the host",
          .refused = true});
}

void Link::read_events() {
    zmq::message_t head, address;
    while (receive_frame(monitor_, head) && receive_frame(monitor_, address)) {
        std::uint16_t event = 0;
        std::uint32_t value = 0;
        std::memcpy(&event, head.data<char>(), sizeof event);
        std::memcpy(&value, head.data<char>() + sizeof event, sizeof value);
        if (!up()) {
            on_event(event, value);
            continue;
        }
        read_replies(kRepliesPerTurn);
        if (up()) fail({kBroke});
    }
}

// Of a link that is opening.
void Link::on_event(std::uint16_t event, std::uint32_t value) {
    switch (event) {
        case ZMQ_EVENT_CONNECT_DELAYED:
            tcp_ = Tcp::asked;
            return;
        case ZMQ_EVENT_CONNECTED:
            tcp_ = Tcp::connected;
            return;
        case ZMQ_EVENT_HANDSHAKE_SUCCEEDED:
            state_ = State::up;
            trouble_.reached = false;
            if (rules_.asks_status()) ask_status();
            return loop_.tell_news();
        case ZMQ_EVENT_HANDSHAKE_FAILED_AUTH:
            return fail({.reason = "the node rejected this client's credential", .reached = true});
        case ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL:
            return fail_handshake(
                value == ZMQ_PROTOCOL_ERROR_ZMTP_INVALID_METADATA
                    ? "the ZeroMQ socket type is wrong; the address may be a node's trace port"
                    : "the server does not use the raftbus protocol");
        case ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL:
            // `value` is the system's error number. A node's trace port may close the connection
            // before this end has read what kind of socket it is.
            if (value == EPIPE || value == ECONNRESET) return fail_handshake(kHangsUp);
            return fail(
                {.reason = "no ZeroMQ handshake: the server is stalled or is not a raftbus node",
                 .reached = true});
        default:
            return fail_to_connect();
    }
}

void Link::read_some_replies() {
    read_replies(reading_ ? kReadsPerTurn : kRepliesPerTurn);
}

void Link::read_replies(std::size_t enough) {
    zmq::message_t frame;
    std::vector<std::string_view> opened;
    for (std::size_t count = 0; count < enough;) {
        if (!receive_frame(socket_, frame)) return;
        if (frame.more()) continue;  // the last frame is the body
        const std::string_view body = frame.to_string_view();
        const bool parcel = open_parcel(body, opened);
        for (const std::string_view one : parcel ? opened : std::span(&body, 1)) {
            receive(one);
            ++count;
        }
    }
    soon_.start({}, [this] { flush_and_read(); });
}

void Link::on_reply(const Reply& reply) {
    const ValueView& id = reply[Field::id];
    if (id.empty() && local()) return;
    // A node's port for peers refuses without an id.
    if (id.empty() && exchanges_.size() > 1)
        return fail({"the address is not a node's client port"});
    auto found = exchanges_.begin();  // most replies come in the order of their requests
    if (!id.empty() && found != exchanges_.end() && found->first != id.number())
        found = exchanges_.find(id.number());
    if (found == exchanges_.end()) return;  // its caller has given up
    found->second->deliver(reply[Field::ok].is_true() ? Outcome<Reply>(reply)
                                                      : read_failure(reply));
}

// If this thread was kept waiting, the reply may have come long ago.
void Link::time_out(std::uint64_t id) {
    read_replies(kRepliesPerTurn);
    const auto found = exchanges_.find(id);
    if (found != exchanges_.end() && !found->second->timer_.running()) found->second->give_up();
}

void Link::ask_status() {
    asking_.begin(*this, Body(client::Status{}).add(Field::timeout_ms, to_ms(kStatusEvery)),
                  kSilence);
}

void Link::poll_later() {
    polling_.start(kStatusEvery, [this] { poll(); });
}

void Link::poll() {
    const bool wanted = observer_.is_wanted(*this);
    if (host_ && !wanted)
        return fail({.reason = refusal_ ? refusal_->message : "the node belongs to another cluster",
                     .reached = true,
                     .may_pass = true});
    // On a paced link the reply may wait behind changes for any time, so it asks only if it must.
    const bool settled = status_[Field::leader].number() != 0 && !cluster_id_in(status_).empty();
    if (rules_.paced && wanted && settled) return poll_later();
    ask_status();
}

void Link::refresh_status() {
    if (rules_.asks_status() && up()) ask_status();
}

void Link::ask_status_if_delayed() {
    if (rules_.asks_status() || !status_.empty() || polling_.running()) return;
    polling_.start(kDelayedAfter, [this] {
        if (!exchanges_.empty() && !asking_.open()) ask_status();
    });
}

void Link::on_status(const Outcome<Reply>& reply) {
    if (reply) status_ = reply->whole();
    if (!rules_.asks_status()) return;
    if (!reply && reply.failure().reply.empty()) return fail({"the node does not respond"});
    if (!reply && reply.failure().code == Code::bad_request) return fail({reply.failure().message});
    poll_later();
    tried_ = true;
    refusal_.reset();
    if (!reply && !is_passing(reply.failure())) refusal_ = reply.failure();
    takes_parcels_ = rules_.standing && status_[Field::parcel_max].number() >= kParcelBodiesMax;
    observer_.on_status(*this);
}

}  // namespace raftbus::v1::detail
