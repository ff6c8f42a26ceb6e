// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/apply/execute.hpp"

#include <algorithm>
#include <array>

#include "base/crc32c.hpp"
#include "base/overloaded.hpp"
#include "storage/commands/actions.hpp"
#include "storage/commands/command_body.hpp"
#include "storage/kv/apply/lease_expiry.hpp"
#include "storage/kv/apply/leased_sessions.hpp"
#include "storage/kv/apply/long_deletion.hpp"
#include "storage/kv/apply/machine_commands.hpp"
#include "storage/kv/apply/permission.hpp"
#include "storage/kv/apply/store_commands.hpp"
#include "storage/kv/apply/transaction_execution.hpp"

namespace raftbus {
namespace {

std::uint64_t mix(std::uint64_t digest, std::uint64_t word) {
    std::uint64_t x = (digest ^ word) + 0x9e3779b97f4a7c15U;
    x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9U;
    x = (x ^ (x >> 27)) * 0x94d049bb133111ebU;
    return x ^ (x >> 31);
}

std::uint64_t outcome_word(const CommandOutcome& outcome) {
    if (const auto* failed = std::get_if<ConditionFailed>(&outcome))
        return 1U << 8 | std::uint64_t{failed->found} << 9 | failed->revision << 10;
    if (const auto* written = std::get_if<Written>(&outcome))
        return std::uint64_t{written->found} << 9 | written->revision << 10;
    return 1U << 8;
}

std::uint64_t digest_after(std::uint64_t digest, std::uint64_t index, const Command& command,
                           std::uint32_t value_crc, const CommandOutcome& outcome) {
    const bool value_counts =
        command.kind == CommandKind::set && std::holds_alternative<Written>(outcome);
    const std::uint64_t contents =
        std::uint64_t{crc32c(command.key)} << 32 | (value_counts ? value_crc : 0);
    const std::uint64_t deed = static_cast<std::uint64_t>(command.kind) | outcome_word(outcome);
    return mix(mix(mix(digest, index), deed), contents);
}

// Removals that no command asked for. The numbers are kinds of their own, after those of commands.
enum class Gone : std::uint64_t {
    key = 0xf0,
    unused_session = 0xf1,
    crowded_out_session = 0xf2,
    sessions = 0xf3,
    lease = 0xf4
};

bool holds(const Command& command, const std::optional<KvFound>& found) {
    if (command.if_revision && *command.if_revision != (found ? found->revision : 0)) return false;
    CHECK(!command.if_value || !found || !found->unread, "it was fetched");
    if (command.if_value && (!found || found->value != *command.if_value)) return false;
    return true;
}

auth::SignerRetention signer_retention(const Configuration& configuration, const OldRules& old) {
    if (old.one_signer_per_voter) return {.nodes = configuration.voters()};
    auth::SignerRetention retention{.per_node = auth::SignerRetention::kPerMember};
    for (const Member& member : configuration.everybody()) retention.nodes.push_back(member.node);
    return retention;
}

// This many commands are read before the first of them is carried out: their keys are anywhere in
// memory, and one wait for all of it is much shorter than one for each.
constexpr std::uint64_t kReadAhead = 16;

}  // namespace

class BatchExecution::Executor {
public:
    Executor(const Batch& batch, CommandTarget& target, KvParts& parts)
        : target_(target),
          parts_(parts),
          keys_(target, parts),
          body_(batch.body.view()),
          origin_(batch.header.origin),
          digest_(parts.progress.digest),
          lease_expiry_(parts, batch.header.kind == BatchKind::commands
                                   ? parts.limits.portion_before_commands
                                   : parts.limits.portion_otherwise) {}

    // False: not done yet.
    bool go_on(const Batch& batch, std::vector<CommandOutcome>* outcomes, ChangeSink* changes,
               Work& work) {
        keys_.tell_to(changes);
        if (parts_.deletion && parts_.deletion->awaited()) return false;
        const BatchHeader& header = batch.header;
        if (parts_.deletion && !advanced_ && depends_on_deletion(header)) {
            parts_.deletion->wait();
            return false;
        }
        if (!advanced_ && !advance(header, work)) return false;
        advanced_ = true;
        if (header.kind != BatchKind::commands) {
            if (header.kind == BatchKind::tick && !wake_machine(work)) return false;
            execute(Command{}, header.first.value, work);
            return true;
        }
        return execute_all(header, outcomes, work);
    }
    std::uint64_t digest() const { return digest_; }

