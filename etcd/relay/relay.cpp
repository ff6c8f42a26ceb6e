// SPDX-License-Identifier: MPL-2.0
#include "etcd/relay/relay.hpp"

#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "base/net/sockets.hpp"

namespace raftbus::etcd {
namespace {

constexpr int kSourceBits = 2;
constexpr std::chrono::seconds kRelayIdle(10), kRelayProbeEvery(5);

}  // namespace

Relay::Relay(RelayOptions options)
    : options_(std::move(options)),
      server_tls_(options_.server, net::TlsRole::relay_server),
      client_tls_(options_.client, net::TlsRole::relay_client),
      epoll_(::epoll_create1(EPOLL_CLOEXEC)),
      bridge_(options_.link, [this](std::uint64_t connection) { with_output_.insert(connection); }),
      sockets_(*this, {.tls = &server_tls_,
                       .client_tls = &client_tls_,
                       .hands_over = true,
                       .connections_max = options_.connections_max,
                       .at_limit = net::ServerOptions::AtLimit::evict_oldest,
                       .stall_max = options_.link.handshake_timeout,
                       .advice_on_sources = options_.advice_on_hosts}) {
    CHECK(options_.services.empty() || !options_.server.authority.empty());
    CHECK(options_.connections_max > 0);
    CHECK(options_.link.connect_timeout > Duration() &&
          options_.link.handshake_timeout > Duration());
}

Relay::~Relay() {
    sockets_.stop();
    while (!entrances_.empty()) close_entrance(entrances_.begin()->first);
    if (epoll_ >= 0) ::close(epoll_);
}

Status Relay::start(StrandPool& pool) {
    for (net::TlsContext* const tls : {&server_tls_, &client_tls_}) {
        if (const Result<bool> loaded = tls->reload(); !loaded) return loaded.error();
        if (const std::string fault = tls->fault_of_purpose(); !fault.empty())
            options_.on_complaint(fault);
    }
    const std::shared_ptr<Strand> strand = pool.add(Strand::Kind::peers);
    bridge_.attach(strand);
    sockets_.start(strand);
    return Done{};
}

bool Relay::poll(int operation, int socket, Source source, std::uint64_t number,
                 std::uint32_t events) const {
    epoll_event event{events, {.u64 = number << kSourceBits | static_cast<std::uint64_t>(source)}};
    return ::epoll_ctl(epoll_, operation, socket, &event) == 0;
}

// ---- entrances

Result<Relay::EntranceId> Relay::open_entrance(const std::string& path, Route route) {
    const Result<int> socket = path.empty() ? -1 : net::listen_unix(path);
    if (!socket) return Error{"cannot create the socket " + path + ": " + socket.error().message};
    std::unique_lock lock(mutex_);
    const EntranceId id = ++last_entrance_;
    hosts_.insert(route.host);
    entrances_[id] = {*socket, path, std::move(route)};
    lock.unlock();
    if (path.empty() || poll(EPOLL_CTL_ADD, *socket, Source::entrance, id, EPOLLIN)) return id;
    const Error error{"cannot poll the socket " + path + ": " + std::strerror(errno)};
    close_entrance(id);
    return error;
}

void Relay::redirect(EntranceId id, Route route) {
    const std::scoped_lock lock(mutex_);
    entrances_.at(id).route = std::move(route);
}

// The relay's strand takes the mutex too, so it is not held while the disk works.
void Relay::close_entrance(EntranceId id) {
    std::unique_lock lock(mutex_);
    const Entrance entrance = std::move(entrances_.at(id));
    entrances_.erase(id);
    lock.unlock();
    if (entrance.socket < 0) return;
    ::epoll_ctl(epoll_, EPOLL_CTL_DEL, entrance.socket, nullptr);
    ::close(entrance.socket);
    ::unlink(entrance.path.c_str());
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

// ---- the relay's strand

std::optional<Moment> Relay::next_due() const {
    return backlog_.empty() ? bridge_.next_due() : now_;
}

void Relay::begin_turn(Moment now) {
    now_ = now;
    bridge_.begin_turn(now);
    for (const std::uint64_t number : std::exchange(backlog_, {}))
        advance(number, Splice::Side::secure, EPOLLIN);
}

void Relay::end_turn(Moment) {
    bridge_.advance();
    for (const std::uint64_t number : std::exchange(with_output_, {}))
        advance(number, Splice::Side::local, EPOLLIN);
    for (const EntranceId link : bridge_.links_to_dial())
        connect(link, bridge_.dial(link, ++last_connection_));
}

void Relay::on_woken() {
    std::array<epoll_event, 64> events;
    const int count = ::epoll_wait(epoll_, events.data(), events.size(), 0);
    for (const epoll_event& event :
         std::span(events).first(static_cast<std::size_t>(std::max(count, 0)))) {
        const std::uint64_t number = event.data.u64 >> kSourceBits;
        const auto source = static_cast<Source>(event.data.u64 & ((1U << kSourceBits) - 1));
        if (source == Source::entrance)
            take_outgoing(number);
        else
            advance(number, source == Source::secure ? Splice::Side::secure : Splice::Side::local,
                    event.events);
    }
}

void Relay::take_outgoing(EntranceId id) {
    std::unique_lock lock(mutex_);
    const auto entrance = entrances_.find(id);
    if (entrance == entrances_.end()) return;
    const int local = sockets_.accept_from(entrance->second.socket);
    // An entrance stays readable while no descriptor is free, so it rests until the next check.
    if (local < 0) poll(EPOLL_CTL_MOD, entrance->second.socket, Source::entrance, id, 0);
    entrance->second.rests = local < 0;
    lock.unlock();
    if (local < 0) return;
    ++last_connection_;
    connect(id, make_socket_end(local));
}

// Begins the connection whose number is last_connection_. The entrance may have been closed.
void Relay::connect(EntranceId id, std::unique_ptr<LocalEnd> local) {
    std::unique_lock lock(mutex_);
    const auto entrance = entrances_.find(id);
    if (entrance == entrances_.end()) return;
    const Route route = entrance->second.route;
    lock.unlock();
    const Result<int> socket = connections_.size() < options_.connections_max
                                   ? net::connect_to(route.address)
                                   : Error{"this node has too many TLS connections to peers"};
    if (!socket) return note_trouble(id, socket.error().message);
    net::tune_connection(*socket, kRelayIdle, kRelayProbeEvery);
    auto stream = std::make_unique<net::Stream>(*socket, client_tls_.current().get());
    stream->act_as_client(route.host, route.service);
    auto splice =
        std::make_unique<Splice>(std::move(stream), std::move(local), /*connecting=*/true);
    watch(connections_.emplace(last_connection_, Carried{std::move(splice), id, now_}).first);
}

void Relay::advance(std::uint64_t number, Splice::Side side, std::uint32_t events) {
    const auto connection = connections_.find(number);
    if (connection == connections_.end()) return;
    Carried& carried = connection->second;
    Splice& splice = *carried.splice;
    if (!splice.advance(side, events)) return close(connection);
    if (splice.has_received() && !std::exchange(carried.confirmed, true))
        note_trouble(carried.entrance, {});
    if (splice.has_backlog()) backlog_.insert(number);
    watch(connection);
}

void Relay::take_over(std::unique_ptr<net::Stream> stream) {
    const auto refuse = [&](const std::string& reason) {
        sockets_.complain("refused a connection from " + stream->peer() + ": " + reason);
    };
    const auto service = options_.services.find(stream->protocol());
    const bool wants_service = service != options_.services.end();
    if (!wants_service && !stream->protocol().empty())
        return refuse("it asks for another protocol, so it may be a client, or a member of etcd");
    if (wants_service && !is_of_known_host(*stream))
        return refuse("its certificate is not valid for the host of another member");
    if (connections_.size() >= options_.connections_max)
        return refuse(std::to_string(options_.connections_max) + " connections are open");
    ++last_connection_;
    std::unique_ptr<LocalEnd> local =
        wants_service ? nullptr : bridge_.accept(last_connection_, stream->socket());
    if (!local) {
        const auto socket = net::connect_unix(wants_service ? service->second : options_.target);
        if (!socket) return;  // The target does not exist while the node starts or stops.
        local = make_socket_end(*socket);
    }
    net::tune_connection(stream->socket(), kRelayIdle, kRelayProbeEvery);
    auto splice =
        std::make_unique<Splice>(std::move(stream), std::move(local), /*connecting=*/false);
    backlog_.insert(last_connection_);  // Data may have arrived with the end of the handshake.
    watch(connections_.emplace(last_connection_, Carried{std::move(splice), 0, now_}).first);
}

bool Relay::is_of_known_host(const net::Stream& stream) {
    const std::scoped_lock lock(mutex_);
    return std::ranges::any_of(entrances_, [&](const auto& entrance) {
        return net::peer_is_valid_for(*stream.tls(), entrance.second.route.host);
    });
}

std::set<std::string> Relay::known_hosts() {
    const std::scoped_lock lock(mutex_);
    return hosts_;
}

void Relay::watch(Connections::iterator connection) {
    Carried& carried = connection->second;
    for (const Splice::Side side : {Splice::Side::secure, Splice::Side::local}) {
        const int socket = carried.splice->socket(side);
        const std::uint32_t awaited = carried.splice->awaited(side);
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
    const Splice& splice = *connection->second.splice;
    const EntranceId entrance = connection->second.entrance;
    if (entrance != 0 && !splice.has_received()) note_trouble(entrance, splice.failure());
    for (const Splice::Side side : {Splice::Side::secure, Splice::Side::local})
        if (splice.socket(side) >= 0)
            ::epoll_ctl(epoll_, EPOLL_CTL_DEL, splice.socket(side), nullptr);
    connections_.erase(connection);
}

void Relay::resume_entrances() {
    const std::scoped_lock lock(mutex_);
    for (auto& [id, entrance] : entrances_)
        if (std::exchange(entrance.rests, false))
            poll(EPOLL_CTL_MOD, entrance.socket, Source::entrance, id, EPOLLIN);
}

void Relay::on_check() {
    resume_entrances();
    for (auto next = connections_.begin(); next != connections_.end();) {
        const auto connection = next++;
        const Carried& carried = connection->second;
        const Duration timeout = carried.splice->connecting() ? options_.link.connect_timeout
                                                              : options_.link.handshake_timeout;
        if (!carried.splice->established() && now_ - carried.begun >= timeout) close(connection);
    }
}

}  // namespace raftbus::etcd
