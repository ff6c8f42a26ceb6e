// SPDX-License-Identifier: MPL-2.0
// versions: which versions of the messages between nodes, and of the log's content, a node knows.
// Pure. Must not know: what a version means.
//
// A node knows a range. Two nodes work together if their ranges overlap. The cluster speaks one
// version, which is stored in the configuration: all members know it, and it never decreases.
// Whatever needs a newer one waits until all members know that (docs/operations/upgrade.md).
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "messages/fields.hpp"

namespace raftbus {

struct Versions {
    std::uint32_t oldest = 1;
    std::uint32_t newest = 1;
    bool operator==(const Versions&) const = default;
    bool overlaps(const Versions& other) const {
        return std::max(oldest, other.oldest) <= std::min(newest, other.newest);
    }
    RAFTBUS_STATE(oldest, newest);
};

// Known by this release.
inline constexpr Versions kVersions{1, 15};
// From this version on, the addresses of a member can change.
inline constexpr std::uint32_t kKnowsUpdate = 2;
// From this version on, nodes know each other by their data directories
// (actors/replicator/leader/formation.hpp).
inline constexpr std::uint32_t kKnowsDisks = 3;
// From this version on, states refer to large values, and snapshots carry those as attachments
// (storage/values/transfer.hpp).
inline constexpr std::uint32_t kKnowsReferences = 4;
// From this version on, huge bodies travel in pieces (actors/body_transfer.hpp), and commands may
// carry the checksums of their values.
inline constexpr std::uint32_t kKnowsPieces = 5;
// From this version on, the state may have a keyring, and commands name their authors.
inline constexpr std::uint32_t kKnowsKeys = 6;
// From this version on, commands may carry a trace context.
inline constexpr std::uint32_t kKnowsTraceContext = 7;
// From this version on, the state may have leases, quotas and settings, and transactions work on
// ranges, count and append.
inline constexpr std::uint32_t kKnowsLeases = 8;
// From this version on, the state machine bounds what a command causes and stores refusals as
// codes, and transactions can read and keep the TTL of a key.
inline constexpr std::uint32_t kKnowsBounds = 9;
// From this version on, nothing needs the number of keys that a range deletion removes at once, so
// later commands can overtake the deletion (storage/kv/deletion/).
inline constexpr std::uint32_t kKnowsLongDeletions = 10;
// From this version on, the history refers to large values, and snapshots carry those too.
inline constexpr std::uint32_t kKnowsHistoryReferences = 10;
// From this version on, keys may have create revisions and versions, transactions compare and nest,
// clients choose the ids of leases, and the history has a compaction floor.
inline constexpr std::uint32_t kKnowsKeyVersions = 11;
// From this version on, later commands can also overtake a range deletion that has a condition or
// is a step of a transaction.
inline constexpr std::uint32_t kKnowsLongTransactions = 12;
// From this version on, a snapshot carries each large value once, however often the keys and the
// history refer to it (storage/values/packed_values.hpp).
inline constexpr std::uint32_t kKnowsPackedValues = 12;
// From this version on, a cluster can take over the epoch of a backup
// (messages/raft/membership.hpp).
inline constexpr std::uint32_t kKnowsEpochs = 12;
// From this version on, a step that lacks both its key and its lease reports the lease, like etcd.
inline constexpr std::uint32_t kKnowsLeaseBeforeKey = 12;
// From this version on, members may have the names and URLs that etcd's API reports.
inline constexpr std::uint32_t kKnowsMemberLabels = 12;
// From this version on, the setting txn-parts-max admits transactions of more than 1,024 parts.
inline constexpr std::uint32_t kKnowsLargeTransactions = 12;
// From this version on, the keyring may have users with passwords, and commands state whether a
// client without a credential has sent them (messages/auth/accounts.hpp).
inline constexpr std::uint32_t kKnowsAccounts = 12;
// From this version on, the state may have a user's machine (storage/machine/).
inline constexpr std::uint32_t kKnowsMachines = 12;
// From this version on, a user with a password renews only the leases whose keys it may write.
inline constexpr std::uint32_t kKnowsRenewalPermissions = 13;
// From this version on, a node answers pings (bus/peers/round_trips.hpp).
inline constexpr std::uint32_t kKnowsPings = 13;
// From this version on, a diverged node asks a peer for the first unequal entry, and nodes compare
// the hashes of a user's machine.
inline constexpr std::uint32_t kKnowsDivergenceSearch = 13;
// From this version on, nodes take turns to save a user's machine, and a restore checks the replies
// in the machine's journal.
inline constexpr std::uint32_t kKnowsSaveTurns = 13;
// From this version on, a user's machine has timers, events and the proposer's wall clock.
inline constexpr std::uint32_t kKnowsMachineActions = 13;
// From this version on, a user's machine is saved in the classic locale, and a restore carries the
// image's record (storage/machine/image_info.hpp).
inline constexpr std::uint32_t kKnowsImageInfo = 14;
// From this version on, a call of wake() enters the digest only if it publishes events.
inline constexpr std::uint32_t kKnowsSilentWakes = 14;
// From this version on, transactions nest more than five levels deep.
inline constexpr std::uint32_t kKnowsDeepTransactions = 13;
// From this version on, a user with a password needs permission to read a key whose revision a SET
// tests.
inline constexpr std::uint32_t kKnowsGuardPermissions = 13;
// From this version on, the keyring keeps several signers of each member, so tokens outlive the
// process that has issued them.
inline constexpr std::uint32_t kKnowsEarlierSigners = 14;
// From this version on, a SCAN in a transaction can combine `whole` with `limit`.
inline constexpr std::uint32_t kKnowsWholePages = 14;
// From this version on, the state records the backend quota and its alarms
// (storage/kv/metadata/quotas.hpp).
inline constexpr std::uint32_t kKnowsAlarms = 14;
// From this version on, a state with key versions tracks the last entry that changed a key.
inline constexpr std::uint32_t kKnowsLastChange = 14;
// From this version on, the digest does not wait for the end of a long deletion
// (storage/kv/deletion/deleted_counts.hpp).
inline constexpr std::uint32_t kKnowsCappedDeletions = 14;
// From this version on, a SET with keep_ttl fails on an absent key.
inline constexpr std::uint32_t kKnowsStrictKeepTtl = 15;

// "1", or "1..2".
inline std::string to_text(const Versions& versions) {
    const std::string newest = std::to_string(versions.newest);
    return versions.oldest == versions.newest ? newest
                                              : std::to_string(versions.oldest) + ".." + newest;
}

}  // namespace raftbus
