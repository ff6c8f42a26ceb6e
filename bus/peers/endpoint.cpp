// SPDX-License-Identifier: MPL-2.0
#include "bus/peers/endpoint.hpp"

#include <fmt/format.h>
#include <net/if.h>

#include <charconv>
#include <filesystem>
#include <fstream>

#include "messages/endpoint.hpp"
#include "os/resolver.hpp"

namespace raftbus {
namespace {

constexpr std::string_view kTcp = "tcp://", kIpc = "ipc://";

std::string next_step(int error, std::string_view endpoint) {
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

// libzmq binds numeric addresses and interfaces; a host name is resolved here. Of several addresses
// the first is used: as a rule the one in this machine's hosts file.
Result<std::string> numeric_bind(const std::string& text) {
    const bool any_port = text.starts_with(kTcp) && text.ends_with(":*");
    const std::string parsed = any_port ? text.substr(0, text.size() - 1) + "1" : text;
    if (!text.starts_with(kTcp)) return text;
    const auto endpoint = parse_endpoint(parsed);
    if (!endpoint) return endpoint.error();
    if (endpoint->kind != HostKind::name || is_interface(endpoint->host)) return text;
    const Resolved resolved = resolve_host(endpoint->host);
    if (resolved.addresses.empty())
        return Error{
            fmt::format("cannot resolve {}: {}; use an address of this machine, or set a separate "
                        "listen address with --peer-bind or --client-bind",
                        endpoint->host, resolved.fault)};
    const std::string numeric = Endpoint{resolved.addresses.front(), endpoint->port}.text();
    return any_port ? numeric.substr(0, numeric.rfind(':')) + ":*" : numeric;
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

Result<std::string> bind_endpoint(zmq::socket_t& socket, const std::string& endpoint,
                                  std::string_view purpose, bool insecure) {
    const auto numeric = numeric_bind(endpoint);
    if (!numeric)
        return Error{
            fmt::format("cannot bind {} for {}: {}", endpoint, purpose, numeric.error().message)};
    if (!insecure && !is_loopback(*numeric))
        return Error{
            fmt::format("refused to bind {} for {}: without authentication, anyone who can reach "
                        "this address could read and write; create key files with `raftbus keys "
                        "init DIR` and start the node with --keys, or bind 127.0.0.1, or pass "
                        "--insecure-bind if the network is trusted",
                        endpoint, purpose)};
    std::error_code unknown;
    const std::filesystem::path file =
        endpoint.starts_with(kIpc) ? endpoint.substr(kIpc.size()) : "";
    if (exists(file, unknown) && !is_socket(file, unknown))  // libzmq would remove it
        return Error{fmt::format("cannot bind {} for {}: that file exists; choose another path",
                                 endpoint, purpose)};
    try {
        socket.set(zmq::sockopt::ipv6, numeric->find('[') != std::string::npos);
        socket.bind(*numeric);
    } catch (const zmq::error_t& error) {
        return Error{fmt::format("cannot bind {} for {}: {}; {}", endpoint, purpose, error.what(),
                                 next_step(error.num(), endpoint))};
    }
    if (!file.empty()) permissions(file, std::filesystem::perms(0660), unknown);
    return socket.get(zmq::sockopt::last_endpoint);
}

}  // namespace raftbus