    // The history of before has broken off at `index`: clients are told so.
    void begin_incarnation(std::uint64_t index) {
        end_all_sessions(parts_);
        parts_.recent_expiries.sessions_ended(parts_.progress.clock);
        if (parts_.incarnation.cause == Incarnation::Cause::recovered)
            parts_.keyring.suspend_all_but_admins(LogIndex(index));
        parts_.outcome_notes.compact_before(LogIndex(index).next());

        parts_.history.begin_at(LogIndex(index));
        parts_.last_change.raise_to(LogIndex(index));
        note_gone(Gone::sessions, index, parts_.incarnation.id);
    }

private:
    // A configuration may change how commands are executed, and a later batch digests the number of
    // deleted keys.
    bool depends_on_deletion(const BatchHeader& header) const {
        const WallTime clock = std::max(parts_.progress.clock, header.time);
        return header.kind == BatchKind::config || !parts_.deletion->has_room() ||
               parts_.deletion->owes_count_at(clock);
    }

    bool execute_all(const BatchHeader& header, std::vector<CommandOutcome>* outcomes, Work& work) {
        while (done_ < header.count) {
            if (at_ == ahead_) read_ahead(header.count - done_);
            for (; at_ < ahead_; ++at_, ++done_) {
                if (!work.left()) return false;
                if (commands_[at_] && !running_ && !is_further_set(*commands_[at_]))
                    decode_action(commands_[at_]);
                if (parts_.deletion && !running_ && commands_[at_] &&
                    !parts_.deletion->make_way_for(*commands_[at_], action_, work))
                    return false;
                const std::uint64_t index = (header.first + done_).value;
                std::optional<CommandOutcome> outcome =
                    commands_[at_] ? execute(*commands_[at_], index, work)
                                   : pass_over(ConditionFailed{}, index, work);
                if (!outcome) return false;
                if (!outcomes) continue;
                outcomes->push_back(std::move(*outcome));
                parts_.last_change.note_command();
            }
        }
        return true;
    }

    void read_ahead(std::uint64_t left) {
        std::array<std::string_view, kReadAhead> keys;
        ahead_ = std::min(left, kReadAhead);
        at_ = 0;
        for (std::uint64_t i = 0; i < ahead_; ++i) {
            commands_[i] = body_.next_without_steps();
            keys[i] = commands_[i] ? commands_[i]->key : std::string_view();
        }
        target_.expect({keys.data(), ahead_});
    }

    // Most commands are sets, and all sets have the same action.
    bool is_further_set(const Command& command) const {
        return command.kind == CommandKind::set &&
               std::holds_alternative<commands::SetKey>(action_);
    }

    // Discards the command if its transaction cannot be read.
    void decode_action(std::optional<Command>& command) {
        std::optional<commands::Action> action = commands::decode(*command);
        if (!action) return command.reset();
        action_ = *std::move(action);
        const auto* transaction = std::get_if<Transaction>(&action_);
        may_detach_ = transaction && may_detach_deletions(*transaction, parts_.old);
    }

    // A command that cannot be read, or is denied: takes its index, and does nothing.
    CommandOutcome pass_over(CommandOutcome outcome, std::uint64_t index, Work& work) {
        work.spend(Work::kCommand);
        parts_.outcome_notes.add_nothing(index);
        digest_ = digest_after(digest_, index, Command{}, 0, outcome);
        return outcome;
    }

    // The log's time has come to the batch's: what is due goes, as of its first index. False: there
    // is more.
    bool advance(const BatchHeader& header, Work& work) {
        const std::uint64_t index = header.first.value;
        WallTime& clock = parts_.progress.clock;
        clock = std::max(clock, header.time);
        keys_.begin(index);

        while (const auto deleted = parts_.deleted_counts.take_due(clock)) digest(*deleted);
        const bool portions = !parts_.old.expires_all_at_once;
        // With key versions, an expiry never shares its revision with a command.
        const bool expires = !parts_.key_versions || header.kind != BatchKind::commands;
        if (expires && !expire_due(index, portions ? kKeysGoneAtOnce : SIZE_MAX, work))
            return false;
        const std::size_t sessions = portions ? kSessionsGoneAtOnce : SIZE_MAX;
        if (!parts_.sessions.expire(clock, sessions, work, ended_)) return false;
        std::sort(ended_.begin(), ended_.end());
        sessions_ended(Gone::unused_session, index, ended_);
        return true;
    }

