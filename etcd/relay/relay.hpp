// SPDX-License-Identifier: MPL-2.0
// relay: carries connections between machines over TLS, which ZeroMQ lacks. The node's connections
// to its peers end at the PeerBridge, and all others at Unix sockets.
//
// Owns: the carried connections, and the entrances that lead to other machines. A net::Server
// admits the incoming connections, and lends its strand. Must not know: the carried protocol.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <set>

#include "base/net/server.hpp"
#include "base/types.hpp"
#include "etcd/relay/peer_bridge.hpp"

namespace raftbus::etcd {

struct RelayOptions {
    net::TlsFiles server, client;
    // An incoming connection must pass the SourceCheck.
    bool checks_hosts = false;
    std::string advice_on_hosts = {};  // The next step for an operator after such a failure.
    // While no node runs, an incoming connection leads to this Unix socket, unless it asks for a
    // service.
    std::string target;
    // The Unix sockets of the services, by their names in ALPN. A service admits only a certificate
    // that is valid for the host of an entrance, because the authority may also sign other ones.
    // Services require that `server` has an authority.
    std::map<std::string, std::string, std::less<>> services;
    // This limit applies to the established connections, and separately to the incoming handshakes.
    // A further connection is refused, whereas a further handshake replaces the oldest one.
    std::size_t connections_max = 0;
    // The timeouts for connecting and for the handshake count from the beginning of a connection.
    LinkOptions link;
    // The relay's strand calls these functions; the second one at most once in ten seconds.
    std::function<void(const Result<bool>& reloaded)> on_reload;
    std::function<void(const std::string& text)> on_complaint;
};

class Relay final : private net::Service {
public:
    // Where the connections of an entrance lead.
    struct Route {
        net::SocketAddress address;  // A TCP address is numeric.
        std::string host;            // The other side's certificate must be valid for this host.
        std::string service = {};
    };
    using EntranceId = std::uint64_t;

    explicit Relay(RelayOptions options);
    Relay(Relay&&) = delete;
    ~Relay() override;

    // Call listen() for each address, and then start(). The first error gives only the reason.
    Status listen(const net::SocketAddress& address) {
        return sockets_.listen(address, net::TlsUse::required, options_.checks_hosts);
    }
    Status start(StrandPool& pool);
    RelayLanes& lanes() { return bridge_.lanes(); }
    const net::TlsContext& tls() const { return server_tls_; }

    // ---- entrances: ways to another machine. Any thread may call these methods.

    // Opens a Unix socket. If `path` is empty, the result is the number of a link on the lanes.
    Result<EntranceId> open_entrance(const std::string& path, Route route);
    // These two methods do not affect the connections that are open.
    void redirect(EntranceId id, Route route);
    void close_entrance(EntranceId id);
    // Returns why the last connection of the entrance has failed; empty if it has not.
    std::string trouble_at(EntranceId id);

private:
    struct Entrance {
        int socket = -1;  // The entrance of a link has none.
        std::string path;
        Route route;
        std::string trouble = {};
        bool rests = false;  // epoll ignores its socket until the next check.
    };
    struct Carried {
        std::unique_ptr<Splice> splice;
        EntranceId entrance = 0;  // It is 0 for an incoming connection.
        Moment begun;
        bool confirmed = false;  // The entrance knows that the connection works.
        std::optional<std::uint32_t> events[2] = {};  // What epoll reports, for each side.
    };
    using Connections = std::map<std::uint64_t, Carried>;  // The keys grow with each connection.
    // A tag of epoll has a source in its lowest bits, and a number in the others.
    enum class Source : std::uint8_t { secure, local, entrance };

    void take_over(std::unique_ptr<net::Stream> stream) override;
    std::set<std::string> known_hosts() override;
    int wake_descriptor() const override { return epoll_; }
    void on_woken() override;
    void begin_turn(Moment now) override;
    void end_turn(Moment now) override;
    void on_check() override;
    std::optional<Moment> next_due() const override;
    void on_complaint(const std::string& text) override { options_.on_complaint(text); }
    void on_reload(const Result<bool>& reloaded) override { options_.on_reload(reloaded); }

    void take_outgoing(EntranceId id);
    void resume_entrances();
    void connect(EntranceId id, std::unique_ptr<LocalEnd> local);
    void advance(std::uint64_t number, Splice::Side side, std::uint32_t events);
    bool is_of_known_host(const net::Stream& stream);
    void watch(Connections::iterator connection);
    void close(Connections::iterator connection);
    void note_trouble(EntranceId id, std::string trouble);
    bool poll(int operation, int socket, Source source, std::uint64_t number,
              std::uint32_t events) const;

    const RelayOptions options_;
    net::TlsContext server_tls_, client_tls_;
    const int epoll_;  // It polls the entrances and the carried connections.

    // Only the relay's strand uses these members.
    PeerBridge bridge_;
    Connections connections_;
    std::set<std::uint64_t> backlog_;      // These connections continue without an event.
    std::set<std::uint64_t> with_output_;  // The bridge has something for these connections.
    std::uint64_t last_connection_ = 0;
    Moment now_;

    std::mutex mutex_;  // It guards the next three members.
    std::map<EntranceId, Entrance> entrances_;
    EntranceId last_entrance_ = 0;
    std::set<std::string> hosts_;  // The hosts of all entrances, including the closed ones.

    net::Server sockets_;
};

}  // namespace raftbus::etcd
