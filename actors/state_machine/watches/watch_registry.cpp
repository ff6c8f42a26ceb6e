// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/watches/watch_registry.hpp"

#include <algorithm>
#include <utility>

#include "actors/state_machine/watches/log_piece.hpp"
#include "base/check.hpp"

namespace raftbus {
namespace {
// Watches that are served by one piece of the past: each change is noted for each of them.
constexpr std::size_t kReadersAtOnce = 128;
static_assert(kReadersAtOnce > 0, "the watch whose turn it is reads");
// The watch that has waited longest lets slower watches lead this many reads in a row.
constexpr std::uint32_t kOvertakesMax = 7;

// What counts against the bounds besides the bytes of events: for an event, for each watch that
// shares it, and for each change that is read from the past.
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
    const auto end = watch.end ? std::optional(watch.end->view()) : std::nullopt;
    return {.key = {}, .range = KeyInterval::of(key, end)};
}

// ---- beginning and end

WatchRegistry::News WatchRegistry::add(const Watch& watch, LogIndex applied, LogIndex known_from,
                                       LogIndex floor, LogIndex quiet_from) {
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
    const bool has_past = from < (quiet_from ? quiet_from : applied.next());
    const auto end_of_skip = [&](LogIndex first, LogIndex last) {
        return history_ ? history_->skipped().end_of_overlap(first, last) : LogIndex();
    };
    // Revisions have gaps, so the compacted ones may have had no change. The history can tell,
    // unless a move has skipped revisions: those stand for the unknown changes of its source.
    const bool may_be_in_gap =
        from < floor && history_from({"", true}, applied) <= from && !end_of_skip(from, floor);
    if (has_past && from < known_from && !may_be_in_gap)
        return refuse(known_from, WatchEnd::compacted);
    if (const LogIndex end = end_of_skip(from.previous(), from.previous());
        from < end && from != floor)
        return refuse(end, WatchEnd::compacted);
    State& state = watches_[watch.watch];
    state.key = watched_key(watch);
    state.with_version = watch.with_version;
    state.cursor = WatchCursor(from);
    state.only = watch.only;
    state.previous = watch.previous;
    telling_previous_ += state.previous;
    if (has_past) {
        state.where = Where::past;
        turns_.push_back(watch.watch);
        state.floor = floor;
        state.begun = source_for(state, applied) == PastSource::history && !state.is_below_floor();
        if (state.begun) news.begun.push_back({watch.watch, from.previous(), incarnation_.id});
        return news;
    }
    follow_present(watch.watch, state);
    state.begun = true;
    news.begun.push_back({watch.watch, from.previous(), incarnation_.id});
    news.events.shares.push_back({watch.watch, {}, applied, false});
    return news;
}

void WatchRegistry::defer(WatchNumber watch) {
    CHECK(may_defer(watch));
    turns_.pop_back();
    deferred_.push_back(watch);
}

void WatchRegistry::release_deferred() {
    turns_.append_range(deferred_);
    deferred_.clear();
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
        needed |= state.previous && !state.overflow;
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
            state.cursor.revision().value > revision || !interval_of(state.key).overlaps(keys))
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
            pin_if_recorded(at->second, at->second.cursor.revision(), applied);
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
        if (at < state.cursor.next() || state.only == unwanted || state.overflow) return;
        if (state.where != Where::present && !state.cursor.pass(at)) return;
        if (change.value_lost ||
            (state.with_version && change.event == KeyEvent::set && !change.origin)) {
            forgotten_[number] = std::max(forgotten_[number], at.revision);
            return;
        }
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
            use(state.key, state.where == Where::present ? LogIndex() : state.cursor.revision());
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
    state.cursor = WatchCursor(std::exchange(state.overflow, {}));
    std::erase_if(share.events, [&](std::uint32_t event) {
        return LogIndex(gathered_[event].revision) >= state.cursor.revision();
    });
    share.up_to = state.cursor.revision().previous();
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
                   state.cursor.revision() < history_from(state.key, state.cursor.revision()));
}

bool WatchRegistry::has_turns() const {
    return std::ranges::any_of(turns_, [this](WatchNumber number) {
        const auto at = watches_.find(number);
        return at != watches_.end() && !awaits_deletion(at->second);
    });
}

PastSource WatchRegistry::source_for(const State& state, LogIndex applied) const {
    return state.cursor.revision() >= history_from(state.key, applied) ? PastSource::history
                                                                       : PastSource::log;
}

