# The mutants: what is changed, and where (plant.cmake). mutants.cpp says what goes wrong. After a
# change of a source, `cmake -P tests/planted/check.cmake` says whether these texts still match.

# ---- elections

mutate(votes_twice actors/election/election.cpp
    REPLACE [[!vote() || vote() == candidate]] BY true)
mutate(half_elects actors/election/vote_tally.hpp
    REPLACE [[among(set, granted_) * 2 > set.size()]]
    BY [[among(set, granted_) * 2 >= set.size()]])

# ---- the fence

mutate(fence_leads_on actors/replicator/replicator.cpp
    REPLACE [[stop_leading();]] BY [[if (leads()) fence_ = fence.term;]])
mutate(fence_leads_on actors/replicator/replicator.cpp
    REPLACE [[fence.term > fence_]] BY [[fence.term > fence_ && !leads()]])
mutate(lead_unchecked actors/replicator/replicator.cpp
    REPLACE [[lead.term != fence_]] BY false)
mutate(lead_unchecked actors/replicator/replicator.cpp
    REPLACE [[CHECK(saved_term_ == fence_, "a candidate's own vote is saved before it counts");]])
mutate(follower_survives_fence actors/replicator/replicator.cpp
    AFTER [[bodies_.clear(); leader_heard_.reset();]]
    REPLACE [[role_.emplace<Follower>(context_, log_, fence_, options_.disk);]]
    BY [[if (!following().leader()) role_.emplace<Follower>(context_, log_, fence_, options_.disk);]])
mutate(older_term_admitted actors/replicator/replicator.cpp
    REPLACE [[context_.send(envelope.from, NewerTerm{fence_});]] BY [[return true;]])
