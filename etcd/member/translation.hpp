// SPDX-License-Identifier: MPL-2.0
// translation: turns etcd's flags into the options and settings of a node.
//
// Owns: the rules between flags, among them that no flag for security is without effect. Must not
// know: the content of the data directory, on which the node's id and its members depend.
#pragma once

#include "etcd/member/flag_values.hpp"
#include "etcd/member/member_settings.hpp"
#include "node/config/options.hpp"

namespace raftbus::etcd::member {

struct Translation {
    Options options;  // They include the RAFTBUS_* variables that tune a node.
    node::NodeSettings settings;
    EtcdMemberSettings member;
};

// `recover` is the action for --force-new-cluster. Throws Failure{refused}.
Translation translate(const FlagValues& flags, const Environment& environment,
                      std::function<void(const std::string& data)> recover);

// Returns the text for --version. Launchers read its first line.
std::string version_text();

}  // namespace raftbus::etcd::member
