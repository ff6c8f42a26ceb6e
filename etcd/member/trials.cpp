// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/trials.hpp"

#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstring>

#include "base/net/stream.hpp"
#include "base/os/clock.hpp"

namespace raftbus::etcd::member {
namespace {

// Returns false if the time has ended, or a signal has arrived.
bool await_socket(int socket, bool writable, Moment end) {
    pollfd item{socket, static_cast<short>(writable ? POLLOUT : POLLIN), 0};
    const Duration left = end - steady_now();
    return left > Duration() && ::poll(&item, 1, milliseconds_of(left)) > 0;
}

}  // namespace

Status try_handshake(const net::TlsFiles& server, const net::TlsFiles& client,
                     const std::string& host) {
    constexpr int kFlightsMax = 16;
    net::TlsContext server_tls(server, net::TlsRole::relay_server),
        client_tls(client, net::TlsRole::relay_client);
    for (net::TlsContext* const tls : {&server_tls, &client_tls}) {
        if (const Result<bool> loaded = tls->reload(); !loaded) return loaded.error();
        // A write to the closed side raises SIGPIPE.
        SSL_CTX_set_quiet_shutdown(tls->current().get(), 1);
    }
    std::array<int, 2> sockets{};
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, sockets.data()) != 0)
        return Error{std::strerror(errno)};
    net::Stream accepting(sockets[0], server_tls.current().get()),
        connecting(sockets[1], client_tls.current().get());
    connecting.act_as_client(host, {});
    for (int flight = 0; flight < kFlightsMax; ++flight) {
        const std::ptrdiff_t connected = connecting.shake_hands();
        if (connected < 0) return Error{"the client reports: " + connecting.handshake_error()};
        const std::ptrdiff_t accepted = accepting.shake_hands();
        if (accepted < 0) return Error{"the server reports: " + accepting.handshake_error()};
        if (connected > 0 && accepted > 0) return Done{};
    }
    return Error{"the handshake does not end"};
}

Result<std::string> try_request(const net::SocketAddress& address, SSL_CTX* tls,
                                const std::string& host, std::string_view request,
                                Duration patience) {
    const Moment end = steady_now() + patience;
    const Result<int> socket = net::connect_to(address);
    if (!socket) return socket.error();
    net::Stream stream(*socket, tls);
    if (!await_socket(*socket, true, end)) return Error{"the host is down or unreachable"};
    if (const std::string error = net::connect_error(*socket); !error.empty()) return Error{error};
    if (tls != nullptr) stream.act_as_client(host, {});
    for (std::array<char, 4096> answer;;) {
        const std::ptrdiff_t size = request.empty() ? stream.receive(answer) : stream.send(request);
        if (size < 0) break;
        if (size > 0 && request.empty()) return std::string(answer.data(), answer.data() + size);
        request.remove_prefix(static_cast<std::size_t>(size));
        if (size == 0 && !await_socket(*socket, stream.awaits_writable(), end))
            return Error{"it accepts the connection, but does not answer"};
    }
    if (!stream.handshake_error().empty())
        return Error{"the TLS handshake has failed: " + stream.handshake_error()};
    return Error{tls != nullptr ? "it closes the connection, and may reject the certificate"
                                : "it closes the connection"};
}

}  // namespace raftbus::etcd::member
