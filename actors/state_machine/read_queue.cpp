// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/read_queue.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "actors/state_machine/limits.hpp"
#include "actors/state_machine/packed_scans.hpp"
#include "storage/kv/metadata/parts.hpp"

namespace raftbus {
namespace {

// The bytes of answers in one burst. Further reads wait until the gateway has had its turn.
constexpr std::uint64_t kAnswersAtOnce = 32 << 20;
// The number of queries whose keys are prefetched together.
constexpr std::size_t kReadAhead = 16;
static_assert(kReadAhead > 0, "every kReadAhead-th query announces the next ones");
constexpr std::uint64_t kWorkPerMicrosecond = 10;
// The order in which a turn serves the queues, after the first long read.
constexpr ReadWait kServingOrder[] = {ReadWait::keys, ReadWait::key_reader, ReadWait::history,
                                      ReadWait::value_reader, ReadWait::index};

}  // namespace

bool ReadQueue::may_answer() const {
    return damage_.empty() && answered_bytes_ < kAnswersAtOnce && pacer_.work().left();
}

std::string ReadQueue::add(const ReadState& read, const Envelope& envelope, bool at_one_index) {
    const bool due = at_one_index && read.at <= state_.applied().index;
    if (due && may_answer()) {
        answer_or_hold(read, envelope);
        return std::exchange(damage_, {});
    }
    HeldRead held{envelope, read};
    // Due reads keep the order of their arrival, or a backlog at an old index would starve others.
    if (due) held.read.at = state_.applied().index;
    held_.add(std::move(held), ReadWait::index);
    return due ? answer_due() : std::string();
}

void ReadQueue::recovered() {
    while (held_.size(ReadWait::recovery) > 0)
        held_.add(held_.take_first(ReadWait::recovery), ReadWait::index);
}

bool ReadQueue::awaits_disk() const {
    return std::ranges::any_of(
        std::array{ReadWait::key_reader, ReadWait::keys, ReadWait::history, ReadWait::deletion},
        [this](ReadWait wait) { return held_.size(wait) > 0; });
}

void ReadQueue::renew_pins() {
    held_.each(ReadWait::deletion, [this](const HeldRead& held) {
        for (const Query& query : held.read.queries)
            if (const auto* page = std::get_if<RangeQuery>(&query); page && page->as_of)
                queries_.pin_from(KeyInterval::of(page->scan), page->as_of.next());
    });
}

void ReadQueue::pause_readers(bool paused) {
    key_reader_.pause(paused);
    searcher_.pause(paused);
    if (!paused && awaits_disk()) pacer_.resume_later();
}

bool ReadQueue::key_reader_full() const {
    return held_.size(ReadWait::keys) >= kLoadingReadsMax || key_reader_.full();
}

// Returns the first read whose wait has ended, or null.
const HeldRead* ReadQueue::first_due(ReadWait wait) const {
    const HeldRead* const first = held_.first(wait);
    if (first == nullptr) return nullptr;
    bool due = false;
    switch (wait) {
        case ReadWait::recovery:
            break;
        case ReadWait::index:
            due = first->read.at <= state_.applied().index;
            break;
        case ReadWait::turn:
            due = !awaits_skip_;
            break;
        case ReadWait::value_reader:
            due = !reader_.full();
            break;
        case ReadWait::key_reader:
            due = !key_reader_full();
            break;
        case ReadWait::keys:
            return held_.first(wait, [](const HeldRead& read) { return read.keys->done(); });
        case ReadWait::history:
            due = searcher_.done(first->searches);
            break;
        case ReadWait::deletion:
            due = !state_.parts().deletion;
            break;
    }
    return due ? first : nullptr;
}

std::string ReadQueue::answer_due() {
    if (held_.size() == 0) return {};
    // These reads must leave their queue at once, or the next deletion would keep them there.
    while (first_due(ReadWait::deletion))
        held_.add(held_.take_first(ReadWait::deletion), ReadWait::index);
    answer_long_read();
    for (const ReadWait wait : kServingOrder) answer_due(wait);
    search_history();
    // Reads that wait for a job get their turn when that job ends.
    const auto is_due = [this](ReadWait wait) { return first_due(wait) != nullptr; };
    if (damage_.empty() && (is_due(ReadWait::turn) || std::ranges::any_of(kServingOrder, is_due)))
        pacer_.resume_later();
    return std::exchange(damage_, {});
}

// The first long read continues if the burst has most of its work left. Other reads queue behind it
// only if they need many turns themselves.
void ReadQueue::answer_long_read() {
    if (!first_due(ReadWait::turn) || !may_answer() || !pacer_.work().fresh()) return;
    HeldRead first = held_.take_first(ReadWait::turn);
    if (!answer(first.read, first.envelope, first.stops))
        held_.add(std::move(first), ReadWait::turn, HeldReads::End::front);
}

void ReadQueue::answer_due(ReadWait wait) {
    while (may_answer()) {
        const HeldRead* const due = first_due(wait);
        if (due == nullptr) return;
        const HeldRead held = *held_.take(due->read.read);
        if (held.keys) key_reader_.release(held.keys);
        answer_or_hold(held.read, held.envelope, held.stops, held.searches, held.keys.get());
    }
}

void ReadQueue::search_history() {
    const HeldRead* const first = held_.first(ReadWait::history);
    if (first != nullptr && damage_.empty()) searcher_.advance(first->searches);
}

// `read.keys` holds the keys that the queries have missed, if any.
void ReadQueue::hold(HeldRead read, ReadWait wait) {
    if (wait == ReadWait::keys && key_reader_full()) wait = ReadWait::key_reader;
    if (wait == ReadWait::keys) {
        key_reader_.load(read.keys);
        ++read.stops.keys;
    } else {
        read.keys.reset();
    }
    if (wait == ReadWait::deletion) read.searches.clear();
    held_.add(std::move(read), wait);
    if (wait == ReadWait::history) search_history();
}

void ReadQueue::forget_searches() {
    queries_.forget_searches();
    while (held_.size(ReadWait::history) > 0) {
        const HeldRead held = held_.take_first(ReadWait::history);
        answer_all_with(AskAgain{}, held.read, held.envelope);
    }
    held_.forget_searches();
}

void ReadQueue::drop(ReadNumber number) {
    const std::optional<HeldRead> dropped = held_.take(number);
    if (!dropped) return;
    answer_all_with(AskAgain{}, dropped->read, dropped->envelope);
    if (dropped->keys) key_reader_.release(dropped->keys);
    if (held_.size() > 0) pacer_.resume_later();  // Another read may take its place.
}

void ReadQueue::answer_or_hold(const ReadState& read, const Envelope& envelope, ReadStops stops,
                               std::span<const SharedSearch> searches, const KeySet* loaded) {
    if (answer(read, envelope, stops, searches, loaded)) return;
    held_.add({.envelope = envelope, .read = read, .stops = std::move(stops)}, ReadWait::turn);
    pacer_.resume_later();
}

// Answers at least the first query, or queues the read if all its queries wait for the reader.
// Returns false if the first query needs more turns.
bool ReadQueue::answer(const ReadState& read, const Envelope& envelope, ReadStops& stops,
                       std::span<const SharedSearch> searches, const KeySet* loaded) {
    CHECK(damage_.empty(), "a damaged state answers nothing");
    CHECK(read.at <= state_.applied().index, "a read waits for its index");
    const auto needs_reader = [this](const Query& query) {
        return queries_.may_need_large_value(query);
    };
    if (reader_.full() && std::ranges::all_of(read.queries, needs_reader)) {
        answer_all_with(LaterAnswer{}, read, envelope);
        held_.add({.envelope = envelope, .read = read, .stops = stops}, ReadWait::value_reader);
        return true;
    }
    const auto on_miss =
        stops.keys < kLoadsMax ? KeyLookups::OnMiss::collect : KeyLookups::OnMiss::block;
    const KeyLookups::Pass pass(lookups_, on_miss, loaded, &stops.scan);
    ReadAnswers answers = evaluate(read, searches);
    if (answers.empty()) {
        reader_.fetch();  // Otherwise the next read would wait for this one's values.
        awaits_skip_ = pacer_.skip_tombstones();
        return false;
    }
    answered_bytes_ += answers.bytes();
    ReadAnswers::Replies replies = std::move(answers).finish();
    StateRead reply = reply_to(read, std::move(replies.now));
    pack_long_scans(reply);
    context_.reply(envelope, std::move(reply));
    if (auto* later = std::get_if<ReadAnswers::AfterFetch>(&replies.later)) {
        reader_.fetch(reply_to(read, std::move(later->answers)), envelope);
        return true;
    }
    reader_.fetch();  // Queries without an answer may have requested values too.
    if (auto* later = std::get_if<ReadAnswers::AfterWait>(&replies.later)) {
        // A read that has fewer queries left has advanced.
        if (later->queries.size() < read.queries.size()) stops = {};
        hold({.envelope = envelope,
              .read = {read.read, read.at, std::move(later->queries), read.bytes_max},
              .searches = std::move(later->searches),
              .keys = pass.collected(),
              .stops = stops},
             later->wait);
    }
    return true;
}

// Stops at the limits of the reply and of the turn, and at damage.
ReadAnswers ReadQueue::evaluate(const ReadState& read, std::span<const SharedSearch> searches) {
    CHECK(!read.queries.empty() && read.bytes_max > 0, "the gateway asks for at least one answer");
    ReadAnswers answers(read.queries.size());
    bool may_fetch = !reader_.full();
    for (std::size_t i = 0; i < read.queries.size() && answers.bytes() < read.bytes_max; ++i) {
        if (i > 0 && !pacer_.work().left()) break;
        if (i % kReadAhead == 0) prefetch(std::span(read.queries).subspan(i));
        SharedSearch search = i < searches.size() ? searches[i] : nullptr;
        QueryResult result = result_of(read.queries[i], search, may_fetch);
        if (auto* answer = std::get_if<Answer>(&result)) {
            answers.add(std::move(*answer));
        } else if (auto* unfetched = std::get_if<UnfetchedAnswer>(&result)) {
            answers.add_unfetched(std::move(unfetched->answer));
        } else if (const auto* wait = std::get_if<ReadWait>(&result)) {
            if (*wait == ReadWait::turn) break;
            answers.add_waiting(*wait, read.queries[i], std::move(search));
            may_fetch = false;  // The later reply cannot wait for a fetch as well.
        } else {
            damage_ = std::get<QueryDamage>(result).what;
            answers.add(NoAnswer{});
            break;
        }
    }
    return answers;
}

// Only the clock shows the work of a user's query. A jump of the clock at most ends the turn.
QueryResult ReadQueue::result_of(const Query& query, SharedSearch& search, bool may_fetch) {
    Work& work = pacer_.work();
    if (!std::holds_alternative<MachineQuery>(query))
        return queries_.answer(query, search, may_fetch, work);
    const WallTime began = context_.wall_time();
    QueryResult result = queries_.answer(query, search, may_fetch, work);
    if (const std::int64_t took = context_.wall_time().value - began.value; took > 0)
        work.spend(std::min(static_cast<std::uint64_t>(took) * kWorkPerMicrosecond, kStateWorkMax));
    return result;
}

StateRead ReadQueue::reply_to(const ReadState& read, std::vector<Answer> answers) const {
    return {.read = read.read,
            .applied = state_.applied().index,
            .answers = std::move(answers),
            .last_change = state_.parts().last_change.revision()};
}

void ReadQueue::refuse(const ReadState& read, const Envelope& envelope) {
    answer_all_with(NoAnswer{}, read, envelope);
}

void ReadQueue::answer_all_with(const Answer& answer, const ReadState& read,
                                const Envelope& envelope) {
    StateRead reply;
    reply.read = read.read;
    reply.applied = state_.applied().index;
    reply.answers.resize(read.queries.size(), answer);
    context_.reply(envelope, std::move(reply));
}

void ReadQueue::refuse_all() {
    awaits_skip_ = false;
    const std::vector<HeldRead> reads = held_.take_all();
    // Each release starts jobs for the remaining sets, unless those have been stopped.
    for (const HeldRead& held : reads)
        if (held.keys) held.keys->stop_loading();
    for (const HeldRead& held : reads) {
        refuse(held.read, held.envelope);
        if (held.keys) key_reader_.release(held.keys);
    }
}

// Announces the keys of the next queries, so that the state can load them together.
void ReadQueue::prefetch(std::span<const Query> queries) {
    std::array<std::string_view, kReadAhead> keys;
    std::size_t count = 0;
    for (const Query& query : queries.first(std::min(queries.size(), kReadAhead)))
        if (const auto* get = std::get_if<GetQuery>(&query)) keys[count++] = get->key.view();
    state_.expect_reads({keys.data(), count});
}

}  // namespace raftbus
