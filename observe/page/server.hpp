// SPDX-License-Identifier: MPL-2.0
// server: an HTTP port. One thread polls all sockets, and workers handle only complete requests, so
// an idle or slow connection delays no other one.
//
// Owns: those threads, the limits on connections, and that pages of other sites cannot read the
// port through a browser. Must not know: which paths there are.
#pragma once

#include <condition_variable>
#include <deque>
#include <list>
#include <mutex>
#include <thread>

#include "messages/types.hpp"
#include "net/listener.hpp"
#include "net/tls_context.hpp"
#include "observe/page/http_connection.hpp"
#include "os/wakeup.hpp"

namespace raftbus::cli::http {

// True for localhost, 127.x.x.x and [::1].
bool is_local_host(std::string_view host);

struct ServerOptions {
    // The server reloads these certificates, which must outlive it. Null means no TLS.
    net::TlsContext* tls = nullptr;
    // Without this flag, the address must be a loopback address, and so must each request's Host.
    bool remote = false;
    std::size_t body_bytes_max = 4 << 20;
    // It is told when the certificate was reloaded, or could not be.
    std::function<void(const Result<bool>&)> on_reload = {};
};

class Server {
public:
    // A further connection replaces the oldest one that is not being handled.
    static constexpr std::size_t kConnectionsMax = 64;
    static constexpr std::uint64_t kFilesMax = kConnectionsMax + 16;
    // Several threads call it at a time.
    using Handler = std::function<Response(const Request&)>;

    // Serves until it is destroyed; port 0 selects a free port. Throws Failure if it cannot bind,
    // or cannot load the certificate.
    Server(const Endpoint& endpoint, Handler handler, ServerOptions options = {});
    // Waits for the handlers that are running.
    ~Server();

    // "http://127.0.0.1:7240/"
    std::string url() const;

private:
    struct Client {
        Client(int socket, SSL_CTX* tls, std::size_t body_bytes_max)
            : connection(socket, tls, body_bytes_max) {}

        Connection connection;
        Moment deadline;       // The connection is closed unless it makes progress until then.
        bool handled = false;  // A worker may use the connection, so the polling thread must not.
    };

    void poll_once();
    void accept_from(int listener);
    void advance(Client& client);
    void enforce_limits();
    void reload_certificate();
    void work(const std::stop_token& stop);
    Response answer(const Connection& connection) const;

    const Handler handler_;
    const ServerOptions options_;
    const std::string host_;
    net::TlsContext* const tls_;
    net::Listener listener_;
    Wakeup wakeup_{[] {}};
    std::list<Client>
        clients_;  // The oldest comes first. Only the polling thread changes the list.
    Moment reload_at_;

    std::mutex mutex_;  // It guards the two queues.
    std::condition_variable_any has_request_;
    std::deque<Client*> requests_;
    std::vector<std::pair<Client*, Response>> responses_;

    std::vector<std::jthread> workers_;
    std::jthread polling_;
};

}  // namespace raftbus::cli::http