const WatchRegistry::PastRequest* WatchRegistry::begin_read(LogIndex applied) {
    if (reading_ || turns_.empty()) return nullptr;
    while (!turns_.empty() && !watches_.contains(turns_.front())) turns_.pop_front();
    const std::optional<WatchNumber> turn = choose_leader();
    if (!turn) return nullptr;
    State& first = watches_.at(*turn);
    CHECK(first.where == Where::past, "only watches of the past take turns");
    const PastSource source = source_for(first, applied);
    first.cursor.read_from(source);

    Reading& reading = reading_.emplace(
        Reading{{source, first.cursor.next(), {}}, close_followers(*turn, source, applied)});
    reading.readers.push_back(*turn);
    std::ranges::sort(reading.readers);
    for (const WatchNumber number : reading.readers) {
        const State& state = watches_.at(number);
        reading.request.wanted.push_back({interval_of(state.key), state.cursor.next(),
                                          state.only != WatchOnly::deletes, state.previous});
        if (state.is_below_floor())
            reading.request.wanted.push_back(
                {.keys = {}, .from = state.cursor.next(), .values = false, .previous = false});
    }
    return &reading.request;
}

// The slowest watch leads, so that it reaches the others and then shares their reads. A watch that
// has fallen out of the present keeps its turn, because its changes are kept only for a while.
std::optional<WatchNumber> WatchRegistry::choose_leader() {
    std::optional<WatchNumber> longest_waiting, slowest;
    LogIndex slowest_at;
    for (const WatchNumber number : turns_) {
        const auto at = watches_.find(number);
        if (at == watches_.end() || awaits_deletion(at->second)) continue;
        if (const LogIndex revision = at->second.cursor.revision();
            !slowest || revision < slowest_at) {
            slowest = number;
            slowest_at = revision;
        }
        if (longest_waiting) continue;
        longest_waiting = number;
        if (at->second.was_present || overtakes_ == kOvertakesMax) break;
    }
    overtakes_ = slowest == longest_waiting ? 0 : overtakes_ + 1;
    return slowest;
}

// A read also serves the watches that follow most closely, so that many clients that come back
// together cost little more than one.
std::vector<WatchNumber> WatchRegistry::close_followers(WatchNumber first, PastSource source,
                                                        LogIndex applied) {
    const ChangePosition from = watches_.at(first).cursor.next();
    std::vector<std::pair<ChangePosition, WatchNumber>> others;
    for (const WatchNumber number : turns_) {
        const auto at = watches_.find(number);
        if (at == watches_.end() || number == first) continue;
        State& state = at->second;
        if (state.cursor.revision() < from.revision || awaits_deletion(state) ||
            source_for(state, applied) != source)
            continue;
        state.cursor.read_from(source);
        if (state.cursor.next() >= from) others.emplace_back(state.cursor.next(), number);
    }
    const auto end =
        others.begin() + std::min<std::ptrdiff_t>(std::ssize(others), kReadersAtOnce - 1);
    std::ranges::partial_sort(others, end);
    std::vector<WatchNumber> followers;
    for (auto other = others.begin(); other != end; ++other) followers.push_back(other->second);
    return followers;
}

HistoryPiece WatchRegistry::piece_from(const LogRead& read, const OutcomeNotes& notes,
                                       LogIndex applied) {
    CHECK(reading_ && reading_->request.source == PastSource::log, "the log was asked");
    if (reading_->stale) return {};  // Those batches do not belong to these notes.
    for (const Batch& batch : read.batches)
        if (batch.header.kind == BatchKind::tick && batch.header.count > 1)
            forget_readers_within(batch.header);
    // Only the history has versions and previous values, so the piece ends where a reader can get
    // them.
    LogIndex until = applied.next();
    for (const WatchNumber number : reading_->readers) {
        const auto at = watches_.find(number);
        if (at != watches_.end() && (at->second.with_version || at->second.previous))
            until = std::min(until, history_from(at->second.key, applied));
    }
    const PastRequest& request = reading_->request;
    return piece_from_log(read, notes,
                          {request.from, request.wanted, applied, until, past_bytes_max_});
}

