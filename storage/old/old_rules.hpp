// SPDX-License-Identifier: MPL-2.0
// old_rules: the rules of the cluster versions below kVersions.oldest, which stored data needs.
//
// A log entry is applied under the rules of the configuration before it. Nodes flush at different
// indexes, so each must replay an old entry to the outcome and the digest that it first had. No
// flag may therefore ever change or leave. This is the only file that compares such a version.
//
// Invariant: every flag is false from kVersions.oldest on.
#pragma once

#include <cstdint>

namespace raftbus {

// Construct it from a cluster version alone, as in OldRules{8}.
struct OldRules {
    // A log of the first release may have no configuration at all.
    std::uint32_t of_version = 1;

    // A batch expires all keys and sessions that are due, instead of a portion.
    bool expires_all_at_once = of_version < 2;
    // Only the values that a scan returns count against a transaction's limit, and the bytes of its
    // GETs are added up beyond that limit.
    bool counts_only_returned_bytes = of_version < 2;
    // The bytes of all sessions together have no limit.
    bool unbounded_sessions = of_version < 2;

    // The state tracks no deletions for `unchanged_since`, and stores neither settings nor quotas.
    bool lacks_later_parts = of_version < 8;

    // A deletion replaces the whole of an older deleted interval that it touches.
    bool merges_deleted_intervals = of_version < 9;
    // A transaction may walk any number of keys, and write any number of bytes.
    bool unbounded_transactions = of_version < 9;
    // One user may hold all leases.
    bool no_lease_shares = of_version < 9;
    // REVOKE checks no permission for the lease's keys.
    bool unchecked_revocations = of_version < 9;
    // RENEW uses the sessions of its leases in the order of the request, instead of their ids.
    bool renews_in_request_order = of_version < 9;
    // Leases expire strictly in the order of their deadlines, so small ones wait for large ones.
    bool expires_leases_in_order = of_version < 9;
    // A session and the lease with the same id end independently.
    bool sessions_ignore_leases = of_version < 9;
    // A session stores a refusal as text, whose size decides which outcomes are evicted.
    bool refusals_as_text = of_version < 9;
    // The history may lack the leases of changed keys, and the log has no entry every second.
    bool incomplete_history = of_version < 9;

    // No range deletion is detached, so its reply enters the digest, and no count is stored.
    bool no_long_deletions = of_version < 10;

    // A new session may get the id of a lease.
    bool session_ids_ignore_leases = of_version < 11;

    // A range deletion with a condition, or in a transaction, is never detached.
    bool no_long_transactions = of_version < 12;
    // A step that lacks both its key and its lease reports the key.
    bool reports_key_before_lease = of_version < 12;
    // A snapshot carries a large value once for each reference (attached_values.hpp).
    bool unpacked_values = of_version < 12;

    // A user with a password may renew a lease without permission to write its keys.
    bool unchecked_renewals = of_version < 13;
    // A user with a password may test the revision of a key without permission to read the key.
    bool unchecked_guards = of_version < 13;
    // A user's machine has no timers, no events and no wall time.
    bool no_machine_actions = of_version < 13;
    // The restore of a user's machine does not check the replies in its journal.
    bool unchecked_machine_restores = of_version < 13;

    // The keyring keeps one signer of each voter, and none of a learner.
    bool one_signer_per_voter = of_version < 14;
    // A call of wake() enters the digest even if it publishes no event.
    bool digests_silent_wakes = of_version < 14;
    // The whole count of a range deletion enters the digest, however large it is.
    bool digests_whole_counts = of_version < 14;
    // The state does not track the last entry that changed a key.
    bool no_last_change = of_version < 14;
    // The backend quota and its alarms are marks in a quota on all keys (flag_quota.hpp).
    bool quota_marks = of_version < 14;

    // A SET with keep_ttl creates an absent key, instead of failing.
    bool keep_ttl_creates = of_version < 15;
};

}  // namespace raftbus
