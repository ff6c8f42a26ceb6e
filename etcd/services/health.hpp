// SPDX-License-Identifier: MPL-2.0
// health: etcd's probes: /health, /livez, /readyz and the health service of gRPC; and /metrics.
// They need no permission, and liveness never needs a quorum.
#pragma once

#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

struct HealthCheckRequest {
    Text service = {};
    static void fields(auto& self, auto&& use) { use(1, "service", self.service); }
};

// Both functions take a reply to STATUS. The second one returns an empty value for an unknown name.
std::vector<AlarmMember> alarms_in(const ValueView& status);
const ValueView& setting_in(const ValueView& status, std::string_view name);

void serve_health(Exchange& exchange, const Empty& request);
void serve_liveness(Exchange& exchange, const Empty& request);
void serve_readiness(Exchange& exchange, const Empty& request);
void serve_metrics(Exchange& exchange, const Empty& request);
void serve_health_check(Exchange& exchange, const HealthCheckRequest& request);
void serve_health_watch(Exchange& exchange, const HealthCheckRequest& request);

}  // namespace raftbus::etcd
