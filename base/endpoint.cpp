// SPDX-License-Identifier: MPL-2.0
#include "base/endpoint.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <charconv>

namespace raftbus {
namespace {

constexpr std::string_view kTcp = "tcp://";
constexpr std::string_view kHint = "; use the form tcp://HOST:PORT";
constexpr std::size_t kEndpointBytesMax = 255;
constexpr std::size_t kLabelBytesMax = 63;
constexpr std::size_t kZoneBytesMax = 15;  // an interface's name

bool letter_or_digit(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

bool all_of(std::string_view text, std::string_view others) {
    return std::all_of(text.begin(), text.end(),
                       [&](char c) { return letter_or_digit(c) || others.contains(c); });
}

// For error messages: unprintable characters are replaced.
std::string quoted(std::string_view text) {
    std::string safe;
    for (const char c : text.substr(0, kEndpointBytesMax)) safe += c >= ' ' && c <= '~' ? c : '?';
    return "'" + safe + "'";
}

template <int family>
bool numeric(std::string_view text) {
    unsigned char address[16];
    return inet_pton(family, std::string(text).c_str(), address) == 1;
}

Result<HostKind> ipv6_kind(std::string_view host) {
    std::string_view address = host.substr(1, host.size() - 2);
    const std::size_t percent = address.find('%');
    if (percent != std::string_view::npos) {
        const std::string_view zone = address.substr(percent + 1);
        if (zone.empty() || zone.size() > kZoneBytesMax || !all_of(zone, "-_."))
            return Error{"the text after % is not an interface name"};
        address = address.substr(0, percent);
    }
    in6_addr bytes;
    if (inet_pton(AF_INET6, std::string(address).c_str(), &bytes) != 1)
        return Error{"the text in brackets is not an IPv6 address"};
    // [::ffff:0.0.0.0] is another way to write 0.0.0.0.
    const bool any = IN6_IS_ADDR_UNSPECIFIED(&bytes) ||
                     (IN6_IS_ADDR_V4MAPPED(&bytes) && bytes.s6_addr32[3] == 0);
    return any ? HostKind::any : HostKind::ipv6;
}

// RFC 1123, and the underscore, which some name services allow.
Result<HostKind> name_kind(std::string_view host) {
    if (!all_of(host, "-_.")) {
        const auto bad =
            std::find_if(host.begin(), host.end(), [](char c) { return !all_of({&c, 1}, "-_."); });
        return Error{"its host contains " + quoted({&*bad, 1}) +
                     ", which is not allowed in a host name"};
    }
    if (!letter_or_digit(host.front()))
        return Error{"its host begins with " + quoted(host.substr(0, 1)) +
                     "; a host name must begin with a letter or a digit"};
    std::size_t label = 0;
    for (std::size_t i = 0; i < host.size(); ++i) {
        label = host[i] == '.' ? 0 : label + 1;
        const bool empty = host[i] == '.' && host[i - 1] == '.';
        if (empty || label > kLabelBytesMax)
            return Error{"its host has an empty label, or a label of more than 63 characters"};
    }
    return HostKind::name;
}

}  // namespace

std::string Endpoint::text() const {
    return std::string(kTcp) + host + ":" + std::to_string(port);
}

Result<HostKind> host_kind(std::string_view host) {
    if (host.empty()) return Error{"it has no host"};
    if (host == "*") return HostKind::any;
    if (host.front() == '[' && host.back() == ']' && host.size() > 2) return ipv6_kind(host);
    if (numeric<AF_INET6>(host) || std::count(host.begin(), host.end(), ':') > 1)
        return Error{"an IPv6 address needs brackets, as in tcp://[::1]:7239"};
    if (host.contains(':')) return Error{"it has two ports"};
    if (host.find_first_not_of("0123456789.") == std::string_view::npos) {
        if (!numeric<AF_INET>(host)) return Error{"its host is not a valid IPv4 address"};
        return host == "0.0.0.0" ? HostKind::any : HostKind::ipv4;
    }
    return name_kind(host);
}

Result<Endpoint> parse_endpoint(std::string_view text) {
    const auto fault = [&](std::string_view why, std::string_view hint = kHint) {
        return Error{quoted(text) + " is not an endpoint: " + std::string(why) + std::string(hint)};
    };
    if (text.empty()) return Error{"the endpoint is missing" + std::string(kHint)};
    if (text.size() > kEndpointBytesMax) return Error{"it is too long for an endpoint"};
    if (!text.starts_with(kTcp)) return fault("it does not begin with tcp://", "");
    const std::string_view rest = text.substr(kTcp.size());
    const std::size_t colon = rest.rfind(':');
    const std::size_t bracket = rest.rfind(']');
    const bool inside =
        bracket != std::string_view::npos && colon != std::string_view::npos && colon < bracket;
    if (colon == std::string_view::npos || inside) return fault("it has no port");
    const std::string_view host = rest.substr(0, colon);
    const auto kind = host_kind(host);
    if (!kind) return fault(kind.error().message);
    const std::string_view port = rest.substr(colon + 1);
    std::uint16_t number = 0;
    const auto [end, error] = std::from_chars(port.data(), port.data() + port.size(), number);
    if (error != std::errc() || end != port.data() + port.size() || number == 0)
        return fault("its port is not from 1 to 65535");
    return Endpoint{std::string(host), number, *kind};
}

Result<Endpoint> parse_reachable(std::string_view text) {
    auto endpoint = parse_endpoint(text);
    if (endpoint && endpoint->kind == HostKind::any)
        return Error{quoted(text) +
                     " is a wildcard address, which other machines cannot connect to; use an "
                     "address at which they can reach this node"};
    return endpoint;
}

}  // namespace raftbus
