// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/watches/watch_registry.hpp"

#include <algorithm>
#include <utility>

#include "messages/check.hpp"

namespace raftbus {
namespace {
// Watches that are served by one piece of the past: each change is noted for each of them.
constexpr std::size_t kReadersAtOnce = 32;
static_assert(kReadersAtOnce > 0, "the watch whose turn it is reads");

// What counts against the bounds besides the bytes of events: for an event, for each watch that
// shares it, and for each change that is read from the log.
constexpr std::uint64_t kEventCost = 128, kShareCost = 8, kReadCost = 32;
// Telling a change to this many watches costs as much work as a command.
constexpr std::uint64_t kWatchesPerCommand = 32;

WatchEvent event_of(const Change& change, bool with_previous, bool with_version) {
    const KvFound before = with_previous ? change.before->value_or(KvFound()) : KvFound();
    client::Previous previous{with_previous, before.value, before.revision};
    previous.expiring = static_cast<bool>(before.expires_at);
    std::optional<client::VersionFields> version;
    if (with_version)
        previous.version = client::version_fields(before.origin, before.revision, before.lease);
    if (with_version && change.event == KeyEvent::set)
        version = client::version_fields(change.origin.value(), change.revision, change.lease);
    std::string pairs;
    client::append_event(pairs, change.event, change.key, change.value, change.revision,
                         change.traceparent, previous, version);
    return {change.revision, SharedBytes::own(std::move(pairs)), with_previous,
            version.has_value()};
}

}  // namespace

WatchedKey watched_key(const Watch& watch) {
    const std::string_view key = watch.key.view();
    if (!watch.range) return {std::string(key), watch.prefix};
    if (!watch.end) return {"", true, KeyInterval::of(key, std::nullopt)};
    return {std::string(key.begin(), std::ranges::mismatch(key, watch.end->view()).in1), true,
            KeyInterval::of(key, watch.end->view())};
}

// ---- beginning and end

WatchRegistry::News WatchRegistry::add(const Watch& watch, LogIndex applied, LogIndex known_from,
                                       LogIndex floor) {
    CHECK(!watches_.contains(watch.watch), "a number is used once");
    News news;
    const LogIndex from = watch.from ? watch.from : applied.next();
    const auto refuse = [&](LogIndex first, WatchEnd why) {
        news.ended.push_back({watch.watch, first, why, incarnation_});
        return news;
    };
    const bool tells = watch.incarnation != 0 && incarnation_.id != 0;
    if (tells && watch.incarnation != incarnation_.id)
        return refuse(applied.next(), WatchEnd::other);
    if (from > applied.next() && !watch.checked) return refuse(applied.next(), WatchEnd::ahead);
    known_from = std::max(floor, std::min(known_from, history_from(watched_key(watch), applied)));
    if (from <= applied && from < known_from) return refuse(known_from, WatchEnd::compacted);
    State& state = watches_[watch.watch];
    state.key = watched_key(watch);
    state.with_version = watch.with_version;
    state.next = {from};
    state.only = watch.only;
    state.previous = watch.previous;
    telling_previous_ += state.previous;
    if (from <= applied) {
        state.where = Where::past;
        turns_.push_back(watch.watch);
        return news;
    }
    follow_present(watch.watch, state);
    state.begun = true;
    news.begun.push_back({watch.watch, from.previous(), incarnation_.id});
    news.events.shares.push_back({watch.watch, {}, applied, false});
    return news;
}

void WatchRegistry::remove(WatchNumber watch) {
    const auto at = watches_.find(watch);
    if (at == watches_.end()) return;
    if (at->second.where == Where::present) present_.remove(at->second.key, watch);
    telling_previous_ -= at->second.previous;
    watches_.erase(at);
}

void WatchRegistry::end_compacted(WatchNumber watch, LogIndex first, News& news) {
    remove(watch);
    news.ended.push_back({watch, first, WatchEnd::compacted, incarnation_});
}

void WatchRegistry::go_on(WatchNumber watch) {
    const auto at = watches_.find(watch);
    if (at == watches_.end() || at->second.where != Where::waits) return;
    at->second.where = Where::past;
    turns_.push_back(watch);
}

void WatchRegistry::follow_present(WatchNumber number, State& state) {
    state.where = Where::present;
    state.was_present = true;
    present_.add(state.key, number);
}

// ---- the present

void WatchRegistry::on_change(const Change& change) {
    gather(change, present_, {LogIndex(change.revision)}, present_bytes_max_);
}

bool WatchRegistry::needs_previous(std::string_view key) {
    if (telling_previous_ == 0) return false;
    bool needed = false;
    present_.each(key, [&](WatchNumber number) {
        const State& state = watches_.at(number);
        needed |= state.previous && !state.overflow &&
                  (!state.key.range || state.key.range->contains(key));
    });
    return needed;
}

// These watches may fall behind, and the outcome notes are too small for the keys of a huge range.
void WatchRegistry::on_large_deletion(const KeyInterval& keys, std::uint64_t revision) {
    if (!history_ || history_->enabled()) return;
    for (const auto& [number, state] : watches_)
        if (const KeyInterval watched = interval_of(state.key);
            state.where == Where::present && watched.overlaps(keys))
            history_->pin(watched, LogIndex(revision).previous(), pin_end_());
}

// The watches on these keys read the revision from the past, once the deletion has ended.
void WatchRegistry::on_detached(const KeyInterval& keys, std::uint64_t revision) {
    for (auto& [number, state] : watches_) {
        if (state.where != Where::present || state.overflow ||
            state.next.revision.value > revision || !interval_of(state.key).overlaps(keys))
            continue;
        fall_behind(number, state, LogIndex(revision));
    }
}

void WatchRegistry::fall_behind(WatchNumber number, State& state, LogIndex revision) {
    if (state.events.empty()) sharers_.push_back(number);
    state.overflow = revision;
    pin_if_recorded(state, revision, revision);
}

// Pinning other keys would only slow down their writes, because their earlier changes are gone.
void WatchRegistry::pin_if_recorded(const State& state, LogIndex from, LogIndex applied) {
    if (state.was_present && history_from(state.key, applied) <= from && from <= applied)
        history_->pin(interval_of(state.key), from.previous(), pin_end_());
}

void WatchRegistry::renew_pins(LogIndex applied) {
    for (const WatchNumber number : turns_)
        if (const auto at = watches_.find(number); at != watches_.end())
            pin_if_recorded(at->second, at->second.next.revision, applied);
}

// A change is encoded once for each form of event, however many watches are on its key.
void WatchRegistry::gather(const Change& change, const WatchIndex& index, const ChangePosition& at,
                           std::uint64_t bytes_max) {
    const WatchOnly unwanted = change.event == KeyEvent::set ? WatchOnly::deletes : WatchOnly::sets;
    const bool full = gathered_bytes_ >= bytes_max;
    std::optional<std::uint32_t> places[2][2];  // The indexes are `previous` and `with_version`.
    std::uint64_t watches = 0;
    index.each(change.key, [&](WatchNumber number) {
        State& state = watches_.at(number);
        ++watches;
        if (at < state.next || state.only == unwanted || state.overflow) return;
        if (state.key.range && !state.key.range->contains(change.key)) return;
        if (state.where != Where::present) {
            if (std::exchange(state.seen_in, at.revision) != at.revision)
                state.seen = state.told = 0;
            if (++state.seen <= state.told) return;
        }
        if (change.value_lost ||
            (state.with_version && change.event == KeyEvent::set && !change.origin))
            return void(forgotten_[number] = at.revision);
        if (state.previous && !change.before) return void(forgotten_.try_emplace(number));
        if (full) return fall_behind(number, state, at.revision);
        std::optional<std::uint32_t>& place = places[state.previous][state.with_version];
        if (!place) place = add_event(event_of(change, state.previous, state.with_version));
        share(number, state, *place);
    });
    if (work_) work_->spend(watches * Work::kCommand / kWatchesPerCommand);
}

std::uint32_t WatchRegistry::add_event(WatchEvent event) {
    gathered_bytes_ += kEventCost + event.pairs.size();
    gathered_.push_back(std::move(event));
    return static_cast<std::uint32_t>(gathered_.size() - 1);
}

void WatchRegistry::share(WatchNumber number, State& state, std::uint32_t event) {
    if (state.events.empty()) sharers_.push_back(number);
    state.events.push_back(event);
    gathered_bytes_ += kShareCost;
}

// They are told nothing of what was gathered.
void WatchRegistry::end_forgotten(LogIndex applied, News& news) {
    for (const auto& [number, lost] : std::exchange(forgotten_, {})) {
        const auto at = watches_.find(number);
        if (at == watches_.end()) continue;
        if (lost) {
            end_compacted(number, lost.next(), news);
            continue;
        }
        news.ended.push_back(
            {number, history_from(at->second.key, applied), WatchEnd::forgotten, incarnation_});
        remove(number);
    }
}

void WatchRegistry::each_telling_previous(
    const std::function<void(const WatchedKey&, LogIndex)>& use) const {
    for (const auto& [number, state] : watches_)
        if (state.previous)
            use(state.key, state.where == Where::present ? LogIndex() : state.next.revision);
}

std::vector<WatchEvent> WatchRegistry::take_gathered() {
    sharers_.clear();
    gathered_bytes_ = 0;
    return std::exchange(gathered_, {});
}

WatchRegistry::News WatchRegistry::applied(LogIndex applied) {
    News news;
    end_forgotten(applied, news);
    for (const WatchNumber number : sharers_) {
        const auto at = watches_.find(number);
        if (at == watches_.end()) continue;  // it ended between two turns of one batch
        WatchShare share{number, std::exchange(at->second.events, {}), applied, false};
        if (at->second.overflow) return_to_the_past(number, at->second, share);
        news.events.shares.push_back(std::move(share));
    }
    news.events.events = take_gathered();
    return news;
}

// The watch gets the revisions that were gathered whole, and reads the rest from the log.
void WatchRegistry::return_to_the_past(WatchNumber number, State& state, WatchShare& share) {
    state.next = {std::exchange(state.overflow, {})};
    std::erase_if(share.events, [&](std::uint32_t event) {
        return LogIndex(gathered_[event].revision) >= state.next.revision;
    });
    share.up_to = state.next.revision.previous();
    share.past = true;
    present_.remove(state.key, number);
    state.where = Where::waits;
    if (share.events.empty()) go_on(number);
}

// ---- the past

// The log cannot be read at all during a long deletion, and the history not for the deleted keys.
bool WatchRegistry::awaits_deletion(const State& state) const {
    const HistoryGap* gap = history_ ? history_->log().gap() : nullptr;
    return gap && (gap->keys.overlaps(interval_of(state.key)) ||
                   state.next.revision < history_from(state.key, state.next.revision));
}

bool WatchRegistry::has_turns() const {
    return std::ranges::any_of(turns_, [this](WatchNumber number) {
        const auto at = watches_.find(number);
        return at != watches_.end() && !awaits_deletion(at->second);
    });
}

std::optional<LogIndex> WatchRegistry::begin_read() {
    if (asked_ || turns_.empty()) return std::nullopt;
    while (!turns_.empty() && !watches_.contains(turns_.front())) turns_.pop_front();
    for (const WatchNumber number : turns_) {
        const auto at = watches_.find(number);
        if (at == watches_.end() || awaits_deletion(at->second)) continue;
        CHECK(at->second.where == Where::past, "only watches of the past take turns");
        asked_ = number;
        return asked_from_ = at->second.next.revision;
    }
    return std::nullopt;
}

// Returns true if the watch reads the history. The offsets of the two sources differ, so a watch
// that changes over inside a revision reads that revision again.
bool WatchRegistry::choose_source(State& state, LogIndex applied) const {
    const bool in_history = state.next.revision >= history_from(state.key, applied);
    if (std::exchange(state.in_history, in_history) != in_history && state.next.offset > 0) {
        state.next.offset = 0;
        state.told = std::max(state.told, std::exchange(state.seen, 0));
    }
    return in_history;
}

// The read also serves the watches that follow most closely, so that many clients that come back
// together cost little more than one.
std::optional<WatchRegistry::HistoryRequest> WatchRegistry::asked_of_history(LogIndex applied) {
    State& first = watches_.at(asked_.value());
    if (!choose_source(first, applied)) return std::nullopt;
    std::vector<std::pair<ChangePosition, WatchNumber>> others;
    for (const WatchNumber number : turns_) {
        const auto at = watches_.find(number);
        if (at == watches_.end() || number == asked_ || at->second.next < first.next) continue;
        if (!awaits_deletion(at->second) && choose_source(at->second, applied) &&
            at->second.next >= first.next)
            others.emplace_back(at->second.next, number);
    }
    const auto end =
        others.begin() + std::min<std::ptrdiff_t>(std::ssize(others), kReadersAtOnce - 1);
    std::ranges::partial_sort(others, end);
    history_readers_ = {*asked_};
    for (auto other = others.begin(); other != end; ++other)
        history_readers_.push_back(other->second);
    std::ranges::sort(history_readers_);

    HistoryRequest request{first.next, {}};
    for (const WatchNumber number : history_readers_) {
        const State& state = watches_.at(number);
        request.wanted.push_back(
            {interval_of(state.key), state.next, state.only != WatchOnly::deletes, state.previous});
    }
    return request;
}

WatchRegistry::News WatchRegistry::read(const HistoryPiece& piece, LogIndex applied) {
    News news;
    CHECK(asked_.has_value(), "one piece is read at a time");
    asked_.reset();
    if (std::exchange(stale_, false)) return news;
    std::vector<WatchNumber> readers;
    ChangePosition from = piece.end;
    for (const WatchNumber number : std::exchange(turns_, {})) {
        const auto at = watches_.find(number);
        if (at == watches_.end()) continue;
        if (at->second.next >= piece.end || !std::ranges::binary_search(history_readers_, number)) {
            turns_.push_back(number);
            continue;
        }
        readers.push_back(number);
        from = std::min(from, at->second.next);
    }
    const WatchIndex index = begin_gathering(readers);
    const ChangePosition reached =
        piece.each(from, [&](const ChangeRecord& record, const ChangePosition& at) {
            if (gathered_bytes_ >= past_bytes_max_) return false;
            gathered_bytes_ += kReadCost;
            Change change{record.event, record.key, record.value.value(), record.revision,
                          record.traceparent};
            change.before = &record.before;
            change.origin = record.origin;
            change.lease = record.lease;
            gather(change, index, at, UINT64_MAX);
            return true;
        });
    end_gathering(readers, reached, applied, news);
    return news;
}

WatchRegistry::News WatchRegistry::read(const LogRead& read, const OutcomeNotes& notes,
                                        LogIndex applied) {
    News news;
    CHECK(asked_.has_value(), "one piece is read at a time");
    asked_.reset();
    if (std::exchange(stale_, false)) return news;
    const Piece piece = piece_of(read, asked_from_, std::max(read.first, notes.first()), applied);
    const std::vector<WatchNumber> readers = choose_readers(piece, applied, news);
    if (readers.empty()) return news;
    end_gathering(readers, gather_past(read, piece, notes, readers, applied), applied, news);
    return news;
}

WatchIndex WatchRegistry::begin_gathering(const std::vector<WatchNumber>& readers) {
    CHECK(gathered_.empty(), "the events of the present are sent before the past is read");
    work_ = nullptr;
    WatchIndex index;
    for (const WatchNumber number : readers) {
        State& state = watches_.at(number);
        index.add(state.key, number);
        if (state.held) share(number, state, add_event(*std::exchange(state.held, {})));
    }
    gathered_bytes_ = 0;
    return index;
}

void WatchRegistry::end_gathering(const std::vector<WatchNumber>& readers,
                                  const ChangePosition& reached, LogIndex applied, News& news) {
    end_forgotten(applied, news);
    for (const WatchNumber number : readers)
        if (watches_.contains(number)) advance(number, reached, applied, news);
    news.events.events = take_gathered();
}

WatchRegistry::Piece WatchRegistry::piece_of(const LogRead& read, LogIndex asked,
                                             LogIndex known_from, LogIndex applied) {
    Piece piece{asked, known_from, {}, {}};
    for (const Batch& batch : read.batches) {
        if (batch.header.last() > applied || batch.header.first < known_from) continue;
        if (!piece.begin) piece.begin = batch.header.first;
        piece.end = batch.header.last();
    }
    CHECK(piece.begin <= piece.end, "storage reads batches in order");
    return piece;
}

// Takes the watches whose next revision is in the piece out of turns_, so that many clients that
// come back together cost little more than one. Ends those whose next revision is gone.
std::vector<WatchNumber> WatchRegistry::choose_readers(const Piece& piece, LogIndex applied,
                                                       News& news) {
    std::vector<WatchNumber> readers;
    for (const WatchNumber number : std::exchange(turns_, {})) {
        const auto at = watches_.find(number);
        if (at == watches_.end()) continue;
        const LogIndex next = at->second.next.revision;
        const LogIndex history = history_from(at->second.key, applied);
        choose_source(at->second, applied);
        if (next < history && piece.covers(next) && readers.size() < kReadersAtOnce) {
            readers.push_back(number);
        } else if (next >= history || piece.covers(next)) {
            turns_.push_back(number);
        } else if (next < piece.known_from) {
            end_compacted(number, std::min(piece.known_from, history), news);
        } else if (next == piece.asked) {  // the log does not have it
            end_compacted(number, piece.begin > next ? std::min(piece.begin, history) : history,
                          news);
        } else {
            turns_.push_back(number);
        }
    }
    return readers;
}

// Reads from the position of the slowest reader, and returns the position at which the bound or the
// piece ended the reading. At least one group of changes is read.
ChangePosition WatchRegistry::gather_past(const LogRead& read, const Piece& piece,
                                          const OutcomeNotes& notes,
                                          const std::vector<WatchNumber>& readers,
                                          LogIndex applied) {
    const WatchIndex index = begin_gathering(readers);
    ChangePosition from{piece.end.next()};
    LogIndex end = piece.end.next();
    for (const WatchNumber number : readers) {
        const State& state = watches_.at(number);
        from = std::min(from, state.next);
        // Only the history has the versions or the previous values for this watch, so the reading
        // stops there.
        if (state.with_version || state.previous)
            end = std::min(end, history_from(state.key, applied));
    }

    ChangePosition group;  // The changes of a group share its position.
    ChangeSinkOf sink([&](const Change& change) {
        gathered_bytes_ += kReadCost;
        gather(change, index, group, UINT64_MAX);
    });
    const ContinueAt within_bound = [&](const ChangePosition& next) {
        group = next;
        return gathered_bytes_ < past_bytes_max_ && next.revision < end;
    };
    for (const Batch& batch : read.batches) {
        if (batch.header.last() < from.revision || batch.header.last() > piece.end) continue;
        const ChangePosition reached = tell_changes(batch, notes, sink, from, within_bound);
        if (reached.revision <= batch.header.last()) return reached;
    }
    return {piece.end.next()};
}

// Everything before `reached` was gathered for the reader. It now moves to the present, waits for
// its client, or queues for its next turn.
void WatchRegistry::advance(WatchNumber reader, const ChangePosition& reached, LogIndex applied,
                            News& news) {
    State& state = watches_.at(reader);
    if (!std::exchange(state.begun, true))
        news.begun.push_back({reader, state.next.revision.previous(), incarnation_.id});
    state.next = std::max(state.next, reached);
    const LogIndex revision = state.next.revision;
    pin_if_recorded(state, revision, applied);

    WatchShare share{reader, std::exchange(state.events, {}), revision.previous(),
                     revision <= applied};
    const auto ends_in_open_revision = [&] {
        return !share.events.empty() &&
               LogIndex(gathered_[share.events.back()].revision) == revision;
    };
    if (ends_in_open_revision()) {
        state.held = gathered_[share.events.back()];
        share.events.pop_back();
        share.more = ends_in_open_revision();
    }
    if (share.past && share.events.empty()) return turns_.push_back(reader);
    // A watch that arrives at the present is told so, even if there was no change for it.
    if (share.past)
        state.where = Where::waits;
    else
        follow_present(reader, state);
    news.events.shares.push_back(std::move(share));
}

WatchRegistry::News WatchRegistry::jumped(LogIndex applied, std::optional<LogIndex> told) {
    News news;
    stale_ = asked_.has_value();
    std::vector<std::pair<WatchNumber, LogIndex>> left_behind;  // Each has its first revision.
    for (auto& [number, state] : watches_) {
        const bool present = state.where == Where::present;
        const LogIndex next =
            present && told ? std::max(state.next.revision, told->next()) : state.next.revision;
        if (next > applied) continue;
        const LogIndex first = told ? history_from(state.key, applied) : applied.next();
        if (next < first) {
            left_behind.emplace_back(number, first);
        } else if (!present) {
            // Another node has recorded this history, and may have used other offsets.
            state.in_history = false;
        } else {
            present_.remove(state.key, number);
            state.next = {next};
            state.where = Where::past;
            turns_.push_back(number);
            // Otherwise the gateway would report progress up to the new index.
            news.events.shares.push_back({number, {}, next.previous(), true});
        }
    }
    for (const auto& [number, first] : left_behind) end_compacted(number, first, news);
    return news;
}

}  // namespace raftbus
