// SPDX-License-Identifier: MPL-2.0
// this_process: facts about this process that the commands and the client library both need.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace raftbus {

// Returns the value of an environment variable, or nothing if the variable is not set.
using Environment = std::function<std::optional<std::string>(const std::string&)>;

// An empty variable counts as not set.
inline std::optional<std::string> environment_variable(const std::string& name) {
    const char* value = std::getenv(name.c_str());
    if (value == nullptr || *value == '\0') return std::nullopt;
    return value;
}

// Opens /dev/null for each standard stream that is closed. Otherwise a data file or a socket would
// get that descriptor, and with it the text for the stream. Reading from a closed stdin still
// fails. Call it before anything is opened. Returns false if /dev/null cannot be opened.
inline bool occupy_standard_streams() {
    for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
        if (::fcntl(stream, F_GETFD) < 0 && ::open("/dev/null", O_WRONLY) != stream) return false;
    return true;
}

// Returns the name under which this program was started, without its directory.
inline std::string_view this_program() {
    return program_invocation_short_name;
}

// Returns the value of a lock's key. The random `id` makes the value unique.
inline std::string describe_holder(const std::string& id) {
    char host[256] = "unknown";
    (void)gethostname(host, sizeof host - 1);
    return std::string("host=") + host + " pid=" + std::to_string(getpid()) + " id=" + id;
}

}  // namespace raftbus
