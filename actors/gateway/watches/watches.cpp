// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/watches/watches.hpp"

#include <algorithm>

#include "actors/gateway/watches/watch_failures.hpp"
#include "messages/auth/budget.hpp"
#include "messages/check.hpp"
#include "messages/protocol/route.hpp"

namespace raftbus {
namespace {

using client::ErrorCode;
using client::Failure;

// How often to look after a watch whose client did not ask to be told its progress.
constexpr Duration kLookAfter = 60s;
// Watches of one client that continue at the same time after they were left behind: each of them
// may fill the client's queue again.
constexpr std::size_t kContinueAtOnce = 8;
// Bytes of a watch, besides its key, its id and its route, which is stored twice.
constexpr std::uint64_t kWatchOverhead = 512;
// The limits of a client's queue are checked again after this much weight of events.
constexpr std::uint64_t kCheckedEvery = 64;

// True if the route has frames that the client or a proxy has added.
bool proxied(std::string_view route) {
    std::string_view rest = route.substr(client_of(route).size());
    const auto next = take_frame(rest);
    return next && !next->empty();
}

// Returns true if an event reaches two watches or more on average.
bool fans_out(const WatchEvents& events) {
    std::size_t deliveries = 0;
    for (const WatchShare& share : events.shares) deliveries += share.events.size();
    return deliveries >= 2 * events.events.size();
}

}  // namespace

GatewayWatches::GatewayWatches(Context& context, TimerTable& timers, const GatewayOptions& options,
                               InFlight& in_flight, Replies& replies)
    : context_(context),
      options_(options),
      in_flight_(in_flight),
      replies_(replies),
      streams_(context, timers, options.streams, *this),
      progress_timer_(context, timers, gateway_timer::kProgress, [this] { ask_leader_age(); }),
      inbox_(timers, [this] { take_waiting_news(); }),
      leaderless_(timers, gateway_timer::kLeaderless,
                  [this] { end_all(watch_failures::kLeaderless); }) {}

// ---- requests

void GatewayWatches::add(RequestKey key, const client::Watch& watch) {
    const InFlightRequest* request = in_flight_.find(key);
    CHECK(request != nullptr);
    if (const auto failure = refusal(*request, watch)) return replies_.give(key, *failure);
    const std::string_view route = request->route.view();
    last_watch_ = last_watch_.next();
    Client& client = clients_[std::string(route)];
    client.ids[request->id] = last_watch_;
    client.heard = context_.now();
    ++by_connection_[std::string(client_of(route))];
    Watched& watched = watches_[last_watch_];
    watched.route = request->route;
    watched.id = request->id;
    watched.key = SharedBytes::copy(watch.key);
    watched.prefix = watch.prefix;
    watched.only = watch.only;
    watched.previous = watch.previous;
    watched.with_version = watch.with_version;
    watched.range = watch.range;
    if (watch.end) watched.end = SharedBytes::copy(*watch.end);
    watched.request = key;
    watched.name = request->request;
    watched.caller = request->caller;
    ++by_name_[watched.caller.holder];
    bytes_ += bytes_of(watched);
    const auto time_of = [&](std::uint64_t ms) -> Duration {
        return std::chrono::milliseconds(
            std::min(ms, static_cast<std::uint64_t>(options_.timeout_max / 1ms)));
    };
    if (watch.progress_ms) watched.progress = time_of(*watch.progress_ms);
    if (watch.keepalive_ms) watched.keepalive = time_of(*watch.keepalive_ms);
    if (watch.from) watched.from = LogIndex(std::max<std::uint64_t>(*watch.from, 1));
    watched.from_part = watch.from_part;
    watched.incarnation = watch.incarnation;
    watched.spoke = context_.now();
    unanswered_[key] = last_watch_;
    schedule(last_watch_, watched);
    ask(last_watch_, watched, watched.from);
}

std::optional<Failure> GatewayWatches::refusal(const InFlightRequest& request,
                                               const client::Watch& watch) {
    const auto busy = [](std::string why) { return Failure{ErrorCode::busy, std::move(why), {}}; };
    const auto at_limit = [](std::string why) {
        return Failure{.code = ErrorCode::busy,
                       .message = std::move(why),
                       .reason = Incident::Reason::watch_limit};
    };
    const std::string_view route = request.route.view();
    if (expelled_) return busy("this node was removed from the cluster: watch at another one");
    if (request.id.size() > options_.watch_id_bytes_max)
        return Failure{ErrorCode::too_large,
                       "the field 'id' of a WATCH holds " + std::to_string(request.id.size()) +
                           " bytes; the limit is " + std::to_string(options_.watch_id_bytes_max),
                       {}};
    const auto client = clients_.find(route);
    if (client != clients_.end() && client->second.ids.contains(request.id))
        return Failure{ErrorCode::bad_request,
                       "this connection already has a watch with this id: CANCEL it first, or use "
                       "another id",
                       {}};
    const auto connection = by_connection_.find(client_of(route));
    if (connection != by_connection_.end() && connection->second >= options_.watches_per_client_max)
        return at_limit("this connection has " + std::to_string(connection->second) +
                        " watches, its limit (node option watches-per-client-max): watch a prefix "
                        "instead of its keys");
    if (streams_.full(request.route))
        return busy(
            "this client has too many unread events: read them before you start another watch");
    if (watches_.size() >= options_.watches_max && !make_room())
        return at_limit(
            "this node has " + std::to_string(watches_.size()) +
            " watches, its limit (node option watches-max): watch a prefix instead of its "
            "keys, or at another node");
    if (request.caller && !auth::within_fair_share(by_name_[request.caller.holder], watches_.size(),
                                                   options_.watches_max))
        return at_limit(
            "this user has reached the per-user limit of watches on this node (node option "
            "watches-max): watch a prefix instead of its keys");
    const std::uint64_t bytes = bytes_ + watch.key.size() + watch.end.value_or("").size() +
                                request.id.size() + 2 * route.size() + kWatchOverhead;
    if (bytes > options_.watch_bytes_max)
        return at_limit("the watches of this node hold " + std::to_string(bytes_) +
                        " bytes of keys, ids and routes; the limit is " +
                        std::to_string(options_.watch_bytes_max) + ": use shorter ones");
    return std::nullopt;
}

// Ends a watch so that another may begin: that of the client behind a proxy that has been silent
// for longest, if that is long enough.
bool GatewayWatches::make_room() {
    if (context_.now() < room_again_) return false;
    auto longest = watches_.end();
    Moment heard = context_.now() - options_.proxied_silence_scarce;
    for (auto at = watches_.begin(); at != watches_.end(); ++at) {
        if (at->second.keepalive || !proxied(at->second.route.view())) continue;
        const Moment last = last_heard(at->second);
        if (last >= heard) continue;
        heard = last;
        longest = at;
    }
    if (longest == watches_.end()) {
        room_again_ = context_.now() + 1s;
        return false;
    }
    end_silent(longest);
    return true;
}

void GatewayWatches::ask(WatchNumber number, const Watched& watched, LogIndex from, LogIndex at) {
    const InFlightRequest* request = watched.request ? in_flight_.find(*watched.request) : nullptr;
    context_.tell(
        ActorName::state_machine,
        Watch{number, watched.key, watched.prefix, from, watched.incarnation, watched.checked, at,
              watched.only, watched.previous, watched.range, watched.end, watched.with_version},
        context_.cause_for(request ? request->request : RequestId()));
}

// The reply is queued behind the changes that were told before.
void GatewayWatches::cancel(RequestKey key) {
    const InFlightRequest* request = in_flight_.find(key);
    CHECK(request != nullptr);
    const auto client = clients_.find(request->route.view());
    const auto none = [&] {
        replies_.give(
            key, Failure{ErrorCode::bad_request, "this connection has no watch with this id", {}});
    };
    if (client == clients_.end()) return none();
    const auto id = client->second.ids.find(request->id);
    if (id == client->second.ids.end()) return none();
    const Watched watched = remove(watches_.find(id->second));
    if (watched.request) replies_.settle(*watched.request, {});  // one reply answers both
    replies_.settle(key, {});
    say(watched, client::CancelledReply{});
}

// A reply with a revision is queued behind the events, so that it cannot pass one of them.
void GatewayWatches::keep_alive(RequestKey key, bool with_progress) {
    const InFlightRequest* request = in_flight_.find(key);
    CHECK(request != nullptr);
    const auto client = clients_.find(request->route.view());
    client::KeepAliveReply reply{client == clients_.end() ? 0 : client->second.ids.size()};
    if (with_progress && reply.watches > 0 && !streams_.full(request->route))
        reply.revision = common_progress(client->second);
    // Events arrive just before the store's revision at their index.
    if (request->with_last_change && reply.revision != applied_) reply.revision.reset();
    if (!reply.revision) return replies_.give(key, reply);
    in_flight_.fix_revision(key, last_change_);
    std::string bytes;
    client::append_reply(bytes, {request->id, {}, request->last_change}, reply);
    streams_.add(request->route, SharedBytes::own(std::move(bytes)));
    replies_.settle(key, {reply.revision->value});
}

// Returns nullopt unless all of the client's watches have reached the same revision of the present.
std::optional<LogIndex> GatewayWatches::common_progress(const Client& client) const {
    if (client.present < client.ids.size()) return std::nullopt;
    if (told_max_ <= applied_) return applied_;
    std::optional<LogIndex> revision;
    for (const auto& [id, number] : client.ids) {
        const Watched& watched = watches_.at(number);
        if (revision.value_or(told(watched)) != told(watched)) return std::nullopt;
        revision = told(watched);
    }
    return revision;
}

void GatewayWatches::heard(std::string_view route) {
    if (clients_.empty()) return;
    const auto client = clients_.find(route);
    if (client != clients_.end()) client->second.heard = context_.now();
}

Failure GatewayWatches::expired(RequestKey key) {
    const auto at = unanswered_.find(key);
    CHECK(at != unanswered_.end(), "a watch is kept until its request is answered");
    remove(watches_.find(at->second));
    return {ErrorCode::timeout, "this node could not begin the watch in time", {}};
}

// ---- updates from the state machine

void GatewayWatches::on_news(const WatchEvents& events) {
    if (inbox_.full()) return divert_to_catch_up(events);
    if (!inbox_.empty() || !take(events)) inbox_.push(events);
}

// A watch whose first answer still waits has to get what follows it.
void GatewayWatches::divert_to_catch_up(const WatchEvents& events) {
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
    inbox_.push(std::move(rest));
}

bool GatewayWatches::take(const AppliedUpTo& applied) {
    if (applied.index <= applied_) return true;
    applied_ = applied.index;
    last_change_ = applied.last_change;
    return true;
}

bool GatewayWatches::take(const Watching& watching) {
    // A node may have applied no entry since its start.
    if (!applied_) take(AppliedUpTo{watching.applied, watching.last_change});
    const auto at = watches_.find(watching.watch);
    if (at == watches_.end()) return true;  // it was ended meanwhile
    Watched& watched = at->second;
    note_told(watched, watching.after);
    watched.incarnation = watching.incarnation;
    watched.checked = true;
    if (!watched.request) return true;  // it was left behind, and continues
    unanswered_.erase(*watched.request);
    CHECK(in_flight_.has(*watched.request), "a watch whose request has expired is gone");
    const bool asked = in_flight_.find(*watched.request)->with_last_change;
    replies_.settle(*std::exchange(watched.request, std::nullopt), {watching.after.value});
    say(watched, client::WatchingReply{watching.after, watching.incarnation}, {},
        asked ? watching.last_change : StoreRevision());
    return true;
}

bool GatewayWatches::take(const WatchEvents& events) {
    SharedEvents shared(fans_out(events) ? events.events.size() : 0);
    return inbox_.for_each_share(
        events, [&](const WatchShare& share) { send_share(events, share, shared); });
}

// The event is copied, because a queue must not keep the memory of the whole WatchEvents alive.
void GatewayWatches::say_shared(const Watched& watched, const client::WatchEventReply& reply,
                                WatchNumber mark, std::optional<WatchEvent>& copy) {
    if (!copy) copy.emplace(reply.event).pairs = SharedBytes::copy(reply.event.pairs.view());
    SharedFields fields = client::write_sharing_reply(own_fields_, {watched.id, {}},
                                                      {*copy, reply.more, reply.part, reply.seq});
    replies_.count_event(watched.route, watched.caller, watched.key.view(),
                         own_fields_.size() + fields.pairs.size());
    streams_.add(watched.route, SharedBytes::copy(own_fields_), mark, std::move(fields));
}

void GatewayWatches::send_share(const WatchEvents& events, const WatchShare& share,
                                SharedEvents& shared) {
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
                note_told(watched, watched.revision.previous());
                set_present(watched, false);
                return leave_behind(at);
            }
        }
        const std::uint64_t weight = WatchInbox::weight_of(event);
        unchecked += weight;
        inbox_.spend(weight);
        const client::WatchEventReply reply{event, more, watched.parts++, ++watched.seq};
        if (shared.empty())
            say(watched, reply, mark);
        else
            say_shared(watched, reply, mark, shared[share.events[i]]);
    }
    note_told(watched, share.up_to);
    set_present(watched, !share.past);
    if (!share.events.empty()) watched.spoke = context_.now();
}

