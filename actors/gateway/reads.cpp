// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/reads.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "actors/gateway/auth/access.hpp"
#include "actors/gateway/write_failures.hpp"
#include "base/check.hpp"
#include "storage/kv/apply/transaction_plan.hpp"

namespace raftbus {
namespace {

using namespace std::chrono_literals;
using client::ErrorCode;

constexpr Duration kPauseAfterRefusal = 10ms;
constexpr std::uint64_t kAnswerBytes = 4 << 20;  // of one ReadState's answers
// drop_abandoned() looks at every group, so it runs only once per this many groups and expired
// read.
constexpr std::size_t kGroupsPerExpiry = 1'024;
constexpr ReadMode kModes[] = {ReadMode::confirm, ReadMode::lease};

// Numbers of reads start at a random point, so that a late answer to a question from before a
// restart is not mistaken for one to a later question.
constexpr std::uint64_t kNumbersFrom = std::uint64_t{1} << 62;

// The reads of one connection that continue together when it has room for replies again.
constexpr std::size_t kResumedAtOnce = 64;

// Returns false if the state machine has more to do for this read.
bool ends_read(const Answer& answer) {
    return !std::holds_alternative<LaterAnswer>(answer) &&
           !std::holds_alternative<AskAgain>(answer) && !std::holds_alternative<Unfinished>(answer);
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

}  // namespace

GatewayReads::GatewayReads(Context& context, TimerTable& timers, InFlight& in_flight,
                           Replies& replies, const GatewayOptions& options)
    : context_(context),
      in_flight_(in_flight),
      replies_(replies),
      first_patience_(options.read_patience),
      groups_max_(options.read_groups_max),
      has_machine_(options.machine_version != 0),
      scans_(context, in_flight, replies, waiting_),
      last_read_(context.random(kNumbersFrom)),
      retry_(timers, gateway_timer::kRetryReads, [this] { retry_questions(); }) {}

// ---- the way of an ordinary read

void GatewayReads::add(RequestKey key, client::Consistency consistency, Query query) {
    const bool local = consistency == client::Consistency::local;
    const ReadMode mode =
        consistency == client::Consistency::lease ? ReadMode::lease : ReadMode::confirm;
    ReadGroup& group = local ? local_ : next_question(mode).group;
    group.reads.emplace_back(key, std::move(query), local ? ReadKind::local : ReadKind::confirmed);
    follow_in_traces(group, key);
}

void GatewayReads::send_waiting() {
    if (abandoned_ > 0 && abandoned_ * kGroupsPerExpiry >= sent_.size()) drop_abandoned();
    if (!local_.reads.empty()) dispatch(std::exchange(local_, {}));
    send_scans();
    for (const ReadMode mode : kModes) {
        Question& question = next_question(mode);
        if (expired_ * 2 > question.size()) prune(question);
        if (!leader_.leader || paused_)
            refuse_unconfirmed(question);
        else if (question.size() > 0)
            ask_leader(std::exchange(question, {}), mode);
    }
    if (next_questions_[0].size() + next_questions_[1].size() == 0) expired_ = 0;
}

void GatewayReads::ask_leader(Question question, ReadMode mode) {
    prune(question);
    if (question.size() == 0) return;
    last_read_ = last_read_.next();
    // A question that this node's replicator forwards counts toward the quorum. HEARTBEAT reports
    // which node has answered and the time of a whole round, so it takes the direct way.
    const NodeId first_hop = question.heartbeats.empty() ? context_.self().node : leader_.leader;
    context_.send({first_hop, ActorName::replicator}, ReadIndex{last_read_, mode, leader_.leader},
                  context_.cause_for(question.group.request));
    question.mode = mode;
    question.patience = std::max(question.patience, first_patience_);
    question.again_at = context_.now() + question.patience;
    retry_at(question.again_at);
    asked_.emplace(last_read_, std::move(question));
}

void GatewayReads::on_confirmed(const ReadIndexReply& reply, const Envelope& envelope) {
    const auto found = asked_.extract(reply.read);
    if (found.empty()) return;  // it was asked again since, or answered
    Question& question = found.mapped();
    for (const RequestKey key : question.heartbeats)
        replies_.give(key,
                      client::HeartbeatReply{envelope.from.node, reply.term, reply.round_trip_us});
    for (const RequestKey key : question.newest)
        if (in_flight_.has(key)) newest_(key, reply.index);
    for (ClientRead& read : question.group.reads) read.at = reply.index;
    dispatch(std::move(question.group));
}

// Sends the group to the state machine, except for the reads that have to wait. The state may lag
// for a long time, for instance on a full disk, and waiting reads are dropped at their deadlines.
void GatewayReads::dispatch(ReadGroup group, bool resumed) {
    scans_.take_scans(group.reads, resumed);
    if (group.reads.empty()) return;
    if (has_place(group.kind())) {
        group.enter(ReadPhase::reading);
        send_to_state(std::move(group));
    } else {
        for (ClientRead& read : group.reads) waiting_.add(std::move(read), ReadPhase::awaits_place);
    }
}

void GatewayReads::send_to_state(ReadGroup group) {
    if (replies_.unread().bytes() > 0) remove_reads_without_room(group);
    if (group.reads.empty()) return;
    last_read_ = last_read_.next();
    ReadState message{.read = last_read_, .bytes_max = kAnswerBytes};
    message.queries.reserve(group.reads.size());
    for (const ClientRead& read : group.reads) {
        message.at = std::max(message.at, read.at);
        message.queries.push_back(read.query);
    }
    const Cause cause = context_.cause_for(group.request);
    await_answers(last_read_, std::move(group));
    context_.tell(ActorName::state_machine, std::move(message), cause);
}

void GatewayReads::await_answers(ReadNumber number, ReadGroup group) {
    ++places_taken_[group.kind(), group.phase()];
    sent_.emplace(number, std::move(group));
}

void GatewayReads::on_answers(const StateRead& state) {
    const auto found = sent_.extract(state.read);
    CHECK(!found.empty(), "the state machine answers only reads that are outstanding");
    ReadGroup& group = found.mapped();
    CHECK(!state.answers.empty() && state.answers.size() <= group.reads.size());
    --places_taken_[group.kind(), group.phase()];
    scans_.on_answers(group, state);
    std::size_t ended = 0;
    for (const auto& [read, answer] : std::views::zip(group.reads, state.answers)) {
        if (!ends_read(answer)) continue;
        give_answer(read, answer, state);
        ++ended;
    }
    if (ended < group.reads.size()) continue_reads(std::move(group), state);
    fill_free_places();
}

void GatewayReads::give_answer(const ClientRead& read, const Answer& answer,
                               const StateRead& state) {
    const RequestKey key = read.key;
    in_flight_.fix_revision(key, state.last_change);
    const auto applied = read.kind == ReadKind::local ? std::optional(state.applied) : std::nullopt;
    const auto at = [&](LogIndex as_of) { return as_of ? as_of : state.applied; };
    const auto applied_for = [&](const auto& found) {
        return found.with_version ? std::optional(state.applied) : applied;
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

// ---- reads that have to wait, or need more than one answer

void GatewayReads::send_scans() {
    for (const ReadKind kind : kReadKinds)
        for (const ReadPhase phase : {ReadPhase::long_scan, ReadPhase::scanning})
            while (scans_.has_group(kind, phase, places_taken_[kind, phase]))
                send_to_state(scans_.next_group(kind, phase));
}

void GatewayReads::fill_free_places() {
    for (const ReadKind kind : kReadKinds) {
        WaitingReads::Queue& queue = waiting_.in(kind, ReadPhase::awaits_place);
        if (queue.empty() || !has_place(kind)) continue;
        ReadGroup group;
        while (auto read = queue.take_next(in_flight_)) group.reads.push_back(*std::move(read));
        dispatch(std::move(group));
    }
}

// Nothing is read for a client that does not read its replies, or has been answered.
void GatewayReads::remove_reads_without_room(ReadGroup& group) {
    std::erase_if(group.reads, [this](const ClientRead& read) {
        const InFlightRequest* request = in_flight_.find(read.key);
        if (request != nullptr && !replies_.unread().full(request->route.view())) return false;
        waiting_.add(read, ReadPhase::awaits_room);
        return true;
    });
}

void GatewayReads::on_room() {
    ReadGroup confirmed, local;
    const auto has_room = [&](std::string_view client) { return !replies_.unread().full(client); };
    waiting_.for_room().take_from_each(in_flight_, kResumedAtOnce, has_room, [&](ClientRead read) {
        (read.kind == ReadKind::local ? local : confirmed).reads.push_back(std::move(read));
    });
    dispatch(std::move(confirmed));
    dispatch(std::move(local));
}

// Sorts the reads that these answers have not ended by how they continue. Answers arrive in pieces
// of limited size, so the last reads of the group may have none.
void GatewayReads::continue_reads(ReadGroup group, const StateRead& state) {
    const bool were_scanning = group.phase() == ReadPhase::scanning;
    const bool all_answered = state.answers.size() == group.reads.size();
    ReadGroup deferred{.request = group.request, .began = group.began};
    ReadGroup long_scans = deferred, again = deferred, rest = deferred;
    const auto repeat_in = [this](ReadGroup& next, ClientRead& read) {
        if (in_flight_.has(read.key)) next.reads.push_back(std::move(read));
    };
    for (std::size_t i = 0; i < group.reads.size(); ++i) {
        ClientRead& read = group.reads[i];
        if (i >= state.answers.size()) {
            repeat_in(rest, read);
        } else if (std::holds_alternative<LaterAnswer>(state.answers[i])) {
            deferred.reads.push_back(std::move(read));
        } else if (std::holds_alternative<AskAgain>(state.answers[i])) {
            repeat_in(again, read);
        } else if (const auto* part = std::get_if<Unfinished>(&state.answers[i])) {
            // The tracking of the last change may begin before this read ends.
            in_flight_.fix_revision(read.key, revision_at(state.applied, state.last_change));
            read.query = part->rest;
            repeat_in(part->rest.on_trial ? rest : long_scans, read);
        }
    }
    if (!deferred.reads.empty()) {
        deferred.enter(ReadPhase::deferred);
        if (is_abandoned(deferred)) ++abandoned_;
        await_answers(state.read, std::move(deferred));
    }
    if (!long_scans.reads.empty() && scans_.keeps_turn(long_scans))
        send_to_state(std::move(long_scans));
    else
        dispatch(std::move(long_scans), /*resumed=*/!were_scanning);
    dispatch(std::move(again));
    dispatch(std::move(rest), /*resumed=*/were_scanning || all_answered);
}

bool GatewayReads::is_abandoned(const ReadGroup& group) const {
    return std::ranges::none_of(
        group.reads, [this](const ClientRead& read) { return in_flight_.has(read.key); });
}

// Reads whose deadlines have passed must neither keep their places nor keep a slow disk busy.
void GatewayReads::drop_abandoned() {
    abandoned_ = 0;
    for (auto& [number, group] : sent_) {
        if (group.dropped || !is_abandoned(group)) continue;
        group.dropped = true;
        context_.tell(ActorName::state_machine, DropRead{number});
    }
}

// ---- questions to the leader

void GatewayReads::add_heartbeat(RequestKey key) {
    Question& question = next_question(ReadMode::confirm);
    question.heartbeats.push_back(key);
    follow_in_traces(question.group, key);
}

void GatewayReads::add_newest(RequestKey key) {
    Question& question = next_question(ReadMode::confirm);
    question.newest.push_back(key);
    follow_in_traces(question.group, key);
}

// Traces follow the first request that asked for one, or else the last.
void GatewayReads::follow_in_traces(ReadGroup& group, RequestKey key) {
    const InFlightRequest* request = in_flight_.find(key);
    CHECK(request != nullptr);
    if (group.traced) return;
    group.request = request->request;
    group.traced = request->trace;
}

void GatewayReads::on_leader_changed(const LeaderChanged& leader) {
    leader_ = leader;
    if (!leader.leader) return;
    paused_ = false;
    for (auto& [number, question] : std::exchange(asked_, {})) ask_again(std::move(question));
}

void GatewayReads::on_refused(const ReadRefused& refused) {
    const auto found = asked_.extract(refused.read);
    if (found.empty()) return;
    Question& question = found.mapped();
    std::optional<client::Failure> failure;
    if (refused.why == Refusal::busy)
        failure = {ErrorCode::busy, "too many reads are waiting to be confirmed"};
    if (refused.why == Refusal::unsupported)
        failure = {ErrorCode::unsupported, "the leader does not hold a lease"};
    if (failure) {
        for (const RequestKey key : std::exchange(question.heartbeats, {}))
            replies_.give(key, *failure);
        for (const ClientRead& read : std::exchange(question.group.reads, {}))
            replies_.give(read.key, *failure);
    }
    if (question.size() == 0) return;
    ask_again(std::move(question));
    // Without a pause, this node would keep asking one that does not lead.
    if (!std::exchange(paused_, true)) retry_at(context_.now() + kPauseAfterRefusal);
}

// The requests of the question join those of the next one.
void GatewayReads::ask_again(Question question) {
    Question& next = next_question(question.mode);
    next.heartbeats.append_range(question.heartbeats);
    next.newest.append_range(question.newest);
    next.patience = std::max(next.patience, question.patience);
    ReadGroup &from = question.group, &to = next.group;
    to.reads.append_range(std::views::as_rvalue(from.reads));
    if (from.traced || !to.request) to.request = from.request;
    to.traced = to.traced || from.traced;
}

// The machine has not seen these queries, so their clients may send them to another node. The timer
// ensures another look at those that still have time.
void GatewayReads::refuse_unconfirmed(Question& question) {
    constexpr Duration kLookAgainAfter = 100ms;
    if (!has_machine_) return;
    std::erase_if(question.group.reads, [&](const ClientRead& read) {
        const auto* asked = std::get_if<MachineQuery>(&read.query);
        const InFlightRequest* request = asked ? in_flight_.find(read.key) : nullptr;
        if (request == nullptr || asked->confirm_within == Duration()) return false;
        const bool late = context_.now() - request->taken >= asked->confirm_within;
        if (late)
            replies_.give(read.key, unconfirmed());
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

void GatewayReads::retry_questions() {
    paused_ = false;
    std::optional<Moment> next;
    for (auto it = asked_.begin(); it != asked_.end();) {
        Question& question = it->second;
        if (question.again_at > context_.now()) {
            next = std::min(next.value_or(question.again_at), question.again_at);
            ++it;
            continue;
        }
        question.patience *= 2;
        refuse_unconfirmed(question);
        ask_again(std::move(question));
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

// Drops the requests that were answered at their deadlines.
void GatewayReads::prune(Question& question) const {
    const auto answered = [this](RequestKey key) { return !in_flight_.has(key); };
    std::erase_if(question.heartbeats, answered);
    std::erase_if(question.newest, answered);
    std::erase_if(question.group.reads, [&](const ClientRead& read) { return answered(read.key); });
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
