// SPDX-License-Identifier: MPL-2.0
// execute: what commands do, the same for every implementation of the state.
//
// Owns: the meaning of the commands, their conditions and revisions; the digest; what time does to
// keys and sessions. Must not know: where keys are stored.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

#include "messages/access/keyring.hpp"
#include "messages/local/local.hpp"
#include "messages/raft/membership.hpp"
#include "storage/commands/changes.hpp"
#include "storage/commands/expiries.hpp"
#include "storage/commands/outcome_notes.hpp"
#include "storage/commands/sessions.hpp"
#include "storage/kv/work.hpp"

namespace raftbus {

// How far a state has come. Every flush includes it.
struct KvProgress {
    EntryId applied;
    // Of everything applied, in order. Each command makes it
    //   mix(mix(mix(digest, index), kind | failed << 8 | found << 9 | revision << 10), contents)
    // where mix(d, w) is splitmix64's finaliser of (d ^ w) plus 0x9e3779b97f4a7c15; found and
    // revision are the outcome's; contents is CRC32C(key) << 32 | CRC32C(value), with the value
    // only of a set that was carried out. An entry without commands counts as a no-op command.
    // What only some commands have is mixed in after that (see execute.cpp); keys and sessions that
    // expire are mixed in before the batch that brings the time.
    std::uint64_t digest = 0;
    // The latest time that a batch carried. Nothing else tells the state what time it is.
    WallTime clock;
    StoredConfiguration configuration;  // the last one that was applied
    bool references = false;            // of a flush: it refers to large values (storage/values/)
    bool operator==(const KvProgress&) const = default;
};
static_assert(std::is_same_v<CommandOutcome,
                             std::variant<Written, ConditionFailed, Transacted, AnswerTooLarge,
                                          SessionExpired, OutcomeForgotten, Denied, Rejected>>,
              "the digest has an outcome's place among these: new ones come last");

// What a state has besides its keys.
struct KvParts {
    KvProgress progress;
    Expiries expiries;
    Sessions sessions;
    OutcomeNotes outcome_notes;
    auth::Keyring keyring;
    // From the configuration. One that cannot be read leaves them as they are.
    std::uint32_t version = 1;
    Incarnation incarnation;

    // Call it when progress.configuration has changed.
    void read_configuration();
};

// What is stored under a key.
struct KvFound {
    std::string_view value;
    std::uint64_t revision = 0;  // the index of the command that wrote it
    WallTime expires_at;         // 0: never
    std::uint64_t unread = 0;  // bytes of a large value that was not fetched; `value` is empty then
    std::uint64_t size() const { return value.size() + unread; }
};

// The keys and values that commands work on.
class CommandTarget {
public:
    // Nullopt if the key is not there. The view is valid until the next call of any member.
    virtual std::optional<KvFound> find(std::string_view key) = 0;
    // True: the next find() of the key has its value. False: not yet; ask again in a later turn.
    virtual bool fetch(std::string_view key) = 0;
    // This value will be needed soon. It may come along with one that fetch() has to wait for.
    virtual void fetch_along(std::string_view key) = 0;
    // Stores the value, whatever was there before. Returns when that was to expire, as far as this
    // is known without a look-up; 0: never, or unknown. `crc` is the value's CRC32C.
    virtual WallTime set(std::string_view key, std::string_view value, std::uint32_t crc,
                         std::uint64_t revision, WallTime expires_at) = 0;
    // Removes the key, which must be there.
    virtual void erase(std::string_view key) = 0;
    // Reads as far as the query allows, or the work reaches. In the latter case the answer says
    // `more`: ask for the rest. Nullopt: not done yet; ask again in a later turn.
    virtual std::optional<ScanAnswer> read(const ScanQuery& query, Work& work) = 0;
    // These keys will be asked for next. Only makes them faster to find.
    virtual void expect(std::span<const std::string_view> keys) = 0;

protected:
    ~CommandTarget() = default;
};

// Before one batch at most this many keys and sessions expire, once the cluster speaks version 2.
// The others expire with the next batches.
inline constexpr std::size_t kKeysGoneAtOnce = 10'000;
inline constexpr std::size_t kSessionsGoneAtOnce = 1'000;

// Executes a batch, which must follow what is applied (CHECKed), and moves `parts` on: first the
// clock, then what is due expires, then the commands run. It takes as many turns as the work needs;
// nobody else may change anything in between.
class BatchExecution {
public:
    // Both must outlive it.
    BatchExecution(const Batch& batch, CommandTarget& target, KvParts& parts);
    ~BatchExecution();

    // False: not done yet; call it again with the same batch. Appends one outcome per command to
    // `outcomes` unless it is null; an entry without commands has none. A command that cannot be
    // read does nothing. A set without conditions does not look up its key. Every change is
    // reported to `changes` unless it is null, and what the log does not say about it is noted.
    bool go_on(const Batch& batch, std::vector<CommandOutcome>* outcomes, ChangeSink* changes,
               Work& work);

private:
    class Executor;
    std::unique_ptr<Executor> executor_;
    KvParts& parts_;
};

}  // namespace raftbus
