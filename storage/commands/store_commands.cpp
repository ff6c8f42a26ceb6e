// SPDX-License-Identifier: MPL-2.0
#include "storage/commands/store_commands.hpp"

#include "storage/commands/permission.hpp"
#include "storage/commands/transaction_plan.hpp"

namespace raftbus {
namespace {

// A member that returns nullopt is not done yet.
class StoreCommand final : public CommandExecution {
public:
    StoreCommand(const Command& command, auth::Caller caller, KeyWriter& keys)
        : command_(command),
          numbers_(unpack_numbers(command.value).value()),
          caller_(caller),
          keys_(keys),
          parts_(keys.parts),
          revision_(keys.revision()),
          clock_(parts_.progress.clock),
          erased_(parts_.outcome_notes, revision_, 0) {}

    std::optional<CommandOutcome> go_on(Work& work) override {
        if (command_.kind == CommandKind::lease) return grant();
        if (command_.kind == CommandKind::renew) return renew(work);
        if (command_.kind == CommandKind::revoke) return revoke(work);
        if (command_.kind == CommandKind::quota) return limit(work);
        CHECK(command_.kind == CommandKind::setting, "there are no others");
        return configure();
    }

private:
    static Obstructed too_many(std::size_t most, const std::string& what) {
        return {Obstacle::quota,
                SharedBytes::own("a cluster holds at most " + std::to_string(most) + what)};
    }

    // Leases and sessions draw their ids alike, so one id can name both.
    CommandOutcome grant() {
        if (parts_.leases.ids().size() >= kLeasesMax)
            return too_many(kLeasesMax, " leases: revoke some, or let keys share one");
        std::uint64_t id = parts_.sessions.fresh_id(parts_.incarnation.id, revision_);
        while (parts_.leases.find(id) || parts_.sessions.owner(id)) id = id % (kIndexEnd - 1) + 1;
        parts_.leases.grant(id, command_.ttl_ms, clock_, caller_.holder);
        const bool with_session = !numbers_.empty();
        if (with_session)
            parts_.sessions.open(id, revision_, std::chrono::milliseconds(numbers_[0]), clock_,
                                 caller_.holder);
        reply_.granted(id, command_.ttl_ms, with_session);
        return reply_.finish();
    }

    std::optional<CommandOutcome> renew(Work& work) {
        const std::uint32_t user = lease_user(caller_, parts_.keyring);
        while (renewed_.ttl_ms.size() < numbers_.size()) {
            if (!work.left()) return std::nullopt;
            work.spend(2 * Work::kCommand);
            const std::uint64_t id = numbers_[renewed_.ttl_ms.size()];
            const Leases::Lease* lease = parts_.leases.alive(id, clock_);
            renewed_.ttl_ms.push_back(lease && lease->usable_by(user) ? lease->ttl_ms : 0);
            if (renewed_.ttl_ms.back() == 0) continue;
            parts_.leases.renew(id, clock_);
            parts_.sessions.keep_alive(id, revision_, clock_);
            work.spend(parts_.sessions.take_cost());
        }
        return std::move(renewed_);
    }

    std::optional<CommandOutcome> revoke(Work& work) {
        const std::uint64_t id = numbers_[0];
        const Leases::Lease* lease = parts_.leases.alive(id, clock_);
        if (!lease) return lease_is_gone(id);
        while (!lease->keys.empty()) {
            const std::string key(*lease->keys.begin());
            if (!work.left() || !keys_.ready(key, work)) return std::nullopt;
            work.spend(2 * Work::kCommand);
            keys_.erase(key, KeyEvent::erase);
            erased_.add(key);
            ++deleted_;
        }
        erased_.finish();
        parts_.leases.remove(id);
        parts_.sessions.close(id);
        reply_.erased_many(revision_, deleted_);
        return reply_.finish();
    }

    // A new quota counts what there is.
    std::optional<CommandOutcome> limit(Work& work) {
        const bool limits = numbers_[0] || numbers_[1];
        if (const Quota* known = parts_.quotas.find(command_.key)) {
            quota_ = *known;
        } else if (limits && !walk_) {
            if (parts_.quotas.all().size() >= kQuotasMax) {
                parts_.outcome_notes.add_nothing(revision_);
                return too_many(kQuotasMax, " quotas: remove one, or use a shorter prefix");
            }
            walk_.emplace(KeyInterval::of_prefix(command_.key));
        }
        while (walk_ && !walk_->done()) {
            const std::optional<ScanAnswer> part = walk_->next(keys_.target, work);
            if (!part) return std::nullopt;
            quota_.keys += part->items.size();
            quota_.bytes += part->bytes_read;
        }
        parts_.quotas.set(
            {SharedBytes::copy(command_.key), numbers_[0], numbers_[1], quota_.keys, quota_.bytes});
        reply_.limited(revision_, quota_);
        return reply_.finish();
    }

    CommandOutcome configure() {
        std::erase_if(parts_.settings,
                      [&](const SettingValue& old) { return old.name == command_.key; });
        if (!numbers_.empty())
            parts_.settings.push_back(
                {std::string(command_.key), numbers_[0], LogIndex(revision_)});
        reply_.set(revision_);
        return reply_.finish();
    }

    const Command& command_;
    const std::vector<std::uint64_t> numbers_;
    const auth::Caller caller_;
    KeyWriter& keys_;
    KvParts& parts_;
    const std::uint64_t revision_;
    const WallTime clock_;
    client::TxnReplyWriter reply_;

    Renewed renewed_;
    ErasedKeys erased_;
    std::uint64_t deleted_ = 0;
    std::optional<RangeWalk> walk_;
    Quota quota_;  // as far as it is counted
};

}  // namespace

std::unique_ptr<CommandExecution> execute_on_store(const Command& command, auth::Caller caller,
                                                   KeyWriter& keys) {
    return std::make_unique<StoreCommand>(command, caller, keys);
}

}  // namespace raftbus
