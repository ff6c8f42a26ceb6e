// SPDX-License-Identifier: MPL-2.0
// flag_quota: the mark of the quota that etcd's flag --quota-backend-bytes has set.
#pragma once

#include <cstdint>

#include "messages/types.hpp"

namespace raftbus {

// That quota is on all keys, and its `keys_max` is at least this number, which no store reaches.
inline constexpr std::uint64_t kFlagQuotaMark = kIndexEnd / 2;

}  // namespace raftbus