    // Expires up to `keys` keys with a TTL, and then leases. False: not done yet.
    bool expire_due(std::uint64_t index, std::size_t keys, Work& work) {
        const WallTime clock = parts_.progress.clock;
        while (const Expiries::Entry* due = gone_ < keys ? parts_.expiries.due(clock) : nullptr) {
            if (parts_.deletion) {
                if (!work.left() || !parts_.deletion->has_room()) return false;
                // A key that the deletion removes does not expire.
                if (parts_.deletion->take(std::string(due->key))) {
                    work.spend(Work::kCommand + Work::kFind);
                    continue;
                }
            }
            if (!work.left() || !keys_.ready(due->key, work)) return false;
            work.spend(Work::kCommand + Work::kFind);
            expire(*due, index);
        }
        if (parts_.deletion && !parts_.deletion->make_way_for_due_leases(work)) return false;
        return expire_leases(index, work);
    }

    void expire(const Expiries::Entry& due, std::uint64_t index) {
        const auto [at, key] = due;
        parts_.expiries.remove(at, key);
        const std::optional<KvFound> found = target_.find(key);
        if (!found || found->expires_at != at) return;  // the key was written since
        ++gone_;
        parts_.recent_expiries.add(key, index, {.written = found->revision});
        expire_key(key, index);
        digest(static_cast<std::uint64_t>(at.value));
    }

    void expire_key(const std::string& key, std::uint64_t index) {
        keys_.erase(key, KeyEvent::expire);
        parts_.outcome_notes.add({index, OutcomeNote::Kind::expired, key});
        note_gone(Gone::key, index, crc32c(key));
    }

    // False: not done yet.
    bool expire_leases(std::uint64_t index, Work& work) {
        while (const std::uint64_t id = lease_expiry_.next()) {
            if (!work.left()) return false;
            work.spend(2 * Work::kCommand);
            const auto& keys = parts_.leases.find(id)->keys;
            const bool ends = keys.empty();
            if (ends) {
                parts_.leases.remove(id);
                keys_.tell(PartChange::Kind::release, {&id, 1});
                parts_.sessions.close(id);
                note_gone(Gone::lease, index, id);
            } else if (const std::string key(*keys.begin()); keys_.ready(key, work)) {
                RecentExpiries& recent = parts_.recent_expiries;
                recent.add(key, index, recent.cause_of(id, *parts_.leases.find(id)));
                expire_key(key, index);
            } else {
                return false;
            }
            lease_expiry_.done(ends);
        }
        return true;
    }

    void sessions_ended(Gone why, std::uint64_t index, const Sessions::Ended& ended) {
        for (const Sessions::Last& session : ended) note_gone(why, index, session.id);
        keep_leased_sessions(ended, parts_);
    }

    // False: the value that the command tests has not come yet.
    bool fetch_for(const Command& command) {
        if (target_.fetch(command.key)) return true;
        for (std::uint64_t next = at_ + 1; next < ahead_; ++next)
            if (commands_[next] && commands_[next]->if_value)
                target_.fetch_along(commands_[next]->key);
        return false;
    }

