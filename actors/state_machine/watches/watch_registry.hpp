// SPDX-License-Identifier: MPL-2.0
// watch_registry: which watch is told of which changes, and from which revision on.
//
// A watch in the present is told of each change as it is applied. A watch in the past is told from
// the history, or from the log if the history does not reach it, piece by piece, until a piece ends
// at the applied index. There it moves to the present,
// so it misses no change and gets none twice. The events that are gathered at a time are bounded:
// beyond the bound a watch returns to the past, and a piece may end inside a revision.
//
// Owns: the watches, how far each of them is, whose turn it is to read the log. Takes values and
// returns values: its owner, the state machine, sends and reads. Must not know: connections,
// storage.
#pragma once

#include <absl/container/btree_map.h>

#include <deque>
#include <optional>
#include <vector>

#include "actors/state_machine/limits.hpp"
#include "actors/state_machine/watches/watch_index.hpp"
#include "messages/local/local.hpp"
#include "messages/local/watches.hpp"
#include "storage/kv/commands/change_history.hpp"
#include "storage/kv/history/history.hpp"
#include "storage/kv/past.hpp"
#include "storage/kv/work.hpp"

namespace raftbus {

WatchedKey watched_key(const Watch& watch);
inline KeyInterval interval_of(const WatchedKey& key) {
    if (key.range) return *key.range;
    return key.prefix ? KeyInterval::of_prefix(key.key) : KeyInterval::of_key(key.key);
}

class WatchRegistry final : private ChangeSink {
public:
    // What is to be sent, in this order.
    struct News {
        std::vector<Watching> begun;
        WatchEvents events;
        std::vector<WatchEnded> ended;
    };

    // The bounds on gathered events are multiples of `piece_bytes`, the size of one read of the
    // log.
    explicit WatchRegistry(std::uint64_t piece_bytes = kPastPieceBytes)
        : past_bytes_max_(8 * piece_bytes), present_bytes_max_(64 * piece_bytes) {}

    // Begins a watch, whose number no other watch has. `known_from`: the oldest revision that the
    // log can tell. If the watch begins in the past, there may be no news of it yet. No watch
    // may begin below `floor`.
    News add(const Watch& watch, LogIndex applied, LogIndex known_from, LogIndex floor = {});
    // Ends the watch without news. Does nothing if it has ended.
    void remove(WatchNumber watch);
    // The client has taken the last piece of the past: the watch may read the next one.
    void go_on(WatchNumber watch);

    // Receives the changes of the batches that are applied next; null if no watch needs them.
    // Telling a change spends from `work`, unless that is null.
    ChangeSink* sink(Work* work = nullptr) {
        work_ = work;
        return present_.empty() ? nullptr : this;
    }
    // They are applied, up to that index.
    News applied(LogIndex applied);

    // The index from which to read the past, for the watch whose turn it is. Nullopt: no watch
    // waits, or a read is under way.
    std::optional<LogIndex> begin_read();
    // Returns the position of that read if the history has it; otherwise the log must be read.
    std::optional<HistoryPosition> asked_of_history(LogIndex applied) const;
    bool has_turns() const { return !turns_.empty(); }
    // The result of that read. It serves every watch whose next revision is in it. Batches beyond
    // `applied` are ignored.
    News read(const LogRead& read, const OutcomeNotes& notes, LogIndex applied);
    News read(const HistoryPiece& piece, LogIndex applied);
    // The result is useless: the same is read again.
    void forget_read() { asked_ = {}, stale_ = false; }

    // The state has jumped to `applied`. A read that is under way is of another log. Watches
    // continue from the history if it reaches them, and if the old state has told them the truth up
    // to `told`; otherwise they end.
    News jumped(LogIndex applied, std::optional<LogIndex> told = {});

    // Sets the incarnation of the state. To end watches of the old one, call jumped().
    void belongs_to(const Incarnation& incarnation) { incarnation_ = incarnation; }

    // Watches that tell previous values find those of the past here. Its owner has to pin them.
    void look_back_in(const Past& past) { past_ = &past; }
    // Watches read the past from this history as far as it reaches.
    void use_history(const KvHistory& history) { history_ = &history; }
    // Calls use(key, from) for each of these; `from` is 0 for those in the present.
    void each_telling_previous(const std::function<void(const WatchedKey&, LogIndex)>& use) const;

