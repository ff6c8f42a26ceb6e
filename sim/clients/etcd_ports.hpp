// SPDX-License-Identifier: MPL-2.0
// etcd_ports: the etcd port of each simulated node: the real translator, without a transport.
//
// Owns: the translators and their calls, which end with the node's process.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "etcd/api/rpc_status.hpp"
#include "sim/cluster.hpp"

namespace raftbus::sim {

class EtcdPorts {
public:
    // The handlers run as events of their own, so they may begin other calls.
    struct Handlers {
        std::function<void(const std::string& message)> on_message;
        std::function<void(const etcd::RpcStatus&)> on_status;
    };

    explicit EtcdPorts(Cluster& cluster);
    ~EtcdPorts();

    static bool own(std::string_view route);

    // Begins a call with its first request, and returns its number. Messages are in protobuf. The
    // call is never answered if the node is down or dies.
    std::uint64_t call(NodeId node, std::string_view json_path, const std::string& request,
                       Duration timeout, Handlers handlers);
    // These two methods do nothing if the call has ended.
    void send(NodeId node, std::uint64_t call, const std::string& request);
    void abandon(NodeId node, std::uint64_t call);

    void on_reply(const ClientFrame& frame);
    ClientEvents::Heard on_stream(const StreamFrame& frame);

private:
    class Port;
    // Returns null if the node is down.
    Port* port_of(NodeId node);
    // Returns the port of the route and the route's number; null if that process has ended.
    std::pair<Port*, std::uint64_t> find(std::string_view route);

    Cluster& cluster_;
    std::map<NodeId, std::shared_ptr<Port>> ports_;
    std::uint64_t last_call_ = 0;
};

}  // namespace raftbus::sim
