// SPDX-License-Identifier: MPL-2.0
// url: the addresses in etcd's flags and in its member list, such as https://10.0.0.1:2380.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "messages/endpoint.hpp"

namespace raftbus::etcd {

struct Url {
    bool tls = false;
    Endpoint address;

    std::string text() const;
    bool operator==(const Url&) const = default;
};

enum class UrlUse : std::uint8_t {
    connect,  // The URL must have a port and a specific host.
    publish,  // The host may be a wildcard.
    listen,   // In addition, the host may be missing, and port 0 selects a free port.
};

// Parses a list with commas, and sorts it like etcd. The result is not empty, and the error names
// the faulty URL.
Result<std::vector<Url>> parse_urls(std::string_view list, UrlUse use);
// Returns the list with commas.
std::string list_of(const std::vector<Url>& urls);

}  // namespace raftbus::etcd
