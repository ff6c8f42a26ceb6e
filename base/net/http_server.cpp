// SPDX-License-Identifier: MPL-2.0
#include "base/net/http_server.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/check.hpp"
#include "base/net/http_session.hpp"
#include "base/program/failure.hpp"

namespace raftbus::http {
namespace {

constexpr int kWorkers = 8;
constexpr Duration kSilenceMax = std::chrono::seconds(10);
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

// One connection and its request. It is listed in the server's visits_ while it exists.
class Server::Visit final : public net::HttpSession {
public:
    Visit(Server& server, std::function<void()> on_output)
        : HttpSession(std::move(on_output), kSilenceMax),
          server_(server),
          number_(++server.last_visit_) {
        server_.visits_.emplace(number_, this);
    }
    Visit(Visit&&) = delete;
    ~Visit() override { server_.forget(number_); }

    bool wants_input() const override { return !received(); }
    bool committed() const override { return received() && !answered(); }
    // Returns the memory that the request's body takes until it is answered.
    std::size_t body_bytes() const { return answered() ? 0 : body_bytes_; }

    void drop() {
        job_ = {};
        body_bytes_ = 0;
        abort();
    }
    void send(Response response) {
        respond(response.status,
                fmt::format(
                    "Content-Type: {}\r\n"
                    "Allow: GET, HEAD\r\n"
                    "Cache-Control: no-store\r\n"
                    "Content-Security-Policy: default-src 'none'; frame-ancestors 'none'; {}\r\n"
                    "X-Content-Type-Options: nosniff\r\n",
                    response.type, response.allows),
                std::move(response.body));
    }

private:
    void on_head(const net::HttpHead& head) override {
        job_ = {number_, head, ""};
        close_after_response();
        accept_body();
    }
    // A body that is too long is read, but not kept.
    void on_body(std::string_view bytes) override {
        if (body_bytes_ + bytes.size() > server_.options_.body_bytes_max) job_.body.reset();
        body_bytes_ = job_.body ? job_.body->append(bytes).size() : 0;
    }
    void on_end() override { server_.submit(std::move(job_)); }
    void on_malformed(std::string_view reason) override {
        send({400, fmt::format("the request is not valid HTTP: {}\n", reason)});
    }

    Server& server_;
    const std::uint64_t number_;
    Job job_;
    std::size_t body_bytes_ = 0;
};

Server::Server(const Endpoint& endpoint, Handler handler, ServerOptions options)
    : handler_(std::move(handler)),
      options_(std::move(options)),
      host_(endpoint.host == "localhost" ? "127.0.0.1" : endpoint.host),
      sockets_(*this, {.tls = options_.tls,
                       .connections_max = kConnectionsMax,
                       .at_limit = net::ServerOptions::AtLimit::evict_oldest,
                       .stall_max = kSilenceMax}) {
    CHECK(options_.remote || is_local_host(host_), "the port has no authentication");
    if (options_.tls) or_refuse(options_.tls->reload());
    if (const Status bound = sockets_.listen(endpoint); !bound)
        throw Failure(Exit::refused,
                      fmt::format("cannot bind {}:{} for HTTP: {}", host_, endpoint.port,
                                  bound.error().message),
                      fmt::format("check that this machine has the address, and that no other "
                                  "process uses the port: ss -ltnp 'sport = :{}'",
                                  endpoint.port));
    workers_.start("raftbus-http", kWorkers);
    sockets_.start("raftbus-http");
}

std::string Server::url() const {
    return fmt::format("{}://{}:{}/", options_.tls ? "https" : "http", host_, sockets_.port());
}

// ---- the polling thread

std::unique_ptr<net::Session> Server::open_session(const net::Stream&, std::string_view,
                                                   std::function<void()> on_output) {
    return std::make_unique<Visit>(*this, std::move(on_output));
}

void Server::submit(Job job) {
    const std::uint64_t number = job.visit;
    auto work = [this, number, job = std::move(job)] {
        responses_.post([this, number, response = answer(job)]() mutable {
            if (const auto visit = visits_.find(number); visit != visits_.end())
                visit->second->send(std::move(response));
        });
    };
    workers_.post(std::move(work), number);
}

void Server::forget(std::uint64_t visit) {
    visits_.erase(visit);
    workers_.cancel(visit);
}

void Server::on_woken() {
    wakeup_.take(1);
    responses_.run_tasks();
}

// Drops the oldest incomplete bodies until all bodies together are within their limit.
void Server::end_turn(Moment) {
    std::size_t bytes = 0;
    for (const auto& [number, visit] : visits_) bytes += visit->body_bytes();
    for (const auto& [number, visit] : visits_) {
        if (bytes <= kBodiesMax * options_.body_bytes_max) return;
        if (visit->committed() || visit->body_bytes() == 0) continue;
        bytes -= visit->body_bytes();
        visit->drop();
    }
}

void Server::on_reload(const Result<bool>& reloaded) {
    if (options_.on_reload) options_.on_reload(reloaded);
}

// ---- the workers

Response Server::answer(const Job& job) const {
    const std::string_view host = job.head.header("host"), origin = job.head.header("origin");
    const bool foreign_origin =
        !origin.empty() && origin != fmt::format("{}://{}", options_.tls ? "https" : "http", host);
    if (options_.remote && foreign_origin)
        return {403, "the Origin header differs from the Host header; a proxy must keep both\n"};
    if (!options_.remote && (foreign_origin || !names_this_machine(host)))
        return {403,
                "this port accepts only the host names localhost, 127.0.0.1 and [::1]; a proxy "
                "must send one of them as Host, and no Origin header\n"};
    const std::string_view method = job.head.method;
    if (method != "GET" && method != "HEAD" && method != "POST") return {405, "use GET\n"};
    const auto read_body = [&] {
        if (job.body) return *job.body;
        throw Failure(Exit::refused, fmt::format("the request's body exceeds {} MiB",
                                                 options_.body_bytes_max >> 20));
    };
    try {
        const std::string path = job.head.path();
        return handler_({method == "POST", path, job.head.query(), job.head.header("last-event-id"),
                         read_body});
    } catch (const Failure& refused) {
        return {400, fmt::format("{}\n{}", refused.what(), refused.next)};
    } catch (const std::exception& error) {
        return {500, fmt::format("{}\n", error.what())};
    }
}

}  // namespace raftbus::http
