// SPDX-License-Identifier: MPL-2.0
#include "etcd/api/url.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <algorithm>

#include "messages/protocol/protocol.hpp"

namespace raftbus::etcd {
namespace {

constexpr std::size_t kSocketPathBytesMax = 107;

// Unlike an endpoint, the result may have port 0.
Result<Endpoint> parse_host_and_port(std::string text) {
    const bool any_port = text.ends_with(":0");
    if (any_port) text.back() = '1';
    Result<Endpoint> endpoint = parse_endpoint("tcp://" + text);
    if (endpoint && any_port) endpoint->port = 0;
    return endpoint;
}

// The errors of these two functions continue a sentence about the URL.
Result<Url> parse_tcp_url(bool tls, std::string address, UrlUse use) {
    if (address.contains('/')) return Error{"must not have a path"};
    if (use == UrlUse::listen && address.starts_with(':')) address.insert(0, "0.0.0.0");
    const Result<Endpoint> endpoint = parse_host_and_port(address);
    if (!endpoint) return Error{"needs a valid host, and a port up to 65535"};
    return Url{tls, *endpoint};
}

Result<Url> parse_unix_url(bool tls, const std::string& path, UrlUse use) {
    if (path.empty() || path.size() > kSocketPathBytesMax ||
        std::ranges::any_of(path, absl::ascii_iscntrl))
        return Error{"needs the path of a socket, with at most " +
                     std::to_string(kSocketPathBytesMax) + " bytes and no control characters"};
    const Result<Endpoint> endpoint = parse_host_and_port(path);
    if (endpoint && path.ends_with(":" + std::to_string(endpoint->port)))
        return Url{tls, *endpoint, path};
    if (use == UrlUse::connect || use == UrlUse::advertise)
        return Error{"must name a peer's socket in the form NAME:NUMBER, as in unix://etcd.sock:1"};
    return Url{tls, {}, path};
}

Result<Url> parse_url(const std::string& text, UrlUse use) {
    constexpr std::string_view kSeparator = "://";
    const std::size_t end = text.find(kSeparator);
    const std::string scheme = end == std::string::npos ? "" : text.substr(0, end);
    const std::string rest = scheme.empty() ? "" : text.substr(end + kSeparator.size());
    Result<Url> url = Error{"does not begin with http://, https://, unix:// or unixs://"};
    if (scheme == "http" || scheme == "https") url = parse_tcp_url(scheme == "https", rest, use);
    if (scheme == "unix" || scheme == "unixs") url = parse_unix_url(scheme == "unixs", rest, use);
    if (url && use == UrlUse::connect && !url->is_reachable())
        url = Error{"has a wildcard address or port 0, which other machines cannot connect to"};
    if (url) return url;
    return Error{"the URL \"" + client::printable(text) + "\" " + url.error().message};
}

}  // namespace

std::string Url::location() const {
    return is_unix() ? path : address.host + ":" + std::to_string(address.port);
}

std::string Url::text() const {
    return std::string(is_unix() ? "unix" : "http") + (tls ? "s://" : "://") + location();
}

// An endpoint cannot have port 0. Like such a URL, a wildcard endpoint suits only a single member.
std::string Url::peer_endpoint() const {
    return address.port == 0 ? "tcp://0.0.0.0:1" : address.text();
}

Url PeerSchemes::url_at(const Endpoint& endpoint) const {
    return {tls_only, endpoint,
            unix_only ? endpoint.host + ":" + std::to_string(endpoint.port) : std::string()};
}

Result<std::vector<Url>> parse_urls(std::string_view list, UrlUse use) {
    std::vector<Url> urls;
    for (const absl::string_view item :
         absl::StrSplit(absl::string_view(list.data(), list.size()), ',')) {
        const Result<Url> url = parse_url(std::string(absl::StripAsciiWhitespace(item)), use);
        if (!url) return url.error();
        if (!std::ranges::contains(urls, *url)) urls.push_back(*url);
    }
    if (urls.empty()) return Error{"the list has no URL"};
    std::ranges::sort(urls, {}, &Url::text);
    return urls;
}

std::string list_of(const std::vector<Url>& urls) {
    std::string list;
    for (const Url& url : urls) list += (list.empty() ? "" : ",") + url.text();
    return list;
}

}  // namespace raftbus::etcd
