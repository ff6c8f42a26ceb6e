// SPDX-License-Identifier: MPL-2.0
// startup: whether the log and the state found at a start belong together.
#pragma once

#include "base/result.hpp"
#include "storage/kv/state.hpp"
#include "storage/log/identity.hpp"
#include "storage/log/log.hpp"

namespace raftbus {

// Opens this node's log. If the node is being rebuilt, its term is raised first, durably: it does
// not know what it promised in older ones.
Result<std::unique_ptr<Log>> open_log(Disk& disk, const Identity& identity, LogOptions options);

// Returns an error if the directory has had a log, of which no segment is left. Call it before
// open_log(), which would begin an empty log.
Status check_log_exists(Disk& disk, const Identity& identity);

// Returns an error if the last orderly stop had applied entries beyond `reached`, the end of the
// log and the state. Those entries were acknowledged, so the log is an older copy.
Status check_applied_mark(Disk& disk, const Identity& identity, LogIndex reached);

// True if the node has entered no term since its first start on this disk: it promised nothing,
// holds nothing, and no other node counts on it. Also false if finding out would take long.
bool never_took_part(Disk& disk, const Identity& identity);
// Clears the directory for another first start. Only after never_took_part().
void forget_first_start(Disk& disk);

// Whether the log and the state belong together. True if the log has to be restarted after the
// state first, which was installed from a snapshot. The error says what is missing and what is safe
// to do.
Result<bool> judge_together(const RecoveredLog& log, EntryId applied, bool installed);

// The log must reach the state, and begin no later than right after it. If a snapshot was installed
// and the process died before the log was restarted, that is done now: durable when this returns,
// and visible in log.recovered(). The error says what is missing and what is safe to do.
Status bring_together(Log& log, const KvState& state);

}  // namespace raftbus
