// SPDX-License-Identifier: MPL-2.0
// routes: makes up the route of a client.
#pragma once

#include <span>

#include "messages/protocol/route.hpp"

namespace raftbus {

inline std::string pack_route(std::span<const std::string_view> frames) {
    std::string route;
    for (const std::string_view frame : frames) append_frame(route, frame);
    return route;
}

}  // namespace raftbus
