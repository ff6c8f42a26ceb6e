// SPDX-License-Identifier: MPL-2.0
// flag_quota: how requests set the backend quota, which is that of etcd's --quota-backend-bytes.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/types.hpp"

namespace raftbus {

// The field `action` of QUOTA. The log stores these numbers.
enum class QuotaAction : std::uint8_t { set, set_backend, raise_alarm, disarm };
inline constexpr std::array<std::string_view, 4> kQuotaActionNames = {"set", "set-backend",
                                                                      "raise-alarm", "disarm"};

// In old stored data, the backend quota is a quota on all keys whose `keys_max` is at least this
// number. The excess is the size of the store at the last refusal, or 0.
inline constexpr std::uint64_t kFlagQuotaMark = kIndexEnd / 2;
// This `keys_max`, with a `bytes_max` of 1, then stands for an alarm that a client has raised.
inline constexpr std::uint64_t kManualAlarmMark = 2 * kFlagQuotaMark - 1;

}  // namespace raftbus
