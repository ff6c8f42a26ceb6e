// SPDX-License-Identifier: MPL-2.0
#include "observe/page/server.hpp"

#include <fmt/format.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>

#include <algorithm>

#include "messages/check.hpp"
#include "os/clock.hpp"
#include "os/thread.hpp"
#include "toolkit/failure.hpp"

namespace raftbus::cli::http {
namespace {

using Phase = Connection::Phase;

constexpr int kWorkers = 8;
constexpr Duration kSilenceMax = std::chrono::seconds(10);
constexpr Duration kCheckEvery = std::chrono::seconds(1);
// The bodies of all connections together may have this many times the size of one.
constexpr std::size_t kBodiesMax = 4;

// A site may point a name of its own at 127.0.0.1; the browser then sends that name as the host.
bool names_this_machine(std::string_view host) {
    return host.empty() || is_local_host(host) || is_local_host(host.substr(0, host.rfind(':')));
}

}  // namespace

bool is_local_host(std::string_view host) {
    const auto kind = host_kind(host);
    return host == "localhost" || host == "[::1]" ||
           (kind && *kind == HostKind::ipv4 && host.starts_with("127."));
}

Server::Server(const Endpoint& endpoint, Handler handler, ServerOptions options)
    : handler_(std::move(handler)),
      options_(std::move(options)),
      host_(endpoint.host == "localhost" ? "127.0.0.1" : endpoint.host),
      tls_(options_.tls) {
    CHECK(options_.remote || is_local_host(host_), "the port has no authentication");
    if (tls_) or_refuse(tls_->reload());
    if (const Status bound = listener_.listen(endpoint); !bound)
        throw Failure(Exit::refused,
                      fmt::format("cannot bind {}:{} for HTTP: {}", host_, endpoint.port,
                                  bound.error().message),
                      fmt::format("check that this machine has the address, and that no other "
                                  "process uses the port: ss -ltnp 'sport = :{}'",
                                  endpoint.port));
    for (int i = 0; i < kWorkers; ++i)
        workers_.emplace_back([this](const std::stop_token& stop) { work(stop); });
    polling_ = std::jthread([this](const std::stop_token& stop) {
        enter_thread("raftbus-http");
        const std::stop_callback wake(stop, [this] { wakeup_.wake(); });
        while (!stop.stop_requested()) poll_once();
    });
}

Server::~Server() {
    for (std::jthread& worker : workers_) worker.request_stop();
}

std::string Server::url() const {
    return fmt::format("{}://{}:{}/", tls_ ? "https" : "http", host_, listener_.port());
}

// ---- the polling thread

void Server::poll_once() {
    std::vector<pollfd> polled;
    for (const Client& client : clients_) {
        const net::Stream& stream = client.connection.stream();
        polled.push_back({client.handled ? -1 : stream.socket(),
                          static_cast<short>(stream.awaits_writable() ? POLLOUT : POLLIN)});
    }
    const bool has_room = std::ranges::count(clients_, true, &Client::handled) <
                          static_cast<std::ptrdiff_t>(kConnectionsMax);
    for (const int socket : listener_.sockets()) polled.push_back({has_room ? socket : -1, POLLIN});
    polled.push_back({wakeup_.fd(), POLLIN});
    const bool has_timers = tls_ || !clients_.empty();
    ::poll(polled.data(), polled.size(), has_timers ? int(milliseconds_of(kCheckEvery)) : -1);

    auto result = polled.begin();
    for (Client& client : clients_)
        if (result++->revents) advance(client);
    if (polled.back().revents) wakeup_.take(1);
    std::unique_lock lock(mutex_);
    const auto responses = std::exchange(responses_, {});
    lock.unlock();
    for (const auto& [client, response] : responses) {
        client->handled = false;
        client->deadline = steady_now() + kSilenceMax;
        client->connection.respond(response);
    }
    reload_certificate();
    for (const int socket : listener_.sockets())
        if (result++->revents) accept_from(socket);
    enforce_limits();
}

void Server::accept_from(int listener) {
    const int socket = ::accept4(listener, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (socket < 0) {
        // The listener stays readable while no descriptor is free.
        if (errno == EMFILE || errno == ENFILE) std::this_thread::sleep_for(kCheckEvery / 10);
        return;
    }
    const int on = 1;
    ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    clients_.emplace_back(socket, tls_ ? tls_->get() : nullptr, options_.body_bytes_max).deadline =
        steady_now() + kSilenceMax;
}

void Server::advance(Client& client) {
    if (client.connection.transfer()) client.deadline = steady_now() + kSilenceMax;
    if (client.connection.phase() != Phase::received) return;
    client.handled = true;
    const std::scoped_lock lock(mutex_);
    requests_.push_back(&client);
    has_request_.notify_one();
}

void Server::enforce_limits() {
    clients_.remove_if([now = steady_now()](const Client& client) {
        return !client.handled &&
               (client.connection.phase() == Phase::ended || now >= client.deadline);
    });
    std::size_t body_bytes = 0;
    for (const Client& client : clients_) body_bytes += client.connection.body_bytes();
    for (auto client = clients_.begin(); client != clients_.end();) {
        const std::size_t bytes = client->connection.body_bytes();
        const bool exceeds = clients_.size() > kConnectionsMax ||
                             (bytes > 0 && body_bytes > kBodiesMax * options_.body_bytes_max);
        if (client->handled || !exceeds) {
            ++client;
        } else {
            body_bytes -= bytes;
            client = clients_.erase(client);
        }
    }
}

void Server::reload_certificate() {
    if (!tls_ || steady_now() < reload_at_) return;
    reload_at_ = steady_now() + kCheckEvery;
    const Result<bool> reloaded = tls_->reload();
    if (options_.on_reload && (!reloaded || *reloaded)) options_.on_reload(reloaded);
}

// ---- the workers

void Server::work(const std::stop_token& stop) {
    enter_thread("raftbus-http");
    std::unique_lock lock(mutex_);
    while (has_request_.wait(lock, stop, [this] { return !requests_.empty(); }) &&
           !stop.stop_requested()) {
        Client* const client = requests_.front();
        requests_.pop_front();
        lock.unlock();
        Response response = answer(client->connection);
        lock.lock();
        responses_.emplace_back(client, std::move(response));
        wakeup_.wake();
    }
}

Response Server::answer(const Connection& connection) const {
    const std::string_view host = connection.header("host"), origin = connection.header("origin");
    const bool foreign_origin =
        !origin.empty() && origin != fmt::format("{}://{}", tls_ ? "https" : "http", host);
    if (options_.remote && foreign_origin)
        return {403, "the Origin header differs from the Host header; a proxy must keep both\n"};
    if (!options_.remote && (foreign_origin || !names_this_machine(host)))
        return {403,
                "this port accepts only the host names localhost, 127.0.0.1 and [::1]; a proxy "
                "must send one of them as Host, and no Origin header\n"};
    const std::string_view method = connection.method();
    if (method != "GET" && method != "HEAD" && method != "POST") return {405, "use GET\n"};
    try {
        return handler_(connection.request());
    } catch (const Failure& refused) {
        return {400, fmt::format("{}\n{}", refused.what(), refused.next)};
    } catch (const std::exception& error) {
        return {500, fmt::format("{}\n", error.what())};
    }
}

}  // namespace raftbus::cli::http
