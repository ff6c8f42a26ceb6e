// SPDX-License-Identifier: MPL-2.0
#include "base/net/server.hpp"

#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <system_error>
#include <utility>

#include "base/check.hpp"
#include "base/net/sockets.hpp"
#include "base/os/clock.hpp"

namespace raftbus::net {
namespace {

using namespace std::chrono_literals;

// These tags of epoll are not numbers of clients.
constexpr std::uint64_t kListenerTag = UINT64_MAX, kServiceTag = UINT64_MAX - 1,
                        kNamesTag = UINT64_MAX - 2, kReloadTag = UINT64_MAX - 3;
constexpr Duration kCheckEvery = 1s, kComplainEvery = 10s;

}  // namespace

Server::Server(Service& service, ServerOptions options)
    : service_(service), options_(std::move(options)), epoll_(::epoll_create1(EPOLL_CLOEXEC)) {}

Server::~Server() {
    stop();
    clients_.clear();
    if (epoll_ >= 0) ::close(epoll_);
}

Status Server::listen(const SocketAddress& address, TlsUse tls, bool checks_source) {
    CHECK(!options_.hands_over || (options_.tls != nullptr && tls == TlsUse::required));
    addresses_.emplace_back().tls = tls;
    addresses_.back().checks_source = checks_source;
    if (checks_source && !sources_) sources_.emplace();
    return addresses_.back().listener.listen(address);
}

void Server::start(std::string thread_name) {
    start(std::make_shared<StrandPool>(std::move(thread_name))->add(Strand::Kind::clients));
}

void Server::start(std::shared_ptr<Strand> strand) {
    for (const Address& address : addresses_)
        for (const int socket : address.listener.sockets())
            poll(EPOLL_CTL_ADD, socket, kListenerTag, EPOLLIN);
    poll(EPOLL_CTL_ADD, service_.wake_descriptor(), kServiceTag, EPOLLIN);
    if (sources_) poll(EPOLL_CTL_ADD, sources_->descriptor(), kNamesTag, EPOLLIN);
    if (options_.tls != nullptr) {
        std::vector contexts{options_.tls, options_.client_tls};
        std::erase(contexts, nullptr);
        reloader_.emplace(std::move(contexts), std::bind_front(&Server::on_reloaded, this));
        poll(EPOLL_CTL_ADD, reloader_->descriptor(), kReloadTag, EPOLLIN);
    }
    strand_ = std::move(strand);
    strand_->start(epoll_, std::bind_front(&Server::turn, this));
}

void Server::stop() {
    if (!strand_) return;
    stopping_ = true;
    strand_->signal();
    strand_->join();
}

void Server::poll(int operation, int descriptor, std::uint64_t tag, std::uint32_t events) const {
    epoll_event event{events, {.u64 = tag}};
    if (::epoll_ctl(epoll_, operation, descriptor, &event) != 0)
        throw std::system_error(errno, std::generic_category(), "epoll_ctl");
}

// A listener stays readable while its connections cannot be accepted.
void Server::set_accepting(bool accepting) {
    if (std::exchange(accepting_, accepting) == accepting) return;
    for (const Address& address : addresses_)
        for (const int socket : address.listener.sockets())
            poll(EPOLL_CTL_MOD, socket, kListenerTag, accepting ? std::uint32_t{EPOLLIN} : 0);
}

std::optional<Moment> Server::turn(Strand::Cause cause) {
    if (!stopping_) {
        serve_once(cause);
        return next_turn();
    }
    serve_once({.readable = true, .signalled = true});
    strand_->end();
    return std::nullopt;
}

// An idle port without TLS never wakes up.
std::optional<Moment> Server::next_turn() const {
    if (!with_output_.empty() || !with_input_.empty()) return Strand::kAtOnce;
    const std::optional<Moment> due = service_.next_due();
    if (options_.tls == nullptr && clients_.empty() && accepting_) return due;
    return std::min(check_at_, due.value_or(check_at_));
}

void Server::serve_once(Strand::Cause cause) {
    std::array<epoll_event, 256> events;
    const int count = cause.readable ? ::epoll_wait(epoll_, events.data(), events.size(), 0) : 0;
    now_ = steady_now();
    service_.begin_turn(now_);
    if (cause.signalled) service_.on_signal();
    for (const std::uint64_t number : std::exchange(with_input_, {})) on_event(number, EPOLLIN);
    for (const epoll_event& event :
         std::span(events).first(static_cast<std::size_t>(std::max(count, 0))))
        on_event(event.data.u64, event.events);
    if (now_ >= check_at_) check_all();
    service_.end_turn(now_);
    flush();
    service_.on_flushed();
}

void Server::on_event(std::uint64_t tag, std::uint32_t events) {
    if (tag == kListenerTag) {
        for (std::size_t address = 0; address < addresses_.size(); ++address)
            for (const int socket : addresses_[address].listener.sockets())
                accept_all(socket, address);
    } else if (tag == kServiceTag) {
        service_.on_woken();
    } else if (tag == kNamesTag) {
        check_waiting_sources();
    } else if (tag == kReloadTag) {
        reloader_.value().take_result();
    } else if (const auto client = clients_.find(tag); client != clients_.end()) {
        with_output_.insert(tag);
        Connection& connection = *client->second.connection;
        const bool lives = connection.wants_input() ? events == EPOLLOUT || connection.read()
                                                    : (events & (EPOLLERR | EPOLLHUP)) == 0;
        if (!lives) return close(client);
        if (connection.awaits_admission()) check_source(client);
    }
}

void Server::accept_all(int listener, std::size_t address) {
    // A connection must get a turn to send its request before newer ones can evict it.
    const bool evicts = options_.at_limit == ServerOptions::AtLimit::evict_oldest;
    const int at_once = evicts ? 1 : 64;
    for (int i = 0; i < at_once; ++i) {
        const bool replaces = evicts && clients_.size() >= options_.connections_max;
        const auto evicted = replaces ? oldest_uncommitted() : clients_.end();
        if (replaces && evicted == clients_.end()) return set_accepting(false);
        const int socket = accept_from(listener);
        if (socket < 0) return;
        if (replaces) close(evicted);
        if (clients_.size() < options_.connections_max) {
            admit(socket, address);
        } else {
            ::close(socket);
            complain("refused a connection, because " + std::to_string(clients_.size()) +
                     " are open (" + options_.limit_name + ")");
        }
    }
}

int Server::accept_from(int listener) {
    const int socket = ::accept4(listener, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (socket >= 0 || (errno != EMFILE && errno != ENFILE)) return socket;
    complain("no file descriptor is free for a connection; raise the limit with ulimit -n");
    set_accepting(false);
    return -1;
}

Server::Clients::iterator Server::oldest_uncommitted() {
    return std::ranges::find_if(
        clients_, [](const auto& client) { return !client.second.connection->committed(); });
}

void Server::admit(int socket, std::size_t address) {
    tune_connection(socket, 30s, 10s);
    const std::uint64_t number = ++last_client_;
    const auto open = [this, number](const Stream& stream, std::string_view greeting) {
        return service_.open_session(stream, greeting,
                                     [this, number] { with_output_.insert(number); });
    };
    const TlsUse use = addresses_[address].tls;
    const std::shared_ptr<SSL_CTX> tls =
        options_.tls != nullptr && use != TlsUse::never ? options_.tls->current() : nullptr;
    clients_[number] = {std::make_unique<Connection>(socket, tls.get(), open, now_, address),
                        EPOLLIN};
    if (use == TlsUse::optional) clients_[number].connection->make_tls_optional();
    if (addresses_[address].checks_source) clients_[number].connection->require_admission();
    if (options_.hands_over) clients_[number].connection->only_shake_hands();
    if (!tls || !options_.tls->has_revocations())
        return poll(EPOLL_CTL_ADD, socket, number, EPOLLIN);
    awaiting_revocations_.insert(number);
    reload_files();
}

// It may remove the client.
void Server::check_source(Clients::iterator client) {
    using Verdict = SourceCheck::Verdict;
    const Stream& stream = client->second.connection->stream();
    const Verdict verdict = addresses_[stream.listener()].checks_source
                                ? sources_.value().judge(stream, now_, service_.known_hosts())
                                : Verdict::passed;
    if (verdict == Verdict::pending) return;
    if (verdict == Verdict::failed) {
        complain("refused a connection from " + stream.peer() +
                 ": its certificate does not name that address; " + options_.advice_on_sources);
        return close(client);
    }
    if (options_.hands_over) return service_.take_over(remove(client)->release_stream());
    if (!client->second.connection->admit()) close(client);
}

void Server::check_waiting_sources() {
    sources_.value().take_answers(now_);
    for (auto next = clients_.begin(); next != clients_.end();) {
        const auto client = next++;
        if (!client->second.connection->awaits_admission()) continue;
        with_output_.insert(client->first);
        check_source(client);
    }
}

void Server::flush() {
    for (const std::uint64_t number : std::exchange(with_output_, {})) {
        const auto client = clients_.find(number);
        if (client == clients_.end()) continue;
        Connection& connection = *client->second.connection;
        const bool awaited = connection.awaits_admission();
        if (!connection.write(now_, output_buffer_)) {
            close(client);
            continue;
        }
        // A write may complete the handshake, after which no event asks for the admission.
        if (connection.has_input() || connection.awaits_admission() != awaited)
            with_input_.push_back(number);
        const std::uint32_t events = (connection.wants_input() ? std::uint32_t{EPOLLIN} : 0) |
                                     (connection.wants_write() ? std::uint32_t{EPOLLOUT} : 0);
        if (std::exchange(client->second.events, events) != events)
            poll(EPOLL_CTL_MOD, connection.stream().socket(), number, events);
    }
}

void Server::close(Clients::iterator client) {
    const Stream& stream = client->second.connection->stream();
    if (!stream.handshake_error().empty())
        complain("refused a TLS handshake from " + stream.peer() + ": " + stream.handshake_error());
    remove(client);
}

std::unique_ptr<Connection> Server::remove(Clients::iterator client) {
    awaiting_revocations_.erase(client->first);
    std::unique_ptr<Connection> connection =
        std::move(clients_.extract(client).mapped().connection);
    // A child process may hold a copy of the socket, which would keep it in the epoll set.
    ::epoll_ctl(epoll_, EPOLL_CTL_DEL, connection->stream().socket(), nullptr);
    set_accepting(true);
    return connection;
}

void Server::check_all() {
    check_at_ = now_ + kCheckEvery;
    set_accepting(true);
    for (auto next = clients_.begin(); next != clients_.end();) {
        const auto client = next++;
        if (!client->second.connection->check_progress(now_, options_.stall_max)) close(client);
    }
    service_.on_check();
    if (reloader_) reload_files();
}

void Server::reload_files() {
    if (reloader_.value().running()) return;
    reloading_for_ = last_client_;
    reloader_.value().begin();
}

void Server::on_reloaded(const Result<bool>& reloaded) {
    if (!reloaded || *reloaded) service_.on_reload(reloaded);
    while (!awaiting_revocations_.empty() && *awaiting_revocations_.begin() <= reloading_for_) {
        const std::uint64_t number = *awaiting_revocations_.begin();
        awaiting_revocations_.erase(number);
        poll(EPOLL_CTL_ADD, clients_.at(number).connection->stream().socket(), number, EPOLLIN);
    }
    if (!awaiting_revocations_.empty()) reload_files();
}

void Server::complain(const std::string& text) {
    if (now_ < complain_at_) return;
    complain_at_ = now_ + kComplainEvery;
    service_.on_complaint(text);
}

}  // namespace raftbus::net
