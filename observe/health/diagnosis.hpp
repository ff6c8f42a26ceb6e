// SPDX-License-Identifier: MPL-2.0
// diagnosis: what is wrong with a cluster, in sentences, and which command helps. Pure.
//
// Owns: the rules and their thresholds (docs/operations/web-ui.md). Must not know: where they are
// shown.
#pragma once

#include "observe/health/look.hpp"

namespace raftbus::cli {

struct Finding {
    std::string_view kind;     // "slow-disk"
    std::uint64_t node = 0;    // 0: the whole cluster
    std::string text, advice;  // sentences; commands are between backticks
};

struct Diagnosis {
    std::string_view state;  // "healthy"; "impaired": it serves; "down": it takes no writes
    std::string sentence;
    std::vector<Finding> findings;     // the gravest first
    std::vector<std::string> unknown;  // what could not be examined

    Value record() const;
};

// Of the last look. There is at least one (CHECKed).
Diagnosis diagnose(const Looks& looks);

// A Diagnosis::record() as lines for a terminal.
std::string diagnosis_text(const Value& record);

}  // namespace raftbus::cli
