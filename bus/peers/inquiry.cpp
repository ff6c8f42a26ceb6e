// SPDX-License-Identifier: MPL-2.0
#include "bus/peers/inquiry.hpp"

#include <zmq.hpp>

#include "base/os/clock.hpp"
#include "base/os/resolver.hpp"
#include "base/os/thread_limit.hpp"
#include "bus/frames.hpp"
#include "bus/peers/port.hpp"
#include "messages/auth/curve.hpp"

namespace raftbus {
namespace {

// With a key, the question is that of an invited node.
Result<ClusterDescription> inquire_at_endpoint(const std::string& endpoint, Duration patience,
                                               std::string_view if_silent,
                                               const PeerTunnel* tunnel = nullptr,
                                               const auth::ClientKey& key = {}) try {
    constexpr std::chrono::milliseconds kLookAtTunnelEvery(100);
    constexpr std::int64_t kDescriptionBytesMax = 1 << 20;
    zmq::context_t context = make_zmq_context();
    zmq::socket_t socket(context, zmq::socket_type::dealer);
    socket.set(zmq::sockopt::linger, 0);
    socket.set(zmq::sockopt::maxmsgsize, kDescriptionBytesMax);
    socket.set(zmq::sockopt::ipv6, endpoint.contains('['));
    connect_with(socket, key);
    socket.connect(endpoint);
    socket.send(zmq::buffer(key ? kWelcomeQuestion : kMembersQuestion), zmq::send_flags::dontwait);
    zmq::pollitem_t item{socket.handle(), 0, ZMQ_POLLIN, 0};
    const Moment end = steady_now() + patience;
    while (zmq::poll(&item, 1, kLookAtTunnelEvery) == 0 && steady_now() < end)
        if (tunnel != nullptr && !tunnel->trouble().empty()) break;
    Frames answer;
    const std::size_t frames = key ? 3 : 2;
    if (receive_frames(socket, answer, {frames, kDescriptionBytesMax}) != Receipt::whole ||
        answer.size() != frames)
        return Error{std::string(if_silent)};
    const std::string name(view_of(answer[0]));
    Result<Configuration> configuration = decode_configuration(view_of(answer[1]));
    if (!configuration || name.empty() || name.find_first_of(" \t\r\n") != std::string::npos)
        return Error{"it does not know its members yet"};
    return ClusterDescription{name, std::move(*configuration), key ? answer[2].to_string() : ""};
} catch (const zmq::error_t& error) {
    return Error{error.what()};
}

Result<ClusterDescription> inquire_on(const PeerRoute& route, PeerDialer& dialer, Duration patience,
                                      std::string_view if_silent) {
    const auto tunnel = dialer.open({}, route);
    if (!tunnel) return tunnel.error();
    if (!*tunnel) return inquire_at_endpoint(route.address.text(), patience, if_silent);
    Result<ClusterDescription> answer =
        inquire_at_endpoint((*tunnel)->endpoint(), patience, if_silent, tunnel->get());
    if (!answer && !(*tunnel)->trouble().empty()) return Error{(*tunnel)->trouble()};
    return answer;
}

}  // namespace

Result<std::vector<PeerRoute>> routes_to(const Endpoint& peer, const PeerDialer& dialer,
                                         Duration patience) {
    const Member member{.peer = peer.text()};
    std::vector<PeerRoute> routes;
    std::string fault;
    for (const auto& [host, port, kind] : dialer.endpoints_of(member)) {
        for (const PeerTransport transport : dialer.transports_to(member, host, port)) {
            const Resolved resolved = kind == HostKind::name && !transport.unix_socket
                                          ? resolve_within(host, patience)
                                          : Resolved{{host}, {}};
            if (resolved.addresses.empty()) fault = resolved.fault;
            for (const std::string& address : resolved.addresses)
                routes.push_back({host, {address, port}, transport});
        }
    }
    if (routes.empty()) return Error{"its name cannot be resolved: " + fault};
    return routes;
}

Result<ClusterDescription> inquire_at(const Endpoint& peer, PeerDialer& dialer, Duration patience,
                                      std::string_view if_silent) {
    const Result<std::vector<PeerRoute>> routes = routes_to(peer, dialer, patience);
    if (!routes) return routes.error();
    Result<ClusterDescription> answer = Error{};
    for (const PeerRoute& route : *routes) {
        answer = inquire_on(route, dialer, patience, if_silent);
        if (answer) break;
    }
    return answer;
}

Result<ClusterDescription> ask_for_welcome(const Endpoint& peer, const auth::ClientKey& key,
                                           Duration patience) {
    const Resolved resolved = peer.kind == HostKind::name ? resolve_within(peer.host, patience)
                                                          : Resolved{{peer.host}, {}};
    Result<ClusterDescription> answer = Error{"its name cannot be resolved: " + resolved.fault};
    for (const std::string& address : resolved.addresses) {
        answer = inquire_at_endpoint(Endpoint{address, peer.port}.text(), patience,
                                     "it does not answer", nullptr, key);
        if (answer) break;
    }
    return answer;
}

}  // namespace raftbus
