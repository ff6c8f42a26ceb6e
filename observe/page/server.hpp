// SPDX-License-Identifier: MPL-2.0
// server: an HTTP port on loopback, on threads of its own.
//
// Owns: civetweb, its limits, and that pages of other sites cannot read the port through a browser.
// Must not know: which paths there are.
#pragma once

#include <functional>
#include <string>

#include "messages/endpoint.hpp"

struct mg_context;
struct mg_connection;

namespace raftbus::cli::http {

struct Request {
    bool post = false;  // otherwise GET, or HEAD
    std::string_view path, query;
    std::string_view last_event;             // the header Last-Event-ID
    std::function<std::string()> read_body;  // throws Failure if it is too long
};

struct Response {
    int status = 200;
    std::string body;
    std::string_view type = "text/plain; charset=utf-8";
    std::string allows = {};  // in Content-Security-Policy, which forbids everything else
};

// True for localhost, 127.x.x.x and [::1].
bool is_local_host(std::string_view host);

class Server {
public:
    static constexpr std::uint64_t kFilesMax = 32;  // that it has open
    // Is called by several threads at a time.
    using Handler = std::function<Response(const Request&)>;

    // Serves until it is destroyed; port 0: at any free one. Throws Failure if it cannot bind.
    Server(const Endpoint& endpoint, Handler handler);
    Server(Server&&) = delete;
    // Waits for the requests that are under way.
    ~Server();

    // "http://127.0.0.1:7240/"
    std::string url() const;

private:
    static int serve(mg_connection* connection);
    Response answer(mg_connection* connection) const;

    const Handler handler_;
    Endpoint endpoint_;
    mg_context* context_ = nullptr;
};

}  // namespace raftbus::cli::http
