// SPDX-License-Identifier: MPL-2.0
// port_rules: when the options of the HTTP ports and of the etcd port need TLS and a login.
#pragma once

#include "node/config/options.hpp"

namespace raftbus::node {

bool web_ui_has_login(const NodeSettings& settings);

// These functions throw Failure{refused} if the options of their ports do not fit together.
void check_http_settings(const NodeSettings& settings);
void check_etcd_settings(const NodeSettings& settings);

}  // namespace raftbus::node
