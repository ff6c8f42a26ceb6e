// SPDX-License-Identifier: MPL-2.0
// user_files: where the command line and the library look for the user's settings and key.
//
// Owns: these paths, and their order. Must not know: what a key may do.
#pragma once

#include <string>

#include "base/os/this_process.hpp"
#include "messages/auth/key_files.hpp"

namespace raftbus {

// ~/.config/raftbus/NAME; empty if there is no home.
std::string config_path(const Environment& environment, const std::string& name);

// Replaces a leading `~` by the home directory. Returns any other path unchanged, and every path if
// HOME is not set.
std::string expand_home(const std::string& path, const Environment& environment);

// The first of: `given`, RAFTBUS_KEY, ~/.config/raftbus/keys/HOST:PORT of the endpoint, and
// ~/.config/raftbus/key. The result is empty for the path `none`, and if there is no file.
Result<std::string> key_path_for(const std::string& given, const Environment& environment,
                                 const std::string& endpoint);
// Reads such a path. An empty one means no key.
Result<auth::ClientKey> client_key_in(const std::string& path);
// Combines the two functions above.
Result<auth::ClientKey> client_key_for(const std::string& given, const Environment& environment,
                                       const std::string& endpoint);

}  // namespace raftbus
