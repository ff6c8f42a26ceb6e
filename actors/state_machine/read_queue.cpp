// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/read_queue.hpp"

#include <algorithm>
#include <array>
#include <numeric>
#include <utility>

namespace raftbus {
namespace {

// The bytes of answers in one burst. Further reads wait until the gateway has had its turn.
constexpr std::uint64_t kAnswersAtOnce = 32 << 20;
// Memory is reserved for at most this many answers, because a turn may end long before the last.
constexpr std::size_t kAnswersExpected = 512;
// The number of queries whose keys are prefetched together.
constexpr std::size_t kReadAhead = 16;
static_assert(kReadAhead > 0, "every kReadAhead-th query announces the next ones");

std::span<const SharedBytes> keys_of(const LeaseAnswer& answer) {
    return answer.keys ? std::span(*answer.keys) : std::span<const SharedBytes>();
}
std::uint64_t bytes_of(const Item& item) {
    return item.key.size() + item.value.size();
}
std::uint64_t bytes_of(const Answer& answer) {
    if (const auto* get = std::get_if<GetAnswer>(&answer))
        return get->item ? bytes_of(*get->item) : 0;
    if (const auto* timed = std::get_if<TtlAnswer>(&answer))
        return timed->get.item ? bytes_of(*timed->get.item) : 0;
    if (const auto* machine = std::get_if<MachineAnswer>(&answer)) return machine->value.size();
    constexpr std::uint64_t kLeaseBytes = 48;
    if (const auto* leases = std::get_if<LeaseAnswer>(&answer))
        return std::transform_reduce(keys_of(*leases).begin(), keys_of(*leases).end(),
                                     leases->leases.size() * kLeaseBytes, std::plus<>(),
                                     [](const SharedBytes& key) { return key.size(); });
    std::uint64_t bytes = 0;
    if (const auto* scan = std::get_if<ScanAnswer>(&answer))
        for (const Item& item : scan->items) bytes += bytes_of(item);
    if (const auto* history = std::get_if<HistoryAnswer>(&answer))
        for (const KeyVersion& version : history->versions)
            bytes += history->key.size() + version.value.size();
    return bytes;
}

}  // namespace

bool ReadQueue::may_answer() const {
    return damage_.empty() && answered_bytes_ < kAnswersAtOnce && pacer_.work().left();
}

bool ReadQueue::may_need_large_value(const Query& query) const {
    if (const auto* get = std::get_if<GetQuery>(&query))
        return values_.on_disk_only(get->key.view());
    if (const auto* key = std::get_if<TtlQuery>(&query))
        return values_.on_disk_only(key->key.view());
    if (const auto* key = std::get_if<HistoryQuery>(&query))
        return values_.on_disk_only(key->key.view());
    const auto* range = std::get_if<RangeQuery>(&query);
    const ScanQuery* scan = range ? &range->scan : std::get_if<ScanQuery>(&query);
    return scan && !scan->keys_only;
}

std::string ReadQueue::add(const ReadState& read, const Envelope& envelope, bool at_one_index) {
    const bool due = at_one_index && read.at <= state_.applied().index;
    if (due && may_answer()) {
        answer_or_hold(read, envelope);
        return std::exchange(damage_, {});
    }
    by_index_.emplace(read.at, Waiting{envelope, read});
    return due ? answer_due() : std::string();
}

// The first long read continues if the burst has most of its work left. Other reads queue behind it
// only if they need many turns themselves.
std::string ReadQueue::answer_due() {
    if (!state_.parts().deletion)
        for (Waiting& waiting : std::exchange(deletion_reads_, {}))
            by_index_.emplace(waiting.read.at, std::move(waiting));
    const auto long_due = [this] { return !long_reads_.empty() && !awaits_skip_; };
    const auto disk_due = [this] { return !disk_reads_.empty() && !reader_.full(); };
    const auto index_due = [this] {
        return !by_index_.empty() && by_index_.begin()->first <= state_.applied().index;
    };
    if (long_due() && may_answer() && pacer_.work().fresh() &&
        answer(long_reads_.front().read, long_reads_.front().envelope))
        long_reads_.pop_front();
    const bool loaded_due = !answer_loaded();
    answer_searched();
    while (disk_due() && may_answer()) {
        const Waiting first = std::move(disk_reads_.front());
        disk_reads_.pop_front();
        answer_or_hold(first.read, first.envelope);
    }
    while (index_due() && may_answer()) {
        const Waiting first = by_index_.extract(by_index_.begin()).mapped();
        answer_or_hold(first.read, first.envelope);
    }
    // Reads that wait for a job get their turn when that job ends.
    if (damage_.empty() &&
        (loaded_due || history_reads_.due() || index_due() || disk_due() || long_due()))
        pacer_.resume_later();
    return std::exchange(damage_, {});
}

// Answers the reads whose keys are loaded, and retries those for which the reader was full. Returns
// false if the burst does not allow all of them.
bool ReadQueue::answer_loaded() {
    while (!key_reads_.empty()) {
        const bool full = key_reader_.full();
        const auto due = std::ranges::find_if(key_reads_, [full](const Loading& loading) {
            return loading.keys ? loading.keys->done() : !full;
        });
        if (due == key_reads_.end()) break;
        if (!may_answer()) return false;
        const Loading loaded = std::move(*due);
        key_reads_.erase(due);
        key_reader_.release(loaded.keys);
        answer_or_hold(loaded.read, loaded.envelope, loaded.searches, loaded.keys.get());
    }
    return true;
}

void ReadQueue::answer_searched() {
    while (history_reads_.due() && may_answer()) {
        const Waiting first = history_reads_.take();
        answer_or_hold(first.read, first.envelope, first.searches);
    }
    if (damage_.empty()) history_reads_.start_job();
}

void ReadQueue::hold(Waiting read, Awaited awaited, std::shared_ptr<KeySet> keys) {
    switch (awaited) {
        case Awaited::keys:
            return load_keys(std::move(read), std::move(keys));
        case Awaited::history:
            history_reads_.add(std::move(read));
            if (damage_.empty()) history_reads_.start_job();
            return;
        case Awaited::deletion:
            return deletion_reads_.push_back({read.envelope, std::move(read.read)});
    }
}

void ReadQueue::forget_searches() {
    queries_.forget_searches();
    for (Loading& loading : key_reads_) loading.searches.clear();
    for (const Waiting& waiting : history_reads_.remove_all())
        answer_all_with(AskAgain{}, waiting.read, waiting.envelope);
}

void ReadQueue::load_keys(Waiting read, std::shared_ptr<KeySet> keys) {
    if (key_reader_.full())
        keys.reset();
    else
        key_reader_.load(keys);
    key_reads_.push_back({std::move(read), std::move(keys)});
}

void ReadQueue::drop(ReadNumber number) {
    if (const std::optional<Waiting> dropped = history_reads_.remove(number)) {
        answer_all_with(AskAgain{}, dropped->read, dropped->envelope);
        return pacer_.resume_later();
    }
    const auto found = std::ranges::find(key_reads_, number,
                                         [](const Loading& loading) { return loading.read.read; });
    if (found == key_reads_.end()) return;
    answer_all_with(AskAgain{}, found->read, found->envelope);
    key_reader_.release(found->keys);
    key_reads_.erase(found);
    if (awaits_disk()) pacer_.resume_later();  // The reader may have room for another read.
}

void ReadQueue::answer_or_hold(const ReadState& read, const Envelope& envelope,
                               std::span<const SharedSearch> searches, const KeySet* loaded) {
    if (answer(read, envelope, searches, loaded)) return;
    long_reads_.push_back({envelope, read});
    pacer_.resume_later();
}

// Answers at least the first query, or queues the read if all its queries wait for the reader.
// Returns false if the first query needs more turns. A read gets only one later reply, so its
// queries wait for one of large values, keys, the history and a deletion. The gateway asks again
// for the others.
bool ReadQueue::answer(const ReadState& read, const Envelope& envelope,
                       std::span<const SharedSearch> searches, const KeySet* loaded) {
    CHECK(damage_.empty(), "a damaged state answers nothing");
    CHECK(read.at <= state_.applied().index, "a read waits for its index");
    bool takes_large_values = !reader_.full();
    if (!takes_large_values && std::ranges::all_of(read.queries, [&](const Query& one) {
            return may_need_large_value(one);
        })) {
        disk_reads_.push_back({envelope, read});
        return true;
    }
    StateRead reply;
    reply.read = read.read;
    reply.applied = state_.applied().index;
    StateRead later = reply;
    reply.answers.reserve(std::min(read.queries.size(), kAnswersExpected));
    Waiting missed{envelope, {read.read, read.at, {}, read.bytes_max}};
    Awaited awaited = Awaited::keys;  // by the missed queries
    const KeyLookups::Pass pass(lookups_, KeyLookups::OnMiss::collect, loaded);
    std::uint64_t bytes = 0, misses = lookups_.misses();
    for (std::size_t i = 0; i < read.queries.size() && bytes < read.bytes_max; ++i) {
        if (i > 0 && !pacer_.work().left()) break;
        if (i % kReadAhead == 0) prefetch(std::span(read.queries).subspan(i));
        std::optional<Answer> answer = NoAnswer{};
        const std::size_t wanted = values_.wanted();
        std::optional<Query> rest;
        SharedSearch search = i < searches.size() ? searches[i] : nullptr;
        const Query& query = read.queries[i];
        std::optional<Awaited> needs;
        if (state_.parts().deletion && queries_.awaits_deletion(query)) needs = Awaited::deletion;
        damage_ = damage_in([&] {
            if (needs) return;
            answer = !takes_large_values && may_need_large_value(query)
                         ? AskAgain{}
                         : queries_.answer(query, rest, search, pacer_.work());
        });
        if (!answer && search && search->pending) needs = Awaited::history;
        if (std::exchange(misses, lookups_.misses()) != lookups_.misses()) needs = Awaited::keys;
        if (needs && damage_.empty()) {
            takes_large_values = false;
            if (missed.read.queries.empty()) awaited = *needs;
            const bool waits = later.answers.empty() && awaited == *needs;
            if (waits) {
                missed.read.queries.push_back(read.queries[i]);
                missed.searches.push_back(std::move(search));
            }
            answer = waits ? Answer(LaterAnswer{}) : AskAgain{};
            rest.reset();
        }
        // The gateway decides whether a read that has made progress gets another turn.
        if (rest && *rest != read.queries[i])
            answer = Unfinished{std::get<RangeQuery>(*std::move(rest))};
        if (!answer && i == 0) {
            // Otherwise the next read would wait for the values that this one has requested.
            reader_.fetch();
            awaits_skip_ = pacer_.skip_tombstones();
            return false;
        }
        if (!answer) break;
        bytes += bytes_of(*answer);
        if (values_.wanted() > wanted) {
            if (missed.read.queries.empty())
                later.answers.push_back(std::exchange(*answer, LaterAnswer{}));
            else
                answer = AskAgain{};
        }
        reply.answers.push_back(std::move(*answer));
        if (!damage_.empty()) break;
    }
    CHECK(!reply.answers.empty(), "the gateway sends a query, and takes its answer");
    answered_bytes_ += bytes;
    context_.reply(envelope, std::move(reply));
    reader_.fetch(std::move(later), envelope);
    if (!missed.read.queries.empty()) hold(std::move(missed), awaited, pass.collected());
    return true;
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
    for (const auto& [index, waiting] : std::exchange(by_index_, {}))
        refuse(waiting.read, waiting.envelope);
    for (auto* reads : {&long_reads_, &disk_reads_, &deletion_reads_})
        for (const Waiting& waiting : std::exchange(*reads, {}))
            refuse(waiting.read, waiting.envelope);
    for (const Waiting& waiting : history_reads_.remove_all())
        refuse(waiting.read, waiting.envelope);
    for (const Loading& loading : key_reads_)
        if (loading.keys) loading.keys->stop_loading();
    for (const Loading& loading : std::exchange(key_reads_, {})) {
        refuse(loading.read, loading.envelope);
        key_reader_.release(loading.keys);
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
