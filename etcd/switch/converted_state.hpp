// SPDX-License-Identifier: MPL-2.0
// converted_state: turns etcd's database into a node's state, which is equal on all members.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "etcd/switch/etcd_files.hpp"
#include "etcd/switch/key_checksums.hpp"
#include "messages/raft/membership.hpp"

namespace raftbus::etcd::takeover {

struct ConvertedState {
    EntryId applied;  // Its index is etcd's revision.
    // The hash of the state, the members and the ids of all leases. It is also the state's digest.
    std::uint64_t fingerprint = 0;
    std::uint64_t keys = 0;
    std::uint64_t keys_of_lost_leases = 0;  // These keys name a lease that etcd does not have.
    KeyChecksums checksums = {};
};

// Returns the time of a lease, within the bounds of etcd.
std::uint64_t lease_time_ms(std::int64_t seconds);

// Creates the state in `directory`/state. It has no passwords and only the leases with keys, which
// do not expire; commands in the log complete it. Throws Failure{refused} and DiskFailed.
ConvertedState convert_state(EtcdDatabase& database, const std::string& directory,
                             const std::vector<raftbus::Member>& members,
                             const EtcdDatabase::OnProgress& on_progress);

}  // namespace raftbus::etcd::takeover
