// SPDX-License-Identifier: MPL-2.0
// sessions: what clients were told, so that a write that is sent again is not executed again
// (docs/reference/protocol.md, "Exactly once"; Diss. §6.3).
//
// Owns: the sessions, each with the outcomes of its newest numbers; which of them are dropped; what
// has changed since the last flush. All of it is replicated state: only commands, their indexes and
// the log's time change it. Must not know: what the commands do.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/check.hpp"
#include "messages/local/local.hpp"
#include "storage/kv/metadata/session_outcomes.hpp"
#include "storage/kv/work.hpp"
#include "storage/old/old_rules.hpp"

namespace raftbus {

class KvTable;

// The same on all nodes, whatever they are started with. Tests use smaller ones.
struct SessionLimits {
    std::size_t sessions_max = 100'000;         // beyond it the least recently used is dropped
    std::uint64_t numbers_max = 1'024;          // newest ones whose outcomes a session remembers
    std::uint64_t outcome_bytes_max = 1 << 20;  // of one session, apart from the newest outcome
    // Of all sessions and their outcomes, once the cluster speaks version 2. First the large
    // outcomes of the least recently used sessions are forgotten; if that is not enough, sessions
    // are dropped.
    std::uint64_t bytes_max = 128 << 20;
};
// How long a client's session lives without use.
inline constexpr std::uint64_t kSessionLifeMs = 10 * 60 * 1'000;

class Sessions {
public:
    explicit Sessions(const SessionLimits& limits = {}) : limits_(limits) {
        CHECK(limits.sessions_max > 0, "there is room for the session that is opened");
        CHECK(limits.numbers_max > 0, "the newest outcome is always remembered");
    }

    // What is left of a session that was dropped or has expired.
    struct Last {
        std::uint64_t id = 0;
        std::uint64_t newest = 0;  // the highest number that the session has executed
        auto operator<=>(const Last&) const = default;
    };
    using Ended = std::vector<Last>;

    // The id of the session that the command at `index` opens: the index; or, in an incarnation
    // that has an id, a number below 2^53 that no other command of it gets, and hardly one of
    // another.
    std::uint64_t fresh_id(std::uint64_t incarnation, std::uint64_t index) const;
    // Opens session `id`, which must not exist yet (CHECKed), by the command at `index`. Returns
    // the sessions that were dropped for it, in order. Numbers up to `forgotten` may have been
    // executed before, and are never executed again.
    Ended open(std::uint64_t id, std::uint64_t index, Duration life, WallTime clock,
               std::uint32_t owner = 0, std::uint64_t forgotten = 0);
    // The place in the keyring of the name that opened it, or 0; nullopt: there is no such session.
    std::optional<std::uint32_t> owner(std::uint64_t id) const {
        const auto found = by_id_.find(id);
        return found == by_id_.end() ? std::nullopt : std::optional(found->second->owner);
    }
    // These two do nothing if there is no such session. The first counts as a use of it. One
    // command must use its sessions in the order of their ids.
    void keep_alive(std::uint64_t id, std::uint64_t index, WallTime clock) {
        if (const auto found = by_id_.find(id); found != by_id_.end())
            touch(found->second, index, clock);
    }
    void close(std::uint64_t id) {
        if (const auto found = by_id_.find(id); found != by_id_.end()) erase(found->second);
    }
    // Removes all.
    void clear();
    // Sets the rules of the cluster version, which never falls.
    void set_rules(const OldRules& old);

    // Removes the sessions that were not used for their lifetime, in the order of their ends, until
    // `gone` has `most` of them. False: not done yet; go on in a later turn.
    bool expire(WallTime clock, std::size_t most, Work& work, Ended& gone);

