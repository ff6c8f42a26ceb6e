// SPDX-License-Identifier: MPL-2.0
// diagnosis: what is wrong with a cluster, in sentences, and which command helps. Pure.
//
// Owns: the rules and their thresholds (docs/operations/web-ui.md). Must not know: where they are
// shown.
#pragma once

#include "observe/health/look.hpp"

namespace raftbus::observe {

// What a busy cluster shows for a moment is a fault only if it lasts this long.
inline constexpr Duration kLasting = std::chrono::milliseconds(1400);

struct Finding {
    std::string_view kind;     // "slow-disk"
    std::uint64_t node = 0;    // 0: the whole cluster
    std::string text, advice;  // sentences; commands are between backticks
    bool in_status = false;    // The survey, troubles_of() or mismatches_among() also describes it.
};

struct Diagnosis {
    std::string_view state;  // "healthy"; "impaired": it serves; "down": it takes no writes
    std::string sentence;
    std::vector<Finding> findings;     // the gravest first
    std::vector<std::string> unknown;  // what could not be examined
    // The looks cover too short a time to tell whether a symptom lasts.
    bool provisional = false;

    Value record() const;
};

// Of the last look. There is at least one (CHECKed).
Diagnosis diagnose(const Looks& looks);

// A Diagnosis::record() as lines for a terminal.
std::string diagnosis_text(const Value& record);

}  // namespace raftbus::observe
