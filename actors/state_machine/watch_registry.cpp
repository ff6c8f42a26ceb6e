// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/watch_registry.hpp"

#include <algorithm>
#include <utility>

#include "messages/check.hpp"
#include "storage/commands/change_history.hpp"

namespace raftbus {
namespace {
// Watches that are served by one piece of the past: each change is noted for each of them.
constexpr std::size_t kReadersAtOnce = 32;
static_assert(kReadersAtOnce > 0, "the watch whose turn it is reads");

// Finds what the changes of a piece of the past have replaced. It is shown them all, in order.
class LookBack {
public:
    LookBack(const Past& past, LogIndex applied) : past_(past), applied_(applied) {}

    // Null if that is not known. Valid until the next call.
    const std::optional<KvFound>* before(const Change& change) {
        if (std::exchange(revision_, change.revision) != change.revision) times_.clear();
        const LogIndex earlier = LogIndex(change.revision).previous();
        if (earlier < past_.first(KeyInterval::of_key(change.key), applied_)) return nullptr;
        before_ =
            past_.after(change.key, earlier, times_[std::string(change.key)]++).value().before;
        return &before_;
    }

private:
    const Past& past_;
    const LogIndex applied_;
    std::uint64_t revision_ = 0;
    absl::btree_map<std::string, std::size_t, std::less<>> times_;  // that it has changed each key
    std::optional<KvFound> before_;
};

}  // namespace

// ---- beginning and end

WatchRegistry::News WatchRegistry::add(const Watch& watch, LogIndex applied, LogIndex known_from) {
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
    if (from <= applied && from < known_from) return refuse(known_from, WatchEnd::compacted);
    State& state = watches_[watch.watch];
    state.key = {std::string(watch.key.view()), watch.prefix};
    state.next = from;
    state.only = watch.only;
    state.previous = watch.previous;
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
    present_.add(state.key, number);
}

// ---- the present

void WatchRegistry::on_change(const Change& change) {
    gather(change, present_);
}

// A change is encoded once or twice, however many watches are on its key.
void WatchRegistry::gather(const Change& change, const WatchIndex& index) {
    const WatchOnly unwanted = change.event == KeyEvent::set ? WatchOnly::deletes : WatchOnly::sets;
    std::optional<std::uint32_t> plain, with_previous;
    index.each(change.key, [&](WatchNumber number) {
        State& state = watches_.at(number);
        if (LogIndex(change.revision) < state.next || state.only == unwanted) return;
        if (state.previous && !change.before) return void(forgotten_.insert(number));
        std::optional<std::uint32_t>& place = state.previous ? with_previous : plain;
        if (!place) {
            const KvFound before = state.previous ? change.before->value_or(KvFound()) : KvFound();
            place = add_event(change, {state.previous, before.value, before.revision});
        }
        if (state.events.empty()) sharers_.push_back(number);
        state.events.push_back(*place);
        ++noted_;
    });
}

std::uint32_t WatchRegistry::add_event(const Change& change, const client::Previous& previous) {
    std::string pairs;
    client::append_event(pairs, change.event, change.key, change.value, change.revision,
                         change.traceparent, previous);
    gathered_.push_back({change.revision, SharedBytes::own(std::move(pairs)), previous.asked});
    return static_cast<std::uint32_t>(gathered_.size() - 1);
}

// They are told nothing of what was gathered.
void WatchRegistry::end_forgotten(LogIndex applied, News& news) {
    for (const WatchNumber number : std::exchange(forgotten_, {})) {
        const auto at = watches_.find(number);
        if (at == watches_.end()) continue;
        const LogIndex first = past_ ? past_->first(interval_of(at->second.key), applied) : applied;
        news.ended.push_back({number, first.next(), WatchEnd::forgotten, incarnation_});
        remove(number);
    }
}

void WatchRegistry::each_telling_previous(
    const std::function<void(const WatchedKey&, LogIndex)>& use) const {
    for (const auto& [number, state] : watches_)
        if (state.previous) use(state.key, state.where == Where::present ? LogIndex() : state.next);
}

WatchEvents WatchRegistry::take_gathered(LogIndex up_to) {
    WatchEvents events{std::exchange(gathered_, {}), {}};
    for (const WatchNumber number : std::exchange(sharers_, {})) {
        const auto at = watches_.find(number);
        if (at == watches_.end()) continue;  // it ended between two turns of one batch
        CHECK(!at->second.events.empty(), "a sharer has a share");
        events.shares.push_back({number, std::exchange(at->second.events, {}), up_to, false});
    }
    return events;
}

WatchRegistry::News WatchRegistry::applied(LogIndex applied) {
    News news;
    end_forgotten(applied, news);
    news.events = take_gathered(applied);
    return news;
}

// ---- the past

std::optional<LogIndex> WatchRegistry::begin_read() {
    if (asked_) return std::nullopt;
    while (!turns_.empty() && !watches_.contains(turns_.front())) turns_.pop_front();
    if (turns_.empty()) return std::nullopt;
    const State& state = watches_.at(turns_.front());
    CHECK(state.where == Where::past, "only watches of the past take turns");
    asked_ = state.next;
    return asked_;
}

WatchRegistry::News WatchRegistry::read(const LogRead& read, const OutcomeNotes& notes,
                                        LogIndex applied) {
    News news;
    const LogIndex asked = std::exchange(asked_, LogIndex());
    CHECK(bool(asked), "one piece is read at a time");
    if (std::exchange(stale_, false)) return news;
    const Piece piece = piece_of(read, asked, std::max(read.first, notes.first()), applied);
    std::vector<WatchNumber> readers = choose_readers(piece, applied, news);
    gather_past(read, piece, notes, readers, applied);
    std::erase_if(readers, [&](WatchNumber number) { return forgotten_.contains(number); });
    end_forgotten(applied, news);
    news.events = take_gathered(piece.end);
    advance(readers, piece.end, applied, news);
    return news;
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
        const LogIndex next = at->second.next;
        if (piece.covers(next) && readers.size() < kReadersAtOnce) {
            readers.push_back(number);
        } else if (piece.covers(next)) {
            turns_.push_back(number);
        } else if (next < piece.known_from) {
            end_compacted(number, piece.known_from, news);
        } else if (next == piece.asked) {  // the log does not have it
            end_compacted(number, piece.begin > next ? piece.begin : applied.next(), news);
        } else {
            turns_.push_back(number);
        }
    }
    return readers;
}

