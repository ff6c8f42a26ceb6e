// SPDX-License-Identifier: MPL-2.0
#include "storage/audit/state_view.hpp"

#include <algorithm>
#include <set>

#include "storage/kv/metadata/parts.hpp"

namespace raftbus {
namespace {

constexpr std::size_t kAmendedMemoryBytes = 16 << 20;

}  // namespace

// Going back, the first later change of a key has its value. Going forward, the last one has it.
StateView::StateView(KvArchive& stored, WallTime made, std::string scratch, bool goes_back)
    : stored_(stored),
      parts_(std::make_unique<KvParts>()),
      goes_back_(goes_back),
      amended_(std::move(scratch), kAmendedMemoryBytes,
               goes_back ? RunSorter::Keep::first : RunSorter::Keep::last),
      time_(made) {}

StateView::~StateView() = default;

Result<std::unique_ptr<StateView>> StateView::open(KvArchive& stored, WallTime made,
                                                   std::optional<LogIndex> back_to,
                                                   std::string scratch) {
    std::unique_ptr<StateView> view(
        new StateView(stored, made, std::move(scratch), back_to.has_value()));
    if (const Status loaded = stored.load_parts(*view->parts_, back_to.has_value()); !loaded)
        return loaded.error();
    view->take_parts();
    if (back_to)
        if (const Status there = view->go_back_to(*back_to); !there) return there.error();
    return view;
}

std::string StateView::Amended::encode() const {
    std::string bytes;
    append_sized(bytes, value);
    for (const std::uint64_t number :
         {revision, static_cast<std::uint64_t>(expires_at.value), ttl_ms, lease, lease_ttl_ms,
          lease_owner, std::uint64_t{lease_is_session}, std::uint64_t{may_lack_lease}})
        append_varint(bytes, number);
    return bytes;
}

StateView::Amended StateView::Amended::decode(std::string_view bytes) {
    VarintReader in(bytes);
    return {in.sized(),  in.number(),      WallTime(static_cast<std::int64_t>(in.number())),
            in.number(), in.number(),      in.number(),
            in.number(), in.number() != 0, in.number() != 0};
}

void StateView::take_parts() {
    clock_ = parts_->progress.clock;
    for (const std::uint64_t id : parts_->leases.ids()) {
        const Leases::Lease& lease = *parts_->leases.find(id);
        leases_[id] = {lease.ttl_ms, lease.expires_at, name_of(lease.owner),
                       parts_->sessions.owner(id).has_value()};
    }
    for (const Quota& quota : parts_->quotas.all())
        if (!quota.backend)
            quotas_[std::string(quota.prefix.view())] = {quota.keys_max, quota.bytes_max};
    for (const SettingValue& setting : parts_->settings) settings_[setting.name] = setting.value;
}

std::string StateView::name_of(std::uint64_t owner) const {
    const auto& holders = parts_->keyring.holders();
    return owner > 0 && owner <= holders.size() ? holders[owner - 1].name : std::string();
}

// ---- going back

Status StateView::go_back_to(LogIndex revision) {
    const LogIndex applied = parts_->progress.applied.index;
    const LogIndex compacted = parts_->floor ? parts_->floor.previous() : LogIndex();
    if (const LogIndex first = std::max(compacted, parts_->history.first(applied));
        revision < first)
        return Error{first == applied
                         ? "it has no history"
                         : "its history begins with revision " + std::to_string(first.value)};
    drop_leases_granted_after(revision);
    const std::string damage = damage_in([&] {
        clock_ = clock_at(revision);
        each_change(revision, [&](const ChangeRecord& change) {
            if (change.revision > revision.value) undo(change);
            return true;
        });
    });
    if (!damage.empty()) return Error{damage};
    for (RunSorter::Cursor key(amended_); key.valid(); key.next())
        if (!key.value().empty()) restore_lease(Amended::decode(key.value()));
    // Later renewals are not recorded. Without them a lease had at most its whole time left.
    for (auto& [id, lease] : leases_)
        lease.expires_at = std::min(lease.expires_at, after(lease.ttl_ms));
    return Done{};
}

void StateView::each_change(LogIndex revision,
                            const std::function<bool(const ChangeRecord&)>& use) const {
    const HistoryView view = parts_->history.view({}, parts_->progress.applied.index);
    // Only the replaced values of later revisions are read from the value files.
    const std::vector<WantedChanges> wanted{
        {.keys = {}, .from = {revision.next()}, .values = false}};
    const auto page_at = [&](const ChangePosition& at) {
        return read_piece(view, stored_, at, 1, wanted);
    };
    try {
        ChangePosition at = page_at({revision}).begin;
        if (at.revision && at.offset == 0) at = page_at({at.revision.previous(), UINT64_MAX}).begin;
        while (at < view.end) {
            const HistoryPiece piece = page_at(at);
            const auto each = [&](const ChangeRecord& change, auto) { return use(change); };
            if ((at = piece.each(at, each)) != piece.end) return;
        }
    } catch (const SegmentMissing&) {
        throw StateDamaged("a part of its history is missing");
    }
}

// The history has the clock only for revisions that changed a key. For the others, this errs on the
// early side, so that no time to live gets shorter. The log gets an entry every
// second while anything can expire, which gives a closer bound than the last change.
WallTime StateView::clock_at(LogIndex revision) const {
    constexpr std::int64_t kEntryEveryUs = 1'000'000;
    constexpr std::uint64_t kEntriesMax = 1'000'000'000;
    WallTime earlier, later = parts_->progress.clock;
    LogIndex earlier_revision, later_revision = parts_->progress.applied.index;
    each_change(revision, [&](const ChangeRecord& change) {
        const bool after = change.revision > revision.value;
        (after ? later : earlier) = change.clock;
        (after ? later_revision : earlier_revision) = LogIndex(change.revision);
        return !after;
    });
    if (earlier_revision == revision && earlier) return earlier;
    if (earlier && may_be_old(revision)) return earlier;
    const auto entries =
        static_cast<std::int64_t>(std::min(later_revision.distance_from(revision), kEntriesMax));
    return std::max(earlier, WallTime(later.value - entries * kEntryEveryUs));
}

// True unless the cluster had a complete history at that revision for certain.
bool StateView::may_be_old(LogIndex revision) const {
    return parts_->old.incomplete_history || revision < parts_->progress.configuration.index;
}

// The id of a lease follows from the revision that granted it. A lease that is missed here has no
// keys, and expires.
void StateView::drop_leases_granted_after(LogIndex revision) {
    constexpr std::uint64_t kRevisionsMax = 10'000'000;
    const LogIndex end = std::min(parts_->progress.applied.index, revision + kRevisionsMax);
    for (LogIndex index = revision.next(); index <= end && !leases_.empty(); index = index.next())
        leases_.erase(parts_->sessions.fresh_id(parts_->incarnation.id, index.value));
}

void StateView::undo(const ChangeRecord& undo) {
    if (!undo.before) return amended_.add(undo.key, {});
    const KvFound& before = *undo.before;
    const ChangeRecord::Leased& leased = undo.leased;
    const Amended amended{
        .value = before.value,
        .revision = before.revision,
        .expires_at = before.expires_at,
        .lease = leased.id,
        .lease_ttl_ms = leased.ttl_ms,
        .lease_owner = leased.owner,
        .lease_is_session = leased.session,
        .may_lack_lease = may_be_old(LogIndex(undo.revision)) && before.expires_at && !leased.id};
    amended_.add(undo.key, amended.encode());
}

void StateView::restore_lease(const Amended& key) {
    lost_leases_ |= key.may_lack_lease;
    if (!key.lease) return;
    const Held then{key.lease_ttl_ms, key.expires_at, name_of(key.lease_owner),
                    key.lease_is_session};
    Held& lease = leases_.try_emplace(key.lease, then).first->second;
    lease.expires_at = std::min(lease.expires_at, then.expires_at);
}

// ---- going forward

// Without the cluster's clock, the view's clock follows the time of day.
void StateView::on_time(WallTime time, std::optional<WallTime> clock) {
    const WallTime estimate(clock_.value + std::max<std::int64_t>(0, time.value - time_.value));
    if (clock && estimating_) shift_ = estimate.value - clock->value;
    clock_ = clock ? std::max(clock_, WallTime(clock->value + shift_)) : estimate;
    time_ = time;
    estimating_ = !clock;
    approximate_ |= estimating_;
}

void StateView::on_change(const Change& change) {
    CHECK(!goes_back_, "a view moves in one direction");
    if (change.event != KeyEvent::set) return amended_.add(change.key, {});
    const Amended amended{change.value, change.revision,
                          change.ttl_ms ? after(change.ttl_ms) : WallTime(), change.ttl_ms,
                          change.lease};
    amended_.add(change.key, amended.encode());
}

void StateView::on_part(const PartChange& change) {
    const auto number = [&](std::size_t n) {
        return n < change.numbers.size() ? change.numbers[n] : 0;
    };
    const std::string name(change.name);
    switch (change.kind) {
        case PartChange::Kind::lease:
            leases_[number(0)] = {number(1), after(number(2)), name, number(3) != 0};
            return;
        case PartChange::Kind::renew:
            for (const std::uint64_t id : change.numbers) {
                const auto found = leases_.find(id);
                if (found == leases_.end()) continue;
                Held& lease = found->second;
                lease.expires_at =
                    WallTime(after(lease.ttl_ms).value + renewal_slack(lease.ttl_ms).count());
            }
            return;
        case PartChange::Kind::release:
            leases_.erase(number(0));
            return;
        case PartChange::Kind::quota:
            quotas_.erase(name);
            if (number(0) || number(1)) quotas_[name] = {number(0), number(1)};
            return;
        case PartChange::Kind::setting:
            settings_.erase(name);
            if (!change.numbers.empty()) settings_[name] = number(0);
            return;
    }
}

// ---- reading

WallTime StateView::after(std::uint64_t ms) const {
    return WallTime(clock_.value + static_cast<std::int64_t>(std::min(ms, kIndexEnd)) * 1'000);
}

// An archive without renewals and without the cluster's clock still has the expiries of keys. So
// what seems overdue there was in fact alive, and gets the time `otherwise`.
std::uint64_t StateView::left_ms(WallTime expires_at, std::uint64_t otherwise) const {
    const std::uint64_t left = ms_until(expires_at, clock_);
    return left == 0 && approximate_ ? otherwise : left;
}

// `key.ttl_ms` comes in as the time that the key had when it was last seen.
std::optional<StateView::Key> StateView::alive(Key key, WallTime expires_at) const {
    const auto lease = leases_.find(key.lease);
    if (lease == leases_.end() || lease->second.session) key.lease = 0;
    if (lease != leases_.end())
        key.ttl_ms = left_ms(lease->second.expires_at, lease->second.ttl_ms);
    else if (expires_at)
        key.ttl_ms = left_ms(expires_at, key.ttl_ms);
    else
        return key;
    return key.ttl_ms ? std::optional(key) : std::nullopt;
}

Result<std::uint64_t> StateView::each(std::string_view prefix,
                                      const std::function<bool(const Key&)>& use,
                                      LargeValueAccess access) {
    std::uint64_t expired = 0;
    bool wanted = true;
    const auto visit = [&](const Key& key, WallTime expires_at) {
        const std::optional<Key> shown = alive(key, expires_at);
        expired += !shown;
        wanted = !shown || use(*shown);
    };
    RunSorter::Cursor next(amended_);
    while (next.valid() && next.key() < prefix) next.next();
    // Returns true if the key `up_to` itself is amended.
    const auto visit_amended = [&](std::optional<std::string_view> up_to) {
        bool reached = false;
        for (; wanted && next.valid() && next.key().starts_with(prefix) &&
               (!up_to || next.key() <= *up_to);
             next.next()) {
            reached = next.key() == up_to;
            if (next.value().empty()) continue;
            const Amended one = Amended::decode(next.value());
            visit({next.key(), one.value, one.revision, one.ttl_ms, one.lease}, one.expires_at);
        }
        return reached;
    };
    const Status read =
        stored_.each(prefix, access, [&](std::string_view key, const KvFound& found) {
            if (visit_amended(key) || !wanted) return wanted;
            const std::uint64_t lease = parts_->leases.of(key);
            const WallTime expires_at =
                lease ? parts_->leases.find(lease)->expires_at : found.expires_at;
            visit({.key = key,
                   .value = found.value,
                   .revision = found.revision,
                   .ttl_ms = ms_until(expires_at, parts_->progress.clock),
                   .lease = lease,
                   .unread = found.unread},
                  expires_at);
            return wanted;
        });
    if (!read) return read.error();
    visit_amended(std::nullopt);
    return expired;
}

// An archive that has only keys shows the end of a lease only as the loss of its keys.
std::vector<StateView::Lease> StateView::leases() const {
    std::set<std::uint64_t> bound;
    std::map<std::uint64_t, std::size_t> changed_keys;  // By the lease that they had as stored.
    for (RunSorter::Cursor next(amended_); approximate_ && next.valid(); next.next()) {
        if (!next.value().empty()) bound.insert(Amended::decode(next.value()).lease);
        ++changed_keys[parts_->leases.of(next.key())];
    }
    const auto may_have_ended = [&](std::uint64_t id, const Held& lease) {
        const Leases::Lease* stored = parts_->leases.find(id);
        if (bound.contains(id)) return false;
        if (!stored || stored->keys.empty()) return lease.expires_at <= clock_;
        return changed_keys[id] == stored->keys.size();
    };
    std::vector<Lease> all;
    for (const auto& [id, lease] : leases_) {
        if (lease.session || (approximate_ && may_have_ended(id, lease))) continue;
        if (const std::uint64_t left = left_ms(lease.expires_at, lease.ttl_ms))
            all.push_back({id, lease.ttl_ms, left, lease.owner});
    }
    return all;
}

}  // namespace raftbus
