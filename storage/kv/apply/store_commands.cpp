// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/apply/store_commands.hpp"

#include <algorithm>
#include <array>
#include <numeric>

#include "base/overloaded.hpp"
#include "base/token_bucket.hpp"
#include "storage/kv/apply/leased_sessions.hpp"
#include "storage/kv/apply/permission.hpp"
#include "storage/kv/apply/transaction_plan.hpp"

namespace raftbus {
namespace {

// A member that returns nullopt is not done yet.
class StoreCommand final : public CommandExecution {
public:
    StoreCommand(StoreAction action, auth::Caller caller, KeyWriter& keys)
        : action_(std::move(action)),
          caller_(caller),
          keys_(keys),
          parts_(keys.parts),
          revision_(keys.revision()),
          clock_(parts_.progress.clock),
          erased_(parts_.outcome_notes, revision_, 0) {}

    std::optional<CommandOutcome> go_on(Work& work) override {
        using namespace commands;
        const Overloaded runner{
            [&](const GrantLease& lease) { return grant(lease); },
            [&](const GrantChosenLease& lease) { return grant_chosen(lease.id, lease.ttl_ms); },
            [&](const RestoreLease& lease) { return restore(lease); },
            [&](const RenewLeases& leases) { return renew(leases.ids, work); },
            [&](const RevokeLease& lease) { return revoke(lease.id, work); },
            [&](const SetQuota& quota) { return limit(quota, std::nullopt, work); },
            [&](const SetBackendQuota& quota) {
                return limit({.prefix = "", .bytes_max = quota.bytes_max}, quota.node, work);
            },
            [&](const RaiseAlarm& alarm) {
                parts_.quotas.raise_alarm(alarm.node);
                return alarms_changed();
            },
            [&](DisarmAlarms) {
                parts_.quotas.disarm();
                return alarms_changed();
            },
            [&](const ChangeSetting& setting) { return configure(setting); },
            [&](const CompactHistory& history) { return compact(history.floor); }};
        return std::visit<std::optional<CommandOutcome>>(runner, action_);
    }

private:
    CommandOutcome refuse(CommandOutcome outcome) {
        parts_.outcome_notes.add_nothing(revision_);
        return outcome;
    }

    std::uint32_t owner() const { return lease_owner(caller_, parts_.keyring); }

    // On a secured cluster, each user leaves leases for the others.
    std::optional<Obstructed> lease_limit() const {
        const std::uint64_t all = parts_.leases.ids().size(), limit = parts_.limits.leases_max;
        if (all >= limit) return Obstructed{Obstacle::too_many_leases, limit};
        const std::uint32_t user = lease_user(caller_, parts_.keyring);
        const std::uint64_t own = parts_.leases.owned_by(user);
        if (user == 0 || parts_.old.no_lease_shares || within_fair_share(own, all, limit))
            return std::nullopt;
        return Obstructed{Obstacle::lease_share, limit, own};
    }

    // Leases and sessions draw their ids alike, so one id can name both.
    CommandOutcome grant(const commands::GrantLease& lease) {
        if (const auto obstacle = lease_limit()) return refuse(*obstacle);
        std::uint64_t id = parts_.sessions.fresh_id(parts_.incarnation.id, revision_);
        while (parts_.leases.find(id) || parts_.sessions.owner(id)) id = id % (kIndexEnd - 1) + 1;
        parts_.leases.grant(id, lease.ttl_ms, clock_, owner());
        const bool with_session = lease.session_life_ms != 0;
        if (with_session)
            keep_leased_sessions(
                parts_.sessions.open(id, revision_,
                                     std::chrono::milliseconds(lease.session_life_ms), clock_,
                                     caller_.holder),
                parts_);
        tell_lease(id, with_session);
        reply_.granted(id, lease.ttl_ms, with_session);
        return reply_.finish();
    }

    // A gateway may still count a renewal of an earlier lease with this id as recent, and answer
    // the next one without the log. The new lease is therefore longer by the time for which it may.
    CommandOutcome grant_chosen(std::uint64_t id, std::uint64_t ttl_ms) {
        if (parts_.leases.find(id) || parts_.sessions.owner(id))
            return refuse(Obstructed{.by = Obstacle::lease_exists, .wanted = id});
        if (const auto obstacle = lease_limit()) return refuse(*obstacle);
        const Duration covered = renewal_slack(UINT64_MAX) / 2;
        parts_.leases.grant(id, ttl_ms, WallTime(clock_.value + covered.count()), owner());
        tell_lease(id, false);
        reply_.granted(id, ttl_ms, false);
        return reply_.finish();
    }

