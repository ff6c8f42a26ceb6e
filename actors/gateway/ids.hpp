// SPDX-License-Identifier: MPL-2.0
// ids: the timers of the gateway. Timers that are due at the same moment fire in this order.
#pragma once

#include "actors/timer.hpp"

namespace raftbus::gateway_timer {

enum Id : TimerId {
    kDeadline,
    kRetryWrites,
    kRetryReads,
    kStop,
    kRetryMembers,
    kRetryStreams,
    kProgress,
    kVersionWait,
    kMoreAnswers,
    kMoreNews,
    kLeaderless,
    kPieces,
    kConfirm,
    kRenewals,
    kCatchUp,
    kRepeatCampaign,
    kBatchDelay,
    kSampleLog,
};

}  // namespace raftbus::gateway_timer