    std::size_t size() const { return watches_.size(); }

private:
    enum class Where : std::uint8_t {
        present,
        past,   // its turn to read the log will come
        waits,  // for the client to take a piece of the past
    };
    struct State {
        WatchedKey key;
        LogIndex next;  // in the past: the first revision to be told next; in the present: or later
        Where where = Where::present;
        bool begun = false;
        std::vector<std::uint32_t> events = {};  // its share of gathered_
        WatchOnly only = WatchOnly::all;
        bool previous = false, with_version = false;
        std::uint64_t ordinal = 0;  // the changes of revision `next` that were gathered
        // A read of the log can skip `groups` groups of that revision, which hold these changes.
        std::uint64_t groups = 0, changes_in_groups = 0;
        // The last event of a revision that is not fully read. It waits until the registry knows
        // whether another event follows.
        std::optional<WatchEvent> held = {};
        LogIndex overflow = {};  // the revision at which the bound stopped gathering; 0: it did not
        HistoryPosition position() const { return {next, ordinal}; }
    };
    // A piece of the past that was read from the log.
    struct Piece {
        LogIndex asked;       // the index that was asked for
        LogIndex known_from;  // changes before it can no longer be told
        LogIndex begin, end;  // of the batches that can be told, inclusive; {0, 0}: there are none
        bool covers(LogIndex index) const { return begin && begin <= index && index <= end; }
    };
    // How far a piece was read. A piece of the history has no groups.
    struct Reached {
        HistoryPosition position;
        std::uint64_t groups = 0;
    };
    static Piece piece_of(const LogRead& read, LogIndex asked, LogIndex known_from,
                          LogIndex applied);

    void on_change(const Change& change) override;
    void on_detached(const KeyInterval& keys, std::uint64_t revision) override;
    void gather(const Change& change, const WatchIndex& index, const HistoryPosition& at,
                std::uint64_t bytes_max);
    std::uint32_t add_event(WatchEvent event);
    void share(WatchNumber number, State& state, std::uint32_t event);
    void end_forgotten(LogIndex applied, News& news);
    void return_to_the_past(WatchNumber number, State& state, WatchShare& share);
    std::vector<WatchNumber> choose_readers(const Piece& piece, LogIndex applied, News& news);
    WatchIndex begin_gathering(const std::vector<WatchNumber>& readers);
    Reached gather_past(const LogRead& read, const Piece& piece, const OutcomeNotes& notes,
                        const std::vector<WatchNumber>& readers, LogIndex applied);
    void end_gathering(const std::vector<WatchNumber>& readers, const Reached& reached,
                       LogIndex applied, News& news);
    void advance(WatchNumber reader, const Reached& reached, LogIndex applied, News& news);
    // Returns the first revision that can be told from the history.
    LogIndex history_from(LogIndex applied) const {
        return (history_ ? history_->events_after(applied) : applied).next();
    }
    std::vector<WatchEvent> take_gathered();
    void follow_present(WatchNumber number, State& state);
    void end_compacted(WatchNumber watch, LogIndex first, News& news);

    const std::uint64_t past_bytes_max_, present_bytes_max_;  // of gathered_bytes_
    Work* work_ = nullptr;                                    // of the turn that is applying
    Incarnation incarnation_;                                 // of the state
    absl::btree_map<WatchNumber, State> watches_;
    WatchIndex present_;
    std::deque<WatchNumber> turns_;    // to read the past; may hold watches that have ended
    LogIndex asked_;                   // the past is being read from here; 0: it is not
    std::uint64_t asked_ordinal_ = 0;  // The changes of that revision that are not needed.
    bool stale_ = false;               // the result of that read will be useless

    const Past* past_ = nullptr;
    const KvHistory* history_ = nullptr;
    // Watches that have met a change which they cannot be told: with its revision if the value is
    // gone, with 0 if the previous value is.
    absl::btree_map<WatchNumber, LogIndex> forgotten_;
    std::uint64_t gathered_bytes_ =
        0;  // the memory of gathered_ and its shares, and the work on them
    std::vector<WatchEvent> gathered_;
    std::vector<WatchNumber> sharers_;  // watches with a share of them, in the order of the first
};

}  // namespace raftbus
