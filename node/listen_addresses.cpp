// SPDX-License-Identifier: MPL-2.0
#include "node/listen_addresses.hpp"

#include <cstdlib>
#include <thread>

#include "bus/peers/endpoint.hpp"
#include "node/member_settings.hpp"
#include "node/sd_notify.hpp"

namespace raftbus::cli {
namespace {

struct ListenAddress {
    std::string endpoint;  // It is empty if the port is off.
    PortRole role;
};

std::vector<ListenAddress> addresses_outside_bus(const PortSettings& ports) {
    const auto text = [](const std::optional<Endpoint>& at) { return at ? at->text() : ""; };
    return {{text(ports.http.address), {"HTTP clients", "--http"}},
            {text(ports.metrics.address), {"metrics scrapers", "--metrics"}},
            {text(ports.etcd.address), {"etcd clients", "--etcd"}}};
}

std::vector<ListenAddress> addresses_of_member(const EtcdMemberSettings& member) {
    std::vector<ListenAddress> all;
    const auto add = [&all](const etcd::Url& url, PortRole role) {
        if (!url.is_unix()) all.push_back({url.address.text(), role});
    };
    for (const etcd::Url& url : member.peer_listeners) add(url, kPeerUrlsRole);
    for (const etcd::ListenUrl& listener : member.client_listeners)
        add(listener.url, {"etcd clients", "--listen-client-urls", Terms::etcd});
    return all;
}

std::vector<ListenAddress> listen_addresses_of(const NodeSettings& settings) {
    if (settings.ports.etcd.member) return addresses_of_member(*settings.ports.etcd.member);
    std::vector<ListenAddress> all = addresses_outside_bus(settings.ports);
    all.insert(all.begin(), {{configured_peer_bind(settings), kPeersRole},
                             {settings.client_bind, kClientsRole},
                             {settings.plain_client, kPlainClientsRole},
                             {settings.trace_bind, kTracesRole}});
    return all;
}

Status check_listen_addresses(const NodeSettings& settings) {
    for (const auto& [endpoint, role] : listen_addresses_of(settings))
        if (Status ready = check_bindable(endpoint, role); !ready) return ready;
    return Done{};
}

}  // namespace

void await_listen_addresses(const NodeSettings& settings, spdlog::logger& log) {
    constexpr auto kRetryInterval = std::chrono::milliseconds(500);
    if (std::getenv("NOTIFY_SOCKET") == nullptr) return;
    std::string reported;
    for (;; std::this_thread::sleep_for(kRetryInterval)) {
        const Status ready = check_listen_addresses(settings);
        if (ready) break;
        if (ready.error().message == reported) continue;
        reported = ready.error().message;
        log.warn("waiting to start: {}", reported);
        log.flush();
        sd_notify("STATUS=Waiting to start: " + reported);
    }
    if (!reported.empty()) sd_notify("STATUS=");
}

void warn_of_listen_names(const NodeSettings& settings, spdlog::logger& log) {
    for (const auto& [endpoint, role] : addresses_outside_bus(settings.ports))
        if (const auto plan = plan_bind(endpoint, role, true))
            for (const std::string& warning : plan->warnings) log.warn("{}", warning);
}

}  // namespace raftbus::cli
