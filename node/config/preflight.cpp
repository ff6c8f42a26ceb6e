// SPDX-License-Identifier: MPL-2.0
#include "node/config/preflight.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "base/program/failure.hpp"
#include "bus/peers/endpoint.hpp"
#include "clients/cpp/blocking/key_files.hpp"
#include "messages/auth/curve.hpp"
#include "node/config/table.hpp"

namespace raftbus::node {
namespace {

// A host name may resolve to a loopback address, so only the node can judge it.
void check_unauthenticated_bind(const std::string& address) {
    const auto endpoint = parse_endpoint(address);
    if (!endpoint || endpoint->kind == HostKind::name || is_loopback(address)) return;
    throw Failure(Exit::refused,
                  fmt::format("the node would refuse to bind {} without authentication", address),
                  "start the node with --keys, or bind 127.0.0.1, or pass --insecure-bind if the "
                  "network is trusted");
}

void check_binds(const NodeSettings& settings) {
    if (settings.insecure_bind) return;
    check_unauthenticated_bind(settings.plain_client);
    if (!settings.keys.empty()) return;
    for (const std::string& address :
         {configured_peer_bind(settings), settings.client_bind, settings.trace_bind})
        check_unauthenticated_bind(address);
}

void check_directories(const Options& options) {
    for (const node_config::Row& row : node_config::kRows) {
        const auto* path = std::get_if<node_config::Path>(&row.kind);
        const Setting* setting = options.find(row.name);
        if (path == nullptr || path->placeholder != "DIR" || setting == nullptr) continue;
        std::error_code error;
        const auto status = std::filesystem::status(setting->value, error);
        if (exists(status) && !is_directory(status)) refuse(*setting, "is not a directory");
    }
}

}  // namespace

std::vector<std::string> check_node_options(const Options& options) {
    const NodeSettings settings = partial_node_settings(options);
    check_binds(settings);
    check_directories(options);
    std::vector<std::string> warnings;
    if (const std::string warning = memory_warning(settings); !warning.empty())
        warnings.push_back(warning);
    if (settings.keys.empty()) return warnings;
    const std::string& path = is_invited(settings) ? settings.invitation : settings.keys;
    if (::access(path.c_str(), R_OK) != 0 && errno == EACCES)
        warnings.push_back(path + " was not checked, because this user cannot read it");
    else if (is_invited(settings))
        or_refuse(read_invitation(path));
    else if (options.given(node_config::Name("id").text))
        keys_of_node(settings.keys, settings.id);
    else
        node_keys_in(settings.keys);
    return warnings;
}

}  // namespace raftbus::node
