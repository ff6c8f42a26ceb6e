// SPDX-License-Identifier: MPL-2.0
// obstacles: set-ups in which etcd works and a member cannot. A start and --check both ask here,
// before anything has changed.
#pragma once

#include <optional>

#include "base/program/failure.hpp"
#include "etcd/member/member_settings.hpp"

namespace raftbus::etcd::member {

std::optional<Failure> obstacle_to_start(const EtcdMemberSettings& member);
std::optional<Failure> obstacle_to_switch(const EtcdMemberSettings& member);

}  // namespace raftbus::etcd::member
