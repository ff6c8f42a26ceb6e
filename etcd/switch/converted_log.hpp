// SPDX-License-Identifier: MPL-2.0
// converted_log: the first entries of a converted node's log. They restore what may differ between
// members with equal data: the times of leases, and the hashes of passwords.
//
// The entries are not committed. Each member writes them in a term of its own, and no election uses
// these terms, so the first leader's entries replace all others. Must not know: etcd's files.
#pragma once

#include "etcd/database/database_reader.hpp"
#include "node/config/options.hpp"
#include "storage/log/identity.hpp"

namespace raftbus::etcd::takeover {

// Creates the log, which begins after `applied`. Throws Failure{refused} and DiskFailed.
void write_converted_log(Disk& disk, const Identity& identity, const node::NodeSettings& settings,
                         EntryId applied, const etcd::database::Summary& database);

// Returns true if the directory is intact, and its log has never had an entry of a leader.
bool has_only_converted_entries(Disk& disk);

}  // namespace raftbus::etcd::takeover
