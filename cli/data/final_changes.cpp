// SPDX-License-Identifier: MPL-2.0
#include "cli/data/final_changes.hpp"

#include <algorithm>
#include <chrono>

#include "clients/cpp/blocking/watch_feed.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli {
namespace {

// A watch reports its progress only after this much silence, in which a node could have answered
// about kWatchedKeysMin requests.
constexpr std::uint64_t kSilenceMs = 100, kWatchedKeysMin = 200;
// A request for the history of one key costs about as much as this many events.
constexpr std::uint64_t kEventsPerKeyMax = 20;

blocking::WatchTarget watch_of(std::span<const KeyDifference> changes, std::uint64_t revision) {
    const std::string& first = changes.front().key;
    const auto common_end = std::ranges::mismatch(first, changes.back().key).in1;
    return {.key = std::string(first.begin(), common_end),
            .prefix = true,
            .from = revision,
            .previous = true,
            .progress_ms = kSilenceMs};
}

// Reads the events up to revision `last`. Returns false if there are too many.
bool mark_final(blocking::WatchFeed& feed, std::span<const KeyDifference> changes,
                std::uint64_t last, std::vector<bool>& flags) {
    const std::uint64_t revision = feed.position().from.value_or(0);
    std::vector<bool> seen(changes.size());
    std::uint64_t events = 0;
    while (feed.position().from.value_or(0) <= last) {
        const std::optional<Value> event =
            feed.next(blocking::WatchFeed::Clock::now() + std::chrono::milliseconds(kSilenceMs));
        if (!event) continue;
        if (++events > kEventsPerKeyMax * changes.size()) return false;
        const std::string_view key = (*event)[Field::key].text();
        const auto found = std::ranges::lower_bound(changes, key, {}, &KeyDifference::key);
        if (found == changes.end() || found->key != key) continue;
        const auto index = static_cast<std::size_t>(found - changes.begin());
        flags[index] = !seen[index] && (*event)[Field::revision].number() == revision &&
                       (*event)[Field::event].text() != "expire" &&
                       !(*event)[Field::previous][Field::expiring].is_true();
        seen[index] = true;
    }
    return true;
}

}  // namespace

std::map<std::uint64_t, KeyRange> changed_ranges(blocking::Client& client,
                                                 const std::string& prefix,
                                                 const std::set<std::uint64_t>& revisions) try {
    const std::uint64_t last = *revisions.rbegin();
    if (last > client.ask(client::Get{prefix + '.'})[Field::at].number()) return {};
    blocking::WatchFeed feed(
        client,
        {.key = prefix, .prefix = true, .from = *revisions.begin(), .progress_ms = kSilenceMs},
        [](std::string_view) {});
    std::map<std::uint64_t, KeyRange> ranges;
    while (feed.position().from.value_or(0) <= last) {
        const std::optional<Value> event =
            feed.next(blocking::WatchFeed::Clock::now() + std::chrono::milliseconds(kSilenceMs));
        if (!event || !revisions.contains((*event)[Field::revision].number())) continue;
        const std::string key((*event)[Field::key].text());
        KeyRange& range = ranges.try_emplace((*event)[Field::revision].number(), KeyRange{key, key})
                              .first->second;
        range = {std::min(range.start, key), std::max(range.end.value(), key + '\0')};
    }
    return ranges;
} catch (const Failure& failure) {
    if (failure.exit >= Exit::interrupted) throw;
    return {};
}

std::vector<bool> final_changes(blocking::Client& client, std::span<const KeyDifference> changes,
                                std::uint64_t revision) {
    std::vector<bool> flags(changes.size());
    if (changes.size() < kWatchedKeysMin) return flags;
    const std::uint64_t last = client.ask(client::Get{changes.front().key})[Field::at].number();
    try {
        blocking::WatchFeed feed(client, watch_of(changes, revision), [](std::string_view) {});
        if (mark_final(feed, changes, last, flags)) return flags;
    } catch (const Failure& failure) {
        // A node may refuse the watch and still answer the requests that replace it.
        if (failure.exit == Exit::interrupted) throw;
    }
    return std::vector<bool>(changes.size());
}

}  // namespace raftbus::cli
