// SPDX-License-Identifier: MPL-2.0
// this_process: facts about this process that the commands and the client library both need.
#pragma once

#include <unistd.h>

#include <cstdlib>
#include <optional>
#include <string>

namespace raftbus {

// An empty variable counts as not set.
inline std::optional<std::string> environment_variable(const std::string& name) {
    const char* value = std::getenv(name.c_str());
    if (value == nullptr || *value == '\0') return std::nullopt;
    return value;
}

// Returns the value of a lock's key. The random `id` makes the value unique.
inline std::string describe_holder(const std::string& id) {
    char host[256] = "unknown";
    (void)gethostname(host, sizeof host - 1);
    return std::string("host=") + host + " pid=" + std::to_string(getpid()) + " id=" + id;
}

}  // namespace raftbus
