// SPDX-License-Identifier: MPL-2.0
// peer_survey: how members ask each other about their data before they run a node.
//
// The questions are those that a node's peer port answers (bus/peers/port.hpp), so a member need
// not know whether its peer runs a node yet. Must not know: what follows from the answers.
#pragma once

#include <spdlog/logger.h>

#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>
#include <zmq.hpp>

#include "base/os/thread_limit.hpp"
#include "bus/peers/inquiry.hpp"
#include "etcd/member/url_dialer.hpp"
#include "etcd/switch/state_report.hpp"

namespace raftbus::etcd::member {

// How a member listens for its peers, and reaches them.
struct PeerAccess {
    std::vector<std::string> binds;  // The endpoints of the node's peer port.
    UrlDialer& dialer;
    Duration election_timeout{};  // All timeouts follow from it.
};

// Holds the peer port, and answers with the latest origin from a thread of its own.
class OriginResponder {
public:
    // Throws Failure{refused}.
    OriginResponder(const PeerAccess& access, const takeover::MemberOrigin& origin);

    void publish(const takeover::MemberOrigin& origin);

private:
    void serve(const std::stop_token& stop);

    zmq::context_t context_ = make_zmq_context();
    zmq::socket_t socket_;  // After the constructor, only the thread uses it.
    std::mutex mutex_;      // It guards `origin_`.
    std::string origin_;
    std::jthread thread_;
};

struct PeerAnswer {
    enum class Presence : std::uint8_t {
        unknown,      // The first attempt is under way.
        unreachable,  // No connection, or no TLS session, can be established.
        silent,       // The port accepts connections, as that of etcd or of a stalled node does.
        answering,
    };
    Presence presence = Presence::unknown;
    std::string trouble = "it has not answered yet";  // It is empty for an answering peer.
    takeover::MemberOrigin origin = {};
    std::optional<ClusterDescription> cluster = {};  // It is set if the peer runs a node.

    // Returns true if the peer's cluster has committed an entry.
    bool has_formed() const { return cluster && cluster->configuration.formed; }
};

// Asks each peer again and again, from one thread for each. An answer counts for a few seconds
// after its peer has gone, which bridges the time in which a peer hands its port to its node.
class PeerSurvey {
public:
    explicit PeerSurvey(PeerAccess access) : access_(std::move(access)) {}

    // Begins to ask the peer at that endpoint, unless that is under way.
    void ask(const std::string& peer);
    // Returns the answers by the endpoints.
    std::map<std::string, PeerAnswer> answers() const;

private:
    void keep_asking(const std::stop_token& stop, const std::string& peer);

    const PeerAccess access_;
    mutable std::mutex mutex_;  // It guards `answers_`.
    std::map<std::string, PeerAnswer> answers_;
    std::vector<std::jthread> threads_;
};

// Paces a loop that waits for other members, and reports what the loop waits for.
class WaitForPeers {
public:
    explicit WaitForPeers(spdlog::logger& log);
    WaitForPeers(WaitForPeers&&) = delete;
    ~WaitForPeers();

    // Sleeps briefly. Throws Failure if a signal has asked the process to stop.
    void pause(const std::string& reason);
    Duration waited() const;

private:
    spdlog::logger& log_;
    const Moment begun_;
    Moment logged_at_;
    std::string logged_;
};

}  // namespace raftbus::etcd::member
