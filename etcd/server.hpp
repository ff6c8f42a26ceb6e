// SPDX-License-Identifier: MPL-2.0
// server: the etcd port. One thread handles its sockets, TLS, HTTP and translation, so no client
// can delay the node's main thread (docs/reference/etcd.md).
//
// Owns: that thread, the listening socket and the connections. Must not know: etcd's methods.
#pragma once

#include <spdlog/logger.h>

#include <map>
#include <set>
#include <thread>

#include "bus/client_port/local_clients.hpp"
#include "etcd/transport/connection.hpp"
#include "net/listener.hpp"
#include "net/tls_context.hpp"

namespace raftbus::etcd {

struct ServerOptions {
    Endpoint address;
    std::optional<net::TlsFiles> tls;
    std::size_t connections_max = 0;  // Further connections are closed at once.
    TranslatorOptions translator;
};

class Server {
public:
    // Binds the port and loads the certificates. `gateway` and `log` must outlive the server.
    static Result<std::unique_ptr<Server>> open(const ServerOptions& options, LocalClients& gateway,
                                                spdlog::logger& log);
    Server(Server&&) = delete;
    // Sends the replies that have arrived, and closes all connections.
    ~Server();

    // Starts the thread. Call it once.
    void start();
    // Returns null without TLS.
    const net::TlsContext* tls() const { return tls_ ? &*tls_ : nullptr; }

private:
    struct Client {
        std::unique_ptr<Connection> connection;
        bool polls_write = false;  // epoll reports when the socket is writable.
    };
    using Clients = std::map<std::uint64_t, Client>;  // The key is the number of the route.

    Server(const ServerOptions& options, LocalClients& gateway, spdlog::logger& log);
    void poll_listener(int operation, std::uint32_t events) const;
    void poll(int operation, int descriptor, std::uint64_t tag, std::uint32_t events) const;
    void run(const std::stop_token& stop);
    void serve_once(Duration patience);
    void accept_all(int listener);
    void admit(int socket);
    void flush();
    void check_all();
    void complain(const std::string& text);

    LocalClients& gateway_;
    spdlog::logger& log_;
    const std::size_t connections_max_;
    std::optional<net::TlsContext> tls_;
    Translator translator_;
    int epoll_ = -1;
    net::Listener listener_;
    std::set<std::uint64_t> with_output_;  // These clients are flushed at the end of the turn.
    Clients clients_;
    Moment check_at_, complain_at_;
    std::jthread thread_;
};

}  // namespace raftbus::etcd
