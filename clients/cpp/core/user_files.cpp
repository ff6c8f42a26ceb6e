// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/user_files.hpp"

#include <unistd.h>

#include "clients/cpp/core/endpoints.hpp"
#include "messages/auth/curve.hpp"

namespace raftbus {

std::string config_path(const Environment& environment, const std::string& name) {
    if (const auto config = environment("XDG_CONFIG_HOME")) return *config + "/raftbus/" + name;
    if (const auto home = environment("HOME")) return *home + "/.config/raftbus/" + name;
    return {};
}

std::string expand_home(const std::string& path, const Environment& environment) {
    const auto home = environment("HOME");
    return home && (path == "~" || path.starts_with("~/")) ? *home + path.substr(1) : path;
}

Result<std::string> key_path_for(const std::string& given, const Environment& environment,
                                 const std::string& endpoint) {
    std::string path = given.empty() ? environment("RAFTBUS_KEY").value_or("") : given;
    if (path.contains('\n'))
        return Error{"RAFTBUS_KEY and --key-file take the path of a key file, not its content"};
    const std::string at = short_form(endpoint);
    const std::string alias =
        at.starts_with("localhost:") ? "127.0.0.1" + at.substr(at.find(':')) : at;
    for (const std::string& name : {"keys/" + at, "keys/" + alias, std::string("key")})
        if (path.empty() && ::access(config_path(environment, name).c_str(), F_OK) == 0)
            path = config_path(environment, name);
    if (path.empty() || path == "none") return std::string();
    return ::access(path.c_str(), F_OK) == 0 ? path : expand_home(path, environment);
}

Result<auth::ClientKey> client_key_in(const std::string& path) {
    if (path.empty()) return auth::ClientKey{};
    return read_client_key(path);
}

Result<auth::ClientKey> client_key_for(const std::string& given, const Environment& environment,
                                       const std::string& endpoint) {
    const Result<std::string> path = key_path_for(given, environment, endpoint);
    if (!path) return path.error();
    return client_key_in(*path);
}

}  // namespace raftbus
