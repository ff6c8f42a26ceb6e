// SPDX-License-Identifier: MPL-2.0
#include "etcd/server.hpp"

#include "etcd/transport/session.hpp"
#include "os/clock.hpp"

namespace raftbus::etcd {

Server::Server(const ServerOptions& options, LocalClients& gateway, spdlog::logger& log)
    : gateway_(gateway),
      log_(log),
      needs_user_(options.needs_user),
      tls_(options.tls),
      translator_(gateway, options.translator, steady_now()),
      sockets_(*this, {.thread_name = "raftbus-etcd",
                       .tls = tls_ ? &*tls_ : nullptr,
                       .connections_max = options.connections_max,
                       .stall_max = kStallMax}) {}

Result<std::unique_ptr<Server>> Server::open(const ServerOptions& options, LocalClients& gateway,
                                             spdlog::logger& log) {
    std::unique_ptr<Server> server(new Server(options, gateway, log));
    if (server->tls_)
        if (const Result<bool> loaded = server->tls_->reload(); !loaded) return loaded.error();
    if (const Status bound = server->sockets_.listen(options.address); !bound)
        return Error{fmt::format(
            "cannot listen for etcd clients on {}:{}: {}; choose another address with --etcd",
            options.address.host, options.address.port, bound.error().message)};
    return server;
}

std::unique_ptr<net::Session> Server::open_session(const net::Stream& stream,
                                                   std::string_view greeting,
                                                   std::function<void()> on_output) {
    // No method of HTTP/1.1 begins like the preface of HTTP/2.
    constexpr std::string_view kHttp2Start = "PRI ";
    static_assert(kHttp2Start.size() <= net::Connection::kGreetingBytes);
    SessionContext context{translator_,
                           {.number = translator_.new_route(), .socket = stream.socket()},
                           std::move(on_output)};
    if (needs_user_) {
        context.route.user = net::common_name_of_peer(*stream.tls());
        if (context.route.user.empty()) {
            sockets_.complain("refused a TLS handshake from " + stream.peer() +
                              ": the certificate must have exactly one common name");
            return nullptr;
        }
    }
    return greeting.starts_with(kHttp2Start) ? make_grpc_session(std::move(context))
                                             : make_json_session(std::move(context));
}

void Server::on_woken() {
    for (const SharedBytes& reply : gateway_.take_replies()) translator_.on_reply(reply.view());
}

// The gateway gets the new requests before this thread turns to the responses.
void Server::end_turn(Moment now) {
    translator_.advance(now);
    gateway_.flush();
}

void Server::on_reload(const Result<bool>& reloaded) {
    if (reloaded)
        log_.info("etcd port: loaded new certificates");
    else
        log_.warn("etcd port: {}; the earlier certificates stay in use", reloaded.error().message);
}

}  // namespace raftbus::etcd
