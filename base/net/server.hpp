// SPDX-License-Identifier: MPL-2.0
// server: a TCP port on one strand, which serves all connections without blocking on any.
//
// Owns: that strand, the sockets, their limits and the certificates' reloading. Must not know: any
// protocol.
#pragma once

#include <atomic>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/net/connection.hpp"
#include "base/net/listener.hpp"
#include "base/net/source_check.hpp"
#include "base/net/tls_reloader.hpp"
#include "base/os/strand.hpp"

namespace raftbus::net {

// What a port offers. The server calls these methods on its strand. In each turn it calls
// begin_turn(), passes input to the sessions, calls end_turn(), and then sends the sessions'
// output.
class Service {
public:
    virtual ~Service() = default;

    // Returns the session for a new client, or null to refuse it. The session must call `on_output`
    // when it has new output, or has ended.
    virtual std::unique_ptr<Session> open_session(const Stream&, std::string_view /*greeting*/,
                                                  std::function<void()> /*on_output*/) {
        return nullptr;
    }
    // With ServerOptions::hands_over, this method gets each admitted client instead.
    virtual void take_over(std::unique_ptr<Stream>) {}
    // Returns the hosts that a wildcard stands for in the SourceCheck.
    virtual std::set<std::string> known_hosts() { return {}; }

    // Other threads make this descriptor readable when on_woken() has work to do.
    virtual int wake_descriptor() const = 0;
    virtual void on_woken() = 0;
    // Somebody has signalled the server's strand.
    virtual void on_signal() {}

    virtual void begin_turn(Moment) {}
    virtual void end_turn(Moment) {}
    virtual void on_flushed() {}
    // A server with TLS calls this method once a second.
    virtual void on_check() {}
    // Returns when the next turn must begin at the latest.
    virtual std::optional<Moment> next_due() const { return std::nullopt; }

    // Reports a refused client. The server calls it at most once in ten seconds.
    virtual void on_complaint(const std::string& /*text*/) {}
    // Reports that the certificates have changed, or that they could not be loaded.
    virtual void on_reload(const Result<bool>& reloaded) = 0;
};

struct ServerOptions {
    enum class AtLimit {
        refuse_newest,
        evict_oldest,  // A committed connection is never evicted.
    };

    TlsContext* tls = nullptr;  // It must be loaded, and outlive the server. Null means no TLS.
    TlsContext* client_tls = nullptr;  // The service's own context is reloaded along with `tls`.
    // The server performs only the TLS handshake and the SourceCheck, so its limits apply only to
    // those. Every address must require TLS.
    bool hands_over = false;
    std::size_t connections_max = 0;
    AtLimit at_limit = AtLimit::refuse_newest;
    // A client must greet within this time, and must not leave its output unread for longer.
    Duration stall_max{};
    std::string limit_name = "--connections-max";  // Complaints name this source of the limit.
    // The next step for an operator after a client has failed the SourceCheck.
    std::string advice_on_sources = "use a certificate that names it, or one that names no host";
};

// Whether the clients of one address use TLS, provided that the server has a certificate.
enum class TlsUse : std::uint8_t { required, optional, never };

class Server {
public:
    // `service` must outlive the server.
    Server(Service& service, ServerOptions options);
    Server(Server&&) = delete;
    // Sends the output that is ready, and closes all connections.
    ~Server();

    // Call listen() for each address, and then start(). The addresses are numbered from 0. The
    // error gives only the reason. With `checks_source`, clients must pass the SourceCheck.
    Status listen(const SocketAddress& address, TlsUse tls, bool checks_source = false);
    Status listen(const Endpoint& address) { return listen({address}, TlsUse::required); }
    void start(std::shared_ptr<Strand> strand);
    // Starts the server on a thread of its own.
    void start(std::string thread_name);
    // Ends the strand before the destructor does.
    void stop();

    // Returns the port of the address with this number.
    std::uint16_t port(std::size_t address = 0) const {
        return addresses_.at(address).listener.port();
    }
    // Passes the text to the service, unless there was a recent complaint. Only for the server's
    // strand.
    void complain(const std::string& text);
    // Returns a non-blocking socket, or -1. Only for the server's strand.
    int accept_from(int listener);

private:
    struct Client {
        std::unique_ptr<Connection> connection;
        std::uint32_t events = 0;  // epoll reports these events.
    };
    struct Address {
        Listener listener;
        TlsUse tls = TlsUse::required;
        bool checks_source = false;
    };
    using Clients = std::map<std::uint64_t, Client>;  // The keys grow with each connection.

    std::optional<Moment> turn(Strand::Cause cause);
    std::optional<Moment> next_turn() const;
    void serve_once(Strand::Cause cause);
    void on_event(std::uint64_t tag, std::uint32_t events);
    void accept_all(int listener, std::size_t address);
    Clients::iterator oldest_uncommitted();
    void admit(int socket, std::size_t address);
    void check_source(Clients::iterator client);
    void check_waiting_sources();
    void flush();
    void close(Clients::iterator client);
    std::unique_ptr<Connection> remove(Clients::iterator client);
    void check_all();
    void reload_files();
    void on_reloaded(const Result<bool>& reloaded);
    void poll(int operation, int descriptor, std::uint64_t tag, std::uint32_t events) const;
    void set_accepting(bool accepting);

    Service& service_;
    const ServerOptions options_;
    const int epoll_;
    std::deque<Address> addresses_;
    std::optional<SourceCheck> sources_;   // It is set if an address needs it.
    std::optional<TlsReloader> reloader_;  // It is set if the server has TLS, once it has started.
    // These clients are not read until a reload has seen the revocation list as of their arrival.
    std::set<std::uint64_t> awaiting_revocations_;
    std::uint64_t reloading_for_ = 0;  // The running reload began after this client had arrived.
    std::atomic<bool> stopping_ = false;
    bool accepting_ = true;                // It is false while a further connection would not fit.
    std::set<std::uint64_t> with_output_;  // These clients are flushed at the end of the turn.
    std::vector<std::uint64_t> with_input_;  // These clients are read in the next turn.
    std::string output_buffer_;              // See Connection::write().
    Clients clients_;
    std::uint64_t last_client_ = 0;
    Moment now_, check_at_, complain_at_;  // `now_` is the start of the current turn.
    std::shared_ptr<Strand> strand_;       // It is null before start().
};

}  // namespace raftbus::net
