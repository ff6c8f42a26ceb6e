// SPDX-License-Identifier: MPL-2.0
#include "bus/client_port/client_port.hpp"

#include <algorithm>
#include <utility>

#include "base/os/clock.hpp"
#include "bus/client_port/receive_hook.hpp"
#include "messages/protocol/route.hpp"

namespace raftbus {
namespace {

constexpr int kKeepaliveIdleSeconds = 30;
constexpr int kKeepaliveIntervalSeconds = 10;
constexpr int kKeepaliveProbes = 3;
constexpr std::size_t kBacklogMax = 1'024;  // connections that wait to be accepted
constexpr int kLingerMs = 200;              // for the last replies when the node stops
// Further frames of a message are ignored; up to this many, it can be answered along its route.
constexpr std::size_t kFramesKept = 1'024;

// Connections that wait when the port is closed are still accepted.
int backlog(const ClientPortOptions& options) {
    const std::size_t room = options.accepted_max - options.connections_max;
    return static_cast<int>(std::clamp<std::size_t>(room / 2, 1, kBacklogMax));
}

}  // namespace

SharedBytes RouteCache::shared(std::string_view packed) {
    if (packed.size() > kBytesMax) return SharedBytes::copy(packed);
    Kept& kept = kept_[place_of(packed)];
    if (kept.route.view() != packed) kept.route = SharedBytes::copy(packed);
    return kept.route;
}

RouteCache::Arrival RouteCache::arrived(std::string_view packed, bool parcel) {
    if (packed.size() > kBytesMax) return {SharedBytes::copy(packed), true};
    Kept& kept = kept_[place_of(packed)];
    if (kept.route.view() != packed) kept = {SharedBytes::copy(packed)};
    kept.parcel = parcel;
    return {kept.route, kept.arrivals++ == 0};
}

bool RouteCache::takes_parcels(std::string_view packed) const {
    if (packed.size() > kBytesMax) return false;
    const Kept& kept = kept_[place_of(packed)];
    return kept.parcel && kept.route.view() == packed;
}

std::size_t RouteCache::place_of(std::string_view packed) const {
    if (kept_[last_place_].route.view() != packed)
        last_place_ = std::hash<std::string_view>()(packed) % kept_.size();
    return last_place_;
}

ClientPort::ClientPort(NodeShared& shared, Zap& zap, KnownKeys& keys, Complaints& complaints,
                       Deliver deliver)
    : shared_(shared),
      zap_(zap),
      complaints_(complaints),
      deliver_(std::move(deliver)),
      gate_(shared.zmq, shared.config.client_port, keys, complaints),
      budget_(std::make_shared<ReceiveBudget>(shared.config.client_port)),
      socket_(shared.zmq, zmq::socket_type::router),
      short_messages_(shared.config.client_port.short_bytes_max) {
    const ClientPortOptions& options = shared.config.client_port;
    socket_.set(zmq::sockopt::linger, kLingerMs);
    socket_.set(zmq::sockopt::router_mandatory, true);  // tells when a client is gone
    socket_.set(zmq::sockopt::maxmsgsize, options.frame_bytes_max);
    socket_.set(zmq::sockopt::sndhwm, options.replies_waiting_max);
    socket_.set(zmq::sockopt::rcvhwm, options.requests_waiting_max);
    socket_.set(zmq::sockopt::backlog, backlog(options));
    socket_.set(zmq::sockopt::tcp_keepalive, 1);
    socket_.set(zmq::sockopt::tcp_keepalive_idle, kKeepaliveIdleSeconds);
    socket_.set(zmq::sockopt::tcp_keepalive_intvl, kKeepaliveIntervalSeconds);
    socket_.set(zmq::sockopt::tcp_keepalive_cnt, kKeepaliveProbes);
    gate_.guard(socket_, zap);
}

Status ClientPort::bind(Listener& listener, const std::string& endpoint, std::string secret) {
    Status bound = Done{};
    bind_with_budget(budget_, [&] {
        bound = listener.bind(endpoint, std::move(secret), shared_.config.insecure_bind);
        return listener.endpoints();
    });
    return bound;
}

bool ClientPort::take(std::size_t) {
    const ClientPortOptions& options = shared_.config.client_port;
    // For all frames together: a body of the greatest length, and room for the frames around it.
    const FrameLimits limits{kFramesKept, 2 * static_cast<std::size_t>(options.frame_bytes_max)};
    ClientRequests requests;
    requests.frames.reserve(last_burst_);
    std::size_t bytes = 0;
    bool more = true;
    while (more && requests.frames.size() < options.burst_max && bytes < options.burst_bytes_max) {
        const Receipt receipt = receive_frames(socket_, incoming_, limits);
        more = receipt != Receipt::nothing;
        if (!more) break;
        bytes += incoming_.back().size();
        add_message(requests.frames, receipt == Receipt::whole);
    }
    if (!more) budget_->on_queue_empty();
    share_short_bodies(requests.frames);
    last_burst_ = requests.frames.size();
    if (!requests.frames.empty()) deliver_(std::move(requests));
    return more;
}

void ClientPort::look(Moment now) {
    gate_.look(now);
    set_ready(true);  // The budget may have counted messages that libzmq has discarded.
    if (budget_->take_disconnected() > 0)
        complaints_.say(LogLevel::warning, "stalled request",
                        "disconnected a client that sends a large request too slowly: other "
                        "clients are waiting for its memory",
                        now);
    for (const int fd : short_messages_.take_offenders()) {
        gate_.disconnect(fd);
        complaints_.say(LogLevel::warning, "deaf client",
                        "disconnected a client that is not reading its replies: unread replies "
                        "have filled their memory limit",
                        now);
    }
}

void ClientPort::add_message(std::vector<ClientFrame>& requests, bool whole) {
    shared_.counters.client_received.add();
    packed_.clear();
    append_frame(packed_, view_of(incoming_[0]));
    const std::size_t connection = packed_.size();
    const auto socket = [this] { return zmq_msg_get(incoming_.back().handle(), ZMQ_SRCFD); };
    if (short_messages_.scarce()) short_messages_.heard(packed_, socket());
    std::size_t next = 1;  // the frame after the delimiter
    bool delimited = false;
    while (next < incoming_.size() && !delimited) {
        const std::string_view frame = view_of(incoming_[next++]);
        append_frame(packed_, frame);
        delimited = frame.empty();
    }
    if (!delimited) {
        packed_.resize(connection);
        append_frame(packed_, {});
    }
    ClientFrame request{.fault = fault(whole, delimited, next)};
    if (const std::string_view key = gate_.heard(incoming_[0]); !key.empty()) {
        request.public_key = keys_.shared(key);
        if (!zap_.gave(view_of(incoming_[0]))) request.fault = ClientFault::routing_id;
    } else if (!view_of(incoming_[0]).starts_with('\0')) {  // libzmq's own ids begin with a zero.
        request.fault = ClientFault::routing_id;
    }
    const auto body = request.fault == ClientFault::none ? view_of(incoming_[next]) : "";
    const bool parcel = is_parcel(body) && open_parcel(body, opened_);
    if (is_parcel(body) && !parcel) request.fault = ClientFault::parcel;
    RouteCache::Arrival arrival = routes_.arrived(packed_, parcel);
    if (arrival.socket_unknown) {
        ClientSockets& sockets = shared_.load.native_sockets();
        sockets.note(packed_, socket(), zmq_msg_gets(incoming_.back().handle(), "Peer-Address"));
        gate_.closed().heard(socket(), client_of(packed_), steady_now());
    }
    request.route = std::move(arrival.route);
    if (parcel) {
        for (const std::string_view one : opened_) add_copy(requests, request, one);
    } else if (request.fault != ClientFault::none) {
        shared_.counters.client_malformed.add();
        requests.push_back(std::move(request));
    } else if (body.size() < kInlineBytesMax) {
        add_copy(requests, std::move(request), body);
    } else {
        request.body = bytes_of(std::move(incoming_[next]));
        requests.push_back(std::move(request));
    }
}

// A request that is kept must not keep a long frame alive that it is a small part of.
void ClientPort::add_copy(std::vector<ClientFrame>& requests, ClientFrame request,
                          std::string_view body) {
    if (body.size() < kInlineBytesMax) {
        short_bodies_.push_back({requests.size(), short_bytes_.size()});
        short_bytes_ += body;
    } else {
        request.body = SharedBytes::copy(body);
    }
    requests.push_back(std::move(request));
}

// `body`: the place of the frame after the delimiter.
ClientFault ClientPort::fault(bool whole, bool delimited, std::size_t body) const {
    if (incoming_.size() > kClientFramesMax) return ClientFault::frames;
    if (!whole) return ClientFault::bytes;
    if (!delimited || body + 1 != incoming_.size()) return ClientFault::no_body;
    return packed_.size() > kRouteBytesMax ? ClientFault::route_bytes : ClientFault::none;
}

void ClientPort::share_short_bodies(std::vector<ClientFrame>& requests) {
    if (short_bodies_.empty()) return;
    const std::size_t size = short_bytes_.size();
    const SharedBytes all = SharedBytes::own(std::exchange(short_bytes_, {}));
    short_bytes_.reserve(size);  // the next burst will be about as large
    std::size_t end = size;
    for (auto body = short_bodies_.rbegin(); body != short_bodies_.rend(); ++body) {
        requests[body->request].body = all.part(all.view().substr(body->begin, end - body->begin));
        end = body->begin;
    }
    short_bodies_.clear();
}

void ClientPort::reply(const ClientReplies& replies) {
    std::string_view disconnected;
    for (std::span<const ClientFrame> left = replies.frames; !left.empty();) {
        const ClientFrame& first = left.front();
        CHECK(first.body, "a reply has a body");
        const std::size_t count = std::max<std::size_t>(fill_parcel(left), 1);
        left = left.subspan(count);
        const SendResult result = send(
            first.route, count > 1 ? short_messages_.frame(first.route.view(), parcel_.packed())
                                   : body_frame(first));
        if (result == SendResult::sent) continue;
        shared_.counters.client_unsent.add(count);
        const std::string_view client = client_of(first.route.view());
        if (result == SendResult::full && std::exchange(disconnected, client) != client)
            disconnect_deaf(client);
    }
    set_ready(true);
}

// On an open connection, the client would wait for the lost reply forever.
void ClientPort::disconnect_deaf(std::string_view client) {
    if (const std::optional<int> fd = gate_.closed().descriptor_of(client)) gate_.disconnect(*fd);
    complaints_.say(LogLevel::warning, "slow client",
                    "disconnected a client that is not reading its replies: " +
                        std::to_string(shared_.config.client_port.replies_waiting_max) +
                        " of them are waiting",
                    steady_now());
}

// Takes the first replies, as far as they share a route; returns how many. The parcel stays a short
// message, since only the number of those is limited.
std::size_t ClientPort::fill_parcel(std::span<const ClientFrame> replies) {
    const std::string_view route = replies.front().route.view();
    if (replies.size() < 2 || replies[1].route.view() != route || !routes_.takes_parcels(route))
        return 0;
    parcel_.clear();
    for (const ClientFrame& reply : replies) {
        const std::string_view body = reply.body.value().view();
        if (reply.route.view() != route) break;
        if (!parcel_.has_room(body, kInlineBytesMax - 1 - route.size())) break;
        parcel_.add(body);
    }
    return parcel_.bodies();
}

StreamsTaken ClientPort::send_streams(const StreamReplies& replies) {
    StreamsTaken taken{replies.burst, {}};
    forget_taken_streams();
    StreamStop current;  // the stream that is being sent
    bool stopped = false;
    for (const StreamFrame& frame : replies.frames) {
        if (frame.stream != current.stream) {
            current = {frame.stream, 0, false};
            stopped = false;
        }
        if (stopped) continue;
        const SendResult result = send(frame);
        stopped = result != SendResult::sent;
        current.gone = result == SendResult::unreachable;
        if (stopped)
            taken.stopped.push_back(current);
        else
            ++current.taken;
    }
    set_ready(true);
    return taken;
}

void ClientPort::forget_taken_streams() {
    streams_left_ = 0;
    std::erase_if(streams_, [&](const auto& stream) {
        const std::uint64_t left = stream.second.left();
        streams_left_ += left;
        return left == 0;
    });
}

ClientPort::UnreadReplies& ClientPort::unread_of(ByConnection& all, const SharedBytes& route) {
    const std::string_view client = client_of(route.view());
    auto found = all.find(client);
    if (found == all.end())
        found = all.emplace(client, UnreadReplies{std::make_shared<std::atomic<std::uint64_t>>()})
                    .first;
    return found->second;
}

// A client that has read everything may be sent the next message beyond the limits, but a long one
// only within a reserve.
SendResult ClientPort::send(const StreamFrame& frame) {
    const std::uint64_t bytes = frame.body.size() + frame.shared.pairs.size() + frame.route.size();
    if (bytes < kInlineBytesMax) {
        if (short_messages_.lags(client_of(frame.route.view()))) return SendResult::full;
        return send(frame.route, short_messages_.frame(frame.route.view(), frame.whole().view()));
    }
    const ClientPortOptions& options = shared_.config.client_port;
    UnreadReplies& unread = unread_of(streams_, frame.route);
    const std::uint64_t left = unread.left();
    if (left > 0 && (left + bytes > options.stream_bytes_per_client_max ||
                     streams_left_ + bytes > options.stream_bytes_max))
        return SendResult::full;
    constexpr std::uint64_t kHeldBackFrom = 16 << 10, kReserve = 32 << 20;
    if (bytes >= kHeldBackFrom && streams_left_ > options.stream_bytes_max + kReserve)
        return SendResult::full;
    unread.given += bytes;
    streams_left_ += bytes;
    return send(frame.route, counted_frame(frame.whole(), bytes, unread.taken));
}

SendResult ClientPort::send(const SharedBytes& to, zmq::message_t body) {
    std::string_view route = to.view();
    CHECK(!route.empty(), "a reply goes back along the route it came by");
    while (!route.empty()) {
        const auto frame = take_frame(route);
        CHECK(frame, "a reply goes back along the route it came by");
        append_copy(outgoing_, *frame);
    }
    outgoing_.push_back(std::move(body));
    return send_frames(socket_, outgoing_);
}

zmq::message_t ClientPort::body_frame(const ClientFrame& reply) {
    const std::size_t bytes = reply.body->size() + reply.route.size();
    if (bytes < kInlineBytesMax)
        return short_messages_.frame(reply.route.view(), reply.body->view());
    UnreadReplies& unread = unread_of(unread_, reply.route);
    unread.given += bytes;
    return counted_frame(*reply.body, bytes, unread.taken);
}

RepliesTaken ClientPort::taken() {
    RepliesTaken news;
    for (auto it = unread_.begin(); it != unread_.end();) {
        auto& [client, unread] = *it;
        const std::uint64_t taken = unread.taken->load(std::memory_order_relaxed);
        if (taken != unread.told)
            news.clients.push_back({SharedBytes::copy(client), taken - unread.told});
        unread.told = taken;
        it = taken == unread.given ? unread_.erase(it) : std::next(it);
    }
    return news;
}

}  // namespace raftbus
