// SPDX-License-Identifier: MPL-2.0
// http_server: an HTTP port. One thread polls all sockets, and workers handle only complete
// requests, so an idle or slow connection delays no other one.
//
// Owns: those workers, the limits on requests, and that pages of other sites cannot read the port
// through a browser. Must not know: which paths there are.
#pragma once

#include "base/net/http_parser.hpp"
#include "base/net/server.hpp"
#include "base/os/inbox.hpp"
#include "base/os/task_threads.hpp"
#include "base/os/wakeup.hpp"

namespace raftbus::http {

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

struct ServerOptions {
    // The server reloads these certificates, which must outlive it. Null means no TLS.
    net::TlsContext* tls = nullptr;
    // Without this flag, the address must be a loopback address, and so must each request's Host.
    bool remote = false;
    std::size_t body_bytes_max = 4 << 20;
    // It is told when the certificate was reloaded, or could not be.
    std::function<void(const Result<bool>&)> on_reload = {};
};

// Each connection carries one request. Its destructor waits for the handlers that are running.
class Server final : private net::Service {
public:
    // A further connection replaces the oldest one that is not being handled.
    static constexpr std::size_t kConnectionsMax = 64;
    static constexpr std::uint64_t kFilesMax = kConnectionsMax + 16;
    // Several threads call it at a time.
    using Handler = std::function<Response(const Request&)>;

    // Serves until it is destroyed; port 0 selects a free port. Throws Failure if it cannot bind,
    // or cannot load the certificate.
    Server(const Endpoint& endpoint, Handler handler, ServerOptions options = {});

    // "http://127.0.0.1:7240/"
    std::string url() const;

private:
    class Visit;
    // A complete request.
    struct Job {
        std::uint64_t visit = 0;
        net::HttpHead head;
        std::optional<std::string> body;  // It is nullopt if the body is too long.
    };

    std::unique_ptr<net::Session> open_session(const net::Stream&, std::string_view,
                                               std::function<void()> on_output) override;
    int wake_descriptor() const override { return wakeup_.fd(); }
    void on_woken() override;
    void end_turn(Moment) override;
    void on_reload(const Result<bool>& reloaded) override;

    void submit(Job job);
    void forget(std::uint64_t visit);
    Response answer(const Job& job) const;

    const Handler handler_;
    const ServerOptions options_;
    const std::string host_;
    // The open connections, the oldest first. Only the polling thread uses these two members.
    std::map<std::uint64_t, Visit*> visits_;
    std::uint64_t last_visit_ = 0;
    Wakeup wakeup_{[] {}};
    Inbox responses_{[this] { wakeup_.wake(); }};
    TaskThreads workers_;  // The tag of a task is the number of its visit.
    net::Server sockets_;  // Its thread uses the other members, so it comes last.
};

}  // namespace raftbus::http
