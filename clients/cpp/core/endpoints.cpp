// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/endpoints.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <filesystem>
#include <sstream>

namespace raftbus {
namespace {

constexpr std::string_view kScheme = "tcp://";
constexpr std::size_t kIpcBytesMax = 6 + 107;  // "ipc://", and what a sockaddr_un holds

bool all_digits(std::string_view text) {
    return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

Result<std::uint16_t> parse_port(std::string_view text) {
    std::uint16_t port = 0;  // stays 0 if the number is too large
    if (all_digits(text)) std::from_chars(text.data(), text.data() + text.size(), port);
    if (port == 0) return Error{'"' + std::string(text) + "\" is not a port from 1 to 65535"};
    return port;
}

// Where the host ends: at the last colon that is not inside an IPv6 address.
std::size_t host_end(std::string_view text) {
    const std::size_t bracket = text.rfind(']');
    const std::size_t colon = text.rfind(':');
    const bool inside = bracket != std::string_view::npos && colon < bracket;
    return colon == std::string_view::npos || inside ? text.size() : colon;
}

// Users of etcd write http://host:port. The protocol is ZeroMQ's with either scheme.
Result<std::string> without_scheme(const std::string& item) {
    const std::size_t end = item.find("://");
    if (end == std::string::npos) return item;
    std::string scheme = item.substr(0, end), address = item.substr(end + 3);
    for (char& c : scheme) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    if (scheme == "https")
        return Error{'"' + item +
                     "\" asks for TLS, which raftbus does not use; write host:port, and pass a key "
                     "file to encrypt the connection"};
    if (scheme != "tcp" && scheme != "http")
        return Error{'"' + item + "\" is not host:port, tcp://host:port or ipc://PATH"};
    if (address.ends_with('/')) address.pop_back();
    if (address.empty() || address.contains('/'))
        return Error{'"' + item + "\" is not host:port: an endpoint has a host and no path"};
    return address;
}

// A name without a slash may also be a host's, so that directory must have sockets.
bool names_directory(const std::string& item) {
    if (item.empty() || item.contains("://")) return false;
    std::filesystem::path directory = item;
    if (!item.contains('/')) directory /= kSocketDirectory;
    std::error_code error;
    return std::filesystem::is_directory(directory, error);
}

Result<std::string> socket_of_directory(const std::string& data) {
    std::error_code error;
    std::filesystem::path sockets =
        std::filesystem::canonical(std::filesystem::path(data) / kSocketDirectory / ".", error);
    if (error)
        return Error{'"' + data + "\" has no sockets that this user can open: " + error.message() +
                     "; name the data directory of raftbus etcd, and run the command as its owner"};
    if (auto shorter = std::filesystem::read_symlink(sockets / kShortPathLink, error); !error)
        sockets = std::move(shorter);
    // The node reports the link's target, so a tool would otherwise take it for a second endpoint.
    const auto target = std::filesystem::read_symlink(sockets / kClientSocketLink, error);
    std::string endpoint = "ipc://" + (sockets / (error ? kClientSocketLink : target)).string();
    if (endpoint.size() > kIpcBytesMax)
        return Error{"no node runs in \"" + data + "\"; start raftbus etcd first"};
    return endpoint;
}

std::string socket_beside(std::string_view endpoint, std::string_view seen_at) {
    const std::string sibling = std::string(seen_at.substr(0, seen_at.rfind('/')))
                                    .append(endpoint.substr(endpoint.rfind('/')));
    std::error_code error;
    const bool exists = std::filesystem::is_socket(sibling.substr(sibling.find("//") + 2), error);
    return exists ? sibling : std::string(endpoint);
}

}  // namespace

Result<std::vector<std::string>> parse_endpoints(std::string_view text) {
    std::vector<std::string> endpoints;
    std::string host = "127.0.0.1";
    std::istringstream list{std::string(text)};
    for (std::string item; std::getline(list, item, ',');) {
        if (item.empty()) continue;
        item.erase(0, item.find_first_not_of(' '));
        item.erase(item.find_last_not_of(' ') + 1);
        if (names_directory(item)) {
            const Result<std::string> socket = socket_of_directory(item);
            if (!socket) return socket.error();
            item = *socket;
        }
        if (!is_ipc(item) && item.find_first_of("; \t\n") != std::string::npos)
            return Error{'"' + item + "\" is not host:port: separate endpoints with commas"};
        if (is_ipc(item)) {
            if (item.size() > kIpcBytesMax)
                return Error{"a socket path may have at most 107 bytes"};
            endpoints.push_back(item);
            continue;
        }
        const auto address = without_scheme(item);
        if (!address) return address.error();
        const std::string_view rest = *address;
        std::uint16_t port = kClientPort;
        const bool port_alone = all_digits(rest);
        const std::size_t end = port_alone ? 0 : host_end(rest);
        if (end != 0) host = rest.substr(0, end);
        if (port_alone || end < rest.size()) {
            const auto parsed = parse_port(port_alone ? rest : rest.substr(end + 1));
            if (!parsed) return parsed.error();
            port = *parsed;
        }
        const auto kind = host_kind(host);
        if (!kind) return Error{'"' + item + "\" is not host:port: " + kind.error().message};
        if (*kind == HostKind::any)
            return Error{'"' + item + "\" is a wildcard address; use a specific address"};
        const std::string endpoint = Endpoint{host, port, *kind}.text();
        if (!std::ranges::contains(endpoints, endpoint)) {
            endpoints.push_back(endpoint);
        }
    }
    if (endpoints.empty()) return Error{"the list of endpoints is empty"};
    return endpoints;
}

std::string reachable(std::string_view endpoint, std::string_view seen_at) {
    if (is_ipc(endpoint) && is_ipc(seen_at)) return socket_beside(endpoint, seen_at);
    const auto bound = parse_endpoint(endpoint);
    const auto seen = parse_endpoint(seen_at);
    if (!bound || !seen || bound->kind != HostKind::any) return std::string(endpoint);
    return Endpoint{seen->host, bound->port, seen->kind}.text();
}

std::string advice_when_unreachable() {
    std::error_code ignored;
    if (std::filesystem::exists("launch/cluster.sh", ignored))
        return "start a cluster with launch/cluster.sh up, or list its nodes with --endpoints";
    return "give a node's client address with --endpoints HOST:PORT (port 7238 by default), or "
           "start a node: raftbus node --help";
}

std::string short_form(std::string_view endpoint) {
    if (endpoint.starts_with(kScheme)) endpoint.remove_prefix(kScheme.size());
    return std::string(endpoint);
}

bool is_connectable(std::string_view endpoint) {
    return is_ipc(endpoint) ? endpoint.size() <= kIpcBytesMax : parse_reachable(endpoint).ok();
}

bool is_ipc(std::string_view endpoint) {
    constexpr std::string_view kIpc = "ipc://";
    return endpoint.starts_with(kIpc) &&
           endpoint.find_first_not_of("@*", kIpc.size()) == kIpc.size();
}

}  // namespace raftbus