void WatchRegistry::gather_past(const LogRead& read, const Piece& piece, const OutcomeNotes& notes,
                                const std::vector<WatchNumber>& readers, LogIndex applied) {
    if (readers.empty()) return;
    WatchIndex index;
    std::optional<LookBack> look_back;
    for (const WatchNumber number : readers) {
        index.add(watches_.at(number).key, number);
        if (past_ && watches_.at(number).previous) look_back.emplace(*past_, applied);
    }
    ChangeSinkOf sink([&](Change change) {
        if (look_back) change.before = look_back->before(change);
        gather(change, index);
    });
    for (const Batch& batch : read.batches)
        if (piece.begin <= batch.header.first && batch.header.last() <= piece.end)
            tell_changes(batch, notes, sink);
}

// The readers have been told everything up to `end`. There each of them moves to the present, waits
// for its client, or queues for its next turn.
void WatchRegistry::advance(const std::vector<WatchNumber>& readers, LogIndex end, LogIndex applied,
                            News& news) {
    absl::btree_map<WatchNumber, WatchShare*> shares;
    for (WatchShare& share : news.events.shares) shares[share.watch] = &share;
    for (const WatchNumber number : readers) {
        State& state = watches_.at(number);
        CHECK(state.next <= end, "a reader gets on");
        if (!std::exchange(state.begun, true))
            news.begun.push_back({number, state.next.previous(), incarnation_.id});
        state.next = end.next();
        const auto share = shares.find(number);
        if (end == applied) {
            follow_present(number, state);
        } else if (share != shares.end()) {
            share->second->past = true;
            state.where = Where::waits;
        } else {
            turns_.push_back(number);
        }
    }
    // A watch that arrives at the present is told so, even if there was no change for it.
    if (end == applied)
        for (const WatchNumber number : readers)
            if (!shares.contains(number)) news.events.shares.push_back({number, {}, end, false});
}

WatchRegistry::News WatchRegistry::jumped(LogIndex applied) {
    News news;
    stale_ = bool(asked_);
    std::vector<WatchNumber> left_behind;
    for (const auto& [number, state] : watches_)
        if (state.next <= applied) left_behind.push_back(number);
    for (const WatchNumber number : left_behind) end_compacted(number, applied.next(), news);
    return news;
}

}  // namespace raftbus
