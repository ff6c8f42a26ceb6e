// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/peer_survey.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>

#include "base/net/sockets.hpp"
#include "base/os/clock.hpp"
#include "base/os/memory_limit.hpp"
#include "base/os/posix_calls.hpp"
#include "base/os/thread.hpp"
#include "base/program/interrupt.hpp"
#include "bus/frames.hpp"
#include "bus/peers/endpoint.hpp"
#include "bus/peers/port.hpp"
#include "etcd/member/bus_advice.hpp"
#include "node/sd_notify.hpp"

namespace raftbus::etcd::member {
namespace {

using Presence = PeerAnswer::Presence;

// A thread notices within this time that it should stop.
constexpr std::chrono::milliseconds kSurveySlice(10);
constexpr std::int64_t kSurveyFrameBytesMax = 1 << 20;
constexpr FrameLimits kSurveyLimits{2, kSurveyFrameBytesMax};

// Returns false if no message has arrived within one slice.
bool receive_in_slice(zmq::socket_t& socket, Frames& frames) {
    zmq::pollitem_t item{socket.handle(), 0, ZMQ_POLLIN, 0};
    return zmq_poll(&item, 1, kSurveySlice.count()) > 0 &&
           receive_frames(socket, frames, kSurveyLimits) == Receipt::whole;
}

// One attempt to get the answer of one peer. Each of its steps takes at most `patience`.
class PeerInquiry {
public:
    PeerInquiry(PeerDialer& dialer, Duration patience, bool was_silent, std::stop_token stop)
        : dialer_(dialer), patience_(patience), was_silent_(was_silent), stop_(std::move(stop)) {}

    PeerAnswer ask(const Endpoint& peer) const {
        const Result<std::vector<PeerRoute>> routes = routes_to(peer, dialer_, patience_);
        if (!routes) return {Presence::unreachable, routes.error().message};
        PeerAnswer best{Presence::unreachable, "no attempt to connect was possible"};
        for (const PeerRoute& route : *routes) {
            PeerAnswer answer = ask_on(route);
            if (answer.presence >= best.presence) best = std::move(answer);
            if (best.presence == Presence::answering) break;
        }
        return best;
    }

private:
    bool goes_on(Moment end) const { return steady_now() < end && !stop_.stop_requested(); }

    // A TLS port would log a bare connection, so the tunnel is tried first.
    PeerAnswer ask_on(const PeerRoute& route) const {
        if (!route.transport.tls)
            if (const Status open = probe(route); !open)
                return {Presence::unreachable, open.error().message};
        const auto opened = dialer_.open({}, route);
        if (!opened) return {Presence::unknown, opened.error().message};
        const PeerTunnel* const tunnel = opened->get();
        PeerAnswer answer =
            converse(tunnel != nullptr ? tunnel->endpoint() : route.address.text(), tunnel);
        if (answer.presence == Presence::answering) return answer;
        // etcd ends a connection on which it has waited in vain.
        if (answer.presence == Presence::unreachable && !was_silent_) return answer;
        if (const Status open = probe(route); !open)
            return {Presence::unreachable, open.error().message};
        return {Presence::silent, answer.trouble};
    }

    // The questions are repeated, because they are lost when the peer hands its port to its node.
    PeerAnswer converse(const std::string& endpoint, const PeerTunnel* tunnel) const try {
        constexpr Duration kRepeatAfter = std::chrono::milliseconds(250);
        zmq::context_t context = make_zmq_context();
        zmq::socket_t socket(context, zmq::socket_type::dealer);
        socket.set(zmq::sockopt::linger, 0);
        socket.set(zmq::sockopt::maxmsgsize, kSurveyFrameBytesMax);
        socket.set(zmq::sockopt::ipv6, endpoint.contains('['));
        socket.connect(endpoint);
        PeerAnswer answer{Presence::answering, {}};
        Frames frames;
        for (Moment repeat_at = steady_now(), end = repeat_at + patience_; goes_on(end);) {
            if (steady_now() >= repeat_at) {
                for (const std::string_view question : {kOriginQuestion, kMembersQuestion})
                    socket.send(zmq::buffer(question), zmq::send_flags::dontwait);
                repeat_at = steady_now() + kRepeatAfter;
            }
            if (!receive_in_slice(socket, frames)) {
                const std::string trouble = tunnel != nullptr ? tunnel->trouble() : "";
                if (!trouble.empty()) return {Presence::unreachable, trouble};
            } else if (frames.size() == 2) {
                return with_cluster(std::move(answer), view_of(frames[0]), view_of(frames[1]));
            } else if (Result<takeover::MemberOrigin> origin =
                           takeover::MemberOrigin::decode(view_of(frames[0]))) {
                answer.origin = std::move(*origin);
            } else {
                return {Presence::silent, origin.error().message};
            }
        }
        return {Presence::silent, "its port is open, but raftbus does not answer there"};
    } catch (const std::exception& error) {
        return {Presence::silent, explain(error)};
    }

    // A member that runs no node answers with an empty name.
    static PeerAnswer with_cluster(PeerAnswer answer, std::string_view name,
                                   std::string_view members) {
        if (name.empty()) return answer;
        Result<Configuration> configuration = decode_configuration(members);
        if (!configuration || std::ranges::any_of(name, [](char c) { return c <= ' '; }))
            return {Presence::silent, "it does not know its members yet"};
        answer.cluster = {std::string(name), std::move(*configuration)};
        return answer;
    }

