// SPDX-License-Identifier: MPL-2.0
// server: the etcd port. One strand handles its sockets, TLS, HTTP and translation, so no client
// can delay the node's actors (etcd/port_design.md).
//
// Owns: which session a client gets, the translator's turns, and the orderly stop. Must not know:
// etcd's methods.
#pragma once

#include <spdlog/logger.h>

#include "base/net/server.hpp"
#include "bus/client_port/local_clients.hpp"
#include "etcd/auth/logins.hpp"
#include "etcd/listen_url.hpp"
#include "etcd/translator/auto_compaction.hpp"
#include "etcd/translator/member_startup.hpp"
#include "etcd/translator/port_startup.hpp"
#include "etcd/transport/collector.hpp"
#include "etcd/transport/keepalive.hpp"

namespace raftbus::etcd {

struct ServerOptions {
    std::vector<ListenUrl> listeners;
    std::optional<net::TlsFiles> tls;  // The https listeners need it.
    bool names_users = true;           // A certificate's common name is the user.
    bool needs_user = false;           // A certificate must name a user of the node's keyring.
    std::size_t connections_max = 0;   // Further connections are closed at once.
    TranslatorOptions translator;
    StartupOptions startup = {};
    LoginOptions logins = {};
    // Only `raftbus etcd` sets these three fields. The first one replaces `startup`.
    std::optional<MemberOptions> member = {};
    Retention retention = {};
    KeepaliveOptions keepalive = {};
};

// Its destructor sends the replies that have arrived, and closes all connections.
class Server final : private net::Service {
public:
    // Binds the port and loads the certificates. `gateway` and `log` must outlive the server.
    static Result<std::unique_ptr<Server>> open(const ServerOptions& options, LocalClients& gateway,
                                                spdlog::logger& log);

    // Starts a strand of `pool`. Call it once. The strand calls `on_drained` after drain().
    void start(StrandPool& pool, std::function<void()> on_drained);
    // Sends the clients to other nodes, and waits a moment for the calls in progress. It is safe in
    // a signal handler.
    void drain() noexcept;
    // Returns the port of the listener with this index, which matters if port 0 was asked for.
    std::uint16_t port(std::size_t listener) const { return sockets_.port(listener); }
    Collector<std::string>& scrapes() { return scrapes_; }
    Collector<DiskUsage>& disk_usage() { return disk_usage_; }
    const Meters& meters() const { return translator_.meters(); }
    // Returns null without TLS.
    const net::TlsContext* tls() const { return tls_ ? &*tls_ : nullptr; }

private:
    Server(const ServerOptions& options, LocalClients& gateway, spdlog::logger& log);

    TranslatorOptions translator_options(const ServerOptions& options);
    std::unique_ptr<net::Session> open_session(const net::Stream& stream, std::string_view greeting,
                                               std::function<void()> on_output) override;
    std::string user_of(const net::Stream& stream) const;
    int wake_descriptor() const override { return gateway_.reply_descriptor(); }
    void on_woken() override;
    void on_signal() override { on_woken(); }
    void begin_turn(Moment now) override { translator_.advance(now); }
    void end_turn(Moment now) override;
    void on_flushed() override;
    std::optional<Moment> next_due() const override;
    void on_complaint(const std::string& text) override { log_.warn("etcd port: {}", text); }
    void on_reload(const Result<bool>& reloaded) override;

    LocalClients& gateway_;
    spdlog::logger& log_;
    const std::vector<ListenUrl> listeners_;
    const bool names_users_, needs_user_, is_member_;
    const KeepaliveOptions keepalive_;
    std::optional<net::TlsContext> tls_;
    Logins logins_;
    Collector<std::string> scrapes_;
    Collector<DiskUsage> disk_usage_;
    Translator translator_;
    std::unique_ptr<Startup> startup_;
    AutoCompaction compaction_;
    std::atomic<bool> drain_wanted_{false};
    std::optional<Moment> drained_by_;  // It is set once the port stops.
    std::function<void()> on_drained_;  // It is null once it was called.
    bool warned_of_revisions_ = false;
    net::Server sockets_;  // Its strand uses the other members, so it comes last.
};

}  // namespace raftbus::etcd
