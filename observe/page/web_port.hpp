// SPDX-License-Identifier: MPL-2.0
// web_port: the port of --http, on which a node serves the web UI.
//
// Owns: which paths the port serves, and to whom.
#pragma once

#include "node/config/options.hpp"
#include "node/port.hpp"

namespace raftbus::observe::page {

// The settings must have an address for --http.
std::unique_ptr<node::Port> make_web_port(const node::NodeSettings& settings);

}  // namespace raftbus::observe::page