    CommandOutcome compact(std::uint64_t revision) {
        if (revision <= parts_.floor.value)
            return refuse(Obstructed{Obstacle::compacted, parts_.floor.value, revision});
        if (revision > revision_)
            return refuse(Obstructed{Obstacle::future_revision, revision_, revision});
        parts_.floor = LogIndex(revision);
        parts_.last_change.raise_to(parts_.floor);
        reply_.set(revision_);
        return reply_.finish();
    }

    // A lease that exists already keeps its owner.
    CommandOutcome restore(const commands::RestoreLease& restored) {
        const auto [id, ttl_ms, left_ms, owner] = restored;
        if (parts_.sessions.owner(id) || lease_of_evicted(id, parts_)) return lease_is_gone(id);
        const bool known = parts_.leases.find(id) != nullptr;
        if (known && !parts_.leases.alive(id, clock_)) return lease_is_gone(id);
        if (const auto obstacle = known ? std::nullopt : lease_limit()) return refuse(*obstacle);
        const bool named = owner > 0 && owner <= parts_.keyring.holders().size();
        const auth::Caller owning =
            named ? auth::Caller{static_cast<std::uint32_t>(owner)} : caller_;
        if (!known) parts_.leases.grant(id, ttl_ms, clock_, lease_owner(owning, parts_.keyring));
        // The time that a renewal may have promised to the holder is never cut short.
        const Leases::Lease& lease = *parts_.leases.find(id);
        const WallTime promised(keys_.expiry_after(lease.ttl_ms).value +
                                renewal_slack(lease.ttl_ms).count());
        WallTime expires_at = keys_.expiry_after(left_ms);
        if (known && lease.expires_at <= promised)
            expires_at = std::max(expires_at, lease.expires_at);
        parts_.leases.set_times(id, ttl_ms, expires_at);
        tell_lease(id, false);
        reply_.granted(id, ttl_ms, false);
        return reply_.finish();
    }

    void tell_lease(std::uint64_t id, bool with_session) const {
        const Leases::Lease& lease = *parts_.leases.find(id);
        const auto left_ms =
            static_cast<std::uint64_t>(lease.expires_at.value - clock_.value) / 1'000;
        keys_.tell(PartChange::Kind::lease,
                   std::array<std::uint64_t, 4>{id, lease.ttl_ms, left_ms, with_session},
                   lease.owner ? std::string_view(parts_.keyring.holder({lease.owner}).name) : "");
    }

    // The order of renewals becomes the order in which sessions are evicted. A flush does not store
    // the order of a request, so the leases are renewed in the order of their ids.
    void begin_renewal(std::span<const std::uint64_t> ids) {
        renewed_.ttl_ms.resize(ids.size());
        order_.resize(ids.size());
        std::iota(order_.begin(), order_.end(), std::size_t{0});
        if (!parts_.old.renews_in_request_order)
            std::ranges::sort(order_, {}, [&](std::size_t place) { return ids[place]; });
    }

    std::optional<CommandOutcome> renew(std::span<const std::uint64_t> ids, Work& work) {
        const std::uint32_t user = lease_user(caller_, parts_.keyring);
        const bool checks_keys = user == Leases::kAnyAccount && !parts_.old.unchecked_renewals;
        if (order_.empty()) begin_renewal(ids);
        for (; next_ < order_.size(); ++next_) {
            if (!work.left()) return std::nullopt;
            work.spend(2 * Work::kCommand);
            const std::uint64_t id = ids[order_[next_]];
            const Leases::Lease* lease = parts_.leases.alive(id, clock_);
            if (!lease || !lease->usable_by(user)) continue;
            if (checks_keys &&
                !permits_keys(*lease, auth::Access::write, caller_, parts_.keyring, work)) {
                renewed_.denied.push_back(id);
                continue;
            }
            renewed_.ttl_ms[order_[next_]] = lease->ttl_ms;
            parts_.leases.renew(id, clock_);
            keys_.tell(PartChange::Kind::renew, {&id, 1});
            parts_.sessions.keep_alive(id, revision_, clock_);
            work.spend(parts_.sessions.take_cost());
        }
        return std::move(renewed_);
    }

    // A REVOKE deletes keys, so its author must be allowed to write each of them. False: not done
    // yet.
    bool check_permissions(const Leases::Lease& lease, Work& work) {
        if (checked_all_ || parts_.old.unchecked_revocations ||
            !lease_user(caller_, parts_.keyring))
            return true;
        auth::Needs needs = parts_.keyring.needs(caller_);
        for (auto key = lease.keys.upper_bound(checked_); key != lease.keys.end() && needs.met();
             ++key) {
            if (!work.left()) return false;
            work.spend(Work::kItem);
            needs.write(checked_ = *key);
        }
        missing_ = needs.missing();
        return checked_all_ = true;
    }

