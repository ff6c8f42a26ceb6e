// SPDX-License-Identifier: MPL-2.0
// sd_notify: notifies the service manager that started this process, if there is one (systemd's
// protocol: one datagram to $NOTIFY_SOCKET).
#pragma once

#include <string_view>

namespace raftbus::node {

// Sends "READY=1" or the like. Does nothing without a service manager, and ignores errors.
void sd_notify(std::string_view state);

// Shows `status`, which is one line, and asks for five more minutes to start.
void extend_start_timeout(std::string_view status);

}  // namespace raftbus::node
