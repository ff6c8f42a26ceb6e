// SPDX-License-Identifier: MPL-2.0
#include "observe/page/server.hpp"

#include <civetweb.h>
#include <fmt/format.h>

#include <future>

#include "messages/check.hpp"
#include "os/thread.hpp"
#include "toolkit/failure.hpp"

namespace raftbus::cli::http {
namespace {

std::string_view or_empty(const char* text) {
    return text ? text : "";
}

// A site may point a name of its own at 127.0.0.1; the browser then sends that name as the host.
bool comes_from_this_machine(const mg_connection* connection) {
    const std::string host(or_empty(mg_get_header(connection, "Host")));
    const std::string_view origin = or_empty(mg_get_header(connection, "Origin"));
    if (!origin.empty() && origin != "http://" + host) return false;
    return host.empty() || is_local_host(host) || is_local_host(host.substr(0, host.rfind(':')));
}

std::string body_of(mg_connection* connection) {
    const long long size = mg_get_request_info(connection)->content_length;
    if (size < 0 || size > 4 << 20)
        throw Failure(Exit::refused, "the request needs a Content-Length of at most 4 MiB");
    std::string body(static_cast<std::size_t>(size), 0);
    if (mg_read(connection, body.data(), body.size()) != size)
        throw Failure(Exit::refused, "the request is incomplete");
    return body;
}

}  // namespace

bool is_local_host(std::string_view host) {
    const auto kind = host_kind(host);
    return host == "localhost" || host == "[::1]" ||
           (kind && *kind == HostKind::ipv4 && host.starts_with("127."));
}

Server::Server(const Endpoint& endpoint, Handler handler)
    : handler_(std::move(handler)),
      endpoint_{endpoint.host == "localhost" ? "127.0.0.1" : endpoint.host, endpoint.port} {
    CHECK(is_local_host(endpoint.host), "the port has no keys");
    const std::string address = fmt::format("{}:{}", endpoint_.host, endpoint_.port);
    // clang-format off
    const char* options[] = {"listening_ports", address.c_str(),
                             "num_threads", "8",
                             "connection_queue", "8",
                             "request_timeout_ms", "2000",
                             "tcp_nodelay", "1",
                             nullptr};
    // clang-format on
    mg_callbacks callbacks{};
    callbacks.begin_request = serve;
    callbacks.init_thread = [](const mg_context*, int) -> void* {
        enter_thread("raftbus-http");
        return nullptr;
    };
    context_ = mg_start(&callbacks, this, options);
    if (!context_)
        throw Failure(Exit::refused, fmt::format("cannot bind {} for HTTP", address),
                      fmt::format("is another node running? Find the process that uses the port: "
                                  "ss -ltnp 'sport = :{}'",
                                  endpoint.port));
    mg_server_port bound{};
    mg_get_server_ports(context_, 1, &bound);
    endpoint_.port = static_cast<std::uint16_t>(bound.port);
}

std::string Server::url() const {
    return fmt::format("http://{}:{}/", endpoint_.host, endpoint_.port);
}

// civetweb looks whether it is to stop only every two seconds, or when somebody connects.
Server::~Server() {
    const std::future<void> stopped = std::async(std::launch::async, mg_stop, context_);
    while (stopped.wait_for(std::chrono::milliseconds(5)) != std::future_status::ready)
        mg_close_connection(
            mg_connect_client(endpoint_.host.c_str(), endpoint_.port, 0, nullptr, 0));
}

Response Server::answer(mg_connection* connection) const {
    const mg_request_info& request = *mg_get_request_info(connection);
    const std::string_view method = request.request_method;
    if (!comes_from_this_machine(connection))
        return {403,
                "this port accepts only the host names localhost, 127.0.0.1 and [::1]; a proxy "
                "must send one of them as Host, and no Origin header\n"};
    if (method != "GET" && method != "HEAD" && method != "POST") return {405, "use GET\n"};
    try {
        return handler_({method == "POST", or_empty(request.local_uri),
                         or_empty(request.query_string),
                         or_empty(mg_get_header(connection, "Last-Event-ID")),
                         std::bind_front(body_of, connection)});
    } catch (const Failure& refused) {
        return {400, fmt::format("{}\n{}", refused.what(), refused.next)};
    } catch (const std::exception& error) {
        return {500, fmt::format("{}\n", error.what())};
    }
}

int Server::serve(mg_connection* connection) {
    const mg_request_info& request = *mg_get_request_info(connection);
    const Response response = static_cast<const Server*>(request.user_data)->answer(connection);
    std::string bytes = fmt::format(
        "HTTP/1.1 {} {}\r\n"
        "Content-Type: {}\r\n"
        "Content-Length: {}\r\n"
        "Allow: GET, HEAD\r\n"
        "Cache-Control: no-store\r\n"
        "Content-Security-Policy: default-src 'none'; frame-ancestors 'none'; {}\r\n"
        "X-Content-Type-Options: nosniff\r\n"
        "Connection: close\r\n\r\n",
        response.status, mg_get_response_code_text(connection, response.status), response.type,
        response.body.size(), response.allows);
    if (or_empty(request.request_method) != "HEAD") bytes += response.body;
    mg_write(connection, bytes.data(), bytes.size());
    return response.status;
}

}  // namespace raftbus::cli::http
