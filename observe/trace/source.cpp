// SPDX-License-Identifier: MPL-2.0
#include "observe/trace/source.hpp"

#include "base/endpoint.hpp"
#include "base/os/monitor.hpp"
#include "base/os/tcp_probe.hpp"
#include "base/program/failure.hpp"
#include "base/program/ids.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "messages/auth/curve.hpp"

namespace raftbus::observe {
namespace {

constexpr int kEventsWaitingMax = 100'000;  // more are dropped, and show as a gap
constexpr int kKeepaliveIdleSeconds = 10;
constexpr int kKeepaliveIntervalSeconds = 5;
constexpr int kReconnectMs = 100, kConnectTimeoutMs = 2'000;
constexpr std::size_t kBurstMax = 10'000;  // returned by one call

}  // namespace

TraceSource::TraceSource(const blocking::Client& like, TraceQuery query)
    : context_(like.context()),
      subscriber_(*context_, zmq::socket_type::sub),
      refusals_(*context_, zmq::socket_type::pair) {
    connect_with(subscriber_, like.key());
    monitor_socket(subscriber_, ZMQ_EVENT_HANDSHAKE_FAILED_AUTH, refusals_);
    subscriber_.set(zmq::sockopt::linger, 0);
    subscriber_.set(zmq::sockopt::rcvhwm, kEventsWaitingMax);
    // No heartbeats: with a full queue libzmq ends the process at the next one (its issue 4767).
    subscriber_.set(zmq::sockopt::tcp_keepalive, 1);
    subscriber_.set(zmq::sockopt::tcp_keepalive_idle, kKeepaliveIdleSeconds);
    subscriber_.set(zmq::sockopt::tcp_keepalive_intvl, kKeepaliveIntervalSeconds);
    subscriber_.set(zmq::sockopt::reconnect_ivl, kReconnectMs);
    subscriber_.set(zmq::sockopt::connect_timeout, kConnectTimeoutMs);
    if (query.id == 0) query.id = draw_id();
    query.with_keys = true;
    subscriber_.set(zmq::sockopt::subscribe, answer_topic(query.id));
    subscriber_.set(zmq::sockopt::subscribe, query_topic(query));
}

void TraceSource::connect(const std::string& endpoint) {
    if (!is_connectable(endpoint) || !endpoints_.insert(endpoint).second) return;
    subscriber_.set(zmq::sockopt::ipv6, connects_over_ipv6(endpoint));
    subscriber_.connect(endpoint);
}

std::vector<TraceEvent> TraceSource::receive(std::chrono::milliseconds patience) {
    std::vector<TraceEvent> events;
    try {
        zmq::pollitem_t item{subscriber_.handle(), 0, ZMQ_POLLIN, 0};
        zmq::poll(&item, 1, patience);
        zmq::message_t topic, body;
        if (refusals_.recv(body, zmq::recv_flags::dontwait))
            throw Failure(
                Exit::unauthorized, "a node denied this credential access to its trace",
                "traces reveal key names, so they require an admin, or an operator with --read ''");
        while (events.size() < kBurstMax && subscriber_.recv(topic, zmq::recv_flags::dontwait)) {
            bool more = topic.more();
            if (more) (void)subscriber_.recv(body);
            more = more && body.more();
            for (zmq::message_t surplus; more; more = surplus.more())
                (void)subscriber_.recv(surplus);
            auto event = decode_trace(body.to_string_view());
            if (event) events.push_back(std::move(*event));
        }
    } catch (const zmq::error_t& interrupted) {
        if (interrupted.num() != EINTR) throw;
    }
    return events;
}

}  // namespace raftbus::observe
