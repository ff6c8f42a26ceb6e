// SPDX-License-Identifier: MPL-2.0
// rehearsal: `raftbus etcd --check`, which predicts whether a member can switch from etcd.
//
// The rehearsal runs the translation of the flags and the conversion of a real start, but converts
// into a temporary directory. It listens on no port, takes no lasting lock, and changes nothing in
// the data directory, so etcd may keep running.
#pragma once

#include <ostream>

#include "etcd/member/flag_values.hpp"

namespace raftbus::etcd::member {

// Prints the report, and returns if the switch would succeed. Otherwise it throws Failure:
// `refused` if the switch would fail, `unknown` if that depends on the other members' directories,
// and `not_executed` if the rehearsal itself has failed.
void rehearse_switch(const FlagValues& flags, const Environment& environment, std::ostream& out);

}  // namespace raftbus::etcd::member
