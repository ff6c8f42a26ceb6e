// SPDX-License-Identifier: MPL-2.0
// ports: the node's two HTTP ports, --http and --metrics.
//
// Owns: the rules on when a port needs TLS and a login, and which paths each port serves.
#pragma once

#include <spdlog/logger.h>

#include <memory>

#include "node/options.hpp"

namespace raftbus::cli {
namespace http {
struct Observed;
}

// Throws Failure{refused} if the options of the ports do not fit together.
void check_http_settings(const NodeSettings& settings);

class HttpPorts {
public:
    // Binds the ports, and adds their certificates to `observed`, which must outlive this object.
    // `server_key` is the public key of a secured node's client port. Throws Failure{refused}.
    HttpPorts(http::Observed& observed, const std::string& server_key, spdlog::logger& log);
    ~HttpPorts();

    // Returns the maximum number of files that the ports open.
    static std::uint64_t files_max(const NodeSettings& settings, std::uint64_t members);
    // Returns the URL of the web UI; empty if it is off. A port on all addresses takes its host
    // from the node's client endpoint.
    static std::string page_url(const NodeSettings& settings, const std::string& client);

private:
    struct Servers;
    const std::unique_ptr<Servers> servers_;
};

}  // namespace raftbus::cli
