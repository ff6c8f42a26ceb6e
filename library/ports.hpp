// SPDX-License-Identifier: MPL-2.0
// ports: the ports that the options of `raftbus node` ask for, in a process or an embedded node.
#pragma once

#include "etcd/etcd_port.hpp"
#include "node/http/http_port.hpp"
#include "observe/page/web_port.hpp"

namespace raftbus::embedded {

// `settings` are those of `options`.
inline node::Ports ports_for(const node::NodeSettings& settings, const Options& options) {
    const node::PortSettings& wanted = settings.ports;
    node::Ports ports;
    if (wanted.etcd.address) ports.push_back(etcd::make_port(settings, options));
    if (wanted.http.address) ports.push_back(observe::page::make_web_port(settings));
    if (wanted.metrics.address) ports.push_back(node::make_metrics_port(wanted.metrics));
    return ports;
}

}  // namespace raftbus::embedded
