// SPDX-License-Identifier: MPL-2.0
// rehearsal_of_listeners: predicts whether a member can listen on all of its URLs.
#pragma once

#include "node/drop_in/findings.hpp"
#include "node/member_settings.hpp"

namespace raftbus::cli::drop_in {

// A port that is in use is an obstacle only if the member is stopped.
void rehearse_listeners(const EtcdMemberSettings& member, bool is_stopped, Findings& findings);

}  // namespace raftbus::cli::drop_in
