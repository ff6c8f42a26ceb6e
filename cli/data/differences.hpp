// SPDX-License-Identifier: MPL-2.0
// differences: the keys that differ between two revisions, for diff and undo.
#pragma once

#include "cli/data/requests.hpp"

namespace raftbus::cli {

extern const OptionSpec kOnlyPrefix;

// A key that was written or deleted between two revisions. Items are those of a scan, or empty.
struct KeyDifference {
    std::string key;
    Value before, after;
};

// Compares the keys of --prefix, or only those of `part`, in order. `to`: nullopt for the newest
// revision. Throws Failure.
std::vector<KeyDifference> differences(Session& session, std::uint64_t from,
                                       std::optional<std::uint64_t> to,
                                       const std::optional<KeyRange>& part = {});
void print_differences(const Output& output, const std::vector<KeyDifference>& all);

}  // namespace raftbus::cli
