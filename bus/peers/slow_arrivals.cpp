// SPDX-License-Identifier: MPL-2.0
#include "bus/peers/slow_arrivals.hpp"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "bus/descriptors.hpp"

namespace raftbus {
namespace {

// When a TCP socket has last carried data in each direction.
struct SocketActivity {
    Moment received, sent;

    // Every PING gets its PONG at once, so such bytes belong to a message.
    bool has_unanswered_bytes() const { return received > sent; }
};

// Returns nullopt for a closed descriptor, and for a Unix socket.
std::optional<tcp_info> tcp_info_of(int socket) {
    tcp_info info{};
    socklen_t size = sizeof info;
    if (::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return std::nullopt;
    return info;
}

std::optional<SocketActivity> activity_of(int socket, Moment now) {
    return tcp_info_of(socket).transform([now](const tcp_info& info) {
        return SocketActivity{now - std::chrono::milliseconds(info.tcpi_last_data_recv),
                              now - std::chrono::milliseconds(info.tcpi_last_data_sent)};
    });
}

// A message that is just being delivered is not slow, so bytes must arrive before each of two
// looks. The kernel counts time in ticks of up to 10 ms, so "later" needs that margin.
bool is_partial_for_long(SlowArrivals::Connection& connection, const SocketActivity& activity,
                         Moment last_look, Moment now) {
    constexpr Duration kTickMax = std::chrono::milliseconds(10);
    if (std::exchange(connection.has_delivered, false) || !activity.has_unanswered_bytes()) {
        connection.partial_since.reset();
        return false;
    }
    if (connection.partial_since) return activity.received > *connection.partial_since + kTickMax;
    if (activity.received > last_look) connection.partial_since = now;
    return false;
}

}  // namespace

SlowArrivals::Connection* SlowArrivals::delivered(std::uint64_t relayed,
                                                  std::string_view routing_id) {
    for (Connection& connection : connections_) {
        const Route& route = connection.route;
        if (route.relayed != relayed || (relayed == 0 && route.routing_id != routing_id)) continue;
        connection.has_delivered = true;
        return &connection;
    }
    return nullptr;
}

SlowArrivals::Connection& SlowArrivals::add(Route route, int socket) {
    std::erase_if(connections_, [&](const Connection& one) { return one.socket == socket; });
    return connections_.emplace_back(Connection{.route = std::move(route),
                                                .socket = socket,
                                                .cookie = cookie_of(socket),
                                                .has_delivered = true});
}

void SlowArrivals::identify(Connection& connection, NodeId peer, bool takes_signs) {
    CHECK(bool(peer));
    if (connection.peer == peer) return;
    connection.peer = peer;
    connection.takes_signs = takes_signs;
    std::erase_if(connections_, [peer, socket = connection.socket](const Connection& one) {
        return one.peer == peer && one.socket != socket;
    });
}

// A retransmission can pause a slow link for some time, so the link stays busy for as long as a
// PING may stay unanswered. The messages that have queued up behind a slow one can take as long
// again, and their sender must not repeat them either.
std::vector<SlowArrivals::Slow> SlowArrivals::look(Moment now) {
    const Moment last_look = std::exchange(looked_at_, now);
    std::vector<Slow> found;
    for (Connection& connection : connections_) {
        const std::optional<SocketActivity> activity = activity_of(connection.socket, now);
        if (!activity || !connection.peer) continue;
        if (connection.has_delivered || now >= connection.busy_until) connection.slow_since = now;
        const Moment alive_until = activity->received + options_.heartbeat_timeout;
        if (is_partial_for_long(connection, *activity, last_look, now)) {
            connection.busy_until = alive_until;
            connection.backlog_until =
                std::max(connection.backlog_until, alive_until + (now - connection.slow_since));
        }
        const bool is_busy = now < connection.busy_until;
        const bool has_backlog = now < std::min(connection.backlog_until, alive_until);
        const bool misses_ping =
            activity->received > last_look && now - activity->sent > options_.heartbeat * 3 / 2;
        if ((has_backlog || misses_ping) && cookie_of(connection.socket) == connection.cookie)
            found.push_back({connection, is_busy});
    }
    return found;
}

ArrivedPackets SlowArrivals::packets_from(NodeId peer) const {
    const auto connection = std::ranges::find(connections_, peer, &Connection::peer);
    if (connection == connections_.end()) return {};
    const std::optional<tcp_info> info = tcp_info_of(connection->socket);
    if (!info || cookie_of(connection->socket) != connection->cookie) return {};
    return {info->tcpi_bytes_received, info->tcpi_data_segs_in, info->tcpi_rcv_ooopack};
}

}  // namespace raftbus
