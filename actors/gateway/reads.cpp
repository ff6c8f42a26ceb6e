// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/reads.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "actors/gateway/auth/access.hpp"
#include "actors/gateway/write_failures.hpp"
#include "base/check.hpp"
#include "storage/kv/apply/transaction_plan.hpp"

namespace raftbus {
namespace {

using namespace std::chrono_literals;
using client::ErrorCode;

constexpr Duration kHold = 10ms;                 // between a refusal and the next question
constexpr std::uint64_t kAnswerBytes = 4 << 20;  // of one ReadState's answers
// drop_abandoned() looks at every group, so it runs only once per this many groups and expired
// read.
constexpr std::size_t kGroupsPerExpiry = 1'024;
// Groups of scans of one kind that the state machine has, and the scans in one group. Another read
// waits for at most one turn of each group.
constexpr std::size_t kScanGroupsMax = 4, kScansInGroup = 32;
// Long reads run one after the other, so that those that begin also finish. A very long one lets
// the other connections have their turns after this time.
constexpr Duration kLongTurn = 500ms;
constexpr ReadMode kModes[] = {ReadMode::confirm, ReadMode::lease};

// Numbers of reads start at a random point, so that a late answer to a question from before a
// restart is not mistaken for one to a later question.
constexpr std::uint64_t kNumbersFrom = std::uint64_t{1} << 62;

// The parked reads of one connection that continue together.
constexpr std::size_t kUnparkedAtOnce = 64;

// A user's query can take any time, so it counts as a scan.
bool is_scan(const Query& query) {
    if (const auto* leases = std::get_if<LeaseQuery>(&query)) return leases->leases.size() != 1;
    return !std::holds_alternative<GetQuery>(query) && !std::holds_alternative<TtlQuery>(query) &&
           !std::holds_alternative<QuotaQuery>(query);
}

// A scan at a fixed revision usually continues earlier work, which a refusal would waste.
bool begins_a_scan(const Query& query) {
    if (const auto* range = std::get_if<RangeQuery>(&query)) return !range->as_of;
    return std::holds_alternative<ScanQuery>(query) || std::holds_alternative<MachineQuery>(query);
}

bool is_long(const Query& query) {
    const auto* range = std::get_if<RangeQuery>(&query);
    return range != nullptr && !range->on_trial;
}

client::Failure too_many_scans() {
    constexpr auto kReason = Incident::Reason::scan_overload;
    return {.code = ErrorCode::busy,
            .message = "overload: " + std::string(overload_text(kReason)) +
                       ": send fewer of them, or read less with each",
            .reason = kReason};
}

client::Failure out_of_reach(const OutOfReach& reach) {
    const auto text = [](LogIndex revision) { return std::to_string(revision.value); };
    if (reach.asked > reach.newest)
        return {.code = ErrorCode::bad_revision,
                .message = "revision " + text(reach.asked) +
                           " is ahead of the newest revision of this cluster, " +
                           text(reach.newest),
                .told = reach.newest};
    return {
        .code = ErrorCode::compacted,
        .message =
            "revision " + text(reach.asked) +
            " has been compacted; the oldest available revision is " + text(reach.first) +
            (reach.history
                 ? ": read a later revision, or raise the time or the size of the setting history"
                 : ": enable history to read earlier revisions (raftbus config set history 1h)"),
        .first = reach.first};
}

client::Failure revision_too_large(const RevisionTooLarge& large) {
    return {ErrorCode::too_large,
            "revision " + std::to_string(large.revision) + " wrote more than " +
                std::to_string(large.limit) +
                " bytes to this key, which do not fit into one reply: read the history in pages "
                "with the field 'offset'"};
}

std::optional<client::Failure> failure_of_query(const MachineAnswer& answer) {
    if (answer.threw)
        return client::Failure{ErrorCode::bad_request,
                               "the machine threw an exception in query(): " +
                                   client::printable(answer.value.view(), answer.value.size())};
    if (answer.bytes <= answer.bytes_max) return std::nullopt;
    return client::Failure{ErrorCode::too_large,
                           "the machine's reply has " + std::to_string(answer.bytes) +
                               " bytes; the limit is " + std::to_string(answer.bytes_max) +
                               ": ask for a smaller part of the state"};
}

// Removes the reads, with their queries, for which `removes(key, query)` is true.
template <class Removes>
void erase_reads(std::vector<RequestKey>& reads, std::vector<Query>& queries, Removes removes) {
    CHECK(reads.size() == queries.size());
    std::size_t kept = 0;
    for (std::size_t i = 0; i < reads.size(); ++i) {
        if (removes(reads[i], queries[i])) continue;
        if (kept != i) {
            reads[kept] = reads[i];
            queries[kept] = std::move(queries[i]);
        }
        ++kept;
    }
    reads.resize(kept);
    queries.resize(kept);
}

}  // namespace

GatewayReads::GatewayReads(Context& context, TimerTable& timers, InFlight& in_flight,
                           Replies& replies, const GatewayOptions& options)
    : context_(context),
      in_flight_(in_flight),
      replies_(replies),
      first_patience_(options.read_patience),
      groups_max_(options.read_groups_max),
      has_machine_(options.machine_version != 0),
      last_read_(context.random(kNumbersFrom)),
      retry_(timers, gateway_timer::kRetryReads, [this] { retry(); }) {}

void GatewayReads::add(RequestKey key, client::Consistency consistency, Query query) {
    Group& group = consistency == client::Consistency::local   ? local_
                   : consistency == client::Consistency::lease ? waiting(ReadMode::lease)
                                                               : waiting(ReadMode::confirm);
    group.reads.push_back(key);
    group.queries.push_back(std::move(query));
    note(group, key);
}

void GatewayReads::add_heartbeat(RequestKey key) {
    Group& group = waiting(ReadMode::confirm);
    group.heartbeats.push_back(key);
    note(group, key);
}

void GatewayReads::add_newest(RequestKey key) {
    Group& group = waiting(ReadMode::confirm);
    group.newest.push_back(key);
    note(group, key);
}

// Traces follow the first request that asked for one, or else the last.
void GatewayReads::note(Group& group, RequestKey key) {
    const InFlightRequest* request = in_flight_.find(key);
    CHECK(request != nullptr);
    if (group.traced) return;
    group.request = request->request;
    group.traced = request->trace;
}

void GatewayReads::send_waiting() {
    if (abandoned_ > 0 && abandoned_ * kGroupsPerExpiry >= reading_.size()) drop_abandoned();
    if (!local_.empty()) read(std::exchange(local_, {}), LogIndex(), ReadKind::local);
    for (const ReadKind kind : {ReadKind::confirmed, ReadKind::local})
        for (const Place place : {Place::long_read, Place::scans})
            if (!queue_for(kind, place).waiting.empty()) send_scans(kind, place);
    for (const ReadMode mode : kModes) {
        if (expired_ * 2 > waiting(mode).size()) prune(waiting(mode));
        if (!leader_.leader || held_)
            refuse_unconfirmed(waiting(mode));
        else if (!waiting(mode).empty())
            ask(mode);
    }
    if (waiting(ReadMode::confirm).empty() && waiting(ReadMode::lease).empty()) expired_ = 0;
}

void GatewayReads::ask(ReadMode mode) {
    CHECK(bool(leader_.leader));
    prune(waiting(mode));
    Group group = std::exchange(waiting(mode), {});
    if (group.empty()) return;
    last_read_ = last_read_.next();
    // A question that this node's replicator forwards counts toward the quorum. HEARTBEAT reports
    // which node has answered and the time of a whole round, so it takes the direct way.
    const NodeId first_hop = group.heartbeats.empty() ? context_.self().node : leader_.leader;
    context_.send({first_hop, ActorName::replicator}, ReadIndex{last_read_, mode, leader_.leader},
                  context_.cause_for(group.request));
    group.patience = std::max(group.patience, first_patience_);
    const Moment again_at = context_.now() + group.patience;
    asked_.emplace(last_read_, Asked{std::move(group), mode, again_at});
    retry_at(again_at);
}

// The state machine answers once `at` is applied.
void GatewayReads::read(Group group, LogIndex at, ReadKind kind) {
    send({std::move(group.reads), std::move(group.queries), at, kind, group.request});
}

// Answers arrive in pieces of limited size. Nothing is read for clients that do not read replies.
void GatewayReads::send(Reading reading, bool resumed) {
    CHECK(reading.reads.size() == reading.queries.size());
    if (std::ranges::any_of(reading.queries, is_scan)) queue_scans(reading, resumed);
    if (reading.reads.empty()) return;
    if (places_taken(reading.kind, Place::plain) >= groups_max_) return put_off(std::move(reading));
    tell(std::move(reading));
}

// Moves the scans of the group to their queue.
void GatewayReads::queue_scans(Reading& reading, bool resumed) {
    const std::vector<RequestKey> keys = std::exchange(reading.reads, {});
    std::vector<Query> queries = std::exchange(reading.queries, {});
    for (std::size_t n = 0; n < keys.size(); ++n) {
        const std::size_t i = resumed ? keys.size() - 1 - n : n;  // each then goes to the front
        if (is_scan(queries[i])) {
            const Place place = is_long(queries[i]) ? Place::long_read : Place::scans;
            const bool refusable = place == Place::scans ? begins_a_scan(queries[i]) : !resumed;
            queue_for(reading.kind, place)
                .waiting.add({keys[i], std::move(queries[i]), reading.at, reading.kind, refusable},
                             in_flight_, resumed ? Queue::End::front : Queue::End::back);
        } else {
            reading.reads.push_back(keys[i]);
            reading.queries.push_back(std::move(queries[i]));
        }
    }
}

// The state machine may answer only the first read of a group, so each group begins with another
// connection.
void GatewayReads::send_scans(ReadKind kind, Place place) {
    auto& [queue, time] = queue_for(kind, place);
    const std::size_t groups_max = place == Place::scans ? kScanGroupsMax : 1;
    const std::size_t reads_max = place == Place::scans ? kScansInGroup : 1;
    const Moment now = context_.now();
    while (!queue.empty() && places_taken(kind, place) < groups_max) {
        Reading group{.kind = kind, .place = place, .began = now};
        std::string first_client;
        while (group.reads.size() < reads_max) {
            std::optional<Queued> scan = queue.take_next(in_flight_);
            if (!scan) break;
            const InFlightRequest& request = *in_flight_.find(scan->key);
            if (scan->refusable && !queue.empty() &&
                time.too_late(request.taken, request.deadline, now)) {
                overloaded_until_ = now + kOverloadShownFor;
                replies_.give(scan->key, too_many_scans());
                continue;
            }
            if (group.reads.empty()) first_client = queue.last_connection();
            if (group.reads.empty() || request.trace) group.request = request.request;
            group.at = std::max(group.at, scan->at);
            group.reads.push_back(scan->key);
            group.queries.push_back(std::move(scan->query));
        }
        queue.continue_after(std::move(first_client));
        tell(std::move(group));
    }
}

void GatewayReads::tell(Reading reading) {
    if (replies_.unread().bytes() > 0) park_if_full(reading);
    if (reading.reads.empty()) return;
    last_read_ = last_read_.next();
    ReadState read{last_read_, reading.at, reading.queries, kAnswerBytes};
    const Cause cause = context_.cause_for(reading.request);
    await_answer(last_read_, std::move(reading));
    context_.tell(ActorName::state_machine, std::move(read), cause);
}

void GatewayReads::await_answer(ReadNumber number, Reading reading) {
    ++places_taken(reading.kind, reading.place);
    reading_.emplace(number, std::move(reading));
}

// The state may lag behind for a long time, for instance on a full disk. Further reads wait here,
// where they are dropped once their deadlines have passed.
void GatewayReads::put_off(Reading reading) {
    Reading& to = put_off_[static_cast<std::size_t>(reading.kind)];
    to.kind = reading.kind;
    to.at = std::max(to.at, reading.at);
    to.reads.append_range(reading.reads);
    std::move(reading.queries.begin(), reading.queries.end(), std::back_inserter(to.queries));
    if (to.reads.size() < prune_at_) return;
    prune(to.reads, to.queries);
    prune_at_ = std::max(InFlight::kPruneFrom, 2 * to.reads.size());
}

void GatewayReads::send_put_off() {
    for (Reading& waiting : put_off_) {
        if (waiting.reads.empty() || places_taken(waiting.kind, Place::plain) >= groups_max_)
            continue;
        prune(waiting.reads, waiting.queries);
        send(std::exchange(waiting, {}));
    }
}

// Reads whose deadlines have passed must neither keep their places nor keep a slow disk busy.
void GatewayReads::drop_abandoned() {
    abandoned_ = 0;
    const auto awaited = [this](RequestKey key) { return in_flight_.has(key); };
    for (auto& [number, reading] : reading_) {
        if (reading.dropped || std::ranges::any_of(reading.reads, awaited)) continue;
        reading.dropped = true;
        context_.tell(ActorName::state_machine, DropRead{number});
    }
}

// Parks the reads of clients with too much unread, and drops those that were answered.
void GatewayReads::park_if_full(Reading& reading) {
    erase_reads(reading.reads, reading.queries, [&](RequestKey key, Query& query) {
        const InFlightRequest* request = in_flight_.find(key);
        if (request == nullptr) return true;
        if (!replies_.unread().full(request->route.view())) return false;
        parked_.add({key, std::move(query), reading.at, reading.kind}, in_flight_);
        return true;
    });
}

void GatewayReads::on_room() {
    if (parked_.empty()) return;
    Reading confirmed, local{.kind = ReadKind::local};
    const auto has_room = [&](std::string_view client) { return !replies_.unread().full(client); };
    parked_.take_from_each(in_flight_, kUnparkedAtOnce, has_room, [&](Queued parked) {
        Reading& to = parked.kind == ReadKind::local ? local : confirmed;
        to.reads.push_back(parked.key);
        to.queries.push_back(std::move(parked.query));
        to.at = std::max(to.at, parked.at);
    });
    send(std::move(confirmed));
    send(std::move(local));
}

void GatewayReads::on_leader_changed(const LeaderChanged& leader) {
    leader_ = leader;
    if (!leader.leader) return;
    held_ = false;
    for (auto& [number, asked] : std::exchange(asked_, {})) wait_again(std::move(asked));
}

void GatewayReads::on_confirmed(const ReadIndexReply& reply, const Envelope& envelope) {
    auto found = asked_.extract(reply.read);
    if (found.empty()) return;  // it was asked again since, or answered
    Group group = std::move(found.mapped().group);
    for (const RequestKey key : group.heartbeats)
        replies_.give(key,
                      client::HeartbeatReply{envelope.from.node, reply.term, reply.round_trip_us});
    for (const RequestKey key : group.newest)
        if (in_flight_.has(key)) newest_(key, reply.index);
    if (!group.reads.empty()) read(std::move(group), reply.index, ReadKind::confirmed);
}

void GatewayReads::on_refused(const ReadRefused& refused) {
    auto found = asked_.extract(refused.read);
    if (found.empty()) return;
    Asked asked = std::move(found.mapped());
    std::optional<client::Failure> failure;
    if (refused.why == Refusal::busy)
        failure = {ErrorCode::busy, "too many reads are waiting to be confirmed"};
    if (refused.why == Refusal::unsupported)
        failure = {ErrorCode::unsupported, "the leader does not hold a lease"};
    if (!failure) {
        wait_again(std::move(asked));
        return hold();
    }
    for (const RequestKey key : std::exchange(asked.group.heartbeats, {}))
        replies_.give(key, *failure);
    for (const RequestKey key : std::exchange(asked.group.reads, {})) replies_.give(key, *failure);
    asked.group.queries.clear();
    if (asked.group.empty()) return;
    wait_again(std::move(asked));
    hold();
}

// The group joins the reads that wait for the next question.
void GatewayReads::wait_again(Asked asked) {
    Group& to = waiting(asked.mode);
    Group& from = asked.group;
    to.heartbeats.append_range(from.heartbeats);
    to.newest.append_range(from.newest);
    to.reads.append_range(from.reads);
    std::move(from.queries.begin(), from.queries.end(), std::back_inserter(to.queries));
    CHECK(to.reads.size() == to.queries.size());
    if (from.traced || !to.request) to.request = from.request;
    to.traced = to.traced || from.traced;
    to.patience = std::max(to.patience, from.patience);
}

// Pauses after a refusal, or this node would keep asking one that does not lead.
void GatewayReads::hold() {
    if (held_) return;
    held_ = true;
    retry_at(context_.now() + kHold);
}

// The machine has not seen these queries, so their clients may send them to another node. The timer
// ensures another look at those that still have time.
void GatewayReads::refuse_unconfirmed(Group& group) {
    constexpr Duration kLookAgainAfter = 100ms;
    if (!has_machine_) return;
    erase_reads(group.reads, group.queries, [&](RequestKey key, const Query& query) {
        const auto* asked = std::get_if<MachineQuery>(&query);
        const InFlightRequest* request = asked ? in_flight_.find(key) : nullptr;
        if (request == nullptr || asked->confirm_within == Duration()) return false;
        const bool late = context_.now() - request->taken >= asked->confirm_within;
        if (late)
            replies_.give(key, unconfirmed());
        else
            retry_at(context_.now() + kLookAgainAfter);
        return late;
    });
}

client::Failure GatewayReads::unconfirmed() {
    return {ErrorCode::no_leader,
            "no leader has confirmed the query in time, so the machine has not received it: send "
            "it to another node, or again later"};
}

void GatewayReads::retry() {
    held_ = false;
    std::optional<Moment> next;
    for (auto it = asked_.begin(); it != asked_.end();) {
        Asked& asked = it->second;
        if (asked.again_at > context_.now()) {
            next = std::min(next.value_or(asked.again_at), asked.again_at);
            ++it;
            continue;
        }
        asked.group.patience *= 2;
        refuse_unconfirmed(asked.group);
        wait_again(std::move(asked));
        it = asked_.erase(it);
    }
    if (next) retry_at(*next);
}

void GatewayReads::retry_at(Moment when) {
    if (retry_.running() && retry_at_ <= when) return;
    CHECK(when >= context_.now());
    retry_at_ = when;
    retry_.start(when - context_.now());
}

void GatewayReads::on_answers(const StateRead& state) {
    const auto found = reading_.extract(state.read);
    CHECK(!found.empty(), "the state machine answers each read once");
    Reading& reading = found.mapped();
    --places_taken(reading.kind, reading.place);
    const std::size_t count = state.answers.size();
    CHECK(count <= reading.reads.size() && (count > 0 || reading.reads.empty()));
    Reading later{{}, {}, reading.at, reading.kind, reading.request}, rest = later, again = later;
    Reading unfinished = later;
    const auto repeat_in = [&](Reading& next, std::size_t i, Query query) {
        if (!in_flight_.has(reading.reads[i])) return;
        next.reads.push_back(reading.reads[i]);
        next.queries.push_back(std::move(query));
    };
    for (std::size_t i = 0; i < count; ++i) {
        if (std::holds_alternative<LaterAnswer>(state.answers[i])) {
            later.reads.push_back(reading.reads[i]);
            later.queries.push_back(std::move(reading.queries.at(i)));
        } else if (std::holds_alternative<AskAgain>(state.answers[i])) {
            repeat_in(again, i, std::move(reading.queries.at(i)));
        } else if (const auto* part = std::get_if<Unfinished>(&state.answers[i])) {
            // The tracking of the last change may begin before this read ends.
            in_flight_.fix_revision(reading.reads[i],
                                    revision_at(state.applied, state.last_change));
            repeat_in(is_long(part->rest) ? unfinished : rest, i, part->rest);
        } else {
            in_flight_.fix_revision(reading.reads[i], state.last_change);
            give(reading.reads[i], state, state.answers[i], reading.kind);
        }
    }
    if (!later.reads.empty()) {
        later.place = Place::slow;
        // The clients that are left in the group may have given up already.
        if (std::ranges::none_of(later.reads,
                                 [this](RequestKey key) { return in_flight_.has(key); }))
            ++abandoned_;
        await_answer(state.read, std::move(later));
    }
    for (std::size_t i = count; i < reading.reads.size(); ++i)
        repeat_in(rest, i, std::move(reading.queries.at(i)));
    if (reading.place == Place::scans ||
        (reading.place == Place::long_read && unfinished.reads.empty()))
        queue_for(reading.kind, reading.place).time.served(reading.began, context_.now());
    if (!unfinished.reads.empty()) continue_unfinished(std::move(unfinished), reading);
    send(std::move(again));
    send(std::move(rest),
         /*resumed=*/reading.place == Place::scans || count == reading.reads.size());
    send_put_off();
}

void GatewayReads::continue_unfinished(Reading unfinished, const Reading& before) {
    if (before.place != Place::long_read || context_.now() - before.began >= kLongTurn)
        return send(std::move(unfinished), /*resumed=*/before.place != Place::scans);
    unfinished.place = Place::long_read;
    unfinished.began = before.began;
    tell(std::move(unfinished));
}

void GatewayReads::give(RequestKey key, const StateRead& state, const Answer& answer,
                        ReadKind kind) {
    const auto applied = kind == ReadKind::local ? std::optional(state.applied) : std::nullopt;
    const auto at = [&](LogIndex as_of) { return as_of ? as_of : state.applied; };
    const auto applied_for = [&](const auto& read) {
        return read.with_version ? std::optional(state.applied) : applied;
    };
    if (const auto* get = std::get_if<GetAnswer>(&answer))
        replies_.give(key, client::GetReply{*get, applied_for(*get), at(get->as_of)});
    else if (const auto* scan = std::get_if<ScanAnswer>(&answer))
        replies_.give(key, client::ScanReply{*scan, applied_for(*scan), at(scan->as_of)});
    else if (const auto* page = std::get_if<PackedScan>(&answer))
        replies_.give(key, client::PackedScanReply{*page, applied_for(*page), at(page->as_of)});
    else if (const auto* timed = std::get_if<TtlAnswer>(&answer))
        replies_.give(key, client::TtlReply{{timed->get, applied, state.applied}, timed->ttl});
    else if (const auto* count = std::get_if<CountAnswer>(&answer))
        replies_.give(key, client::CountReply{*count, applied_for(*count)});
    else if (const auto* history = std::get_if<HistoryAnswer>(&answer))
        replies_.give(key, client::HistoryReply{*history});
    else if (const auto* leases = std::get_if<LeaseAnswer>(&answer))
        give_leases(key, *leases, state.applied);
    else if (const auto* quotas = std::get_if<QuotaAnswer>(&answer))
        replies_.give(key, client::QuotasReply{*quotas});
    else if (const auto* machine = std::get_if<MachineAnswer>(&answer))
        give_query(key, {*machine, applied, state.applied});
    else if (const auto* reach = std::get_if<OutOfReach>(&answer))
        replies_.give(key, out_of_reach(*reach));
    else if (const auto* large = std::get_if<RevisionTooLarge>(&answer))
        replies_.give(key, revision_too_large(*large));
    else
        replies_.give(key, state_damaged(std::get<NoAnswer>(answer).what));
}

void GatewayReads::give_query(RequestKey key, const client::QueryReply& reply) {
    if (const auto failure = failure_of_query(reply.answer)) return replies_.give(key, *failure);
    replies_.give(key, reply);
}

void GatewayReads::give_leases(RequestKey key, const LeaseAnswer& answer, LogIndex applied) {
    if (answer.denied) {
        const char* const needs = answer.form == LeaseForm::list ? "read the keys of all leases"
                                                                 : "write the lease's keys";
        if (const InFlightRequest* request = in_flight_.find(key))
            replies_.give(key, access_->unauthorized(request->caller, needs));
        return;
    }
    if (answer.form == LeaseForm::renewed_one && answer.leases.at(0).ttl_ms == 0)
        replies_.give(key, write_failures::not_done(lease_is_gone(answer.leases[0].lease)));
    else
        replies_.give(key, client::LeasesReply{answer, applied});
}

// Drops the reads that were answered at their deadlines.
void GatewayReads::prune(Group& group) const {
    for (auto* keys : {&group.heartbeats, &group.newest})
        std::erase_if(*keys, [&](RequestKey key) { return !in_flight_.has(key); });
    prune(group.reads, group.queries);
}

void GatewayReads::prune(std::vector<RequestKey>& reads, std::vector<Query>& queries) const {
    erase_reads(reads, queries, [&](RequestKey key, Query&) { return !in_flight_.has(key); });
}

client::Failure GatewayReads::expired(bool local) {
    ++abandoned_;
    if (local && leader_.leader)
        return {ErrorCode::timeout,
                "the read timed out, because this node is still catching up after a restart or "
                "its disk is slow; the read is safe to retry",
                {}};
    if (local)
        return {ErrorCode::no_leader,
                "this node has restarted, and serves no reads until it has contacted a leader; "
                "start a quorum of the nodes, or use another node",
                {}};
    ++expired_;
    if (!leader_.leader)
        return {ErrorCode::no_leader, "no leader was available before the deadline"};
    return {ErrorCode::timeout, "the read timed out, and is safe to retry"};
}

}  // namespace raftbus
