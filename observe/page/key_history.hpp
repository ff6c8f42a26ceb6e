// SPDX-License-Identifier: MPL-2.0
// key_history: the recent changes of one key, for the web UI.
//
// Owns: the choice between the cluster's history and its Raft logs, and the size of a page.
#pragma once

#include "clients/cpp/blocking/client.hpp"

namespace raftbus::observe::page {

// Returns a page of the changes of the call's `key` up to its revision `at`, or the newest changes
// without `at`. The reply has `changes`, newest first: events with their `key` and the `size` of
// their value. If the call has `value_bytes`, the values are cut to that length.
// The page has the changes that HISTORY reports, followed by older changes from the Raft logs.
// `from` is the revision at which the known changes begin, `source` is "log" if the logs were read
// and otherwise "history", `more` is true if there are older changes, and `complete` is false if
// the logs could not be read completely, so that changes may be missing. Throws Failure.
Value key_history(blocking::Client& client, const Value& call);

}  // namespace raftbus::observe::page
