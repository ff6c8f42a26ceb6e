// SPDX-License-Identifier: MPL-2.0
#include "etcd/server.hpp"

#include <netdb.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "os/clock.hpp"
#include "os/thread.hpp"

namespace raftbus::etcd {
namespace {

using namespace std::chrono_literals;

// These tags of epoll are not numbers of routes.
constexpr std::uint64_t kListenerTag = UINT64_MAX, kGatewayTag = UINT64_MAX - 1;
constexpr Duration kCheckEvery = 1s, kComplainEvery = 10s;

void set_option(int socket, int level, int name, int value) {
    ::setsockopt(socket, level, name, &value, sizeof value);
}

}  // namespace

Server::Server(const ServerOptions& options, LocalClients& gateway, spdlog::logger& log)
    : gateway_(gateway),
      log_(log),
      connections_max_(options.connections_max),
      tls_(options.tls),
      translator_(gateway, options.translator, steady_now()),
      epoll_(::epoll_create1(EPOLL_CLOEXEC)) {}

Result<std::unique_ptr<Server>> Server::open(const ServerOptions& options, LocalClients& gateway,
                                             spdlog::logger& log) {
    std::unique_ptr<Server> server(new Server(options, gateway, log));
    if (server->tls_)
        if (const Result<bool> loaded = server->tls_->reload(); !loaded) return loaded.error();
    if (const Status bound = server->listener_.listen(options.address); !bound)
        return Error{fmt::format(
            "cannot listen for etcd clients on {}:{}: {}; choose another address with --etcd",
            options.address.host, options.address.port, bound.error().message)};
    server->poll_listener(EPOLL_CTL_ADD, EPOLLIN);
    server->poll(EPOLL_CTL_ADD, gateway.reply_descriptor(), kGatewayTag, EPOLLIN);
    return server;
}

Server::~Server() {
    if (thread_.joinable()) {
        thread_.request_stop();
        gateway_.wake_receiver();
        thread_.join();
    }
    clients_.clear();
    if (epoll_ >= 0) ::close(epoll_);
}

void Server::start() {
    thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
}

void Server::poll(int operation, int descriptor, std::uint64_t tag, std::uint32_t events) const {
    epoll_event event{events, {.u64 = tag}};
    if (::epoll_ctl(epoll_, operation, descriptor, &event) != 0)
        throw std::system_error(errno, std::generic_category(), "epoll_ctl");
}

void Server::poll_listener(int operation, std::uint32_t events) const {
    for (const int socket : listener_.sockets()) poll(operation, socket, kListenerTag, events);
}

void Server::run(const std::stop_token& stop) {
    enter_thread("raftbus-etcd");
    while (!stop.stop_requested()) {
        const Moment next = std::min(check_at_, translator_.next_due().value_or(check_at_));
        serve_once(with_output_.empty() ? std::max(next - steady_now(), Duration()) : Duration());
    }
    serve_once(Duration());
}

void Server::serve_once(Duration patience) {
    std::array<epoll_event, 256> events;
    const int count =
        ::epoll_wait(epoll_, events.data(), events.size(), milliseconds_of(patience + 999us));
    const Moment now = steady_now();
    translator_.advance(now);
    for (const epoll_event& event :
         std::span(events).first(static_cast<std::size_t>(std::max(count, 0)))) {
        const std::uint64_t tag = event.data.u64;
        if (tag == kListenerTag) {
            for (const int socket : listener_.sockets()) accept_all(socket);
        } else if (tag == kGatewayTag) {
            for (const SharedBytes& reply : gateway_.take_replies())
                translator_.on_reply(reply.view());
        } else if (const auto client = clients_.find(tag); client != clients_.end()) {
            with_output_.insert(tag);
            if (event.events != EPOLLOUT && !client->second.connection->read())
                clients_.erase(client);
        }
    }
    translator_.advance(now);
    if (now >= check_at_) check_all();
    gateway_.flush();
    flush();
    gateway_.flush();
}

void Server::accept_all(int listener) {
    constexpr int kAcceptedAtOnce = 64;
    for (int i = 0; i < kAcceptedAtOnce; ++i) {
        const int socket = ::accept4(listener, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (socket < 0 && (errno == EMFILE || errno == ENFILE)) {
            complain("no file descriptor is free for a connection; raise the limit with ulimit -n");
            return poll_listener(EPOLL_CTL_MOD, 0);  // check_all() resumes it.
        }
        if (socket < 0) return;
        if (clients_.size() < connections_max_) {
            admit(socket);
        } else {
            ::close(socket);
            complain(fmt::format("refused a connection, because {} are open (--connections-max)",
                                 clients_.size()));
        }
    }
}

void Server::admit(int socket) {
    constexpr int kIdleSeconds = 30, kProbeSeconds = 10, kProbes = 3;
    set_option(socket, IPPROTO_TCP, TCP_NODELAY, 1);
    set_option(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, kIdleSeconds);
    set_option(socket, IPPROTO_TCP, TCP_KEEPINTVL, kProbeSeconds);
    set_option(socket, IPPROTO_TCP, TCP_KEEPCNT, kProbes);
    const std::uint64_t route = translator_.new_route();
    clients_[route].connection = std::make_unique<Connection>(
        socket, tls_ ? tls_->get() : nullptr,
        SessionContext{translator_,
                       {.number = route, .socket = socket},
                       [this, route] { with_output_.insert(route); }},
        [this](const std::string& reason) { complain("refused a TLS handshake: " + reason); });
    poll(EPOLL_CTL_ADD, socket, route, EPOLLIN);
}

void Server::flush() {
    for (const std::uint64_t route : std::exchange(with_output_, {})) {
        const auto found = clients_.find(route);
        if (found == clients_.end()) continue;
        auto& [connection, polls_write] = found->second;
        if (!connection->write())
            clients_.erase(found);
        else if (std::exchange(polls_write, connection->wants_write()) != connection->wants_write())
            poll(EPOLL_CTL_MOD, connection->socket(), route,
                 polls_write ? EPOLLIN | EPOLLOUT : EPOLLIN);
    }
}

void Server::check_all() {
    check_at_ = translator_.now() + kCheckEvery;
    poll_listener(EPOLL_CTL_MOD, EPOLLIN);
    std::erase_if(clients_,
                  [](const auto& client) { return !client.second.connection->check_progress(); });
    if (!tls_) return;
    const Result<bool> reloaded = tls_->reload();
    if (!reloaded)
        log_.warn("etcd port: {}; the earlier certificates stay in use", reloaded.error().message);
    else if (*reloaded)
        log_.info("etcd port: loaded new certificates");
}

void Server::complain(const std::string& text) {
    if (translator_.now() < complain_at_) return;
    complain_at_ = translator_.now() + kComplainEvery;
    log_.warn("etcd port: {}", text);
}

}  // namespace raftbus::etcd
