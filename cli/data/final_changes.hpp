// SPDX-License-Identifier: MPL-2.0
// final_changes: finds, with one watch, where undo has to look for changes, and the keys that it
// can revert without reading their history.
#pragma once

#include <map>
#include <set>
#include <span>
#include <vector>

#include "cli/data/differences.hpp"

namespace raftbus::cli {

// Returns a range with all keys of the prefix that each revision has changed. Leaves out a revision
// without changes, and all revisions if a watch cannot tell. Throws Failure.
std::map<std::uint64_t, KeyRange> changed_ranges(blocking::Client& client,
                                                 const std::string& prefix,
                                                 const std::set<std::uint64_t>& revisions);

// Returns one flag for each of `changes`, which are the differences that `revision` made, in key
// order. A flag is true only if the revision wrote or deleted the key once, the replaced value had
// no TTL or lease, and the key has not changed since. All flags are false if a watch cannot tell,
// or would cost more than a request for each key. Throws Failure.
std::vector<bool> final_changes(blocking::Client& client, std::span<const KeyDifference> changes,
                                std::uint64_t revision);

}  // namespace raftbus::cli