// A watch that resumes after a skipped revision has that revision from the source of a move.
void WatchRegistry::forget_readers_within(const BatchHeader& skip) {
    for (const WatchNumber number : reading_->readers) {
        const auto at = watches_.find(number);
        if (at == watches_.end()) continue;
        const LogIndex from = at->second.cursor.revision();
        if (skip.first < from && from < skip.last() && from != at->second.floor)
            forgotten_[number] = skip.last().previous();
    }
}

WatchRegistry::News WatchRegistry::read(const HistoryPiece& piece, LogIndex applied) {
    CHECK(reading_.has_value(), "one piece is read at a time");
    const Reading reading = *std::exchange(reading_, std::nullopt);
    News news;
    if (reading.stale) return news;
    const std::vector<WatchNumber> readers = take_readers(reading, piece, applied, news);
    ChangePosition from = piece.end;
    for (const WatchNumber number : readers)
        from = std::min(from, watches_.at(number).cursor.next());

    check_floors(piece, readers);
    const WatchIndex index = begin_gathering(readers);
    const ChangePosition reached =
        piece.each(from, [&](const ChangeRecord& record, const ChangePosition& at) {
            if (gathered_bytes_ >= past_bytes_max_) return false;
            gathered_bytes_ += kReadCost;
            gather({.event = record.event,
                    .key = record.key,
                    .value = record.value.value_or(""),
                    .revision = record.revision,
                    .traceparent = record.traceparent,
                    .before = piece.has_previous ? &record.before : nullptr,
                    .value_lost = !record.value,
                    .lease = record.lease,
                    .origin = record.origin},
                   index, at, UINT64_MAX);
            return true;
        });
    end_forgotten(applied, news);
    for (const WatchNumber number : readers)
        if (watches_.contains(number)) advance(number, reached, applied, news);
    news.events.events = take_gathered();
    return news;
}

void WatchRegistry::check_floors(const HistoryPiece& piece,
                                 const std::vector<WatchNumber>& readers) {
    for (const WatchNumber number : readers) {
        const State& state = watches_.at(number);
        if (!state.is_below_floor()) continue;
        const ChangePosition first_change = piece.each(
            state.cursor.next(), [](const ChangeRecord&, const ChangePosition&) { return false; });
        if (first_change < piece.end && first_change.revision < state.floor)
            forgotten_[number] = state.floor.previous();
    }
}

// Takes the readers whose next change is in the piece out of turns_. Ends those whose next revision
// is in neither source.
std::vector<WatchNumber> WatchRegistry::take_readers(const Reading& reading,
                                                     const HistoryPiece& piece, LogIndex applied,
                                                     News& news) {
    std::vector<WatchNumber> readers;
    for (const WatchNumber number : std::exchange(turns_, {})) {
        const auto at = watches_.find(number);
        if (at == watches_.end()) continue;
        const State& state = at->second;
        const ChangePosition next = state.cursor.next();
        const bool asked = std::ranges::binary_search(reading.readers, number);
        if (asked && piece.begin <= next && next < piece.end)
            readers.push_back(number);
        else if (asked && next < piece.begin && source_for(state, applied) == PastSource::log)
            end_compacted(number,
                          std::max(state.floor, std::min(piece.begin.revision,
                                                         history_from(state.key, applied))),
                          news);
        else
            turns_.push_back(number);
    }
    return readers;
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

// Everything before `reached` was gathered for the reader. It now moves to the present, waits for
// its client, or queues for its next turn.
void WatchRegistry::advance(WatchNumber reader, const ChangePosition& reached, LogIndex applied,
                            News& news) {
    State& state = watches_.at(reader);
    if (!std::exchange(state.begun, true))
        news.begun.push_back({reader, state.cursor.revision().previous(), incarnation_.id});
    state.cursor.advance_to(reached);
    const LogIndex revision = state.cursor.revision();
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
    if (reading_) reading_->stale = true;
    std::vector<std::pair<WatchNumber, LogIndex>> left_behind;  // Each has its first revision.
    for (auto& [number, state] : watches_) {
        const bool present = state.where == Where::present;
        const LogIndex revision = state.cursor.revision();
        const LogIndex next = present && told ? std::max(revision, told->next()) : revision;
        if (next > applied) continue;
        const LogIndex first = told ? history_from(state.key, applied) : applied.next();
        if (next < first) {
            left_behind.emplace_back(number, first);
        } else if (!present) {
            // Another node has recorded this history, and may have used other offsets.
            state.cursor.rewind();
        } else {
            present_.remove(state.key, number);
            state.cursor = WatchCursor(next);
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