    // None: not done yet.
    std::optional<CommandOutcome> execute(const Command& command, std::uint64_t index, Work& work) {
        if (!running_ && (parts_.keyring.changed() || !command.author.name.empty())) {
            caller_ = parts_.keyring.by_name(command.author.name, command.author.rotations);
            if (auto denied = denial(command, action_, caller_, parts_))
                return pass_over(*std::move(denied), index, work);
        }
        if (!running_ && command.if_value && !fetch_for(command)) return std::nullopt;
        const bool writes_key =
            command.kind == CommandKind::set || command.kind == CommandKind::erase;
        if (writes_key && !keys_.ready(command.key, work)) {
            for (std::uint64_t next = at_ + 1; next < ahead_; ++next)
                if (commands_[next]) keys_.expect_change(commands_[next]->key);
            return std::nullopt;
        }
        keys_.begin(index, command.traceparent);
        if (command.kind == CommandKind::set)
            value_crc_ = command.value_crc ? *command.value_crc : crc32c(command.value);
        // Once, and not in each turn that it takes: a large one would use all of them up.
        if (!running_) work.spend(Work::kCommand + command.value.size() / Work::kBytes);
        std::optional<CommandOutcome> outcome =
            command.seq ? execute_once(command, index, work) : run(command, index, work);
        if (!outcome) return outcome;
        digest_ = digest_after(digest_, index, command, value_crc_, *outcome);
        note_details(command, *outcome);
        running_.reset();
        // The client of a detached deletion gets its reply when the count is known.
        if (auto* transacted = std::get_if<Transacted>(&*outcome);
            transacted && transacted->deleting)
            transacted->reply = {};
        return outcome;
    }

    Sessions::Verdict use_session(const Command& command, std::uint64_t index) {
        const auto use = [&] {
            return parts_.sessions.use(command.session, command.seq, index, parts_.progress.clock);
        };
        Sessions::Verdict verdict = use();
        if (!std::holds_alternative<Sessions::Unknown>(verdict)) return verdict;
        const auto ended = reopen_session(command.session, index, parts_);
        if (!ended) return verdict;
        sessions_ended(Gone::crowded_out_session, index, *ended);
        return use();
    }

    // A write of a session.
    std::optional<CommandOutcome> execute_once(const Command& command, std::uint64_t index,
                                               Work& work) {
        Sessions& sessions = parts_.sessions;
        if (!running_) {
            const Sessions::Verdict verdict = use_session(command, index);
            work.spend(sessions.take_cost());
            if (!std::holds_alternative<Sessions::Fresh>(verdict))
                parts_.outcome_notes.add_nothing(index);
            if (const auto* before = std::get_if<CommandOutcome>(&verdict)) {
                const LongDeletion* const deletion = parts_.deletion.get();
                if (!deletion || !deletion->is_retry(command, action_)) return *before;
                return Transacted{.deleting = deletion->revision()};
            }
            if (const auto* forgotten = std::get_if<OutcomeForgotten>(&verdict)) return *forgotten;
            if (std::holds_alternative<Sessions::Unknown>(verdict)) return SessionExpired{};
        }
        std::optional<CommandOutcome> outcome = run(command, index, work);
        if (!outcome || !sessions.owner(command.session)) return outcome;  // it has revoked its own
        if (std::holds_alternative<Denied>(*outcome)) return outcome;  // it may be allowed later
        sessions_ended(Gone::crowded_out_session, index,
                       sessions.remember(command.session, command.seq, *outcome));
        return outcome;
    }

    std::optional<CommandOutcome> run(const Command& command, std::uint64_t index, Work& work) {
        using namespace commands;
        const Overloaded runner{
            [&](SetKey) {
                if (command.if_revision || command.if_value) work.spend(Work::kFind);
                return set(command, index);
            },
            [&](EraseKey) {
                work.spend(Work::kFind);
                return erase(command, index);
            },
            [&](NoOp) { return CommandOutcome(Written{index, false}); },
            [&](OpenSession) { return open_session(command, index); },
            [&](Transaction& transaction) {
                if (!running_)
                    running_ = execute_transaction(command, std::move(transaction), keys_);
                return continue_transaction(work);
            },
            [&](OneOf<GrantLease, GrantChosenLease, RestoreLease, RenewLeases, RevokeLease,
                      ChangeSetting, CompactHistory> auto& action) {
                if (!running_) running_ = execute_on_store(std::move(action), caller_, keys_);
                return running_->go_on(work);
            },
            [&](OneOf<SetQuota, SetBackendQuota, RaiseAlarm, DisarmAlarms> auto& action) {
                return change_quota(action, work);
            },
            [&](const auth::KeyChange& change) {
                work.spend(parts_.keyring.holders().size() * Work::kCommand);
                return change_keys(change, command.author, index);
            },
            [&](OneOf<ApplyToMachine, AnnounceMachine, MachinePiece> auto& action) {
                if (!running_) running_ = execute_on_machine(command, action, keys_);
                return finish_on_machine(work);
            }};
        return std::visit<std::optional<CommandOutcome>>(runner, action_);
    }

