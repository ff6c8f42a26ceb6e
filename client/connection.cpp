// SPDX-License-Identifier: MPL-2.0
#include "client/connection.hpp"

#include <fmt/format.h>

#include <atomic>
#include <cerrno>
#include <cstring>
#include <map>

#include "client/endpoints.hpp"
#include "client/failure.hpp"
#include "process/clock.hpp"
#include "process/curve.hpp"
#include "process/resolver.hpp"

namespace raftbus::cli {
namespace {

constexpr int kHandshakeMs = 1000;
constexpr int kPingMs = 500;  // so that a frozen node is noticed
constexpr int kPingTimeoutMs = 2000;
constexpr int kReconnectMs = 600'000;  // in effect never: a failed connection is replaced
constexpr int kWatched = ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_CONNECT_RETRIED |
                         ZMQ_EVENT_CONNECT_DELAYED | ZMQ_EVENT_CONNECTED | ZMQ_EVENT_CLOSED |
                         ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |
                         ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;

constexpr const char* kHangsUp = "it closes the connection: perhaps a node's port for traces";

constexpr Duration kNamePatience = std::chrono::seconds(1);
constexpr Duration kAskNameAgain = std::chrono::seconds(10);  // after a failed lookup

struct KnownName {
    Resolved resolved;
    Moment asked;
};

// Throws Failure if `text` is not an endpoint. A name is looked up once, and again after a while if
// it was unknown. Empty if it is still unknown.
std::vector<std::string> addresses_of(const std::string& text) {
    if (is_ipc(text)) return {text};
    const auto endpoint = parse_endpoint(text);
    if (!endpoint)
        throw Failure(Exit::refused, endpoint.error().message, "an endpoint is host:port");
    if (endpoint->kind != HostKind::name) return {text};
    static std::map<std::string, KnownName> known;
    const auto [found, fresh] = known.try_emplace(endpoint->host);
    KnownName& name = found->second;
    if (fresh || (name.resolved.addresses.empty() && steady_now() - name.asked > kAskNameAgain))
        name = {resolve_within(endpoint->host, kNamePatience), steady_now()};
    std::vector<std::string> addresses;
    for (const std::string& host : name.resolved.addresses)
        addresses.push_back(Endpoint{host, endpoint->port}.text());
    return addresses;
}

bool on_this_machine(std::string_view endpoint) {
    const auto parsed = parse_endpoint(endpoint);
    return parsed && (parsed->host.starts_with("127.") || parsed->host == "localhost" ||
                      parsed->host == "[::1]");
}

}  // namespace

SharedContext started_context() {
    auto context = std::make_shared<zmq::context_t>();
    zmq::socket_t(*context, zmq::socket_type::pair).close();
    return context;
}

void monitor_socket(zmq::socket_t& socket, int events, zmq::socket_t& reports) {
    static std::atomic<std::uint64_t> count{0};  // a name stays taken for a while after its socket
    const std::string inproc = fmt::format("inproc://monitor-{}", ++count);
    reports.set(zmq::sockopt::linger, 0);
    if (zmq_socket_monitor(socket.handle(), inproc.c_str(), events) != 0) throw zmq::error_t();
    reports.connect(inproc);
}

Connection::Connection(zmq::context_t& context, std::string endpoint, const auth::ClientKey& key)
    : endpoint_(std::move(endpoint)),
      dealer_(context, zmq::socket_type::dealer),
      monitor_(context, zmq::socket_type::pair) {
    dealer_.set(zmq::sockopt::linger, 0);
    dealer_.set(zmq::sockopt::immediate, true);
    dealer_.set(zmq::sockopt::ipv6, true);
    dealer_.set(zmq::sockopt::handshake_ivl, kHandshakeMs);
    dealer_.set(zmq::sockopt::heartbeat_ivl, kPingMs);
    dealer_.set(zmq::sockopt::heartbeat_timeout, kPingTimeoutMs);
    dealer_.set(zmq::sockopt::reconnect_ivl, kReconnectMs);
    has_key_ = key && !is_ipc(endpoint_);
    if (has_key_) connect_with(dealer_, key);
    monitor_socket(dealer_, kWatched, monitor_);
    addresses_ = addresses_of(endpoint_);
    if (addresses_.empty()) fail("the host is unknown");
    connect();
}

// Connects to the next numeric address: libzmq would look up a name in the thread that serves all
// connections.
void Connection::connect() {
    if (addresses_.empty()) return;
    address_ = addresses_.front();
    addresses_.erase(addresses_.begin());
    try {
        dealer_.connect(address_);
    } catch (const zmq::error_t& wrong) {
        throw Failure(Exit::refused,
                      fmt::format("cannot connect to {}: {}", short_form(endpoint_), wrong.what()),
                      "an endpoint is host:port");
    }
}

Connection::~Connection() {
    zmq_socket_monitor(dealer_.handle(), nullptr, 0);
}

void Connection::fail(std::string reason) {
    if (failed()) return;
    state_ = State::failed;
    reason_ = std::move(reason);
}

// A node hangs up without a word on a key that it cannot use, so its greeting has to tell why.
void Connection::fail_handshake(std::string reason) {
    if (failed()) return;
    const std::string mechanism = mechanism_at(address_);
    unauthorized_ = mechanism == "CURVE" || (mechanism == "NULL" && has_key_);
    if (!unauthorized_) return fail(std::move(reason));
    if (mechanism == "NULL") return fail("it runs without keys, and this client has one");
    fail(has_key_ ? "wrong server key: the key file is another cluster's, or this is not a port "
                    "for clients"
                  : "it is encrypted, and this client has no key");
}

void Connection::update() {
    zmq::message_t head, address;
    while (monitor_.recv(head, zmq::recv_flags::dontwait)) {
        std::uint16_t event = 0;
        std::uint32_t value = 0;
        std::memcpy(&event, head.data<char>(), sizeof event);
        std::memcpy(&value, head.data<char>() + sizeof event, sizeof value);
        if (head.more()) (void)monitor_.recv(address);
        switch (event) {
            case ZMQ_EVENT_CONNECT_DELAYED:
                progress_ = Progress::asked;
                break;
            case ZMQ_EVENT_CONNECTED:
                progress_ = Progress::connected;
                break;
            case ZMQ_EVENT_HANDSHAKE_SUCCEEDED:
                if (state_ == State::opening) state_ = State::ready;
                break;
            case ZMQ_EVENT_HANDSHAKE_FAILED_AUTH:
                fail("it refuses this client's key");
                break;
            case ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL:
                fail_handshake(
                    value == ZMQ_PROTOCOL_ERROR_ZMTP_INVALID_METADATA
                        ? "a ZeroMQ socket of another kind: perhaps a node's port for traces"
                        : "it does not speak ZeroMQ as a raftbus node does");
                break;
            case ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL:
                // `value` is the system's error number. A node's trace port may close the
                // connection before this end has read what kind of socket it is.
                if (value == EPIPE || value == ECONNRESET) fail_handshake(kHangsUp);
                fail("no ZeroMQ handshake: it hangs, or is not a raftbus node");
                break;
            case ZMQ_EVENT_CLOSED:  // also reported of an attempt, before CONNECT_RETRIED
                if (state_ == State::opening && !addresses_.empty()) break;
                fail(ready() ? "the connection broke" : reason_not_connected());
                break;
            case ZMQ_EVENT_CONNECT_RETRIED:
                if (addresses_.empty())
                    fail(ready() ? "the connection broke" : "the host is unknown");
                else
                    connect();  // the name's next address
                break;
            default:
                fail(ready() ? "the connection broke" : kHangsUp);
        }
    }
}

std::string Connection::reason_not_connected() const {
    switch (progress_) {
        case Progress::none:
            // It failed at once: a refusal on this machine; elsewhere there may also be no route.
            return on_this_machine(endpoint_) ? "connection refused"
                                              : "connection refused, or no route to it";
        case Progress::asked:
            return "connection refused";
        case Progress::connected:
            break;
    }
    return kHangsUp;
}

bool Connection::send(std::string_view body) {
    // The pipe may be ready a moment later than the monitor's event says.
    constexpr int kMomentMs = 100;
    dealer_.set(zmq::sockopt::sndtimeo, kMomentMs);
    zmq::message_t empty, payload(body.data(), body.size());
    try {
        return dealer_.send(empty, zmq::send_flags::sndmore) &&
               dealer_.send(payload, zmq::send_flags::none);
    } catch (const zmq::error_t& interrupted) {
        if (interrupted.num() != EINTR) throw;
        return false;
    }
}

std::optional<std::string> Connection::receive() {
    zmq::message_t frame;
    if (!dealer_.recv(frame, zmq::recv_flags::dontwait)) return std::nullopt;
    while (frame.more()) (void)dealer_.recv(frame);
    return frame.to_string();
}

}  // namespace raftbus::cli
