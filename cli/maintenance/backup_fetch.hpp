// SPDX-License-Identifier: MPL-2.0
// backup_fetch: reads the state of a running cluster, piece by piece.
//
// Owns: the choice of the node, also without a quorum, and the transfer. Must not know: what the
// bytes are used for.
#pragma once

#include "cli/verb.hpp"
#include "node/backup/backup_file.hpp"
#include "storage/kv/view/view_records.hpp"

namespace raftbus::cli {

extern const OptionSpec kBackupConsistency;

// Calls `begin` once, then `add` with the bytes. The state has every write that was acknowledged
// before the call, unless the head is marked `local`; the user is warned then. Throws Failure.
void fetch_backup(Session& session, const std::function<void(const node::BackupHead&)>& begin,
                  const std::function<void(std::string_view)>& add);

using UseViewedKey = std::function<void(const ViewedKey&)>;

// Calls `use` for each key with the prefix, in order, and returns their revision. The keys are as
// current as those of a backup. Returns nullopt before any key if the cluster's version is too old.
std::optional<std::uint64_t> fetch_keys(Session& session, std::string_view prefix,
                                        const UseViewedKey& use);
// Likewise, but without values, and with the keys that are due to expire. It asks the node that has
// answered last, so the revision may be an old one.
std::optional<std::uint64_t> fetch_key_names(blocking::Client& cluster, std::string_view prefix,
                                             const UseViewedKey& use);

}  // namespace raftbus::cli