    std::optional<CommandOutcome> continue_transaction(Work& work) {
        std::optional<CommandOutcome> outcome = running_->go_on(work);
        if (const auto* refusal = outcome ? std::get_if<Obstructed>(&*outcome) : nullptr)
            parts_.quotas.note_refusal(*refusal, origin_);
        return outcome;
    }

    // A member may have sent a mark before it learned of the new cluster version.
    std::optional<CommandOutcome> change_quota(const StoreAction& action, Work& work) {
        if (!running_) running_ = execute_on_store(action, caller_, keys_);
        std::optional<CommandOutcome> outcome = running_->go_on(work);
        if (outcome && !parts_.old.quota_marks) parts_.quotas.convert_mark(origin_);
        return outcome;
    }

    // Returns false if the machine's events need another turn.
    bool wake_machine(Work& work) {
        if (!running_) running_ = wake_machine_if_due(keys_);
        if (running_ && !finish_on_machine(work)) return false;
        running_.reset();
        return true;
    }

    std::optional<CommandOutcome> finish_on_machine(Work& work) {
        if (const std::uint32_t effects = parts_.machine.take_effects()) digest(effects);
        return running_->go_on(work);
    }

    CommandOutcome set(const Command& command, std::uint64_t index) {
        if (command.if_revision || command.if_value || parts_.quotas.cover(command.key))
            return set_if_allowed(command, index);
        keys_.set(command.key, command.value, value_crc_, {keys_.expiry_after(command.ttl_ms)});
        return Written{index, false};
    }

    // One look-up serves the conditions, the quota and the history.
    CommandOutcome set_if_allowed(const Command& command, std::uint64_t index) {
        const std::optional<KvFound> found = target_.find(command.key);
        if (!holds(command, found)) return condition_failed(found, index);
        if (parts_.quotas.cover(command.key))
            if (auto obstacle = quota_in_the_way(command, found)) {
                parts_.outcome_notes.add_nothing(index);
                parts_.quotas.note_refusal(*obstacle, origin_);
                return *std::move(obstacle);
            }
        keys_.set(command.key, command.value, value_crc_, {keys_.expiry_after(command.ttl_ms)},
                  &found);
        return Written{index, false};
    }

    std::optional<Obstructed> quota_in_the_way(const Command& set,
                                               const std::optional<KvFound>& found) {
        planned_ = parts_.quotas;
        planned_.count(set.key, found ? Quotas::Size(found->size()) : std::nullopt,
                       set.value.size());
        return parts_.quotas.obstacle(planned_);
    }

    CommandOutcome erase(const Command& command, std::uint64_t index) {
        const std::optional<KvFound> found = target_.find(command.key);
        if (!holds(command, found)) return condition_failed(found, index);
        if (!found) {
            parts_.outcome_notes.add_nothing(index);
            return Written{index, false};
        }
        keys_.erase(command.key, KeyEvent::erase);
        return Written{index, true};
    }

    CommandOutcome condition_failed(const std::optional<KvFound>& found, std::uint64_t index) {
        parts_.outcome_notes.add_nothing(index);
        return ConditionFailed{bool(found), found ? found->revision : 0};
    }

    CommandOutcome open_session(const Command& command, std::uint64_t index) {
        const Duration life = std::chrono::milliseconds(command.ttl_ms);
        std::uint64_t id = parts_.sessions.fresh_id(parts_.incarnation.id, index);
        // A client may have chosen this id for a lease.
        while (!parts_.old.session_ids_ignore_leases && parts_.leases.find(id)) do
                id = id % (kIndexEnd - 1) + 1;
            while (parts_.sessions.owner(id));
        sessions_ended(
            Gone::crowded_out_session, index,
            parts_.sessions.open(id, index, life, parts_.progress.clock, caller_.holder));
        return Written{id, false};
    }

