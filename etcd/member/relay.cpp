// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/relay.hpp"

#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "base/net/sockets.hpp"
#include "base/os/clock.hpp"
#include "base/os/thread.hpp"

namespace raftbus::etcd::member {
namespace {

constexpr int kSourceBits = 3;
constexpr Duration kRelayCheckEvery = std::chrono::seconds(1);
constexpr Duration kRelayComplainEvery = std::chrono::seconds(10);
constexpr std::chrono::seconds kRelayIdle(10), kRelayProbeEvery(5);

}  // namespace

Relay::Relay(RelayOptions options)
    : options_(std::move(options)),
      server_tls_(options_.server, net::TlsRole::relay_server),
      client_tls_(options_.client, net::TlsRole::relay_client),
      epoll_(::epoll_create1(EPOLL_CLOEXEC)) {
    CHECK(options_.services.empty() || !options_.server.authority.empty());
    CHECK(options_.connections_max > 0);
    CHECK(options_.connect_timeout > Duration() && options_.handshake_timeout > Duration());
}

Relay::~Relay() {
    if (thread_.joinable()) {
        thread_.request_stop();
        stop_.wake();
        thread_.join();
    }
    while (!entrances_.empty()) close_entrance(entrances_.begin()->first);
    if (epoll_ >= 0) ::close(epoll_);
}

Status Relay::start() {
    for (net::TlsContext* const tls : {&server_tls_, &client_tls_}) {
        if (const Result<bool> loaded = tls->reload(); !loaded) return loaded.error();
        if (const std::string fault = tls->fault_of_purpose(); !fault.empty())
            options_.on_complaint(fault);
    }
    bool polled = poll(EPOLL_CTL_ADD, stop_.fd(), Source::stop, 0, EPOLLIN) &&
                  poll(EPOLL_CTL_ADD, sources_.descriptor(), Source::names, 0, EPOLLIN);
    for (const net::Listener& listener : listeners_)
        for (const int socket : listener.sockets())
            polled = polled && poll(EPOLL_CTL_ADD, socket, Source::listener,
                                    static_cast<std::uint64_t>(socket), EPOLLIN);
    if (!polled) return Error{std::string("cannot poll the peer port: ") + std::strerror(errno)};
    thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
    return Done{};
}

bool Relay::poll(int operation, int socket, Source source, std::uint64_t number,
                 std::uint32_t events) const {
    epoll_event event{events, {.u64 = number << kSourceBits | static_cast<std::uint64_t>(source)}};
    return ::epoll_ctl(epoll_, operation, socket, &event) == 0;
}

// ---- entrances

Result<Relay::EntranceId> Relay::open_entrance(const std::string& path, Route route) {
    const Result<int> socket = net::listen_unix(path);
    if (!socket) return Error{"cannot create the socket " + path + ": " + socket.error().message};
    std::unique_lock lock(mutex_);
    const EntranceId id = ++last_entrance_;
    hosts_.insert(route.host);
    entrances_[id] = {*socket, path, std::move(route)};
    lock.unlock();
    if (poll(EPOLL_CTL_ADD, *socket, Source::entrance, id, EPOLLIN)) return id;
    const Error error{"cannot poll the socket " + path + ": " + std::strerror(errno)};
    close_entrance(id);
    return error;
}

void Relay::redirect(EntranceId id, Route route) {
    const std::scoped_lock lock(mutex_);
    entrances_.at(id).route = std::move(route);
}

void Relay::close_entrance(EntranceId id) {
    const std::scoped_lock lock(mutex_);
    const Entrance& entrance = entrances_.at(id);
    ::epoll_ctl(epoll_, EPOLL_CTL_DEL, entrance.socket, nullptr);
    ::close(entrance.socket);
    ::unlink(entrance.path.c_str());
    entrances_.erase(id);
}

std::string Relay::trouble_at(EntranceId id) {
    const std::scoped_lock lock(mutex_);
    return entrances_.at(id).trouble;
}

void Relay::note_trouble(EntranceId id, std::string trouble) {
    const std::scoped_lock lock(mutex_);
    if (const auto entrance = entrances_.find(id); entrance != entrances_.end())
        entrance->second.trouble = std::move(trouble);
}

// ---- the relay's thread

void Relay::run(const std::stop_token& stop) {
    enter_thread("raftbus-relay");
    std::array<epoll_event, 64> events;
    while (!stop.stop_requested()) {
        const int count = ::epoll_wait(epoll_, events.data(), events.size(),
                                       backlog_.empty() ? milliseconds_of(kRelayCheckEvery) : 0);
        now_ = steady_now();
        for (const std::uint64_t number : std::exchange(backlog_, {}))
            advance(number, Splice::Side::secure, EPOLLIN);
        for (const epoll_event& event :
             std::span(events).first(static_cast<std::size_t>(std::max(count, 0))))
            on_event(event.data.u64, event.events);
        if (now_ >= check_at_) check_all();
    }
}

void Relay::on_event(std::uint64_t tag, std::uint32_t events) {
    const std::uint64_t number = tag >> kSourceBits;
    switch (static_cast<Source>(tag & ((1U << kSourceBits) - 1))) {
        case Source::secure:
            return advance(number, Splice::Side::secure, events);
        case Source::local:
            return advance(number, Splice::Side::local, events);
        case Source::listener:
            return take_incoming(static_cast<int>(number));
        case Source::entrance:
            return take_outgoing(number);
        case Source::names:
            return admit_waiting();
        case Source::stop:
            return;
    }
}

// Returns -1 if no connection can be accepted.
int Relay::accept_from(int listener) {
    const int socket = ::accept4(listener, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (socket >= 0 || (errno != EMFILE && errno != ENFILE)) return socket;
    complain("no file descriptor is free for a connection; raise the limit with ulimit -n");
    // The listener stays readable. The pause is short, because open connections wait too.
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
    return -1;
}

void Relay::take_incoming(int listener) {
    const int socket = accept_from(listener);
    if (socket < 0) return;
    if (handshakes_.size() >= options_.connections_max)
        close(connections_.find(*handshakes_.begin()));
    net::tune_connection(socket, kRelayIdle, kRelayProbeEvery);
    auto splice = std::make_unique<Splice>(socket, server_tls_.get(), false);
    handshakes_.insert(++last_connection_);
    watch(connections_.emplace(last_connection_, Carried{std::move(splice), 0, now_}).first);
}

void Relay::take_outgoing(EntranceId id) {
    std::unique_lock lock(mutex_);
    const auto entrance = entrances_.find(id);
    const int local = entrance == entrances_.end() ? -1 : accept_from(entrance->second.socket);
    if (local < 0) return;
    const Route route = entrance->second.route;
    lock.unlock();
    const Result<int> socket = connections_.size() - handshakes_.size() < options_.connections_max
                                   ? net::connect_to(route.address)
                                   : Error{"this node has too many TLS connections to peers"};
    if (!socket) {
        ::close(local);
        return note_trouble(id, socket.error().message);
    }
    net::tune_connection(*socket, kRelayIdle, kRelayProbeEvery);
    auto splice = std::make_unique<Splice>(*socket, client_tls_.get(), true);
    splice->attach(local);
    splice->secure().act_as_client(route.host, route.service);
    watch(connections_.emplace(++last_connection_, Carried{std::move(splice), id, now_}).first);
}

void Relay::advance(std::uint64_t number, Splice::Side side, std::uint32_t events) {
    const auto connection = connections_.find(number);
    if (connection == connections_.end()) return;
    Carried& carried = connection->second;
    Splice& splice = *carried.splice;
    // While a connection awaits its admission, epoll reports only its end.
    if (carried.awaits_admission() || !splice.advance(side, events)) return close(connection);
    if (carried.awaits_admission()) return admit(connection);
    if (splice.has_received() && !std::exchange(carried.confirmed, true))
        note_trouble(carried.entrance, {});
    if (splice.has_backlog()) backlog_.insert(number);
    watch(connection);
}

void Relay::admit(Connections::iterator connection) {
    using Verdict = net::SourceCheck::Verdict;
    Splice& splice = *connection->second.splice;
    const Verdict verdict =
        options_.checks_hosts ? sources_.judge(splice.secure(), now_, hosts()) : Verdict::passed;
    if (verdict != Verdict::pending) {
        if (!attach_target(splice, verdict == Verdict::passed)) return close(connection);
        handshakes_.erase(connection->first);
        backlog_.insert(connection->first);
    }
    watch(connection);
}

void Relay::admit_waiting() {
    sources_.take_answers(now_);
    for (auto next = connections_.begin(); next != connections_.end();) {
        const auto connection = next++;
        if (connection->second.awaits_admission()) admit(connection);
    }
}

bool Relay::attach_target(Splice& splice, bool is_from_its_host) {
    const net::Stream& stream = splice.secure();
    const auto refuse = [&](const std::string& reason) {
        complain("refused a connection from " + stream.peer() + ": " + reason);
        return false;
    };
    const auto service = options_.services.find(stream.protocol());
    const bool wants_service = service != options_.services.end();
    if (!wants_service && !stream.protocol().empty())
        return refuse("it asks for another protocol, so it may be a client, or a member of etcd");
    if (wants_service && !is_of_known_host(stream))
        return refuse("its certificate is not valid for the host of another member");
    if (!is_from_its_host)
        return refuse("its certificate does not name that address; " + options_.advice_on_hosts);
    if (connections_.size() - handshakes_.size() >= options_.connections_max)
        return refuse(std::to_string(options_.connections_max) + " connections are open");
    const Result<int> local = net::connect_unix(wants_service ? service->second : options_.target);
    if (local) splice.attach(*local);
    return local.ok();  // The target does not exist while the node starts or stops.
}

bool Relay::is_of_known_host(const net::Stream& stream) {
    const std::scoped_lock lock(mutex_);
    return std::ranges::any_of(entrances_, [&](const auto& entrance) {
        return net::peer_is_valid_for(*stream.tls(), entrance.second.route.host);
    });
}

std::set<std::string> Relay::hosts() {
    const std::scoped_lock lock(mutex_);
    return hosts_;
}

void Relay::watch(Connections::iterator connection) {
    Carried& carried = connection->second;
    for (const Splice::Side side : {Splice::Side::secure, Splice::Side::local}) {
        const int socket = carried.splice->socket(side);
        const std::uint32_t awaited =
            carried.awaits_admission() ? 0 : carried.splice->awaited(side);
        std::optional<std::uint32_t>& events = carried.events[static_cast<std::size_t>(side)];
        if (socket < 0 || events == awaited) continue;
        if (!poll(events ? EPOLL_CTL_MOD : EPOLL_CTL_ADD, socket,
                  side == Splice::Side::secure ? Source::secure : Source::local, connection->first,
                  awaited))
            return close(connection);
        events = awaited;
    }
}

void Relay::close(Connections::iterator connection) {
    Splice& splice = *connection->second.splice;
    const EntranceId entrance = connection->second.entrance;
    if (entrance != 0 && !splice.has_received()) note_trouble(entrance, splice.failure());
    if (const net::Stream& stream = splice.secure();
        entrance == 0 && !stream.handshake_error().empty())
        complain("refused a TLS handshake from " + stream.peer() + ": " + stream.handshake_error());
    for (const Splice::Side side : {Splice::Side::secure, Splice::Side::local})
        ::epoll_ctl(epoll_, EPOLL_CTL_DEL, splice.socket(side), nullptr);
    handshakes_.erase(connection->first);
    connections_.erase(connection);
}

void Relay::check_all() {
    check_at_ = now_ + kRelayCheckEvery;
    for (auto next = connections_.begin(); next != connections_.end();) {
        const auto connection = next++;
        const Carried& carried = connection->second;
        const Duration timeout =
            carried.splice->connecting() ? options_.connect_timeout : options_.handshake_timeout;
        const bool is_open = carried.splice->established() && !carried.awaits_admission();
        if (!is_open && now_ - carried.begun >= timeout) close(connection);
    }
    const Result<bool> server = server_tls_.reload(), client = client_tls_.reload();
    if (!server || !client || *server || *client) options_.on_reload(server ? client : server);
}

void Relay::complain(const std::string& text) {
    if (now_ < complain_at_) return;
    complain_at_ = now_ + kRelayComplainEvery;
    options_.on_complaint(text);
}

}  // namespace raftbus::etcd::member
