// SPDX-License-Identifier: MPL-2.0
#include "sim/clients/etcd_ports.hpp"

#include <sstream>

#include "etcd/translator/exchange.hpp"
#include "etcd/translator/methods.hpp"
#include "messages/protocol/route.hpp"

namespace raftbus::sim {
namespace {

// The node, its life and the number of the route follow this word.
constexpr std::string_view kEtcdRoute = "etcd ";

}  // namespace

class EtcdCall final : public etcd::Responder {
public:
    EtcdCall(Cluster& cluster, EtcdPorts::Handlers handlers)
        : cluster_(cluster), handlers_(std::move(handlers)) {}

    void send(std::string message) override {
        deliver(std::bind_front(handlers_.on_message, std::move(message)));
    }
    void send_part(std::string part, std::uint64_t message_bytes) override {
        if ((parts_ += part).size() == message_bytes) send(std::exchange(parts_, {}));
    }
    void finish(const etcd::RpcStatus& status) override {
        deliver(std::bind_front(handlers_.on_status, status));
    }
    std::uint64_t unsent() const override { return 0; }

    std::shared_ptr<etcd::Exchange> exchange;

private:
    // Events of the same moment have a random order, so each message gets a moment of its own.
    void deliver(std::function<void()> action) {
        delivered_at_ = std::max(delivered_at_, cluster_.now()) + Duration(1);
        cluster_.after(delivered_at_ - cluster_.now(), std::move(action));
    }

    Cluster& cluster_;
    const EtcdPorts::Handlers handlers_;
    Moment delivered_at_;
    std::string parts_;
};

class EtcdPorts::Port final : public LocalSender, public std::enable_shared_from_this<Port> {
public:
    Port(Cluster& cluster, NodeId node)
        : life(cluster.node(node).life()),
          translator(*this, {}, cluster.now()),
          cluster_(cluster),
          node_(node) {}

    void send(const LocalRoute& route, std::string request) override {
        std::string frames;
        append_frame(frames, std::string(kEtcdRoute) + std::to_string(node_.value) + " " +
                                 std::to_string(life) + " " + std::to_string(route.number));
        append_frame(frames, {});
        if (cluster_.node(node_).life() == life)
            cluster_.request(
                node_, {SharedBytes::own(std::move(frames)), SharedBytes::own(std::move(request))});
    }
    void set_flow(std::uint64_t route, LocalFlow flow) override { flows[route] = flow; }

    // Runs the action at the current time, and schedules the translator's next timer.
    void act(const std::function<void()>& action) {
        translator.advance(cluster_.now());
        action();
        const std::optional<Moment> due = translator.next_due();
        if (!due || !timers_.insert(*due).second) return;
        cluster_.after(*due - cluster_.now(), [port = weak_from_this(), due] {
            const std::shared_ptr<Port> self = port.lock();
            if (!self) return;
            self->timers_.erase(*due);
            self->act([] {});
        });
    }

    const std::uint64_t life;
    std::map<std::uint64_t, LocalFlow> flows;
    etcd::Translator translator;
    std::map<std::uint64_t, EtcdCall> calls;

private:
    Cluster& cluster_;
    const NodeId node_;
    std::set<Moment> timers_;  // The schedule has an event for each of these times.
};

EtcdPorts::EtcdPorts(Cluster& cluster) : cluster_(cluster) {}
EtcdPorts::~EtcdPorts() = default;

bool EtcdPorts::own(std::string_view route) {
    return take_frame(route).value_or("").starts_with(kEtcdRoute);
}

EtcdPorts::Port* EtcdPorts::port_of(NodeId node) {
    if (!cluster_.node(node).alive()) return nullptr;
    std::shared_ptr<Port>& port = ports_[node];
    if (!port || port->life != cluster_.node(node).life())
        port = std::make_shared<Port>(cluster_, node);
    return port.get();
}

std::pair<EtcdPorts::Port*, std::uint64_t> EtcdPorts::find(std::string_view route) {
    std::istringstream words(std::string(take_frame(route).value().substr(kEtcdRoute.size())));
    std::uint32_t node = 0;
    std::uint64_t life = 0, number = 0;
    words >> node >> life >> number;
    Port* const port = port_of(NodeId(node));
    return {port && port->life == life ? port : nullptr, number};
}

std::uint64_t EtcdPorts::call(NodeId node, std::string_view json_path, const std::string& request,
                              Duration timeout, Handlers handlers) {
    Port* const port = port_of(node);
    if (!port) return 0;
    EtcdCall& call =
        port->calls.try_emplace(++last_call_, cluster_, std::move(handlers)).first->second;
    port->act([&] {
        call.exchange = port->translator.begin({.method = etcd::find_json_method(json_path),
                                                .route = {port->translator.new_route()},
                                                .timeout = timeout},
                                               call);
        call.exchange->receive(request);
    });
    return last_call_;
}

void EtcdPorts::send(NodeId node, std::uint64_t call, const std::string& request) {
    if (Port* const port = port_of(node); port && port->calls.contains(call))
        port->act([&] { port->calls.at(call).exchange->receive(request); });
}

void EtcdPorts::abandon(NodeId node, std::uint64_t call) {
    if (Port* const port = port_of(node); port && port->calls.contains(call))
        port->act([&] { port->calls.extract(call).mapped().exchange->abandon(); });
}

void EtcdPorts::on_reply(const ClientFrame& frame) {
    if (Port* const port = find(frame.route.view()).first)
        port->act([&] { port->translator.on_reply(*frame.body); });
}

ClientEvents::Heard EtcdPorts::on_stream(const StreamFrame& frame) {
    const auto [port, route] = find(frame.route.view());
    if (!port || !port->flows.contains(route) || port->flows.at(route) == LocalFlow::closed)
        return ClientEvents::Heard::gone;
    Port& receiver = *port;
    receiver.act([&] { receiver.translator.on_reply(frame.body, frame.shared); });
    return ClientEvents::Heard::taken;
}

}  // namespace raftbus::sim