// The watch gets a new number: what the state machine has sent to the old one is ignored.
void GatewayWatches::leave_behind(ByNumber::iterator at) {
    const WatchNumber before = at->first;
    context_.tell(ActorName::state_machine, Unwatch{before});
    Watched watched = std::move(at->second);
    watched.told = told(watched);
    set_present(watched, false);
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

// ---- ends

void GatewayWatches::end(ByNumber::iterator at, const Failure& failure, EndedBy by) {
    const Watched watched = remove(at, by);
    if (watched.request) return replies_.give(*watched.request, failure);
    Failure last = failure;
    last.seq = watched.seq + 1;
    say(watched, last);
    if (!context_.traces_failures()) return;
    client::Watch asked{
        .key = watched.key.view(), .prefix = watched.prefix, .range = watched.range};
    if (watched.end) asked.end = watched.end->view();
    KeySummary keys;
    keys.describe(asked);
    replies_.marks().ended({.route = watched.route,
                            .op = client::kOp<client::Watch>,
                            .request = watched.name,
                            .caller = watched.caller},
                           keys, {0, std::string(to_string(failure.code)), failure.message}, 0);
}

GatewayWatches::Watched GatewayWatches::remove(ByNumber::iterator at, EndedBy by) {
    CHECK(at != watches_.end());
    if (by == EndedBy::gateway) context_.tell(ActorName::state_machine, Unwatch{at->first});
    Watched watched = std::move(at->second);
    due_.erase({watched.due, at->first});
    if (watched.request) unanswered_.erase(*watched.request);
    CHECK(bytes_ >= bytes_of(watched));
    bytes_ -= bytes_of(watched);
    --by_name_[watched.caller.holder];
    const auto connection = by_connection_.find(client_of(watched.route.view()));
    CHECK(connection != by_connection_.end(), "each watch counts for its connection");
    if (--connection->second == 0) by_connection_.erase(connection);
    const auto client = clients_.find(watched.route.view());
    CHECK(client != clients_.end(), "a client is known while it has watches");
    client->second.present -= watched.present ? 1 : 0;
    client->second.ids.erase(watched.id);
    client->second.left_behind.erase(at->first);
    if (client->second.ids.empty()) clients_.erase(client);
    watches_.erase(at);
    return watched;
}

void GatewayWatches::stop() {
    end_all(watch_failures::kStopping);
}

void GatewayWatches::expelled() {
    expelled_ = true;
    end_all(watch_failures::kExpelled);
}

void GatewayWatches::end_all(const watch_failures::Interruption& why) {
    while (!watches_.empty()) interrupt(watches_.begin(), why);
    CHECK(bytes_ == 0, "without watches nothing counts for them");
    CHECK(clients_.empty());
}

// Ends a watch that its client may resume.
void GatewayWatches::interrupt(ByNumber::iterator at, const watch_failures::Interruption& why) {
    end(at, watch_failures::over(why, told(at->second)));
}

std::uint64_t GatewayWatches::bytes_of(const Watched& watched) {
    return watched.key.size() + (watched.end ? watched.end->size() : 0) + watched.id.size() +
           2 * watched.route.size() + kWatchOverhead;
}

void GatewayWatches::end_all(const client::Failure& failure) {
    while (!watches_.empty()) end(watches_.begin(), failure);
}

void GatewayWatches::end_if(const std::function<std::optional<Failure>(const Named&)>& judge) {
    std::vector<std::pair<WatchNumber, Failure>> ending;
    for (const auto& [number, watched] : watches_) {
        if (!watched.caller && !watched.caller.is_guest()) continue;
        client::Watch asked{
            .key = watched.key.view(), .prefix = watched.prefix, .range = watched.range};
        if (watched.end) asked.end = watched.end->view();
        if (auto failure = judge({watched.caller, asked, told(watched)}))
            ending.emplace_back(number, *std::move(failure));
    }
    for (const auto& [number, failure] : ending) end(watches_.find(number), failure);
}

// ---- what became of the messages

void GatewayWatches::on_left(WatchNumber mark) {
    if (watches_.contains(mark)) context_.tell(ActorName::state_machine, WatchCredit{mark});
}

void GatewayWatches::on_drained(const SharedBytes& route) {
    const auto client = clients_.find(route.view());
    if (client == clients_.end()) return;
    auto& left_behind = client->second.left_behind;
    for (std::size_t begun = 0; begun < kContinueAtOnce && !left_behind.empty(); ++begun) {
        const auto at = watches_.find(*left_behind.begin());
        CHECK(at != watches_.end());
        left_behind.erase(left_behind.begin());
        ask(at->first, at->second, at->second.told.next());
    }
}

void GatewayWatches::on_gone(const SharedBytes& route) {
    for (;;) {
        const auto client = clients_.find(route.view());
        if (client == clients_.end()) return;
        CHECK(!client->second.ids.empty(), "a client without watches is forgotten");
        const Watched watched = remove(watches_.find(client->second.ids.begin()->second));
        if (watched.request)
            replies_.settle(*watched.request, {0, "DISCONNECTED", "the client has left"});
    }
}

void GatewayWatches::on_stuck(const SharedBytes& route) {
    for (;;) {
        const auto client = clients_.find(route.view());
        if (client == clients_.end()) return;
        interrupt(watches_.find(client->second.ids.begin()->second), watch_failures::kFellBehind);
    }
}

// ---- signs of life

LogIndex GatewayWatches::told(const Watched& watched) const {
    return watched.present ? std::max(watched.told, applied_) : watched.told;
}

void GatewayWatches::note_told(Watched& watched, LogIndex revision) {
    watched.told = std::max(watched.told, revision);
    told_max_ = std::max(told_max_, revision);
}

void GatewayWatches::set_present(Watched& watched, bool present) {
    if (std::exchange(watched.present, present) == present) return;
    std::uint64_t& count = clients_.find(watched.route.view())->second.present;
    count = present ? count + 1 : count - 1;
}

Moment GatewayWatches::last_heard(const Watched& watched) const {
    const auto client = clients_.find(watched.route.view());
    CHECK(client != clients_.end(), "a client is known while it has watches");
    return client->second.heard;
}

// How long the client may be silent.
Duration GatewayWatches::patience(const Watched& watched) const {
    if (watched.keepalive) return *watched.keepalive;
    return proxied(watched.route.view()) ? options_.proxied_silence_max : Duration::max();
}

bool GatewayWatches::silent(const Watched& watched) const {
    return context_.now() - last_heard(watched) >= patience(watched);
}

void GatewayWatches::end_silent(ByNumber::iterator at) {
    interrupt(at,
              at->second.keepalive ? watch_failures::kSilent : watch_failures::kSilentBehindProxy);
}

void GatewayWatches::schedule(WatchNumber number, Watched& watched) {
    const Duration speak = watched.progress.value_or(kLookAfter);
    Moment due = watched.spoke + speak;
    // No client waits for this moment, so the watches of one second share a wake-up.
    if (!watched.progress) due = Moment() + std::chrono::ceil<std::chrono::seconds>(due - Moment());
    if (watched.keepalive) due = std::min(due, last_heard(watched) + *watched.keepalive);
    watched.due = std::max(due, context_.now() + Duration(1));
    due_.insert({watched.due, number});
}

// Clients that did not ask for progress are told it only where watches are scarce: sending shows
// which connections are gone.
void GatewayWatches::maybe_speak(WatchNumber number, std::optional<Duration> leader_age) {
    const auto at = watches_.find(number);
    CHECK(at != watches_.end(), "what has ended is not looked after");
    Watched& watched = at->second;
    if (silent(watched)) return end_silent(at);
    const Moment now = context_.now();
    const bool quiet = now - watched.spoke >= watched.progress.value_or(kLookAfter);
    const bool wanted = watched.progress || watches_.size() > options_.watches_max / 2;
    if (quiet && !watched.request && wanted && !streams_.full(watched.route)) {
        client::ProgressReply progress{told(watched), ++watched.seq};
        if (leader_age) progress.leader_age_ms = *leader_age / 1ms;
        say(watched, progress);
    }
    if (quiet) watched.spoke = now;
    schedule(number, watched);
}

// One message for each route shows whether the client is gone.
void GatewayWatches::on_closed(const std::vector<SharedBytes>& connections) {
    absl::btree_set<std::string_view> closed, probed;
    for (const SharedBytes& connection : connections)
        if (by_connection_.contains(connection.view())) closed.insert(connection.view());
    if (closed.empty()) return;
    for (auto& [number, watched] : watches_) {
        const std::string_view route = watched.route.view();
        if (!watched.request && closed.contains(client_of(route)) && probed.insert(route).second)
            say(watched, client::ProgressReply{told(watched), ++watched.seq});
    }
}

void GatewayWatches::on_leader_changed(const LeaderChanged& leader) {
    leader_ = leader.leader;
    if (leader_) leaderless_.stop();
}

void GatewayWatches::take_waiting_news() {
    inbox_.deliver([this](const auto& update) { return take(update); });
}

void GatewayWatches::ask_leader_age() {
    awaits_report_ = true;
    context_.tell(ActorName::replicator, AskReport{});
}

void GatewayWatches::on_report(const ReplicatorReport& report) {
    if (!std::exchange(awaits_report_, false)) return;
    const Moment now = context_.now();
    while (!due_.empty() && due_.begin()->first <= now) {
        const WatchNumber number = due_.begin()->second;
        due_.erase(due_.begin());
        maybe_speak(number, report.leader_age);
    }
}

void GatewayWatches::restart_timer() {
    if (due_.empty()) return;
    if (!leader_ && !leaderless_.running()) leaderless_.start(options_.watch_leaderless_max);
    if (!awaits_report_) progress_timer_.fire_by(due_.begin()->first);
}

void GatewayWatches::send_waiting() {
    inbox_.end_turn();
    streams_.send_waiting();
    restart_timer();
}

}  // namespace raftbus
