// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/watches/watches.hpp"

#include <algorithm>

#include "actors/gateway/largest_entries.hpp"
#include "actors/gateway/watches/watch_failures.hpp"
#include "base/check.hpp"
#include "base/token_bucket.hpp"
#include "messages/protocol/route.hpp"

namespace raftbus {
namespace {

using client::ErrorCode;
using client::Failure;
using watch_phase::is;

// How often to look after a watch whose client did not ask to be told its progress.
constexpr Duration kLookAfter = 60s;
// Watches of one client that continue at the same time after they were left behind: each of them
// may fill the client's queue again.
constexpr std::size_t kContinueAtOnce = 8;
// Bytes of a watch, besides its key, its id and its route, which is stored twice.
constexpr std::uint64_t kWatchOverhead = 512;
// The limits of a client's queue are checked again after this much weight of events.
constexpr std::uint64_t kCheckedEvery = 64;
// Each stream of an etcd client has a route of its own, so a report must have room for many.
constexpr std::size_t kReportedWatchersMax = 256;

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

// ---- phases

void GatewayWatches::enter(WatchNumber number, Watched& watched, const watch_phase::Any& phase) {
    CHECK(may_change(watched.phase, phase), "a watch passes through its phases in order");
    unindex_phase(number, watched);
    watched.phase = phase;
    index_phase(number, watched);
}

void GatewayWatches::set_present(WatchNumber number, Watched& watched, bool present) {
    if (is<watch_phase::Present>(watched.phase) == present) return;
    if (present)
        enter(number, watched, watch_phase::Present{});
    else
        enter(number, watched, watch_phase::CatchingUp{});
}

void GatewayWatches::index_phase(WatchNumber number, const Watched& watched) {
    if (const auto request = unanswered(watched.phase)) {
        CHECK(in_flight_.has(*request), "a watch whose request has expired is gone");
        unanswered_.emplace(*request, number);
    } else if (is<watch_phase::LeftBehind>(watched.phase)) {
        owner_of(watched).left_behind.insert(number);
    } else if (is<watch_phase::Present>(watched.phase)) {
        ++owner_of(watched).present;
    }
}

void GatewayWatches::unindex_phase(WatchNumber number, const Watched& watched) {
    if (const auto request = unanswered(watched.phase)) {
        CHECK(watched.seq == 0 && !watched.position.told(), "nothing precedes the first reply");
        const std::size_t erased = unanswered_.erase(*request);
        CHECK(erased == 1, "a watch that has not begun is found by its request");
    } else if (is<watch_phase::LeftBehind>(watched.phase)) {
        const std::size_t erased = owner_of(watched).left_behind.erase(number);
        CHECK(erased == 1, "a watch that was left behind waits for its client");
    } else if (is<watch_phase::Present>(watched.phase)) {
        Client& client = owner_of(watched);
        CHECK(client.present > 0, "a client counts its watches of the present");
        --client.present;
    }
}

GatewayWatches::Client& GatewayWatches::owner_of(const Watched& watched) {
    const auto client = clients_.find(watched.spec.route.view());
    CHECK(client != clients_.end(), "a client is known while it has watches");
    return client->second;
}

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
    watched.spec = WatchSpec::of(*request, watch, options_.timeout_max);
    watched.phase = watch_phase::Starting{key};
    watched.position = WatchPosition(watched.spec.from, watch.from_part);
    watched.incarnation = watch.incarnation;
    watched.spoke = context_.now();
    ++by_name_[watched.spec.caller.holder];
    if (!watched.spec.awaited_lock().empty()) awaiting_locks_.insert(last_watch_);
    bytes_ += bytes_of(watched);
    index_phase(last_watch_, watched);
    schedule(last_watch_, watched);
    ask(last_watch_, watched, watched.spec.from);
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
    if (request.caller &&
        !within_fair_share(by_name_[request.caller.holder], watches_.size(), options_.watches_max))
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
        if (at->second.spec.keepalive || !proxied(at->second.spec.route.view())) continue;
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
    const WatchSpec& spec = watched.spec;
    const std::optional<RequestKey> key = unanswered(watched.phase);
    const InFlightRequest* request = key ? in_flight_.find(*key) : nullptr;
    context_.tell(ActorName::state_machine,
                  Watch{.watch = number,
                        .key = spec.key,
                        .prefix = spec.prefix,
                        .from = from,
                        .incarnation = watched.incarnation,
                        .checked = !is<watch_phase::Starting>(watched.phase),
                        .at = at,
                        .only = spec.only,
                        .previous = spec.previous,
                        .range = spec.range,
                        .end = spec.end,
                        .with_version = spec.with_version},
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
    // One reply answers both requests.
    if (const auto watch = unanswered(watched.phase)) replies_.settle(*watch, {});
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
        if (share.events.empty() || unanswered(at->second.phase)) {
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
    const std::optional<RequestKey> request = unanswered(watched.phase);
    enter(watching.watch, watched, watch_phase::CatchingUp{});
    note_told(watched, watching.after);
    watched.incarnation = watching.incarnation;
    if (!request) return true;  // it was left behind, and continues
    CHECK(in_flight_.has(*request), "a watch whose request has expired is gone");
    const bool asked = in_flight_.find(*request)->with_last_change;
    replies_.settle(*request, {watching.after.value});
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
    SharedFields fields = client::write_sharing_reply(own_fields_, {watched.spec.id, {}},
                                                      {*copy, reply.more, reply.part, reply.seq});
    replies_.count_event(watched.spec.route, watched.spec.caller, watched.spec.key.view(),
                         own_fields_.size() + fields.pairs.size());
    streams_.add(watched.spec.route, SharedBytes::copy(own_fields_), mark, std::move(fields));
}

void GatewayWatches::send_share(const WatchEvents& events, const WatchShare& share,
                                SharedEvents& shared) {
    const auto at = watches_.find(share.watch);
    if (at == watches_.end()) return;
    Watched& watched = at->second;
    CHECK((is<watch_phase::CatchingUp, watch_phase::Present>(watched.phase)),
          "a watch begins before it is told of changes");
    std::uint64_t unchecked = kCheckedEvery;
    for (std::size_t i = 0; i < share.events.size(); ++i) {
        const WatchEvent& event = events.events.at(share.events[i]);
        const LogIndex revision(event.revision);
        const bool last = i + 1 == share.events.size();
        const bool more =
            last ? share.more : events.events.at(share.events[i + 1]).revision == event.revision;
        const WatchNumber mark = last && share.past ? share.watch : WatchNumber();
        if (watched.position.skip_if_known(revision)) {
            if (mark)
                context_.tell(ActorName::state_machine, WatchCredit{mark});  // nothing to wait for
            continue;
        }
        if (unchecked >= kCheckedEvery || event.pairs.size() >= ClientStreams::kShortBytes) {
            unchecked = 0;
            if (streams_.full(watched.spec.route, event.pairs.size())) {
                note_told(watched, revision.previous());
                set_present(share.watch, watched, false);
                return leave_behind(at);
            }
        }
        const std::uint64_t weight = WatchInbox::weight_of(event);
        unchecked += weight;
        inbox_.spend(weight);
        const client::WatchEventReply reply{event, more, watched.position.take_part(),
                                            ++watched.seq};
        if (shared.empty())
            say(watched, reply, mark);
        else
            say_shared(watched, reply, mark, shared[share.events[i]]);
    }
    note_told(watched, share.up_to);
    set_present(share.watch, watched, !share.past);
    if (!share.events.empty()) watched.spoke = context_.now();
}

// The watch gets a new number: what the state machine has sent to the old one is ignored.
void GatewayWatches::leave_behind(ByNumber::iterator at) {
    const WatchNumber before = at->first;
    context_.tell(ActorName::state_machine, Unwatch{before});
    Watched watched = std::move(at->second);
    watched.position.advance_to(told(watched));
    watched.position.rewind();
    const SharedBytes route = watched.spec.route;
    due_.erase({watched.due, before});
    watches_.erase(at);
    last_watch_ = last_watch_.next();
    owner_of(watched).ids.at(watched.spec.id) = last_watch_;
    if (awaiting_locks_.erase(before) > 0) awaiting_locks_.insert(last_watch_);
    enter(last_watch_, watched, watch_phase::LeftBehind{});
    schedule(last_watch_, watches_[last_watch_] = std::move(watched));
    streams_.await_room(route);
}

bool GatewayWatches::take(const WatchEnded& ended) {
    const auto at = watches_.find(ended.watch);
    if (at == watches_.end()) return true;
    Watched& watched = at->second;
    const std::optional<RequestKey> request = unanswered(watched.phase);
    if (ended.why == WatchEnd::compacted || ended.why == WatchEnd::forgotten || !request) {
        end(at, watch_failures::compacted(ended), EndedBy::state_machine);
    } else if (const auto* checked = std::get_if<watch_phase::Checked>(&watched.phase)) {
        const Failure failure =
            ended.why == WatchEnd::ahead
                ? watch_failures::ahead(watched.spec.from, checked->newest)
                : watch_failures::other_incarnation(watched.incarnation, ended, checked->newest);
        end(at, failure, EndedBy::state_machine);
    } else {
        enter(ended.watch, watched, watch_phase::Checking{*request});
        ask_newest_(*request);
    }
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
    enter(at->first, watched, watch_phase::Checked{key, newest});
    if (watched.spec.from > newest.next())
        return end(at, watch_failures::ahead(watched.spec.from, newest), EndedBy::state_machine);
    ask(at->first, watched, watched.spec.from,
        watched.incarnation == 0 ? watched.spec.from.previous() : newest);
}

// ---- ends

void GatewayWatches::end(ByNumber::iterator at, const Failure& failure, EndedBy by) {
    const Watched watched = remove(at, by);
    if (const auto request = unanswered(watched.phase)) return replies_.give(*request, failure);
    Failure last = failure;
    last.seq = watched.seq + 1;
    say(watched, last);
    KeySummary keys;
    keys.describe(watched.spec.keys());
    replies_.report_end_of_watch({.route = watched.spec.route,
                                  .op = client::kOp<client::Watch>,
                                  .request = watched.spec.name,
                                  .caller = watched.spec.caller,
                                  .taken = context_.now()},
                                 keys, failure);
}

GatewayWatches::Watched GatewayWatches::remove(ByNumber::iterator at, EndedBy by) {
    CHECK(at != watches_.end());
    if (by == EndedBy::gateway) context_.tell(ActorName::state_machine, Unwatch{at->first});
    Watched watched = std::move(at->second);
    due_.erase({watched.due, at->first});
    unindex_phase(at->first, watched);
    CHECK(bytes_ >= bytes_of(watched));
    bytes_ -= bytes_of(watched);
    --by_name_[watched.spec.caller.holder];
    awaiting_locks_.erase(at->first);
    const auto connection = by_connection_.find(client_of(watched.spec.route.view()));
    CHECK(connection != by_connection_.end(), "each watch counts for its connection");
    if (--connection->second == 0) by_connection_.erase(connection);
    const auto client = clients_.find(watched.spec.route.view());
    CHECK(client != clients_.end(), "a client is known while it has watches");
    client->second.ids.erase(watched.spec.id);
    if (client->second.ids.empty()) clients_.erase(client);
    watches_.erase(at);
    return watched;
}

std::vector<ClientLoad> GatewayWatches::busiest() const {
    const auto watches_of = [](const Client& client) { return client.ids.size(); };
    std::vector<ClientLoad> busiest;
    for (const auto* client : largest_entries(clients_, kReportedWatchersMax, watches_of))
        busiest.push_back({SharedBytes::copy(client->first), watches_of(client->second)});
    return busiest;
}

std::vector<LockWaiter> GatewayWatches::lock_waiters() const {
    std::vector<LockWaiter> waiters;
    for (const WatchNumber number : awaiting_locks_) {
        if (waiters.size() == kReportedWatchersMax) break;
        const WatchSpec& spec = watches_.at(number).spec;
        const std::string_view lock = spec.awaited_lock().substr(0, client::kShownKeyBytes);
        waiters.push_back({spec.route, spec.key.part(lock)});
    }
    return waiters;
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
    return watched.spec.key.size() + (watched.spec.end ? watched.spec.end->size() : 0) +
           watched.spec.id.size() + 2 * watched.spec.route.size() + kWatchOverhead;
}

void GatewayWatches::end_all(const client::Failure& failure) {
    while (!watches_.empty()) end(watches_.begin(), failure);
}

void GatewayWatches::end_if(const std::function<std::optional<Failure>(const Named&)>& judge) {
    std::vector<std::pair<WatchNumber, Failure>> ending;
    for (const auto& [number, watched] : watches_) {
        if (!watched.spec.caller && !watched.spec.caller.is_guest()) continue;
        if (auto failure = judge({watched.spec.caller, watched.spec.keys(), told(watched)}))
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
    const auto& left_behind = client->second.left_behind;
    for (std::size_t begun = 0; begun < kContinueAtOnce && !left_behind.empty(); ++begun) {
        const auto at = watches_.find(*left_behind.begin());
        CHECK(at != watches_.end());
        enter(at->first, at->second, watch_phase::Resuming{});
        ask(at->first, at->second, at->second.position.told().next());
    }
}

void GatewayWatches::on_gone(const SharedBytes& route) {
    for (;;) {
        const auto client = clients_.find(route.view());
        if (client == clients_.end()) return;
        CHECK(!client->second.ids.empty(), "a client without watches is forgotten");
        const Watched watched = remove(watches_.find(client->second.ids.begin()->second));
        if (const auto request = unanswered(watched.phase))
            replies_.settle(*request, {0, "DISCONNECTED", "the client has left"});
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
    const LogIndex revision = watched.position.told();
    return is<watch_phase::Present>(watched.phase) ? std::max(revision, applied_) : revision;
}

void GatewayWatches::note_told(Watched& watched, LogIndex revision) {
    watched.position.advance_to(revision);
    told_max_ = std::max(told_max_, revision);
}

Moment GatewayWatches::last_heard(const Watched& watched) const {
    const auto client = clients_.find(watched.spec.route.view());
    CHECK(client != clients_.end(), "a client is known while it has watches");
    return client->second.heard;
}

// How long the client may be silent.
Duration GatewayWatches::patience(const Watched& watched) const {
    if (watched.spec.keepalive) return *watched.spec.keepalive;
    return proxied(watched.spec.route.view()) ? options_.proxied_silence_max : Duration::max();
}

bool GatewayWatches::silent(const Watched& watched) const {
    return context_.now() - last_heard(watched) >= patience(watched);
}

void GatewayWatches::end_silent(ByNumber::iterator at) {
    interrupt(at, at->second.spec.keepalive ? watch_failures::kSilent
                                            : watch_failures::kSilentBehindProxy);
}

void GatewayWatches::schedule(WatchNumber number, Watched& watched) {
    const Duration speak = watched.spec.progress.value_or(kLookAfter);
    Moment due = watched.spoke + speak;
    // No client waits for this moment, so the watches of one second share a wake-up.
    if (!watched.spec.progress)
        due = Moment() + std::chrono::ceil<std::chrono::seconds>(due - Moment());
    if (watched.spec.keepalive) due = std::min(due, last_heard(watched) + *watched.spec.keepalive);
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
    const bool quiet = now - watched.spoke >= watched.spec.progress.value_or(kLookAfter);
    const bool wanted = watched.spec.progress || watches_.size() > options_.watches_max / 2;
    if (quiet && !unanswered(watched.phase) && wanted && !streams_.full(watched.spec.route)) {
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
        const std::string_view route = watched.spec.route.view();
        if (!unanswered(watched.phase) && closed.contains(client_of(route)) &&
            probed.insert(route).second)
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
