// SPDX-License-Identifier: MPL-2.0
#include "bus/peers/endpoint.hpp"

#include <fmt/format.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <fstream>

#include "base/endpoint.hpp"
#include "base/os/resolver.hpp"
#include "base/os/tcp_probe.hpp"

namespace raftbus {
namespace {

constexpr std::string_view kTcp = "tcp://", kIpc = "ipc://";

std::string next_step(int error, std::string_view endpoint, PortRole role) {
    switch (error) {
        case EADDRINUSE:
            if (const auto port = port_of(endpoint))
                return fmt::format(
                    "is another node running? Find the process that uses the port: ss -ltnp 'sport "
                    "= :{}'",
                    *port);
            return "is another node running?";
        case EADDRNOTAVAIL:
        case ENODEV:
            if (role.suggests_own_option)
                return fmt::format(
                    "this machine does not have that address: in {}, use one that `ip address` "
                    "lists, or 0.0.0.0",
                    role.option);
            return "this machine does not have that address: use one that `ip address` lists, or "
                   "set a separate listen address with --peer-bind or --client-bind";
        case EACCES:
            return "ports below 1024 require privileges; use a port from 1024 to 32767";
        case EINVAL:
        case EPROTONOSUPPORT:
            return "an endpoint looks like tcp://127.0.0.1:7238";
        default:
            return "check the address";
    }
}

bool is_interface(const std::string& name) {
    return if_nametoindex(name.c_str()) != 0;
}

Error bind_failure(std::string_view endpoint, PortRole role, int error) {
    return Error{fmt::format("cannot bind {} for {}: {}; {}", endpoint, role.purpose,
                             zmq_strerror(error), next_step(error, endpoint, role))};
}

// The address that libzmq binds for an interface's name; empty if the interface has none yet.
std::string interface_address(const std::string& name) {
    char host[NI_MAXHOST] = {};
    ifaddrs* list = nullptr;
    if (getifaddrs(&list) != 0) return {};
    for (const ifaddrs* one = list; one != nullptr && host[0] == 0; one = one->ifa_next)
        if (one->ifa_addr != nullptr && one->ifa_addr->sa_family == AF_INET &&
            name == one->ifa_name)
            getnameinfo(one->ifa_addr, sizeof(sockaddr_in), host, sizeof host, nullptr, 0,
                        NI_NUMERICHOST);
    freeifaddrs(list);
    return host;
}

// These names mean loopback on purpose.
bool is_loopback_name(std::string_view host) {
    return host.starts_with("localhost") || host.ends_with("localhost") || host == "ip6-loopback";
}

// libzmq binds numeric addresses and interfaces, so a host name is resolved here.
Result<BindPlan> numeric_binds(const std::string& text, PortRole role) {
    if (!text.starts_with(kTcp)) return BindPlan{{text}, {}};
    const std::string port = text.substr(text.rfind(':') + 1);
    const auto endpoint =
        parse_endpoint(port == "*" ? text.substr(0, text.size() - 1) + "1" : text);
    if (!endpoint) return endpoint.error();
    const std::string& host = endpoint->host;
    if (endpoint->kind != HostKind::name || is_interface(host)) return BindPlan{{text}, {}};
    const Resolved resolved = resolve_host(host);
    if (resolved.addresses.empty())
        return Error{
            fmt::format("cannot resolve {}: {}; use an address of this machine, or set the listen "
                        "address with {}",
                        host, resolved.fault, role.option)};
    const auto at = [&](const std::string& address) {
        return fmt::format("{}{}:{}", kTcp, address, port);
    };
    BindPlan plan;
    for (const std::string& address : resolved.addresses) {
        if (bind_error(address, 0) == 0)
            plan.endpoints.push_back(at(address));
        else if (!is_loopback(at(address)))  // Hosts files list ::1 even where IPv6 is disabled.
            plan.warnings.push_back(fmt::format(
                "{} also resolves to {}, but this machine does not have that address, so {} cannot "
                "connect there; correct the name's addresses, or set the listen address with {}",
                host, address, role.purpose, role.option));
    }
    // The bind of this address fails, and reports the reason.
    if (plan.endpoints.empty()) return BindPlan{{at(resolved.addresses.front())}, {}};
    if (!is_loopback_name(host) && std::ranges::all_of(plan.endpoints, is_loopback))
        plan.warnings.push_back(fmt::format(
            "the port for {} listens only on loopback ({}), because {} resolves to that address on "
            "this machine, so other machines cannot connect; set {} {}://0.0.0.0:{}, or give {} "
            "this machine's network address in /etc/hosts",
            role.purpose, plan.endpoints.front(), host, role.option, role.scheme, port, host));
    return plan;
}

}  // namespace

std::optional<std::uint16_t> port_of(std::string_view endpoint) {
    if (!endpoint.starts_with(kTcp)) return std::nullopt;
    const std::size_t colon = endpoint.rfind(':');
    const char* const end = endpoint.data() + endpoint.size();
    std::uint16_t port = 0;
    const auto parsed = std::from_chars(endpoint.data() + colon + 1, end, port);
    if (parsed.ec != std::errc() || parsed.ptr != end || port == 0) return std::nullopt;
    return port;
}

bool is_loopback(std::string_view text) {
    if (text.starts_with("ipc://") || text.starts_with("inproc://")) return true;
    if (!text.starts_with(kTcp)) return false;
    const std::string_view host = text.substr(kTcp.size(), text.rfind(':') - kTcp.size());
    const auto kind = host_kind(host);
    if (!kind) return false;
    return (*kind == HostKind::ipv4 && host.starts_with("127.")) || host == "localhost" ||
           host == "[::1]" || host == "lo";
}

std::optional<std::pair<std::uint16_t, std::uint16_t>> ephemeral_ports() {
    std::ifstream file("/proc/sys/net/ipv4/ip_local_port_range");
    std::uint16_t first = 0;
    std::uint16_t last = 0;
    if (!(file >> first >> last)) return std::nullopt;
    return std::pair(first, last);
}

Result<BindPlan> plan_bind(const std::string& endpoint, PortRole role, bool beyond_loopback) {
    constexpr std::string_view kRisk =
        "without authentication, anyone who can reach this address could read and write; create "
        "key files with `raftbus keys init DIR` and start the node with --keys, or bind 127.0.0.1, "
        "or pass --insecure-bind if the network is trusted";
    auto plan = numeric_binds(endpoint, role);
    if (!plan)
        return Error{
            fmt::format("cannot bind {} for {}: {}", endpoint, role.purpose, plan.error().message)};
    if (beyond_loopback) return plan;
    if (std::ranges::none_of(plan->endpoints, is_loopback))
        return Error{fmt::format("refused to bind {} for {}: {}", endpoint, role.purpose, kRisk)};
    for (const std::string& numeric : std::exchange(plan->endpoints, {})) {
        if (is_loopback(numeric))
            plan->endpoints.push_back(numeric);
        else
            plan->warnings.push_back(
                fmt::format("the port for {} listens only on loopback, and not on {}: {}",
                            role.purpose, numeric, kRisk));
    }
    return plan;
}

Status check_bindable(const std::string& endpoint, PortRole role) {
    if (!parse_endpoint(endpoint)) return Done{};
    const auto plan = plan_bind(endpoint, role, true);
    if (!plan) return plan.error();
    for (const std::string& numeric : plan->endpoints) {
        auto address = parse_endpoint(numeric);
        if (!address) continue;
        if (address->host == "*") address->host = "0.0.0.0";
        if (address->kind == HostKind::name) address->host = interface_address(address->host);
        const int error = bind_error(address->host, address->port);
        if (error == EADDRINUSE || error == EADDRNOTAVAIL)
            return bind_failure(numeric, role, error);
    }
    return Done{};
}

Result<std::string> bind_endpoint(zmq::socket_t& socket, const std::string& endpoint,
                                  PortRole role) {
    std::error_code unknown;
    const std::filesystem::path file =
        endpoint.starts_with(kIpc) ? endpoint.substr(kIpc.size()) : "";
    if (exists(file, unknown) && !is_socket(file, unknown))  // libzmq would remove it
        return Error{fmt::format("cannot bind {} for {}: that file exists; choose another path",
                                 endpoint, role.purpose)};
    try {
        socket.set(zmq::sockopt::ipv6, endpoint.contains('['));
        socket.bind(endpoint);
    } catch (const zmq::error_t& error) {
        return bind_failure(endpoint, role, error.num());
    }
    if (!file.empty() && role.socket_mode) permissions(file, *role.socket_mode, unknown);
    return socket.get(zmq::sockopt::last_endpoint);
}

}  // namespace raftbus
