// SPDX-License-Identifier: MPL-2.0
#include "node/listen_addresses.hpp"

#include <cstdlib>
#include <thread>

#include "bus/peers/endpoint.hpp"
#include "node/sd_notify.hpp"

namespace raftbus::node {
namespace {

Status check_listen_addresses(const std::vector<ListenAddress>& addresses) {
    for (const auto& [endpoint, role] : addresses)
        if (Status ready = check_bindable(endpoint, role); !ready) return ready;
    return Done{};
}

}  // namespace

std::vector<ListenAddress> bus_addresses(const NodeSettings& settings) {
    return {{configured_peer_bind(settings), kPeersRole},
            {settings.client_bind, kClientsRole},
            {settings.plain_client, kPlainClientsRole},
            {settings.trace_bind, kTracesRole}};
}

void await_listen_addresses(const std::vector<ListenAddress>& addresses, spdlog::logger& log) {
    constexpr auto kRetryInterval = std::chrono::milliseconds(500);
    if (std::getenv("NOTIFY_SOCKET") == nullptr) return;
    std::string reported;
    for (;; std::this_thread::sleep_for(kRetryInterval)) {
        const Status ready = check_listen_addresses(addresses);
        if (ready) break;
        if (ready.error().message == reported) continue;
        reported = ready.error().message;
        log.warn("waiting to start: {}", reported);
        log.flush();
        sd_notify("STATUS=Waiting to start: " + reported);
    }
    if (!reported.empty()) sd_notify("STATUS=");
}

void warn_of_listen_names(const Port& port, spdlog::logger& log) {
    for (const auto& [endpoint, role] : port.addresses())
        if (const auto plan = plan_bind(endpoint, role, true))
            for (const std::string& warning : plan->warnings) log.warn("{}", warning);
}

}  // namespace raftbus::node
