// SPDX-License-Identifier: MPL-2.0
#include "observe/health/figures.hpp"

#include <algorithm>
#include <cmath>
#include <ranges>

#include "messages/catalog.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus::observe {
namespace {

template <class Count>
void subtract(Count& after, const Count& before) {
    if (after >= before) after -= before;
}

void subtract(std::vector<std::uint64_t>& after, const std::vector<std::uint64_t>& before) {
    for (auto&& [count, earlier] : std::views::zip(after, before)) subtract(count, earlier);
}

void subtract(TimeBuckets& after, const TimeBuckets& before) {
    subtract(after.counts, before.counts);
    subtract(after.sum_us, before.sum_us);
}

void subtract(node::PeerCounters& after, const node::PeerCounters& before) {
    subtract(after.sent, before.sent);
    subtract(after.heard, before.heard);
    subtract(after.round_trips, before.round_trips);
    subtract(after.bytes, before.bytes);
    subtract(after.packets, before.packets);
    subtract(after.packets_after_gaps, before.packets_after_gaps);
}

bool is_poll(const RequestTimes& requests) {
    return requests.op == client::info_of(client::kOp<client::Status>).name;
}

// The last bucket has no upper bound, so it gets the one that would follow.
double upper_bound_us(std::size_t bucket) {
    return static_cast<double>(
        TimeBuckets::upper_bound(std::min(bucket, TimeBuckets::kBuckets - 1)).count());
}

}  // namespace

Counters growth_between(const Counters& before, const Counters& after) {
    Counters growth = after;
    for (RequestTimes& requests : growth.requests)
        for (const RequestTimes& earlier : before.requests)
            if (earlier.op == requests.op && earlier.code == requests.code)
                subtract(requests.times, earlier.times);
    for (auto&& [actor, earlier] : std::views::zip(growth.actors, before.actors)) {
        subtract(actor.handled, earlier.handled);
        subtract(actor.turns, earlier.turns);
        subtract(actor.waits, earlier.waits);
    }
    for (node::PeerCounters& peer : growth.peers) subtract(peer, before.of_peer(peer.node.value));
    subtract(growth.time, before.time);
    subtract(growth.syncs, before.syncs);
    subtract(growth.lateness.measured, before.lateness.measured);
    subtract(growth.lateness.late, before.lateness.late);
    subtract(growth.lateness.starved, before.lateness.starved);
    subtract(growth.lateness.cpu_wait, before.lateness.cpu_wait);
    subtract(growth.cpu_time, before.cpu_time);
    subtract(growth.throttled, before.throttled);
    subtract(growth.replies_dropped, before.replies_dropped);
    return growth;
}

TimeBuckets requests_without_polls(const Counters& counters) {
    TimeBuckets all;
    for (const RequestTimes& requests : counters.requests)
        if (!is_poll(requests)) add_times(all, requests.times);
    return all;
}

std::uint64_t messages_without_polls(const Counters& counters, ActorName actor) {
    std::uint64_t polls = 0, messages = 0;
    for (const RequestTimes& requests : counters.requests)
        if (is_poll(requests)) polls += count_of(requests.times);
    const std::vector<std::uint64_t>& handled = counters.of(actor).handled;
    for (MessageType type = 0; type < kMessageCount && type < handled.size(); ++type) {
        if (serves_only_polling(name_of(type))) continue;
        messages += handled[type];
        if (carries_client_frames(name_of(type))) messages -= std::min(handled[type], polls);
    }
    return messages;
}

bool serves_only_polling(std::string_view type) {
    return type.ends_with("Report") || type == "ClientsConnected" || type == "LongestTurn";
}

bool carries_client_frames(std::string_view type) {
    return type == "ClientRequests" || type == "ClientReplies" || type == "RepliesTaken";
}

void add_times(TimeBuckets& sum, const TimeBuckets& more) {
    sum.counts.resize(std::max(sum.counts.size(), more.counts.size()));
    for (auto&& [count, added] : std::views::zip(sum.counts, more.counts)) count += added;
    sum.sum_us += more.sum_us;
}

std::uint64_t count_of(const TimeBuckets& times) {
    return std::ranges::fold_left(times.counts, std::uint64_t{0}, std::plus());
}

Duration mean_of(const TimeBuckets& times) {
    const std::uint64_t count = count_of(times);
    return Duration(count == 0 ? 0 : times.sum_us / count);
}

Duration quantile_of(const TimeBuckets& times, double share) {
    double rank = share * static_cast<double>(count_of(times));
    double lower = 0;
    for (std::size_t bucket = 0; bucket < times.counts.size() && rank > 0; ++bucket) {
        const auto count = static_cast<double>(times.counts[bucket]);
        const double upper = upper_bound_us(bucket);
        if (count >= rank) return Duration(std::llround(lower + (upper - lower) * rank / count));
        rank -= count;
        lower = upper;
    }
    return {};
}

// All durations are assumed to be the same fraction of their bucket's bound. The exact sum gives
// that fraction.
Duration weighted_mean_of(const TimeBuckets& times) {
    double bounds = 0, squares = 0;
    for (std::size_t bucket = 0; bucket < times.counts.size(); ++bucket) {
        const double sum = static_cast<double>(times.counts[bucket]) * upper_bound_us(bucket);
        bounds += sum;
        squares += sum * upper_bound_us(bucket);
    }
    if (bounds == 0) return {};
    return Duration(std::llround(squares / bounds * static_cast<double>(times.sum_us) / bounds));
}

double seconds_in(Duration duration) {
    return std::chrono::duration<double>(duration).count();
}

}  // namespace raftbus::observe
