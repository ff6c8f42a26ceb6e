// SPDX-License-Identifier: MPL-2.0
// own_name: the fields with which a client names itself (docs/reference/protocol.md, "Client
// names").
#pragma once

#include "base/os/this_process.hpp"
#include "messages/protocol/client_name.hpp"
#include "messages/protocol/native_request.hpp"

namespace raftbus {

// Returns the request with a name and this process's ID. The default name is that of the program.
inline NativeRequest with_own_name(NativeRequest request, std::string_view name = {}) {
    if (name.empty()) name = this_program();
    // The byte after those that a node shows makes the name end in dots.
    request.add({{Field::program, Binary{name.substr(0, client::kProgramBytesMax + 1)}},
                 {Field::pid, static_cast<std::uint64_t>(getpid())}});
    return request;
}

}  // namespace raftbus