    // The command at `index` carries this session and number.
    struct Unknown {};  // there is no such session
    struct Fresh {};    // it is to be executed; remember() must follow
    using Verdict = std::variant<Fresh, Unknown, OutcomeForgotten, CommandOutcome>;
    Verdict use(std::uint64_t id, std::uint64_t seq, std::uint64_t index, WallTime clock);
    // Returns the sessions that were dropped for it, in order.
    Ended remember(std::uint64_t id, std::uint64_t seq, const CommandOutcome& outcome);
    // Replaces a remembered outcome by one of the same size. Does nothing if it was forgotten.
    void amend(std::uint64_t id, std::uint64_t seq, const CommandOutcome& outcome);

    std::size_t size() const { return by_id_.size(); }
    // What they hold, plus a fixed cost for each session and outcome: the same on all nodes.
    std::uint64_t bytes() const { return bytes_; }
    // Returns the approximate memory of the sessions, including the copy that a flush may make.
    std::uint64_t memory_bytes() const { return 2 * bytes_; }

    // The number of sessions that the next flush has to write or delete.
    std::size_t changed() const { return changed_.size(); }
    // Freezes what has changed since the last call: note_some() notes it as it is now.
    void freeze();
    // Notes it in the table: 's' and the id (8 bytes, big-endian), with the whole session as
    // content; or the deletion of that. False: not done yet; go on in a later turn. Sessions may
    // change meanwhile.
    bool note_some(KvTable& table, Work& work);
    // The work of noting frozen sessions because they were about to change, since the last call.
    std::uint64_t take_cost() { return std::exchange(cost_, 0); }
    // Loads one such note. False if it cannot be read. Comes before anything else (CHECKed);
    // loaded() ends it.
    bool load(std::string_view name, std::string_view content);
    void loaded();
    static constexpr char kSpace = 's';

private:
    struct Session {
        std::uint64_t id = 0;
        std::uint32_t owner = 0;
        Duration life{};
        WallTime used;                // the log's time at its last use
        std::uint64_t used_at = 0;    // the index of its last use
        std::uint64_t newest = 0;     // the highest number so far
        std::uint64_t forgotten = 0;  // the outcomes of numbers up to this one are unknown
        WallTime scheduled;           // the time of its entry in due_
        SessionOutcomes outcomes;   // an empty one was forgotten, because there were too many bytes
        std::uint64_t bytes = 0;    // of the outcomes
        std::uint64_t counted = 0;  // of all that it holds, in bytes_
        bool heavy = false;         // it is in heavy_
        WallTime due() const { return WallTime(used.value + life.count()); }
    };
    using Place = std::list<Session>::iterator;
    // The sessions of one name. The name that has most makes room.
    struct Share {
        std::list<Session> by_use;  // the least recently used first
        std::uint64_t bytes = 0;
        std::size_t size() const { return by_use.size(); }
    };
    template <class Measure>
    Place oldest_of_largest_share(Measure measure);

    void changing(std::uint64_t id);
    void note(std::uint64_t id);
    void touch(Place session, std::uint64_t index, WallTime clock);
    Last erase(Place session);
    void schedule(Session& session);
    void sort_by_use();
    void forget_beyond_limits(Session& session);
    void count(Session& session);
    Ended forget_beyond_all(std::uint64_t kept);
    static std::string content_of(const Session& session);

    SessionLimits limits_;
    std::map<std::uint32_t, Share> shares_;  // by owner; none is empty
    absl::btree_map<std::uint64_t, Place> by_id_;
    // One for each session, perhaps too early.
    absl::btree_set<std::pair<WallTime, std::uint64_t>> due_;
    absl::btree_set<std::uint64_t> changed_;
    std::uint64_t changed_last_ = 0;         // one of those, or 0
    absl::btree_set<std::uint64_t> frozen_;  // changed before the freeze, still to be noted
    std::vector<std::pair<std::string, std::optional<std::string>>> notes_;  // of frozen ones
    std::uint64_t cost_ = 0;                                                 // of making these
    // Those with many bytes of outcomes: the index of their last use, and their id.
    absl::btree_set<std::pair<std::uint64_t, std::uint64_t>> heavy_;
    std::uint64_t bytes_ = 0;
    OldRules old_;
};

}  // namespace raftbus
