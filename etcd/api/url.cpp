// SPDX-License-Identifier: MPL-2.0
#include "etcd/api/url.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <algorithm>

#include "messages/protocol/protocol.hpp"

namespace raftbus::etcd {
namespace {

Result<Url> parse_url(const std::string& text, UrlUse use) {
    const auto fault = [&](std::string_view reason) {
        return Error{"the URL \"" + client::printable(text) + "\" " + std::string(reason)};
    };
    const bool tls = text.starts_with("https://");
    if (!tls && !text.starts_with("http://"))
        return fault("does not begin with http:// or https://");
    std::string address = text.substr(text.find("//") + 2);
    if (address.find('/') != std::string::npos) return fault("must not have a path");
    const bool any_port = use == UrlUse::listen && address.ends_with(":0");
    if (any_port) address.back() = '1';
    if (use == UrlUse::listen && address.starts_with(':')) address.insert(0, "0.0.0.0");
    Result<Endpoint> endpoint = parse_endpoint("tcp://" + address);
    if (!endpoint) return fault("needs a valid host, and a port from 1 to 65535");
    if (use == UrlUse::connect && endpoint->kind == HostKind::any)
        return fault("has a wildcard address, which other machines cannot connect to");
    if (any_port) endpoint->port = 0;
    return Url{tls, *endpoint};
}

}  // namespace

std::string Url::text() const {
    return (tls ? "https://" : "http://") + address.host + ":" + std::to_string(address.port);
}

Result<std::vector<Url>> parse_urls(std::string_view list, UrlUse use) {
    std::vector<Url> urls;
    for (const absl::string_view item :
         absl::StrSplit(absl::string_view(list.data(), list.size()), ',')) {
        const Result<Url> url = parse_url(std::string(absl::StripAsciiWhitespace(item)), use);
        if (!url) return url.error();
        if (std::ranges::count(urls, *url) == 0) urls.push_back(*url);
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
