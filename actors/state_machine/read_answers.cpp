// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/read_answers.hpp"

#include <algorithm>
#include <numeric>
#include <span>
#include <utility>

#include "base/check.hpp"

namespace raftbus {
namespace {

// Memory is reserved for at most this many answers, because a turn may end long before the last.
constexpr std::size_t kAnswersExpected = 512;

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

std::size_t count_postponed(const std::vector<Answer>& answers) {
    return static_cast<std::size_t>(std::ranges::count_if(
        answers, [](const Answer& answer) { return std::holds_alternative<LaterAnswer>(answer); }));
}

}  // namespace

ReadAnswers::ReadAnswers(std::size_t queries) {
    replies_.now.reserve(std::min(queries, kAnswersExpected));
}

void ReadAnswers::add(Answer&& answer) {
    bytes_ += bytes_of(answer);
    replies_.now.push_back(std::move(answer));
}

void ReadAnswers::add_unfetched(Answer&& answer) {
    bytes_ += bytes_of(answer);
    if (std::holds_alternative<NoLaterReply>(replies_.later)) replies_.later = AfterFetch{};
    auto* const later = std::get_if<AfterFetch>(&replies_.later);
    if (later == nullptr) return add(AskAgain{});
    later->answers.push_back(std::move(answer));
    add(LaterAnswer{});
}

void ReadAnswers::add_waiting(ReadWait wait, const Query& query, SharedSearch search) {
    // Only a whole read waits for that reader. The gateway groups such queries anew.
    if (wait == ReadWait::value_reader) return add(AskAgain{});
    if (std::holds_alternative<NoLaterReply>(replies_.later))
        replies_.later = AfterWait{wait, {}, {}};
    auto* const later = std::get_if<AfterWait>(&replies_.later);
    if (later == nullptr || later->wait != wait) return add(AskAgain{});
    later->queries.push_back(query);
    later->searches.push_back(std::move(search));
    add(LaterAnswer{});
}

ReadAnswers::Replies ReadAnswers::finish() && {
    CHECK(!empty(), "a reply answers at least one query");
    if (const auto* later = std::get_if<AfterFetch>(&replies_.later))
        CHECK(later->answers.size() == count_postponed(replies_.now));
    if (const auto* later = std::get_if<AfterWait>(&replies_.later))
        CHECK(later->queries.size() == count_postponed(replies_.now));
    return std::move(replies_);
}

}  // namespace raftbus
