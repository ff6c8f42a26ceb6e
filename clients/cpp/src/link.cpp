// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/src/link.hpp"

#include <atomic>
#include <cstring>

#include "messages/endpoint.hpp"
#include "process/curve.hpp"

namespace raftbus::v1::detail {
namespace {

constexpr Duration kStatusEvery = Milliseconds(1000);  // it also keeps the link's watches alive
constexpr Duration kReconnectAfter = Milliseconds(100);
constexpr Duration kResolveAfter = Milliseconds(500);
constexpr int kPingMs = 500, kPingTimeoutMs = 2000, kConnectTimeoutMs = 2000;
constexpr int kRepliesPerTurn = 1024;

// Reads the next message and keeps its last frame. Returns false if no message waits.
bool receive_body(zmq::socket_t& socket, zmq::message_t& frame) {
    if (!socket || !socket.recv(frame, zmq::recv_flags::dontwait)) return false;
    while (frame.more()) (void)socket.recv(frame);
    return true;
}

// Returns the next event of a monitor, or 0 if no event waits.
std::uint16_t receive_event(zmq::socket_t& monitor) {
    zmq::message_t head, address;
    if (!monitor || !monitor.recv(head, zmq::recv_flags::dontwait)) return 0;
    (void)monitor.recv(address);
    std::uint16_t event = 0;
    std::memcpy(&event, head.data(), sizeof event);
    return event;
}

}  // namespace

void Exchange::begin(Link& link, Body request, Duration patience) {
    close();
    link_ = &link;
    id_ = ++link.last_id_;
    open_ = true;
    link.exchanges_.emplace_hint(link.exchanges_.end(), id_, this);
    link.send(request.add("id", id_));
    expect(patience);
}

void Exchange::expect(Duration patience) {
    timer_.start(patience, [this] { give_up(); });
}

void Exchange::close() {
    if (!std::exchange(open_, false)) return;
    timer_.stop();
    link_->exchanges_.erase(id_);
    // A node compares ids byte for byte, so this one is packed as begin() has packed it.
    if (replies_ == Replies::many) link_->send(Body(Value::Map{{"op", "CANCEL"}}).add("id", id_));
}

void Exchange::deliver(Outcome<Reply> reply) {
    if (replies_ == Replies::one || !reply) close();
    Handler{handler_}(std::move(reply));
}

void Exchange::give_up() {
    deliver(Failure{Code::timeout, "no answer from " + link_->endpoint(), Executed::unknown});
}

Link::Link(Loop& loop, zmq::context_t& context, std::string endpoint, auth::ClientKey key,
           std::function<void(Link&)> on_status)
    : loop_(loop),
      context_(context),
      endpoint_(std::move(endpoint)),
      key_(std::move(key)),
      on_status_(std::move(on_status)),
      asking_(loop, Exchange::Replies::one,
              [this](Outcome<Reply> reply) { this->on_status(std::move(reply)); }),
      next_(loop),
      read_soon_(loop) {
    next_.start({}, [this] { connect(); });
}

Link::~Link() {
    disconnect();
    if (resolver_) loop_.remove_reader(resolver_->source().fd());
}

void Link::send(const Body& request) {
    if (!up_) return;
    // A send fails only if the connection has just broken, as the monitor will tell.
    if (socket_.send(zmq::const_buffer(), zmq::send_flags::sndmore))
        (void)socket_.send(zmq::buffer(request.bytes()));
    // Sending may use up the signal that replies have come.
    if (!read_soon_.running()) read_soon_.start({}, [this] { read_replies(); });
}

// libzmq gets numeric addresses only: it would look up a name in the thread of all connections.
void Link::connect() try {
    const auto parsed = parse_endpoint(endpoint_);
    if (!parsed || parsed->kind != HostKind::name) return open_socket(endpoint_);
    if (!addresses_.empty()) {
        const std::string host = addresses_.front();
        addresses_.erase(addresses_.begin());
        return open_socket(Endpoint{host, parsed->port}.text());
    }
    if (!resolver_) {
        EventSource& answers = resolver_.emplace([this] { on_resolved(); }).source();
        loop_.add_reader(answers.fd(), [&answers] { answers.take(1); });
    }
    resolver_->ask(parsed->host);
} catch (const std::exception& error) {  // no file descriptor, or an address that libzmq refuses
    reconnect(error.what());
}

void Link::on_resolved() {
    for (auto& [host, resolved] : resolver_->take()) {
        addresses_ = std::move(resolved.addresses);
        if (addresses_.empty()) return reconnect("the host is unknown: " + resolved.fault);
        connect();
    }
}

void Link::open_socket(const std::string& address) {
    socket_ = zmq::socket_t(context_, zmq::socket_type::dealer);
    socket_.set(zmq::sockopt::linger, 0);
    socket_.set(zmq::sockopt::sndtimeo, 0);
    // A full queue would hold up heartbeats. Windows and watches set the limits instead.
    socket_.set(zmq::sockopt::sndhwm, 0);
    socket_.set(zmq::sockopt::rcvhwm, 0);
    socket_.set(zmq::sockopt::heartbeat_ivl, kPingMs);
    socket_.set(zmq::sockopt::heartbeat_timeout, kPingTimeoutMs);
    socket_.set(zmq::sockopt::connect_timeout, kConnectTimeoutMs);
    socket_.set(zmq::sockopt::ipv6, address.find('[') != std::string::npos);
    if (address.starts_with("tcp://")) connect_with(socket_, key_);

    static std::atomic<std::uint64_t> count{0};  // a name stays taken for a while after its socket
    const std::string name = "inproc://monitor-" + std::to_string(++count);
    constexpr int kEvents =
        ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CONNECT_RETRIED;
    monitor_ = zmq::socket_t(context_, zmq::socket_type::pair);
    monitor_.set(zmq::sockopt::linger, 0);
    if (zmq_socket_monitor(socket_.handle(), name.c_str(), kEvents) != 0) throw zmq::error_t();
    monitor_.connect(name);

    loop_.add_reader(socket_.get(zmq::sockopt::fd), [this] { read_replies(); });
    loop_.add_reader(monitor_.get(zmq::sockopt::fd), [this] { read_events(); });
    read_events();  // a socket signals only after it was found empty
    socket_.connect(address);
}

void Link::disconnect() {
    up_ = false;
    status_ = {};
    asking_.close();
    while (!exchanges_.empty()) exchanges_.begin()->second->give_up();
    if (socket_) zmq_socket_monitor(socket_.handle(), nullptr, 0);
    for (zmq::socket_t* socket : {&socket_, &monitor_}) {
        if (*socket) loop_.remove_reader(socket->get(zmq::sockopt::fd));
        socket->close();
    }
}

void Link::reconnect(std::string trouble) {
    trouble_ = std::move(trouble);
    disconnect();
    const Duration pause = resolver_ ? kResolveAfter : kReconnectAfter;
    next_.start(addresses_.empty() ? pause : Duration(), [this] { connect(); });
}

void Link::read_events() {
    while (const std::uint16_t event = receive_event(monitor_)) {
        if (event == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
            up_ = true;
            ask_status();
        } else if (up_) {
            read_replies();
            reconnect("the connection broke");
        } else if (event == ZMQ_EVENT_DISCONNECTED) {
            reconnect("the handshake failed: the key may be missing or wrong");
        } else {
            reconnect("connection refused, or no route to it");
        }
    }
}

void Link::read_replies() {
    zmq::message_t body;
    for (int count = 0; count < kRepliesPerTurn; ++count) {
        if (!receive_body(socket_, body)) return;
        const Reply reply(body.to_string_view());
        const MsgpackValue id = reply["id"];
        if (id.kind != MsgpackKind::unsigned_integer)
            return reconnect("this is not a node's port for clients");
        const auto found = exchanges_.find(id.number);
        if (found == exchanges_.end()) continue;  // its caller has given up
        found->second->deliver(reply["ok"].boolean ? Outcome<Reply>(reply) : read_failure(reply));
    }
    read_soon_.start({}, [this] { read_replies(); });
}

void Link::ask_status() {
    asking_.begin(*this, Body({{"op", "STATUS"}, {"timeout_ms", to_ms(kStatusEvery)}}), kSilence);
}

void Link::on_status(Outcome<Reply> reply) {
    if (!reply && reply.failure().reply.empty()) return reconnect("it does not answer");
    next_.start(kStatusEvery, [this] { ask_status(); });
    if (!reply) return;
    status_ = reply->whole();
    on_status_(*this);
}

}  // namespace raftbus::v1::detail
