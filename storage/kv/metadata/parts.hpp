// SPDX-License-Identifier: MPL-2.0
// parts: all that a state has besides its keys. It is in memory, and flushed as notes: small named
// records, which are read at start.
// Must not know: what commands do to it.
#pragma once

#include <functional>
#include <type_traits>
#include <variant>

#include "messages/auth/keyring.hpp"
#include "messages/local/local.hpp"
#include "messages/raft/membership.hpp"
#include "storage/kv/history/history.hpp"
#include "storage/kv/key_count/key_runs.hpp"
#include "storage/kv/metadata/command_limits.hpp"
#include "storage/kv/metadata/deleted_counts.hpp"
#include "storage/kv/metadata/deletion_limits.hpp"
#include "storage/kv/metadata/deletions.hpp"
#include "storage/kv/metadata/expiries.hpp"
#include "storage/kv/metadata/last_change.hpp"
#include "storage/kv/metadata/leases.hpp"
#include "storage/kv/metadata/outcome_notes.hpp"
#include "storage/kv/metadata/quotas.hpp"
#include "storage/kv/metadata/recent_expiries.hpp"
#include "storage/kv/metadata/sessions.hpp"
#include "storage/kv/progress.hpp"
#include "storage/machine/machine_state.hpp"
#include "storage/old/old_rules.hpp"

namespace raftbus {

class LongDeletion;

static_assert(
    std::is_same_v<CommandOutcome, std::variant<Written, ConditionFailed, Transacted,
                                                AnswerTooLarge, SessionExpired, OutcomeForgotten,
                                                Denied, Rejected, Obstructed, Renewed>>,
    "the digest has an outcome's place among these: new ones come last");

struct KvParts {
    CommandLimits limits;
    KvProgress progress;
    Expiries expiries;
    Sessions sessions;
    OutcomeNotes outcome_notes;
    auth::Keyring keyring;
    Leases leases;
    Quotas quotas;
    Deletions deletions;
    DeletedCounts deleted_counts;
    std::vector<SettingValue> settings;  // of the cluster
    bool key_versions = false;           // The setting of that name is on.
    LogIndex floor;                      // No revision below this one can be read or watched.

    LastChange last_change;
    KvHistory history;
    KeyRuns key_runs;      // They are stored only with key versions, where no write is blind.
    MachineState machine;  // load() leaves it alone, because only its own program can load it.
    std::uint64_t keys_set = 0, keys_deleted = 0;  // They are for metrics, and are not stored.
    RecentExpiries recent_expiries;
    DeletionLimits deletion_limits;
    bool detaches = false;                   // A deletion may leave its batch.
    std::shared_ptr<LongDeletion> deletion;  // The deletion that has done so; null if none is left.
    // From the configuration. One that cannot be read leaves them as they are.
    std::uint32_t version = 1;
    OldRules old;
    Incarnation incarnation;

    // Returns true if a write must know what the key held.
    bool looks_up(std::string_view key) const {
        return key_versions || history.records(key) || quotas.cover(key);
    }
    bool tracks_last_change() const;
    // Call it when `settings` has changed.
    void read_settings() { key_versions = setting_in(settings, "key-versions", 0).value != 0; }
    // Call it when progress.configuration has changed.
    void read_configuration();
    // Roughly the memory that the next flush needs for the changes of these parts.
    std::uint64_t unflushed_bytes() const;
    // Roughly the memory of the parts that grow with the use of the store.
    std::uint64_t memory_bytes() const {
        return leases.memory_bytes() + sessions.memory_bytes() + expiries.memory_bytes() +
               history.memory_bytes() + outcome_notes.bytes() + key_runs.memory_bytes();
    }
    // When the next key or lease may expire.
    std::optional<WallTime> due() const;

    // Calls `each_note(space, use)` for the notes of all parts. Throws StateDamaged.
    void load(const std::function<void(char space, const UseStoredNote& use)>& each_note,
              SegmentSource& segments);
    // Notes the parts that are small enough to be written whole by every flush.
    void note_whole(KvTable& table) const;
    static constexpr char kSettingsSpace = 'o', kFloorSpace = '{';
};

}  // namespace raftbus