mutate(fence_reports_commit actors/replicator/replicator.cpp
    AFTER [[LogStatus{.last =]] REPLACE [[log_.last()]]
    BY [[EntryId{log_.commit(), log_.tail().term_at(log_.commit()).value_or(Term())}]])
mutate(speaks_then_saves actors/election/election.cpp
    REPLACE [[hard_state_.vote = candidate;]]
    BY [[hard_state_.vote = candidate; reply(task, why);]])

# ---- entries

mutate(counts_older_terms actors/replicator/leader/leader.cpp
    REPLACE [[log_.tail().term_at(replicated) == term_]] BY true)
mutate(half_is_a_majority actors/replicator/leader/quorum.hpp
    REPLACE [[values.size() / 2]] BY [[(values.size() - 1) / 2]])
mutate(truncates_matching actors/replicator/follower.cpp
    REPLACE [[if (own == batch.header.term) continue;]])
mutate(commits_unmatched actors/replicator/follower.cpp
    REPLACE [[log_.commit_to(std::min(leader_commit, matched_));]]
    BY [[log_.commit_to(std::min(leader_commit, log_.last().index));]])
mutate(applies_uncommitted actors/replicator/raft_log.cpp
    AFTER [[limit =]] REPLACE [[std::min(commit_, durable())]] BY [[durable()]])
mutate(loss_not_noticed actors/replicator/leader/peer_progress.cpp
    REPLACE [[last < sent_before_it_]] BY false)
mutate(loss_hidden actors/replicator/follower.cpp
    AFTER [[.round = heartbeat.round, .last =]] REPLACE matched_ BY [[log_.last().index]])
mutate(conflict_repeated actors/replicator/log_tail.cpp
    REPLACE [[before_first_.term > probe.term]] BY false)

# ---- reads

mutate(no_no_op actors/replicator/leader/leader.cpp
    REPLACE [[append({.kind = BatchKind::no_op, .count = 1, .origin = self_});]]
    BY [[no_op_ = LogIndex();]])
mutate(lease_too_long actors/replicator/leader/heartbeat_rounds.cpp
    REPLACE [[now < promised_at_ + lease]] BY [[now < promised_at_ + lease * 3]])
mutate(lease_kept_in_transfer actors/replicator/leader/leadership_transfer.cpp
    REPLACE [[lease_given_up_ = true;]])
mutate(promise_forgotten actors/replicator/vote_promise.cpp
    REPLACE [[std::max(stored_, length())]] BY [[length()]])
mutate(short_promise_counts actors/replicator/leader/leader.cpp
    REPLACE [[*options.lease <= longest_lease(reply.promised, drift)]] BY [[drift > 0]])
mutate(promise_of_newer_terms actors/replicator/replicator.cpp
    REPLACE [[!fence.forced]] BY [[raises && !fence.forced]])

# ---- the follower that asks for a read (mutants_askers.cpp)

mutate(asker_term_ignored actors/replicator/leader/leader.cpp
    REPLACE [[read.asker_term == term_]] BY [[read.asker_term >= term_]])
mutate(asker_names_saved_term actors/replicator/replicator.cpp
    REPLACE [[saved_term_ == fence_ ? fence_ : Term()]] BY saved_term_)
mutate(asker_directory_ignored actors/replicator/leader/leader.hpp
    REPLACE [[configuration.counts(voter, asker.disk)]] BY true)
mutate(asker_skips_no_op actors/replicator/leader/leader.cpp
    AFTER [[waiting.asker.node &&]] REPLACE [[committed_in_term()]] BY true)
mutate(asker_is_enough actors/replicator/leader/leader.cpp
    REPLACE [[suffices(waiting.asker)]] BY true)
mutate(asker_confirms_others actors/replicator/leader/heartbeat_rounds.cpp
    REPLACE oldest.read.asker BY [[in_round_.back().read.asker]])

# ---- clients

mutate(proposals_forgotten actors/replicator/replicator.cpp
    AFTER [[Answer* answer =]] REPLACE [[recent.find(propose.proposal)]] BY nullptr)
mutate(retried_blindly actors/gateway/proposals.cpp
    AFTER [[.term <]] REPLACE [[ready.term]] BY [[ready.term.next()]])
mutate(unknown_called_failed actors/gateway/writes.cpp
    REPLACE [[if (proposed) return write_failures::maybe_committed(backlog);]])

# ---- the log on disk

mutate(damage_cut_off storage/log/recovery.cpp
    REPLACE [[record->group_start > torn]] BY false)
mutate(number_not_checked storage/log/format.cpp
    REPLACE [[put_int(place + 8, id.number);]] BY [[put_int(place + 8, std::uint64_t{0});]])
mutate(recycled_refused storage/log/recovery.cpp
    REPLACE [[header.id.number < oldest_]] BY false)
mutate(refused_suffix_kept actors/storage/storage_actor.cpp
    REPLACE [[refused_from_ ? begin : append.truncate_from]] BY [[append.truncate_from]])
mutate(truncated_time_kept storage/log/recovery.cpp
    REPLACE [[times_.back().first >= *from]] BY false)

# ---- full disks

mutate(full_log_stays_full storage/log/writer.cpp
    REPLACE [[claim == Claim::none]] BY true)
mutate(room_of_absent_peer actors/replicator/leader/leader.cpp
    AFTER [[voter_sets_,]] REPLACE room_of
    BY [[std::function<Room(NodeId)>([&](NodeId node) {
             return node != self_ && fits(peers_.at(node).room) ? Room::enough : room_of(node);
         })]])
# The essential share of the reserve would absorb the few excess writes of a simulated run.
mutate(room_of_absent_peer actors/replicator/raft_log.cpp
    REPLACE [[out_of_space_ && unsent_from_ > commit_]] BY false)

# ---- snapshots

mutate(compacts_unflushed actors/replicator/raft_log.cpp
    AFTER [[Compact{]] REPLACE [[flushed.index]] BY commit_)
mutate(stale_log_behind_snapshot actors/replicator/raft_log.cpp
    REPLACE [[last.index <= commit_ || tail_.term_at(last.index) == last.term]] BY true)
mutate(repaired_with_a_gap actors/replicator/raft_log.cpp
    REPLACE [[handed_ = last.index;]] BY [[handed_ = std::max(handed_, last.index);]])
mutate(snapshot_not_read sim/sim_base.cpp
    REPLACE [[if (std::exchange(incoming_rotten_, false)) return Error{"a wrong checksum"};]]
    BY [[if (std::exchange(incoming_rotten_, false) && !fresh.records_.empty())
             fresh.records_.begin()->second.value += '?';]])

# ---- turns

mutate(turn_without_end actors/state_machine/pacer.hpp
    REPLACE [[work_ = Work(work_max_);]] BY [[work_ = Work();]])

# ---- look-ups on reader threads

mutate(miss_taken_for_absence actors/state_machine/queries.cpp
    REPLACE [[lookups_.take_miss()]] BY false)

# ---- sessions and times

mutate(sessions_not_flushed storage/kv/layers.cpp
    REPLACE [[parts_.sessions.freeze();]])
mutate(expiries_not_flushed storage/kv/layers.cpp
    REPLACE [[Expiries::note(std::exchange(frozen->expiries, {}), frozen->table);]])
mutate(outcome_not_remembered storage/kv/apply/execute.cpp
    REPLACE [[sessions.remember(command.session, command.seq, *outcome)]] BY [[Sessions::Ended()]])
mutate(expiry_by_local_time actors/replicator/leader/leader.cpp
    AFTER [[header.time =]] REPLACE [[time_.at(context_.now())]] BY [[context_.wall_time()]])
mutate(no_ticks actors/replicator/leader/leader.cpp
    REPLACE [[append({.kind = BatchKind::tick, .count = 1, .origin = self_});]])
mutate(idle_time_not_logged actors/replicator/leader/leader.cpp
    REPLACE [[TickSchedule::clock_needs_one(log_, time, options_.heartbeat)]] BY false)
mutate(old_time_kept storage/kv/apply/execute.cpp
    AFTER [[set_if_allowed(command, index);
        keys_.set(command.key, command.value, value_crc_, {]] REPLACE [[keys_.expiry_after(command.ttl_ms)]]
    BY [[!command.ttl_ms && target_.find(command.key) ? target_.find(command.key)->expires_at
                                                       : keys_.expiry_after(command.ttl_ms)]])
mutate(transaction_in_part storage/kv/apply/transaction_execution.cpp
    REPLACE [[carry_out((*steps_)[at_], work)]]
    BY [[at_ == 0 && steps_->size() >= 3 ? (reply_->set(revision_), true)
                                         : carry_out((*steps_)[at_], work)]])

# ---- membership

mutate(config_at_commit actors/replicator/leader/leader.cpp
    AFTER [=[[index, configuration] =]=] REPLACE [[log_.configurations().in_force()]]
    BY [[log_.committed_configuration()]])
mutate(one_majority_of_two actors/replicator/leader/quorum.hpp
    REPLACE [[std::min(least.value_or(reached), reached)]] BY [[least.value_or(reached)]])
mutate(one_set_elects actors/election/vote_tally.hpp
    AFTER [[std::all_of(voter_sets_.begin(),]] REPLACE [[voter_sets_.end()]]
    BY [[voter_sets_.begin() + 1]])
mutate(change_before_commit actors/replicator/leader/reconfiguration.cpp
    REPLACE [[log_.commit() >= no_op]] BY true)
mutate(learner_counted actors/replicator/leader/leader.cpp
    REPLACE [[rounds_.configuration_changed();]]
    BY [[rounds_.configuration_changed();
         for (const Member& member : configuration.members)
             if (!member.voter) voter_sets_.front().push_back(member.node);]])
mutate(truncated_config_kept actors/replicator/raft_log.cpp
    REPLACE [[configurations_.truncate_from(index);]])

# ---- demoted and rebuilt voters, and other data directories

mutate(demoted_counted actors/replicator/leader/leader.cpp
    REPLACE [[voter_sets_ = configuration.voter_sets();]]
    BY [[const auto counted = std::exchange(voter_sets_, configuration.voter_sets());
         if (!counted.empty() && !configuration.joint())
             for (const Member& member : configuration.members)
                 if (!member.voter && std::ranges::count(counted.back(), member.node))
                     voter_sets_.front().push_back(member.node);]])
mutate(rejoin_too_early actors/replicator/replicator.cpp
    AFTER [[forgetful =]] REPLACE [[rebuilding()]]
    BY [[options_.rejoin_at && !log_.last().index]])
# Three guards keep such a node out, and each of them is enough.
mutate(emptied_disk_counts messages/raft/membership.cpp
    REPLACE [[disk == disk_of(node)]] BY [[disk_of(node) != 0]])
mutate(emptied_disk_counts messages/raft/membership.cpp
    REPLACE [[Stranger::another_disk]] BY [[Stranger::no]])
mutate(emptied_disk_counts actors/replicator/replicator.cpp
    REPLACE [[bound != options_.disk]] BY false)

# ---- watches

mutate(present_too_early actors/state_machine/watches/watch_registry.cpp
    AFTER [[revision.previous(),]] REPLACE [[revision <= applied]] BY [[revision < applied]])
mutate(past_skipped actors/state_machine/watches/watch_registry.cpp
    REPLACE [[state.cursor.advance_to(reached);]]
    BY [[state.cursor.advance_to(reached.revision > applied ? reached : ChangePosition{reached.revision.next()});]])
mutate(removed_watch_silent actors/gateway/gateway.cpp
    REPLACE [[watches_.expelled();]])
mutate(removed_watch_silent actors/gateway/watches/watches.cpp
    REPLACE [[end_all(watch_failures::kLeaderless);]] BY [[return;]])
mutate(events_not_numbered actors/gateway/watches/watches.cpp
    AFTER [[watched.position.take_part(),]] REPLACE [[++watched.seq]] BY [[watched.seq]])

# ---- machines that sleep, peers that forge, a restore

mutate(clock_sleeps sim/faults/process_faults.cpp
    REPLACE [[machine.pause();]]
    BY [[machine.pause();
         machine.clock().set_rate(cluster_.now(), 1);
         after(event.lasts, [&machine, this] {
             machine.clock().set_rate(cluster_.now(), NodeClock::kTrueRate);
         });]])
mutate(proposal_not_read actors/replicator/leader/leader.cpp
    REPLACE [[intact && policy_.valid(body, propose.count)]]
    BY [[propose.count != 0]])
mutate(rival_leader_believed actors/replicator/replicator.cpp
    REPLACE [[!known || known == envelope.from.node]] BY true)
mutate(sessions_outlive_restore storage/kv/apply/execute.cpp
    REPLACE [[end_all_sessions(parts_);]])
mutate(restored_too_low actors/replicator/leader/leader.cpp
    REPLACE [[gap_origin(log_.last().index, incarnation.since, gap)]] BY [[LogIndex(log_.last().index)]])
mutate(recovered_too_low storage/sole_survivor.cpp
    REPLACE [[gap_origin(plan.end, above) + kIncarnationGap]] BY [[plan.end.next()]])

# ---- addresses

mutate(moved_said_once actors/gateway/members.cpp
    REPLACE [[context_.now() - moved_said_ < kSayWhereEvery]] BY true)
mutate(place_not_taken_over messages/raft/membership.cpp
    REPLACE [[if (change.kind == ChangeKind::moved) return {};]])

# ---- large values

mutate(value_read_unpinned storage/values/large_values.cpp
    REPLACE [[wanted_->pins_.try_emplace(ref.place.file, index_.files().at(ref.place.file).pin);]])
mutate(live_bytes_miscounted storage/values/index.cpp
    REPLACE [[file.live -= entry.ref.size;]]
    BY [[if (file.count == 1) file.live = 0;]])
mutate(freed_before_flush storage/values/large_values.cpp
    REPLACE [[frozen_ = std::move(changes.emptied);]])
mutate(collected_under_snapshot storage/values/transfer.cpp
    REPLACE [[!pins.contains(ref.place.file)]]
    BY [[false]])
mutate(freed_at_swap storage/values/index.cpp
    REPLACE [[entry.ref = ref;]]
    BY [[if (ref.place.file >= kFirstOwnFile) changes_.emptied.erase(entry.ref.place.file);
         entry.ref = ref;]])
mutate(value_not_verified storage/values/reference.cpp
    REPLACE [[crc32c(bytes) == ref.crc]]
    BY [[true]])
mutate(truncated_body_named storage/values/files.cpp
    REPLACE [[bodies_.pop_back();]]
    BY [[place = bodies_.back().place; bodies_.pop_back();]])
mutate(old_value_resurrected storage/values/collection.cpp
    REPLACE [[*now == move.from]]
    BY [[true]])
mutate(deleted_value_resurrected storage/values/index.cpp
    REPLACE [[changes_.notes.add(ValueRef::kSpace, key, {});]])
mutate(last_file_not_collected storage/values/collection.cpp
    REPLACE [[victims.empty()]]
    BY [[victims.size() < 2]])
mutate(sideloaded_not_in_log storage/values/files.cpp
    REPLACE [[file.in_log.exchange(in_log) == in_log]]
    BY [[true]])

# ---- keys

mutate(gate_forgets_log messages/auth/gate.cpp
    REPLACE [[needs.inspect();]])
mutate(gate_forgets_log messages/auth/gate.cpp
    REPLACE info.role BY [[info.has(client::kAllKeys) ? Role::watcher : info.role]])
mutate(range_checked_at_start messages/auth/gate.cpp
    REPLACE [[needs.read_range(use.key, use.end)]] BY [[needs.read(use.key)]])
mutate(lagging_node_reads actors/gateway/auth/access.cpp
    REPLACE [[return keys.recent();]] BY [[return true;]])
mutate(lagging_node_refuses actors/gateway/auth/access.cpp
    REPLACE [[arrival.released || revoked || crowded]] BY true)
mutate(lagging_node_writes storage/kv/apply/permission.cpp
    REPLACE [[!needs.met()]] BY false)
mutate(revoked_session_goes_on storage/kv/apply/permission.cpp
    REPLACE [[!command.author.name.empty()]] BY [[caller && !command.seq]])
mutate(session_of_another storage/kv/apply/permission.cpp
    REPLACE [[sessions.owner(command.session).value_or(caller.holder) != caller.holder]] BY false)
mutate(snapshot_without_roles storage/kv/layers.cpp
    REPLACE [[table_.note(std::string(1, auth::Keyring::kSpace), parts_.keyring.encode());]])
mutate(read_outlives_role actors/gateway/auth/access.cpp
    REPLACE [[if (!reads) continue;]] BY [[continue;]])
mutate(watch_outlives_role actors/gateway/auth/access.cpp
    REPLACE [[recheck(watch.caller, watch.asked)]] BY [[recheck({}, watch.asked)]])

# ---- leases, ranges, the past

mutate(leases_not_flushed storage/kv/layers.cpp
    REPLACE [[frozen_->metadata.push_back(parts_.leases.freeze());]])
mutate(quotas_not_flushed storage/kv/layers.cpp
    REPLACE [[parts_.note_whole(table_);]])
mutate(renewal_covers_too_long actors/gateway/renewals.cpp
    REPLACE [[renewal_slack(answer.leases.back().ttl_ms) / 2]] BY [[Duration(1s)]])
mutate(deleted_range_unnoticed storage/kv/apply/range_erasure.cpp
    REPLACE [[keys.parts.deletions.add(notes_.first(), notes_.last(), keys.revision());]])
mutate(deleted_range_not_noted storage/kv/apply/range_erasure.cpp
    AFTER [[notes_.last(), keys.revision()); } }]] REPLACE [[notes_.finish();]])
mutate(obstacle_ignored storage/kv/apply/execute.cpp
    REPLACE [[quota_in_the_way(command, found)]] BY [[std::optional<Obstructed>()]])
mutate(past_claims_too_much storage/kv/history/history.cpp
    REPLACE [[begin_at(revision);]])
mutate(stale_segments_stay storage/kv/history/history_write.cpp
    REPLACE [[store.remove_segments(*stale_after + 1, UINT64_MAX)]] BY true)
mutate(history_file_not_pinned storage/kv/history/referenced_files.cpp
    REPLACE [[file->second.last_segment = info.end_page;]])
mutate(cached_record_is_stale storage/kv/lookups/record_cache.cpp
    REPLACE [[std::ranges::copy(encoded_, entry->record());]])
mutate(search_misses_new_changes storage/kv/past_reads.cpp
    REPLACE [[search.needs_from(history.first(applied, keys))]]
    BY [[std::max(search.needs_from(history.first(applied, keys)), ChangePosition{applied})]])
mutate(watch_skips_snapshot actors/state_machine/watches/watch_registry.cpp
    REPLACE [[told->next()]] BY [[applied]])
mutate(deletion_overtaken_in_its_range storage/kv/apply/conflicts.cpp
    REPLACE [[range_.contains(key)]] BY false)
mutate(watch_misses_long_deletion actors/state_machine/watches/watch_registry.cpp
    REPLACE [[!interval_of(state.key).overlaps(keys)]] BY true)
mutate(pin_covers_all_keys storage/kv/history/pinned_keys.hpp
    AFTER [[for (const Pin& pin : pins_) if (]] REPLACE [[pin.keys.contains(keys)]] BY true)
mutate(count_has_later_revision actors/gateway/reads.cpp
    REPLACE [[revision_at(state.applied, state.last_change)]] BY [[StoreRevision()]])
mutate(slow_reads_block_others actors/gateway/reads.cpp
    REPLACE [[deferred.enter(ReadPhase::deferred);]] BY [[deferred.enter(ReadPhase::reading);]])
mutate(retried_lock_withdrawn etcd/services/locks.cpp
    AFTER [[.if_revision =]] REPLACE created_ BY [[std::optional<std::uint64_t>()]])

# ---- limits

mutate(renewed_in_request_order storage/kv/apply/store_commands.cpp
    AFTER [[std::size_t{0}); if (]] REPLACE [[!parts_.old.renews_in_request_order]] BY false)
mutate(append_keeps_copies storage/kv/metadata/outcome_notes.cpp
    REPLACE [[value.size() > limits_.inline_bytes_max]] BY false)
mutate(step_pays_first storage/kv/apply/transaction_execution.cpp
    REPLACE [[step.on_key()]] BY [[work.spend(Work::kCommand), step.on_key()]])
mutate(table_forgets_origin storage/kv/layers.cpp
    REPLACE [[table_.set(key, value, revision, expires_at, origin)]]
    BY [[table_.set(key, value, revision, expires_at)]])
mutate(past_forgets_origin storage/kv/past_reads.cpp
    AFTER [[.origin =]] REPLACE image.origin BY [[KeyOrigin()]])
mutate(nested_fails_outer storage/kv/apply/transaction_execution.cpp
    REPLACE [[verdicts_[condition.group] = '0';]] BY [[verdicts_[0] = '0';]])
mutate(sort_keeps_first_keys storage/kv/past_reads.cpp
    REPLACE [[sorted.cut && place == first.end()]] BY sorted.cut)
mutate(floor_ignored storage/kv/past_reads.cpp
    AFTER [[pinned ? LogIndex() :]] REPLACE [[state.parts().floor]] BY [[LogIndex()]])
mutate(lease_id_reused storage/kv/apply/store_commands.cpp
    AFTER [[grant_chosen(std::uint64_t id, std::uint64_t ttl_ms) { if (]] REPLACE [[parts_.leases.find(id)]] BY nullptr)
