// SPDX-License-Identifier: MPL-2.0
// key_history: the recent changes of one key, for the web UI.
//
// Owns: the choice between the cluster's history and its Raft logs, and the size of a page.
#pragma once

#include "toolkit/client/client.hpp"

namespace raftbus::cli::page {

// Returns a page of the changes up to revision `at`, or of the newest changes if `at` is 0. The
// reply has `changes`, newest first: maps of `event`, `revision`, `size` and the start of `value`.
// `from` is the oldest known revision, `source` is "history" or "log", `more` is true if there are
// older changes, and `complete` is false if newer changes may be missing. Throws Failure.
Value key_history(Client& client, const std::string& key, std::uint64_t at);

}  // namespace raftbus::cli::page
