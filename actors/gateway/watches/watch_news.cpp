// SPDX-License-Identifier: MPL-2.0
// watch_news: what a gateway's watches are told by the state machine, in turns.
#include <algorithm>

#include "actors/gateway/watches/watch_failures.hpp"
#include "actors/gateway/watches/watches.hpp"
#include "messages/check.hpp"
#include "messages/protocol/route.hpp"

namespace raftbus {
namespace {

using client::ErrorCode;
using client::Failure;

// Events in one turn, which then takes some milliseconds.
constexpr std::uint64_t kSaidAtOnce = 8'192;
// Events that may wait for their turn: eight turns' worth.
constexpr std::uint64_t kEventsWaitingMax = 8 * kSaidAtOnce;

// The limits of a client's queue are checked again after this much weight.
constexpr std::uint64_t kCheckedEvery = 64;

// An event counts once more for each KiB.
std::uint64_t weight_of(const WatchEvent& event) {
    return 1 + event.pairs.size() / 1'024;
}

std::uint64_t told_in(const WatchEvents& events) {
    std::uint64_t count = events.shares.size();
    for (const WatchEvent& event : events.events) count += weight_of(event) - 1;
    for (const WatchShare& share : events.shares) count += share.events.size();
    return count;
}

}  // namespace

// ---- news from the state machine

void GatewayWatches::take_news() {
    while (!news_.empty() &&
           std::visit([&](const auto& one) { return take(one); }, news_.front())) {
        if (const auto* events = std::get_if<WatchEvents>(&news_.front()))
            waiting_events_ -= told_in(*events);
        news_.pop_front();
    }
}

void GatewayWatches::on_news(const WatchEvents& events) {
    if (news_.empty() && take(events)) return;
    if (!news_.empty() && waiting_events_ >= kEventsWaitingMax) return return_to_the_past(events);
    waiting_events_ += told_in(events);
    news_.emplace_back(events);
}

// A watch whose first answer still waits has to get what follows it.
void GatewayWatches::return_to_the_past(const WatchEvents& events) {
    WatchEvents rest;
    for (const WatchShare& share : events.shares) {
        const auto at = watches_.find(share.watch);
        if (at == watches_.end()) continue;
        if (share.events.empty() || at->second.request) {
            rest.shares.push_back(share);
            continue;
        }
        leave_behind(at);
    }
    if (rest.shares.empty()) return;
    if (std::ranges::any_of(rest.shares, [](const WatchShare& one) { return !one.events.empty(); }))
        rest.events = events.events;
    waiting_events_ += told_in(rest);
    news_.emplace_back(std::move(rest));
}

bool GatewayWatches::take(LogIndex applied) {
    applied_ = std::max(applied_, applied);
    return true;
}

bool GatewayWatches::take(const Watching& watching) {
    const auto at = watches_.find(watching.watch);
    if (at == watches_.end()) return true;  // it was ended meanwhile
    Watched& watched = at->second;
    watched.told = std::max(watched.told, watching.after);
    watched.incarnation = watching.incarnation;
    watched.checked = true;
    if (!watched.request) return true;  // it was left behind, and continues
    unanswered_.erase(*watched.request);
    const auto request = in_flight_.take(*std::exchange(watched.request, std::nullopt));
    CHECK(request.has_value(), "a watch whose request has expired is gone");
    say(watched, client::WatchingReply{watching.after, watching.incarnation});
    return true;
}

// A single change is a thousand events if a thousand clients watch its prefix.
bool GatewayWatches::take(const WatchEvents& events) {
    CHECK(share_ <= events.shares.size());
    for (; share_ < events.shares.size(); ++share_) {
        if (said_ >= kSaidAtOnce) return false;
        ++said_;
        tell(events, events.shares[share_]);
    }
    share_ = 0;
    return true;
}

void GatewayWatches::tell(const WatchEvents& events, const WatchShare& share) {
    const auto at = watches_.find(share.watch);
    if (at == watches_.end()) return;
    Watched& watched = at->second;
    CHECK(!watched.request, "a watch begins before it is told of changes");
    std::uint64_t unchecked = kCheckedEvery;
    for (std::size_t i = 0; i < share.events.size(); ++i) {
        const WatchEvent& event = events.events.at(share.events[i]);
        if (LogIndex(event.revision) != watched.revision) watched.parts = 0;
        watched.revision = LogIndex(event.revision);
        const bool last = i + 1 == share.events.size();
        const bool more =
            last ? share.more : events.events.at(share.events[i + 1]).revision == event.revision;
        const WatchNumber mark = last && share.past ? share.watch : WatchNumber();
        if (watched.revision == watched.from && watched.parts < watched.from_part) {
            ++watched.parts;
            if (mark)
                context_.tell(ActorName::state_machine, WatchCredit{mark});  // nothing to wait for
            continue;
        }
        if (unchecked >= kCheckedEvery || event.pairs.size() >= ClientStreams::kShortBytes) {
            unchecked = 0;
            if (streams_.full(watched.route, event.pairs.size())) {
                watched.told = std::max(watched.told, watched.revision.previous());
                watched.present = false;
                return leave_behind(at);
            }
        }
        unchecked += weight_of(event);
        said_ += weight_of(event);
        say(watched, client::WatchEventReply{event, more, watched.parts++, ++watched.seq}, mark);
    }
    watched.told = std::max(watched.told, share.up_to);
    watched.present = !share.past;
    if (!share.events.empty()) watched.spoke = context_.now();
}

// The watch gets a new number: what the state machine has sent to the old one is ignored.
void GatewayWatches::leave_behind(ByNumber::iterator at) {
    const WatchNumber before = at->first;
    context_.tell(ActorName::state_machine, Unwatch{before});
    Watched watched = std::move(at->second);
    watched.told = told(watched);
    watched.present = false;
    if (watched.revision > watched.told) {  // the client has the first parts of that revision
        if (watched.from != watched.revision) watched.from_part = 0;
        watched.from = std::exchange(watched.revision, {});
        watched.from_part = std::max(watched.from_part, watched.parts);
    }
    const SharedBytes route = watched.route;
    due_.erase({watched.due, before});
    watches_.erase(at);
    last_watch_ = last_watch_.next();
    Client& client = clients_.find(watched.route.view())->second;
    client.ids.at(watched.id) = last_watch_;
    client.left_behind.insert(last_watch_);
    schedule(last_watch_, watches_[last_watch_] = std::move(watched));
    streams_.await_room(route);
}

bool GatewayWatches::take(const WatchEnded& ended) {
    const auto at = watches_.find(ended.watch);
    if (at == watches_.end()) return true;
    Watched& watched = at->second;
    if (ended.why == WatchEnd::compacted || ended.why == WatchEnd::forgotten || !watched.request)
        end(at, watch_failures::compacted(ended), EndedBy::state_machine);
    else if (!watched.checked)
        ask_newest_(*watched.request);  // this node may lag behind: the leader knows
    else if (ended.why == WatchEnd::ahead)
        end(at, watch_failures::ahead(watched.from, watched.newest), EndedBy::state_machine);
    else
        end(at, watch_failures::other_incarnation(watched.incarnation, ended, watched.newest),
            EndedBy::state_machine);
    return true;
}

// Once this node has applied everything up to `newest`, it knows the incarnation for certain. A
// watch that names none is told the one in which it begins.
void GatewayWatches::on_newest(RequestKey key, LogIndex newest) {
    const auto found = unanswered_.find(key);
    if (found == unanswered_.end()) return;
    const auto at = watches_.find(found->second);
    CHECK(at != watches_.end());
    Watched& watched = at->second;
    watched.checked = true;
    watched.newest = newest;
    if (watched.from > newest.next())
        return end(at, watch_failures::ahead(watched.from, newest), EndedBy::state_machine);
    ask(at->first, watched, watched.from,
        watched.incarnation == 0 ? watched.from.previous() : newest);
}

}  // namespace raftbus