    // Succeeds if something accepts a connection on the route.
    Status probe(const PeerRoute& route) const {
        const Result<int> socket = route.transport.unix_socket
                                       ? net::connect_unix(route.socket_name())
                                       : net::connect_tcp(route.address);
        if (!socket) return socket.error();
        const posix::Fd fd(*socket);
        int error = route.transport.unix_socket ? 0 : EINPROGRESS;
        for (const Moment end = steady_now() + patience_; error == EINPROGRESS && goes_on(end);) {
            pollfd item{fd.get(), POLLOUT, 0};
            socklen_t size = sizeof error;
            if (::poll(&item, 1, static_cast<int>(kSurveySlice.count())) > 0)
                ::getsockopt(fd.get(), SOL_SOCKET, SO_ERROR, &error, &size);
        }
        if (error == 0) return Done{};
        return Error{posix::error_text(error == EINPROGRESS ? ETIMEDOUT : error)};
    }

    PeerDialer& dialer_;
    const Duration patience_;
    const bool was_silent_;
    const std::stop_token stop_;
};

}  // namespace

OriginResponder::OriginResponder(const PeerAccess& access, const takeover::MemberOrigin& origin)
    : socket_(context_, zmq::socket_type::router), origin_(origin.encode()) {
    socket_.set(zmq::sockopt::linger, 0);
    socket_.set(zmq::sockopt::maxmsgsize, kSurveyFrameBytesMax);
    socket_.set(zmq::sockopt::rcvhwm, 0);  // PeerPort gives the reason.
    // Members that still run etcd send HTTP, and etcd 3.4 cannot stop while it waits for a
    // response. libzmq takes such bytes for ZMTP 1.0, which it refuses at once only if a domain is
    // set.
    socket_.set(zmq::sockopt::zap_domain, "origin");
    for (const std::string& bind : access.binds) {
        const BindPlan plan = or_refuse(plan_bind(bind, kPeerUrlsRole, true));
        for (const std::string& endpoint : plan.endpoints)
            or_refuse(bind_endpoint(socket_, endpoint, kPeerUrlsRole));
    }
    thread_ = std::jthread([this](const std::stop_token& stop) { serve(stop); });
}

void OriginResponder::publish(const takeover::MemberOrigin& origin) {
    const std::scoped_lock lock(mutex_);
    origin_ = origin.encode();
}

// The nodes of other members may already send Raft messages, which are dropped.
void OriginResponder::serve(const std::stop_token& stop) {
    enter_thread("origin");
    for (Frames frames; !stop.stop_requested();) {
        if (!receive_in_slice(socket_, frames) || frames.size() != 2) continue;
        const std::string question(view_of(frames[1]));
        frames.pop_back();
        if (question == kOriginQuestion) {
            const std::scoped_lock lock(mutex_);
            frames.push_back(copied_frame(origin_));
        } else if (question == kMembersQuestion) {
            frames.resize(3);
        } else {
            continue;
        }
        send_frames(socket_, frames);
    }
}

void PeerSurvey::ask(const std::string& peer) {
    constexpr std::size_t kPeersMax = 128;
    const std::scoped_lock lock(mutex_);
    if (answers_.size() < kPeersMax && answers_.try_emplace(peer).second)
        threads_.emplace_back(
            [this, peer](const std::stop_token& stop) { keep_asking(stop, peer); });
}

std::map<std::string, PeerAnswer> PeerSurvey::answers() const {
    const std::scoped_lock lock(mutex_);
    return answers_;
}

// The patience grows while a peer is silent, so that a slow network delays an answer only.
void PeerSurvey::keep_asking(const std::stop_token& stop, const std::string& peer) {
    using namespace std::chrono_literals;
    constexpr Duration kAnswerCountsFor = 5s, kIntervalMax = 400ms;
    constexpr int kPatienceFactor = 3, kPatienceFactorMax = 24;
    enter_thread("survey");
    const Endpoint endpoint = parse_endpoint(peer).value();
    int factor = kPatienceFactor;
    Duration interval = 2 * kSurveySlice;
    for (std::optional<Moment> answered_at; !stop.stop_requested();) {
        const bool was_silent = factor > kPatienceFactor;
        PeerAnswer answer =
            PeerInquiry(access_.dialer, factor * access_.election_timeout, was_silent, stop)
                .ask(endpoint);
        const bool answered = answer.presence == Presence::answering;
        factor = answer.presence == Presence::silent ? std::min(2 * factor, kPatienceFactorMax)
                                                     : kPatienceFactor;
        if (answered) answered_at = steady_now();
        if (answered || !answered_at || steady_now() > *answered_at + kAnswerCountsFor) {
            const std::scoped_lock lock(mutex_);
            answers_[peer] = std::move(answer);
        }
        interval = std::min(interval + kSurveySlice, kIntervalMax);
        for (const Moment end = steady_now() + interval;
             steady_now() < end && !stop.stop_requested();)
            std::this_thread::sleep_for(kSurveySlice);
    }
}

WaitForPeers::WaitForPeers(spdlog::logger& log)
    : log_(log), begun_(steady_now()), logged_at_(begun_) {
    watch_interrupts();  // The first process of a container ignores a signal without a handler.
}

WaitForPeers::~WaitForPeers() {
    if (!logged_.empty()) node::extend_start_timeout("");
}

void WaitForPeers::pause(const std::string& reason) {
    using namespace std::chrono_literals;
    throw_if_interrupted("interrupted while waiting for the other members");
    if (steady_now() >= logged_at_ + (reason == logged_ ? 30s : 1s)) {
        log_.warn("{}", reason);
        node::extend_start_timeout(reason);
        logged_at_ = steady_now();
        logged_ = reason;
    }
    std::this_thread::sleep_for(kSurveySlice);
}

Duration WaitForPeers::waited() const {
    return steady_now() - begun_;
}

}  // namespace raftbus::etcd::member