    // The entries of these keys are anywhere in memory, so their cache misses should overlap.
    void expect_first(const LeaseKeys& keys) {
        std::array<std::string_view, ExpectedKeys::kKeysMax> first;
        const std::size_t count = std::min(first.size(), keys.size());
        std::copy_n(keys.begin(), count, first.begin());
        keys_.target.expect({first.data(), count});
        parts_.leases.expect({first.data(), count});
    }

    std::optional<CommandOutcome> revoke(std::uint64_t id, Work& work) {
        const Leases::Lease* lease = parts_.leases.alive(id, clock_);
        if (!lease) return refuse(lease_is_gone(id));
        if (!check_permissions(*lease, work)) return std::nullopt;
        if (!missing_.empty()) return refuse(Denied{SharedBytes::copy(missing_)});
        for (std::string key; !lease->keys.empty();) {
            if (deleted_ % ExpectedKeys::kKeysMax == 0) expect_first(lease->keys);
            key = *lease->keys.begin();
            if (!work.left() || !keys_.ready(key, work)) return std::nullopt;
            work.spend(2 * Work::kCommand);
            keys_.erase(key, KeyEvent::erase);
            erased_.add(key);
            ++deleted_;
        }
        erased_.finish();
        parts_.leases.remove(id);
        keys_.tell(PartChange::Kind::release, {&id, 1});
        parts_.sessions.close(id);
        reply_.erased_many(revision_, deleted_);
        return reply_.finish();
    }

    CommandOutcome alarms_changed() {
        keys_.tell_audited_command();
        reply_.set(revision_);
        return reply_.finish();
    }

    // A new quota counts what there is. Only the backend quota has a node.
    std::optional<CommandOutcome> limit(const commands::SetQuota& wanted,
                                        std::optional<NodeId> backend_node, Work& work) {
        const auto [prefix, keys_max, bytes_max] = wanted;
        const bool limits = backend_node || keys_max || bytes_max;
        if (const Quota* known = parts_.quotas.find(prefix)) {
            quota_ = *known;
        } else if (limits && !walk_) {
            if (parts_.quotas.all().size() >= parts_.limits.quotas_max)
                return refuse(Obstructed{Obstacle::too_many_quotas, parts_.limits.quotas_max});
            walk_.emplace(KeyInterval::of_prefix(prefix));
        }
        while (walk_ && !walk_->done()) {
            const std::optional<ScanAnswer> part = walk_->next(keys_.target, work);
            if (!part) return std::nullopt;
            quota_.keys += part->items.size();
            quota_.bytes += part->bytes_read;
        }
        quota_ = {SharedBytes::copy(prefix), keys_max, bytes_max, quota_.keys, quota_.bytes};
        if (backend_node) {
            parts_.quotas.set_backend(quota_, *backend_node);
            // A restore takes only the operator's quotas, and none of them is on all keys now.
            keys_.tell(PartChange::Kind::quota, std::array<std::uint64_t, 2>{}, prefix);
        } else {
            parts_.quotas.set(quota_);
            keys_.tell(PartChange::Kind::quota, std::array{keys_max, bytes_max}, prefix);
        }
        reply_.limited(revision_, quota_);
        return reply_.finish();
    }

    CommandOutcome configure(const commands::ChangeSetting& setting) {
        std::erase_if(parts_.settings,
                      [&](const SettingValue& old) { return old.name == setting.name; });
        std::span<const std::uint64_t> value;
        if (setting.value) {
            value = {&*setting.value, 1};
            parts_.settings.push_back({std::string(setting.name), value[0], LogIndex(revision_)});
        }
        parts_.read_settings();
        keys_.tell(PartChange::Kind::setting, value, setting.name);
        reply_.set(revision_);
        return reply_.finish();
    }

    const StoreAction action_;
    const auth::Caller caller_;
    KeyWriter& keys_;
    KvParts& parts_;
    const std::uint64_t revision_;
    const WallTime clock_;
    client::TxnReplyWriter reply_;

    Renewed renewed_;
    std::vector<std::size_t> order_;  // places in the ids, in the order of their renewal
    std::size_t next_ = 0;            // in order_

    std::string_view checked_;  // the last key of the lease whose permission was checked
    bool checked_all_ = false;
    std::string missing_;  // the permission that the author lacks
    ErasedKeys erased_;
    std::uint64_t deleted_ = 0;
    std::optional<RangeWalk> walk_;
    Quota quota_;  // as far as it is counted
};

}  // namespace

std::unique_ptr<CommandExecution> execute_on_store(StoreAction action, auth::Caller caller,
                                                   KeyWriter& keys) {
    return std::make_unique<StoreCommand>(std::move(action), caller, keys);
}

}  // namespace raftbus
