// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/read_queue.hpp"

#include <algorithm>
#include <array>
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

std::uint64_t bytes_of(const Item& item) {
    return item.key.size() + item.value.size();
}
std::uint64_t bytes_of(const Answer& answer) {
    if (const auto* get = std::get_if<GetAnswer>(&answer))
        return get->item ? bytes_of(*get->item) : 0;
    if (const auto* timed = std::get_if<TtlAnswer>(&answer))
        return timed->get.item ? bytes_of(*timed->get.item) : 0;
    constexpr std::uint64_t kLeaseBytes = 48;
    if (const auto* leases = std::get_if<LeaseAnswer>(&answer))
        return leases->leases.size() * kLeaseBytes;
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

bool ReadQueue::waits_for_reader(const Query& query) const {
    if (!reader_.full()) return false;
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
    const auto long_due = [this] { return !long_reads_.empty() && !awaits_skip_; };
    const auto disk_due = [this] { return !disk_reads_.empty() && !reader_.full(); };
    const auto index_due = [this] {
        return !by_index_.empty() && by_index_.begin()->first <= state_.applied().index;
    };
    if (long_due() && may_answer() && pacer_.work().fresh() &&
        answer(long_reads_.front().read, long_reads_.front().envelope))
        long_reads_.pop_front();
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
    if (damage_.empty() && (index_due() || disk_due() || long_due())) pacer_.resume_later();
    return std::exchange(damage_, {});
}

void ReadQueue::answer_or_hold(const ReadState& read, const Envelope& envelope) {
    if (answer(read, envelope)) return;
    long_reads_.push_back({envelope, read});
    pacer_.resume_later();
}

// Answers at least the first query, or queues the read if all its queries wait for the reader.
// Returns false if the first query needs more turns.
bool ReadQueue::answer(const ReadState& read, const Envelope& envelope) {
    CHECK(damage_.empty(), "a damaged state answers nothing");
    CHECK(read.at <= state_.applied().index, "a read waits for its index");
    if (std::ranges::all_of(read.queries,
                            [&](const Query& one) { return waits_for_reader(one); })) {
        disk_reads_.push_back({envelope, read});
        return true;
    }
    StateRead reply;
    reply.read = read.read;
    reply.applied = state_.applied().index;
    StateRead later = reply;
    reply.answers.reserve(std::min(read.queries.size(), kAnswersExpected));
    std::uint64_t bytes = 0;
    for (std::size_t i = 0; i < read.queries.size() && bytes < read.bytes_max; ++i) {
        if (i > 0 && !pacer_.work().left()) break;
        if (i % kReadAhead == 0) prefetch(std::span(read.queries).subspan(i));
        std::optional<Answer> answer = NoAnswer{};
        const std::size_t wanted = values_.wanted();
        std::optional<Query> rest;
        damage_ = damage_in([&] {
            const Query& query = read.queries[i];
            answer =
                waits_for_reader(query) ? AskAgain{} : queries_.answer(query, rest, pacer_.work());
        });
        // The gateway decides whether a read that has made progress gets another turn.
        if (rest && *rest != read.queries[i])
            answer = Unfinished{std::get<RangeQuery>(*std::move(rest))};
        if (!answer && i == 0) {
            reader_
                .fetch();  // Otherwise the next read would wait for the values that it requested.
            awaits_skip_ = pacer_.skip_tombstones();
            return false;
        }
        if (!answer) break;
        bytes += bytes_of(*answer);
        if (values_.wanted() > wanted)
            later.answers.push_back(std::exchange(*answer, LaterAnswer{}));
        reply.answers.push_back(std::move(*answer));
        if (!damage_.empty()) break;
    }
    CHECK(!reply.answers.empty(), "the gateway sends a query, and takes its answer");
    answered_bytes_ += bytes;
    context_.reply(envelope, std::move(reply));
    reader_.fetch(std::move(later), envelope);
    return true;
}

void ReadQueue::refuse(const ReadState& read, const Envelope& envelope) {
    StateRead reply;
    reply.read = read.read;
    reply.applied = state_.applied().index;
    reply.answers.resize(read.queries.size(), NoAnswer{});
    context_.reply(envelope, std::move(reply));
}

void ReadQueue::refuse_all() {
    awaits_skip_ = false;
    for (const auto& [index, waiting] : std::exchange(by_index_, {}))
        refuse(waiting.read, waiting.envelope);
    for (auto* reads : {&long_reads_, &disk_reads_})
        for (const Waiting& waiting : std::exchange(*reads, {}))
            refuse(waiting.read, waiting.envelope);
}

// Announces the keys of the next queries, so that the state can load them together.
void ReadQueue::prefetch(std::span<const Query> queries) {
    std::array<std::string_view, kReadAhead> keys;
    std::size_t count = 0;
    for (const Query& query : queries.first(std::min(queries.size(), kReadAhead)))
        if (const auto* get = std::get_if<GetQuery>(&query)) keys[count++] = get->key.view();
    state_.expect({keys.data(), count});
}

}  // namespace raftbus
