// SPDX-License-Identifier: MPL-2.0
// state_machine_reads: the part of the state machine that answers reads: what each of them waits
// for, and how long one of them may hold up everything else.
#include <algorithm>
#include <array>
#include <utility>

#include "actors/state_machine/state_machine.hpp"
#include "messages/check.hpp"
#include "storage/disk/disk.hpp"

namespace raftbus {
namespace {

// Bytes of answers in one burst. The rest waits until the gateway has had its turn.
constexpr std::uint64_t kAnswersAtOnce = 32 << 20;
// A burst of requests. Of more queries than that, few may fit into one turn.
constexpr std::size_t kAnswersExpected = 512;
// Queries that are announced to the state together, see expect().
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

// ---- after a restart

// Everything that was shown before the restart was committed and durable here, so it was in the log
// at start. If a later term has truncated that log since, it did so after everything that was shown
// (Raft §5.4, leader completeness).
bool StateMachine::settled() const {
    const EntryId applied = state_.applied();
    return applied.index >= log_end_.index || applied.term > log_end_.term;
}

void StateMachine::maybe_settle() {
    if (!settled() || mid_batch_) return;
    log_end_ = {};
    for (const EarlyRequest& early : std::exchange(early_, {}))
        std::visit([&](const auto& request) { on(request, early.envelope); }, early.request);
}

// ---- reads

bool StateMachine::may_answer() const {
    return at_one_index() && answered_bytes_ < kAnswersAtOnce && work_.left();
}

bool StateMachine::waits_for_reader(const Query& query) const {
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

void StateMachine::on(const ReadState& read, const Envelope& envelope) {
    if (damage_) return answer_damaged(read, envelope);
    if (!read.at && !settled()) return early_.push_back({envelope, read});
    const bool due = read.at <= state_.applied().index;
    if (due && may_answer()) return answer_or_hold(read, envelope);
    waiting_.emplace(read.at, WaitingRead{envelope, read});
    if (due) answer_waiting();
}

// The first long read continues, if the burst has most of its work left. It does not hold up the
// others: they queue behind it only if they need many turns themselves.
void StateMachine::answer_waiting() {
    if (!at_one_index()) return;
    if (!long_reads_.empty() && !reads_explore_ && may_answer() && work_.fresh()) {
        const WaitingRead first = std::move(long_reads_.front());
        long_reads_.pop_front();
        if (auto rest = answer(first.read, first.envelope))
            long_reads_.push_front({first.envelope, *std::move(rest)});
    }
    while (!disk_reads_.empty() && !reader_.full() && may_answer()) {
        const WaitingRead first = std::move(disk_reads_.front());
        disk_reads_.pop_front();
        answer_or_hold(first.read, first.envelope);
    }
    // Each is taken out first: one that finds the state damaged answers all others that wait.
    const auto due = [this] {
        return !waiting_.empty() && waiting_.begin()->first <= state_.applied().index;
    };
    while (due() && may_answer()) {
        const WaitingRead waited = waiting_.extract(waiting_.begin()).mapped();
        answer_or_hold(waited.read, waited.envelope);
    }
    const bool disk_due = !disk_reads_.empty() && !reader_.full();  // else a fetch brings a turn
    if (due() || disk_due || (!long_reads_.empty() && !reads_explore_)) go_on_later();
}

void StateMachine::answer_or_hold(const ReadState& read, const Envelope& envelope) {
    std::optional<ReadState> rest = answer(read, envelope);
    if (!rest) return;
    long_reads_.push_back({envelope, *std::move(rest)});
    go_on_later();
}

// Answers at least the first query, unless all of them wait for the reader. If that needs more
// turns, returns what is left to do.
std::optional<ReadState> StateMachine::answer(const ReadState& read, const Envelope& envelope) {
    CHECK(at_one_index(), "a half-done batch is shown to nobody");
    CHECK(!damage_, "a damaged state answers nothing");
    CHECK(read.at <= state_.applied().index, "a read waits for its index");
    if (std::ranges::all_of(read.queries,
                            [&](const Query& one) { return waits_for_reader(one); })) {
        disk_reads_.push_back({envelope, read});
        return std::nullopt;
    }
    StateRead reply;
    reply.read = read.read;
    reply.applied = state_.applied().index;
    StateRead later = reply;
    reply.answers.reserve(std::min(read.queries.size(), kAnswersExpected));
    std::uint64_t bytes = 0;
    std::string damage;
    for (std::size_t i = 0; i < read.queries.size() && bytes < read.bytes_max; ++i) {
        if (i > 0 && !work_.left()) break;
        if (i % kReadAhead == 0) expect(std::span(read.queries).subspan(i));
        std::optional<Answer> answer = NoAnswer{};
        const std::size_t wanted = values_.wanted();
        std::optional<Query> rest;
        damage = damage_in([&] {
            const Query& query = read.queries[i];
            answer = waits_for_reader(query) ? AskAgain{} : queries_.answer(query, rest, work_);
        });
        // The gateway decides whether a read that has made progress gets another turn.
        if (rest && *rest != read.queries[i])
            answer = Unfinished{std::get<RangeQuery>(*std::move(rest))};
        if (!answer && i == 0) return unfinished(read);
        if (!answer) break;
        bytes += bytes_of(*answer);
        if (values_.wanted() > wanted)
            later.answers.push_back(std::exchange(*answer, LaterAnswer{}));
        reply.answers.push_back(std::move(*answer));
        if (!damage.empty()) break;
    }
    CHECK(!reply.answers.empty(), "the gateway sends a query, and takes its answer");
    answered_bytes_ += bytes;
    context_.reply(envelope, std::move(reply));
    reader_.fetch(std::move(later), envelope);
    damaged(damage);
    return std::nullopt;
}

ReadState StateMachine::unfinished(const ReadState& read) {
    reader_.fetch();  // what it has passed over is wanted, and would be taken for another's
    reads_explore_ = explore();
    return read;
}

// Has the state fetch what the next queries need in one go instead of one by one.
void StateMachine::expect(std::span<const Query> queries) {
    std::array<std::string_view, kReadAhead> keys;
    std::size_t count = 0;
    for (const Query& query : queries.first(std::min(queries.size(), kReadAhead)))
        if (const auto* get = std::get_if<GetQuery>(&query)) keys[count++] = get->key.view();
    state_.expect({keys.data(), count});
}

}  // namespace raftbus
