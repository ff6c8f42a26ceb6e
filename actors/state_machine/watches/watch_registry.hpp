// SPDX-License-Identifier: MPL-2.0
// watch_registry: which watch is told of which changes, and from which revision on.
//
// A watch in the present is told of each change as it is applied. A watch in the past is told from
// the history, or from the log if the history does not reach it, piece by piece, until a piece ends
// at the applied index. There it moves to the present,
// so it misses no change and gets none twice. The events that are gathered at a time are bounded:
// beyond the bound a watch returns to the past, and a piece may end inside a revision. The history
// keeps what such a watch needs for as long as the watch makes progress.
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
#include "actors/state_machine/watches/watch_cursor.hpp"
#include "actors/state_machine/watches/watch_index.hpp"
#include "messages/local/local.hpp"
#include "messages/local/watches.hpp"
#include "storage/kv/history/history.hpp"
#include "storage/kv/metadata/outcome_notes.hpp"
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

    // One read of the past.
    struct PastRequest {
        PastSource source = PastSource::log;
        ChangePosition from;
        std::vector<WantedChanges> wanted;
    };

    // The bounds on gathered events are multiples of `piece_bytes`, the size of one read of the
    // log.
    explicit WatchRegistry(std::uint64_t piece_bytes = kPastPieceBytes)
        : past_bytes_max_(8 * piece_bytes), present_bytes_max_(64 * piece_bytes) {}

    // Begins a watch, whose number no other watch has. `known_from`: the oldest revision that the
    // log can tell. A watch that has to read the log is confirmed only with its first piece,
    // because the log may be gone by then. No watch may begin below `floor`.
    // Unless `quiet_from` is 0, no applied entry from there on has changed a key.
    News add(const Watch& watch, LogIndex applied, LogIndex known_from, LogIndex floor = {},
             LogIndex quiet_from = {});
    // Returns true if the watch that was just added is confirmed, and waits to read the history.
    bool may_defer(WatchNumber watch) const {
        return !turns_.empty() && turns_.back() == watch && watches_.at(watch).begun;
    }
    // Such a watch gets no turn before release_deferred() is called.
    void defer(WatchNumber watch);
    void release_deferred();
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

    // Chooses the source and the readers of the next piece of the past. Returns null if no watch
    // waits, or if a read is under way. The request is valid until that read ends.
    const PastRequest* begin_read(LogIndex applied);
    // Returns true if begin_read() has a watch to serve.
    bool has_turns() const;
    // Converts the result of a read of the log. Batches beyond `applied` are ignored.
    HistoryPiece piece_from(const LogRead& read, const OutcomeNotes& notes, LogIndex applied);
    // Ends the read, and serves those of its readers whose next change is in the piece.
    News read(const HistoryPiece& piece, LogIndex applied);
    // The result is useless: the same is read again.
    void forget_read() { reading_.reset(); }

    // The state has jumped to `applied`. A read that is under way is of another log. Watches
    // continue from the history if it reaches them, and if the old state has told them the truth up
    // to `told`; otherwise they end.
    News jumped(LogIndex applied, std::optional<LogIndex> told = {});

    // Sets the incarnation of the state. To end watches of the old one, call jumped().
    void belongs_to(const Incarnation& incarnation) { incarnation_ = incarnation; }

    // Watches read the past from this history as far as it reaches. `pin_end` returns the moment
    // until which a new pin lasts.
    void use_history(KvHistory& history, std::function<Moment()> pin_end) {
        history_ = &history;
        pin_end_ = std::move(pin_end);
    }
    // Renews the pins of the watches that have fallen behind, and that wait only for this node.
    void renew_pins(LogIndex applied);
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
        // It is at the first change that was not gathered. In the present it may be earlier.
        WatchCursor cursor;
        Where where = Where::present;
        bool begun = false;
        std::vector<std::uint32_t> events = {};  // its share of gathered_
        WatchOnly only = WatchOnly::all;
        bool previous = false, with_version = false;
        bool was_present = false;  // The watch was up to date at some time.
        // The last event of a revision that is not fully read. It waits until the registry knows
        // whether another event follows.
        std::optional<WatchEvent> held = {};
        LogIndex overflow = {};  // the revision at which the bound stopped gathering; 0: it did not
        // The watch began below this compaction floor, and ends if any key has changed in between.
        LogIndex floor = {};

        bool is_below_floor() const { return cursor.revision() < floor; }
    };
    struct Reading {
        PastRequest request;
        std::vector<WatchNumber> readers;  // These are sorted, and may have ended.
        bool stale = false;                // The state has jumped, so the result is useless.
    };

    void on_change(const Change& change) override;
    bool needs_previous(std::string_view key) override;
    void on_large_deletion(const KeyInterval& keys, std::uint64_t revision) override;
    void on_detached(const KeyInterval& keys, std::uint64_t revision) override;
    void fall_behind(WatchNumber number, State& state, LogIndex revision);
    void pin_if_recorded(const State& state, LogIndex from, LogIndex applied);
    bool awaits_deletion(const State& state) const;
    PastSource source_for(const State& state, LogIndex applied) const;
    std::optional<WatchNumber> choose_leader();
    std::vector<WatchNumber> close_followers(WatchNumber first, PastSource source,
                                             LogIndex applied);
    void gather(const Change& change, const WatchIndex& index, const ChangePosition& at,
                std::uint64_t bytes_max);
    std::uint32_t add_event(WatchEvent event);
    void share(WatchNumber number, State& state, std::uint32_t event);
    void check_floors(const HistoryPiece& piece, const std::vector<WatchNumber>& readers);
    void forget_readers_within(const BatchHeader& skip);
    void end_forgotten(LogIndex applied, News& news);
    void return_to_the_past(WatchNumber number, State& state, WatchShare& share);
    std::vector<WatchNumber> take_readers(const Reading& reading, const HistoryPiece& piece,
                                          LogIndex applied, News& news);
    WatchIndex begin_gathering(const std::vector<WatchNumber>& readers);
    void advance(WatchNumber reader, const ChangePosition& reached, LogIndex applied, News& news);
    // Returns the first revision that can be told from the history.
    LogIndex history_from(const WatchedKey& key, LogIndex applied) const {
        return (history_ ? history_->events_after(applied, interval_of(key)) : applied).next();
    }
    std::vector<WatchEvent> take_gathered();
    void follow_present(WatchNumber number, State& state);
    void end_compacted(WatchNumber watch, LogIndex first, News& news);

    const std::uint64_t past_bytes_max_, present_bytes_max_;  // of gathered_bytes_
    Work* work_ = nullptr;                                    // of the turn that is applying
    Incarnation incarnation_;                                 // of the state
    absl::btree_map<WatchNumber, State> watches_;
    WatchIndex present_;
    std::deque<WatchNumber> turns_;      // to read the past; may hold watches that have ended
    std::optional<Reading> reading_;     // The read of the past that is under way.
    std::vector<WatchNumber> deferred_;  // These join turns_ later, and may have ended.
    std::uint32_t overtakes_ = 0;  // The reads since the first watch in turns_ has last led one.

    KvHistory* history_ = nullptr;
    std::function<Moment()> pin_end_;
    std::size_t telling_previous_ = 0;  // The number of watches with `previous`.
    // Watches that have met a change which they cannot be told: with its revision if the value is
    // gone, with 0 if the previous value is.
    absl::btree_map<WatchNumber, LogIndex> forgotten_;
    std::uint64_t gathered_bytes_ =
        0;  // the memory of gathered_ and its shares, and the work on them
    std::vector<WatchEvent> gathered_;
    std::vector<WatchNumber> sharers_;  // watches with a share of them, in the order of the first
};

}  // namespace raftbus
