// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/writes.hpp"

#include <algorithm>
#include <utility>

#include "actors/gateway/write_failures.hpp"
#include "base/check.hpp"
#include "base/crc32c.hpp"
#include "storage/commands/actions.hpp"

namespace raftbus {
namespace {

// How long nothing is proposed after a refusal. Doubles with each further one.
constexpr Duration kHoldMin = 2ms;
constexpr Duration kHoldMax = 20ms;
static_assert(kHoldMin <= kHoldMax);

// Numbers of proposals start at a random point, so that those of before a restart are not reused.
constexpr std::uint64_t kProposalsFrom = std::uint64_t{1} << 62;

// These stand for the batch of a write that waits in a pacer, or for its first attempt.
constexpr BatchNumber kPaced{UINT64_MAX}, kJoined{UINT64_MAX - 1};

constexpr Duration kSampleEvery = 25ms;
// A proposal that is not in an idle log after this time was probably lost.
constexpr Duration kProposalLostAfter = 1s;
// What even the smallest write counts against the window of bytes.
constexpr std::uint64_t kPacedWriteBytes = 128;
constexpr std::uint64_t kSmallWriteBytesMax = 4 << 10;
constexpr std::size_t kRefusedAtOnce = 4'096;

// Leases, sessions and an operator's remedies must work under overload.
bool bypasses_pacer(CommandKind kind) {
    return kind == CommandKind::renew || kind == CommandKind::session ||
           kind == CommandKind::keys || kind == CommandKind::setting;
}

WritePacer::Write waiting_write(RequestKey key, const Command& command, const WriteCost& cost) {
    std::string packed;
    append_command(packed, command);
    return {key, SharedBytes::own(std::move(packed)), cost};
}

Command command_in(const WritePacer::Write& write) {
    return CommandReader(write.command.view()).next().value();
}

client::WriteReply success(client::Op op, const Written& written) {
    if (op == client::kOp<client::Delete>) return {written.revision, written.found};
    return {written.revision, std::nullopt};
}

// Bytes of replies in one turn, which then takes some milliseconds, here and at the bus.
constexpr std::uint64_t kRepliesAtOnce = 4 << 20;
// What even a short reply costs, in bytes.
constexpr std::uint64_t kShortReply = 1 << 10;
static_assert(kShortReply < kRepliesAtOnce);

std::uint64_t reply_bytes(const CommandOutcome& outcome) {
    const auto* transacted = std::get_if<Transacted>(&outcome);
    return transacted ? transacted->reply.size() : 0;
}

}  // namespace

GatewayWrites::GatewayWrites(Context& context, TimerTable& timers, const GatewayOptions& options,
                             InFlight& in_flight, Replies& replies)
    : context_(context),
      in_flight_(in_flight),
      replies_(replies),
      proposals_(in_flight, options.batch_bytes_max,
                 ProposalNumber(context.random(kProposalsFrom))),
      pacers_{WritePacer(in_flight), WritePacer(in_flight)},
      sampling_{.next = Timer(timers, gateway_timer::kSampleLog, [this] { sample(); })},
      delay_(options.batching),
      delay_end_(timers, gateway_timer::kBatchDelay),
      announcement_(options.machine_version),
      hold_for_(kHoldMin),
      retry_(timers, gateway_timer::kRetryWrites),
      more_(timers, gateway_timer::kMoreAnswers, [this] { give_late(); }),
      pieces_(options.pieces),
      body_again_(timers, gateway_timer::kPieces) {}

void GatewayWrites::add(RequestKey key, Command command, WriteCost cost) {
    if (command.value.size() >= kSummedOnceFrom && command.kind == CommandKind::set)
        command.value_crc = crc32c(command.value);
    if (command.kind == CommandKind::apply) prepare_for_machine(command);
    // The leader has its own queue for huge writes, which other writes pass.
    const std::uint64_t bytes = command.key.size() + command.value.size();
    cost.bytes = kPacedWriteBytes + (bytes < pieces_.huge_bytes ? bytes : 0);
    if (bytes <= kSmallWriteBytesMax) cost.small_bytes = cost.bytes;
    if (overdue_.empty() || !overdue_.has_attempt_of(command)) return pace(key, command, cost);
    in_flight_.set_batch(key, kJoined);
    overdue_.join(command, waiting_write(key, command, cost));
}

void GatewayWrites::prepare_for_machine(Command& command) {
    announce_if_due();  // The first command of a new cluster must see the program's version.
    if (command.author.time_ms == 0)
        command.author.time_ms = static_cast<std::uint64_t>(
            std::max<std::int64_t>(context_.wall_time().value / 1'000, 0));
}

void GatewayWrites::pace(RequestKey key, const Command& command, const WriteCost& cost) {
    WritePacer& pacer = command.kind == CommandKind::apply ? pacers_.machine : pacers_.keys;
    if (pacer.admits(key, cost) || bypasses_pacer(command.kind))
        return pacer.proposed(propose(key, command), cost, context_.now());
    in_flight_.set_batch(key, kPaced);
    pacer.hold(waiting_write(key, command, cost));
}

BatchNumber GatewayWrites::propose(RequestKey key, const Command& command) {
    const BatchNumber batch = proposals_.add(key, command);
    in_flight_.set_batch(key, batch);
    return batch;
}

void GatewayWrites::announce_if_due() {
    if (!announcement_.needed() || !floor_reached_) return;
    const std::optional<RequestKey> key = announcement_.begin_if_due(in_flight_, context_.now());
    if (!key) return;
    const commands::AnnounceMachine machine{context_.self().node, announcement_.version()};
    std::string bytes;
    propose(*key, commands::encode(machine, bytes));
}

void GatewayWrites::release_paced(WritePacer& pacer) {
    const Moment now = context_.now();
    const auto propose_write = [&](const WritePacer::Write& write) {
        pacer.proposed(propose(write.key, command_in(write)), write.cost, now);
    };
    std::size_t refused = 0;
    pacer.release(now, propose_write, [&](const WritePacer::Write& write) {
        if (++refused > kRefusedAtOnce) return false;
        replies_.give(write.key, refusal_by(pacer));
        return true;
    });
    if (refused > kRefusedAtOnce && !more_.running()) more_.start(Duration(0));
}

void GatewayWrites::finish_paced(WritePacer::Ended how) {
    pacers_.stale = false;
    for (WritePacer* pacer : pacers())
        pacer->finish([this](BatchNumber batch) { return proposals_.pending(batch); }, how,
                      context_.now());
}

client::Failure GatewayWrites::refusal_by(const WritePacer& pacer) {
    if (!leader_.leader) return write_failures::not_taken();
    const Incident::Reason stage = pacer.bottleneck(context_.now());
    if (stage == Incident::Reason::none) return write_failures::paced();
    overload_.stage = stage;
    overload_.shown_until = context_.now() + kOverloadShownFor;
    return write_failures::overloaded(overload_.stage);
}

// No further outcome is expected for those of these proposals whose clients have stopped waiting.
void GatewayWrites::settle(ProposalNumber first, ProposalNumber last) {
    for (WritePacer* pacer : pacers()) pacer->settled(first, last);
    pacers_.stale = true;
    resume_retries(first, last);
}

void GatewayWrites::resume_retries(ProposalNumber first, ProposalNumber last) {
    if (overdue_.empty()) return;
    for (const OverdueWrites::Retry& retry : overdue_.take(first, last))
        if (in_flight_.has(retry.write.key))
            pace(retry.write.key, command_in(retry.write), retry.write.cost);
}

Duration GatewayWrites::oldest_age() const {
    return std::max(pacers_.keys.oldest_age(context_.now()),
                    pacers_.machine.oldest_age(context_.now()));
}

void GatewayWrites::sample() {
    pacers_.stale = true;  // An abandoned batch may have become too old.
    overdue_.prune(in_flight_);
    resume_retries({}, overdue_.overdue_before(context_.now() - WritePacer::kAbandonedFor));
    if (oldest_age() >= kSampleEvery) context_.tell(ActorName::replicator, AskReport{});
}

void GatewayWrites::on_report(const ReplicatorReport& report, LogIndex applied) {
    const Moment now = context_.now();
    const Duration since = now - std::exchange(sampling_.reported, now);
    if (std::min(report.commit, report.end.durable) > applied) return;
    for (WritePacer* pacer : pacers()) pacer->committing(std::min(since, 2 * kSampleEvery), now);
    const bool idle = std::max(report.last, report.leader_commit) <= applied;
    if (idle && std::min(oldest_age(), now - sampling_.repeated) >= kProposalLostAfter)
        repeat_lost();
}

// A lost proposal must not keep a window closed. The leader recognizes the copy of a recent one.
void GatewayWrites::repeat_lost() {
    sampling_.repeated = context_.now();
    settle({}, proposals_.newest());
    if (!leader_.leader) return;
    for (Proposals::Outgoing& outgoing : proposals_.repeat(leader_.term, leader_.leader)) {
        const std::uint64_t later = proposals_.newest().value - outgoing.message.proposal.value;
        if (later < kProposalsOutstandingMax && outgoing.message.body.size() < pieces_.huge_bytes)
            send(std::move(outgoing));
    }
}

void GatewayWrites::send_waiting() {
    CHECK(proposals_.outstanding_count() <= kProposalsOutstandingMax);
    given_ = 0;
    run_pacers();
    if (!late_.empty() && !more_.running()) more_.start(Duration(0));
    // If an entry of a later term is applied, the leader was replaced, and its successor is not
    // known yet.
    if (!leader_.leader || leader_.term < applied_term_ || retry_.running()) return;
    announce_if_due();
    while (proposals_.outstanding_count() < kProposalsOutstandingMax && !delay_batch()) {
        const bool timing = proposals_.outstanding(delay_.timed());
        auto outgoing = proposals_.propose(leader_.term, leader_.leader);
        if (!outgoing) break;
        delay_.proposed(outgoing->message.proposal, !timing, context_.now());
        send(std::move(*outgoing));
    }
    send_huge();
}

// Releases the writes that overload has held back, and keeps measuring while it lasts.
void GatewayWrites::run_pacers() {
    if (pacers_.stale) finish_paced(WritePacer::Ended::dropped);
    if (pacers_.keys.holds_writes()) release_paced(pacers_.keys);
    if (pacers_.machine.holds_writes()) release_paced(pacers_.machine);
    if ((pacers_.keys.needs_samples() || pacers_.machine.needs_samples() ||
         overdue_.has_retries()) &&
        leader_.leader && !sampling_.next.running())
        sampling_.next.start(kSampleEvery);
}

// Returns true if the next batch has to wait. A timer then ensures a turn when the delay ends.
bool GatewayWrites::delay_batch() {
    const std::optional<Proposals::Growing> next = proposals_.next_if_growing();
    if (!next || proposals_.outstanding_count() == 0) return false;
    const Duration wait = delay_.wait_for(next->commands, next->bytes, context_.now());
    if (wait == Duration::zero()) return false;
    if (!delay_end_.running()) delay_end_.start(wait);
    if (next->request != delayed_.request) delayed_ = context_.cause_for(next->request);
    return true;
}

void GatewayWrites::send(Proposals::Outgoing outgoing) {
    CHECK(bool(leader_.leader));
    if (outgoing.message.body.size() >= pieces_.huge_bytes &&
        leader_.leader != context_.self().node)
        return huge_.push_back(std::move(outgoing));
    const bool was_delayed = outgoing.request && outgoing.request == delayed_.request;
    context_.send({leader_.leader, ActorName::replicator}, std::move(outgoing.message),
                  was_delayed ? std::exchange(delayed_, {}) : context_.cause_for(outgoing.request));
}

// One body at a time; its proposal follows without it.
void GatewayWrites::send_huge() {
    std::erase_if(huge_,
                  [&](const auto& one) { return !proposals_.outstanding(one.message.proposal); });
    while (!huge_.empty()) {
        Propose& first = huge_.front().message;
        const BodyName name{context_.self().node, first.proposal};
        if (!body_ || body_->name() != name)
            body_.emplace(first.term, name, first.body, pieces_, context_.now());
        while (auto piece = body_->next(context_.now()))
            context_.send({leader_.leader, ActorName::replicator}, BodyPiece{*std::move(piece)});
        if (!body_again_.running()) body_again_.start(BodyTransfer::kPatience / 2);
        if (!body_->ready()) return;
        first.body = {};
        send(std::move(huge_.front()));
        huge_.pop_front();
    }
    body_.reset();
}

void GatewayWrites::on_pieces(const BodyPieceReply& reply) {
    if (body_) body_->on(reply, context_.now());
}

// Proposals that were sent while there was no connection may be lost: the leader knows whether.
void GatewayWrites::on_peer_up(NodeId peer) {
    if (peer == leader_.leader) repeat();
}

// Copies of what is still on a slow link would only lengthen its queue.
void GatewayWrites::on_peer_busy(NodeId peer) {
    if (peer != leader_.leader) return;
    sampling_.repeated = context_.now();
    if (body_) body_->still_under_way(context_.now());
}

void GatewayWrites::repeat() {
    resume_retries({}, proposals_.newest());
    huge_.clear();
    body_.reset();
    if (!leader_.leader) return;  // on_leader_changed repeats
    for (Proposals::Outgoing& outgoing : proposals_.repeat(leader_.term, leader_.leader))
        send(std::move(outgoing));
}

void GatewayWrites::on_leader_changed(const LeaderChanged& leader) {
    for (WritePacer* pacer : pacers())
        pacer->on_leader_changed(leader.leader == context_.self().node, context_.now());
    if (leader.term != leader_.term) settle({}, proposals_.newest());
    delay_.reset();
    leader_ = leader;
    hold_for_ = kHoldMin;
    retry_.stop();
    repeat();  // contact with the same leader may have been lost, and proposals with it
}

void GatewayWrites::on_refused(const ProposeRefused& refused) {
    settle(refused.proposal, refused.proposal);
    if (const auto failure = write_failures::refused(refused.why)) {
        for (const RequestKey key : refused.why == Refusal::no_space
                                        ? proposals_.give_up_all_but_deletions(refused.proposal)
                                        : proposals_.give_up(refused.proposal))
            replies_.give(key, *failure);
    } else {
        proposals_.wait_again(refused.proposal);
        hold();
    }
}

// Pauses after a refusal, or this node would keep proposing to one that does not lead.
void GatewayWrites::hold() {
    if (retry_.running()) return;
    retry_.start(hold_for_);
    hold_for_ = std::min(hold_for_ * 2, kHoldMax);
}

void GatewayWrites::on_outcomes(const OutcomesReady& ready) {
    applied_term_ = std::max(applied_term_, ready.term);
    last_change_ = ready.last_change;
    for (WritePacer* pacer : pacers()) pacer->others_wrote(ready.other_bytes);
    if (ready.skipped) fail_skipped(ready.term);
    if (pacers_.stale) finish_paced(WritePacer::Ended::dropped);
    for (const Proposals::Decided& decided : proposals_.applied(ready)) on_outcome(decided);
    for (const BatchOutcome& batch : ready.batches) {
        delay_.applied(batch.proposal, context_.now());
        if (!overdue_.empty()) answer_retries(batch);
    }
    if (!ready.batches.empty()) {
        settle({}, ready.batches.back().proposal);
        finish_paced(WritePacer::Ended::applied);
    }
    if (!deleting_.empty()) answer_deletions(ready);
}

// A snapshot has replaced the entries, so the outcomes of their writes are unknown.
void GatewayWrites::fail_skipped(Term term) {
    for (const RequestKey key : proposals_.lose(term))
        replies_.give(key, write_failures::outcome_skipped());
    settle({}, proposals_.newest());
}

// A retry gets the outcome of the timed-out attempt for which it has waited.
void GatewayWrites::answer_retries(const BatchOutcome& batch) {
    for (const OverdueWrites::Retry& retry : overdue_.take(batch.proposal, batch.proposal))
        if (retry.count == batch.outcomes.size())
            on_outcome(Proposals::Decided::of(retry.write.key, batch, retry.position));
}

void GatewayWrites::answer_deletions(const OutcomesReady& ready) {
    for (const Transacted& ended : ready.deletions)
        for (const Deleting& waiting : deleting_)
            if (waiting.revision == ended.deleting) give_answer(waiting.key, ended);
    std::erase_if(deleting_, [this](const Deleting& one) { return !in_flight_.has(one.key); });
}

void GatewayWrites::on_outcome(const Proposals::Decided& decided) {
    const RequestKey key = decided.key;
    const CommandOutcome& outcome = *decided.outcome;
    const InFlightRequest* request = in_flight_.find(key);
    if (request == nullptr) return;  // its client was told TIMEOUT
    CHECK(bool(request->batch), "a write is in a batch until its outcome is known");
    in_flight_.fix_revision(key, decided.last_change);
    if (request->internal && std::holds_alternative<Written>(outcome))
        announcement_.on_written(key);
    if (const auto* result = std::get_if<Transacted>(&outcome); result && result->deleting) {
        deleting_.push_back({key, result->deleting});
        in_flight_.set_batch(key, BatchNumber());
    } else if (too_much_at_once(reply_bytes(outcome))) {
        late_.push_back({key, request->op, outcome});
        in_flight_.set_batch(key, BatchNumber());
    } else {
        give(key, request->op, outcome);
    }
}

bool GatewayWrites::too_much_at_once(std::uint64_t bytes) {
    const bool first = given_ == 0;
    given_ += kShortReply + bytes;
    return given_ > kRepliesAtOnce && !first;
}

void GatewayWrites::give_late() {
    while (!late_.empty() && !too_much_at_once(reply_bytes(late_.front().outcome))) {
        const Late late = std::move(late_.front());
        late_.pop_front();
        give(late.key, late.op, late.outcome);
    }
}

void GatewayWrites::give(RequestKey key, client::Op op, const CommandOutcome& outcome) {
    std::visit(
        [&]<class O>(const O& what) {
            if constexpr (std::is_same_v<O, Transacted>)
                give_answer(key, what);
            else if constexpr (std::is_same_v<O, Renewed>)
                give_renewed(key, what);
            else if constexpr (std::is_same_v<O, Denied>)
                give_denial(key, what);
            else if constexpr (std::is_same_v<O, SessionExpired>)
                replies_.give(key, write_failures::not_done(what, incarnation_));
            else if constexpr (std::is_same_v<O, OutcomeForgotten>)
                replies_.give(key, write_failures::outcome_forgotten(what));
            else if constexpr (!std::is_same_v<O, Written>)
                replies_.give(key, write_failures::not_done(what));
            else if (op == client::kOp<client::OpenSession>)
                replies_.give(key, client::SessionReply{what.revision});
            else
                replies_.give(key, success(op, what));
        },
        outcome);
}

void GatewayWrites::give_denial(RequestKey key, const Denied& denied) {
    const InFlightRequest* request = in_flight_.find(key);
    if (request == nullptr) return;
    const bool guarded = access_->keys.has_file() || request->caller || request->caller.is_guest();
    replies_.give(key, guarded ? access_->unauthorized(request->caller, denied.needs.view())
                               : write_failures::not_done(SessionExpired{}, {}));
}

void GatewayWrites::give_renewed(RequestKey key, const Renewed& renewed) {
    if (in_flight_.take(key)) renewed_(key, renewed);
}

void GatewayWrites::give_answer(RequestKey key, const Transacted& transacted) {
    const InFlightRequest* request = in_flight_.find(key);
    if (request == nullptr) return;
    if (transacted.reply.empty())  // the state machine had no memory left for it
        replies_.give(key, write_failures::reply_dropped(
                               "the replies of other transactions take up all the memory "
                               "reserved for them"));
    // The client may have sent many transactions before any of its replies was unread.
    else if (replies_.unread().beyond(request->route.view(), transacted.reply.size()))
        replies_.give(key, write_failures::reply_dropped("too many replies have not been read"));
    else
        replies_.give(key, client::TxnReply{transacted});
}

client::Failure GatewayWrites::expired(const InFlightRequest& request) {
    if (!request.batch) return write_failures::reply_late();
    const WritePacer& own =
        request.op == client::kOp<client::ApplyToMachine> ? pacers_.machine : pacers_.keys;
    const Incident::Reason backlog = own.bottleneck(context_.now());
    if (request.batch == kJoined) return write_failures::maybe_committed(backlog);
    if (request.batch == kPaced) return refusal_by(own);
    const ProposalNumber proposed = proposals_.proposed(request.batch);
    for (WritePacer* pacer : pacers()) pacer->abandoned(request.batch, proposed);
    pacers_.stale = true;
    if (proposed && leader_.leader) {
        const Propose overdue = proposals_.message_of(proposed);
        if (overdue.term == leader_.term) overdue_.add(overdue, context_.now());
    }
    proposals_.expired(request.batch);
    if (proposed) return write_failures::maybe_committed(backlog);
    return write_failures::not_taken();
}

}  // namespace raftbus