    CommandOutcome change_keys(const auth::KeyChange& change, const Author& author,
                               std::uint64_t index) {
        const auto configuration = decode_configuration(parts_.progress.configuration.body.view());
        auth::Keyring::Occasion occasion{LogIndex(index), author.time(), caller_};
        if (configuration) {
            occasion.voters = configuration->voters();
            occasion.signers = signer_retention(*configuration, parts_.old);
            for (const Member& member : configuration->everybody())
                occasion.members.push_back(member.node);
        }
        std::optional<auth::Rejection> rejection;
        if (change.action == auth::Action::account)
            rejection = parts_.keyring.apply(change.account, occasion);
        else if (const Result<bool> done = parts_.keyring.apply(change, occasion); !done)
            rejection = {.message = done.error().message};
        digest(crc32c(parts_.keyring.encode()));
        if (parts_.keyring.changed() == occasion.index)
            keys_.tell_audited_command();
        else
            parts_.outcome_notes.add_nothing(index);
        if (rejection) return Rejected{SharedBytes::copy(rejection->message), rejection->reason};
        return Written{index, false};
    }

    void digest(std::uint64_t word) { digest_ = mix(digest_, word); }
    void note_gone(Gone what, std::uint64_t index, std::uint64_t which) {
        digest(index);
        digest(static_cast<std::uint64_t>(what));
        digest(which);
    }
    // What a digest of plain commands does not have.
    void note_details(const Command& command, const CommandOutcome& outcome) {
        if (command.ttl_ms)
            digest(static_cast<std::uint64_t>(keys_.expiry_after(command.ttl_ms).value));
        if (info_of(command.kind).has(CommandInfo::kDigestsValue)) digest(crc32c(command.value));
        if (const auto* renewed = std::get_if<Renewed>(&outcome))
            for (const std::uint64_t ttl_ms : renewed->ttl_ms) digest(ttl_ms);
        if (const auto* transacted = std::get_if<Transacted>(&outcome); transacted && !may_detach_)
            digest(crc32c(transacted->reply.view()));
        if (!command.seq) return;
        digest(command.session);
        digest(command.seq);
        digest(outcome.index());
    }

    CommandTarget& target_;
    KvParts& parts_;
    KeyWriter keys_;
    CommandBody body_;
    const NodeId origin_;  // The node that has taken the batch's requests.
    std::uint64_t digest_;
    LeaseExpiry lease_expiry_;
    std::uint32_t value_crc_ = 0;  // of the set under way: for its reference, and for the digest
    auth::Caller caller_;          // the author of the command under way
    bool advanced_ = false;

    std::size_t gone_ = 0;   // keys, before this batch
    Sessions::Ended ended_;  // before this batch
    std::array<std::optional<Command>, kReadAhead> commands_;
    std::uint64_t ahead_ = 0, at_ = 0;           // of these: as many were read, and carried out
    std::uint64_t done_ = 0;                     // commands of the batch
    std::unique_ptr<CommandExecution> running_;  // of a command that takes several turns
    commands::Action action_;  // Of the current command. `running_` takes over its contents.
    bool may_detach_ = false;  // The current command may detach its deletions.
    Quotas planned_;           // kept to reuse its memory
};

BatchExecution::BatchExecution(const Batch& batch, CommandTarget& target, KvParts& parts)
    : executor_(std::make_unique<Executor>(batch, target, parts)), parts_(parts) {
    const BatchHeader& header = batch.header;
    CHECK(header.first == parts.progress.applied.index.next(), "batches are applied without gaps");
    CHECK(header.term >= parts.progress.applied.term, "terms never fall along the log");
    CHECK(header.count > 0);
}
BatchExecution::~BatchExecution() = default;

bool BatchExecution::go_on(const Batch& batch, std::vector<CommandOutcome>* outcomes,
                           ChangeSink* changes, Work& work) {
    if (outcomes && outcomes->empty())
        outcomes->reserve(std::min<std::size_t>(batch.header.count, batch.body.size()));
    if (!executor_->go_on(batch, outcomes, changes, work)) return false;
    KvProgress& progress = parts_.progress;
    if (batch.header.kind == BatchKind::config) {
        progress.configuration = {batch.header.first, batch.body};
        parts_.read_configuration();
        parts_.machine.follow(progress.configuration);
        if (!parts_.old.quota_marks) parts_.quotas.convert_mark(batch.header.leader);
        const Incarnation& now = parts_.incarnation;
        if (now.since == batch.header.first && now.cause != Incarnation::Cause::formed)
            executor_->begin_incarnation(batch.header.first.value);
    }
    progress.digest = executor_->digest();
    progress.applied = batch.last();
    return true;
}

}  // namespace raftbus
