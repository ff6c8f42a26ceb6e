// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/metadata/leases.hpp"

#include <utility>

#include "storage/commands/numbers.hpp"
#include "storage/kv/table.hpp"

namespace raftbus {

void Leases::grant(std::uint64_t id, std::uint64_t ttl_ms, WallTime clock, std::uint32_t owner) {
    const Duration ttl = std::chrono::milliseconds(ttl_ms);
    CHECK(id != 0 && !held(id), "the id is a fresh one");
    note(add(id, {ttl_ms, WallTime(clock.value + ttl.count()), owner}));
}

Leases::Held& Leases::add(std::uint64_t id, Lease lease) {
    ids_.insert(id);
    ++owned_[lease.owner];
    due_.insert({lease.expires_at, id});
    return by_id_.find_or(Held::Id{id}.view(),
                          [&] { return std::make_unique<Held>(Held{{id}, std::move(lease)}); });
}

void Leases::renew(std::uint64_t id, WallTime clock) {
    Held* const found = held(id);
    CHECK(found && found->lease.expires_at > clock, "a lease that has ended stays so");
    const std::uint64_t ttl_ms = found->lease.ttl_ms;
    const Duration lasts = std::chrono::milliseconds(ttl_ms) + renewal_slack(ttl_ms);
    reschedule(*found, WallTime(clock.value + lasts.count()));
}

void Leases::end(std::uint64_t id, WallTime clock) {
    Held* const found = held(id);
    CHECK(found != nullptr, "only a lease that exists can end");
    reschedule(*found, std::min(found->lease.expires_at, clock));
}

void Leases::reschedule(Held& held, WallTime expires_at) {
    due_.erase({held.lease.expires_at, held.key.id});
    held.lease.expires_at = expires_at;
    due_.insert({expires_at, held.key.id});
    note(held);
}

void Leases::set_evicted(std::uint64_t id, std::optional<std::uint64_t> seq) {
    Held* const found = held(id);
    CHECK(found != nullptr, "only a lease that exists has a session");
    found->lease.evicted_at_seq = seq;
    note(*found);
}

void Leases::set_times(std::uint64_t id, std::uint64_t ttl_ms, WallTime expires_at) {
    Held* const found = held(id);
    CHECK(found != nullptr, "the lease exists");
    due_.erase({found->lease.expires_at, id});
    found->lease.ttl_ms = ttl_ms;
    found->lease.expires_at = expires_at;
    due_.insert({expires_at, id});
    note(*found);
}

void Leases::remove(std::uint64_t id) {
    Held* const found = held(id);
    CHECK(found && found->lease.keys.empty(), "its keys have gone first");
    note(*found).removed = true;
    due_.erase({found->lease.expires_at, id});
    ids_.erase(id);
    --owned_[found->lease.owner];
    by_id_.erase(Held::Id{id}.view());
}

// A change replaces the last change of a bound key, unless that is frozen.
void Leases::rebind(std::string_view key, std::uint64_t id) {
    const Bound* const bound = keys_.find(key);
    if ((bound ? bound->lease : 0) == id) return;
    std::uint64_t change = bound ? bound->change : 0;
    if (change <= frozen_key_changes_) {
        changed_.keys.push_back({std::string(key)});
        change = frozen_key_changes_ + changed_.keys.size();
    }
    changed_.keys[change - frozen_key_changes_ - 1].lease = id;
    if (bound) {
        held(bound->lease)->lease.keys.erase(key);
        keys_.erase(key);
        --bound_;
        key_bytes_ -= key.size();
    }
    if (id) attach(key, id).change = change;
}

Leases::Bound& Leases::attach(std::string_view key, std::uint64_t id) {
    const auto make = [&] { return std::make_unique<Bound>(Bound{{std::string(key)}, id}); };
    CHECK(held(id) != nullptr, "a key goes with a lease that exists");
    Bound& bound = keys_.find_or(key, make);
    held(id)->lease.keys.insert(bound.key.view());
    ++bound_;
    key_bytes_ += key.size();
    return bound;
}

const Leases::Lease* Leases::find(std::uint64_t id) const {
    const Held* found = held(id);
    return found ? &found->lease : nullptr;
}

const Leases::Lease* Leases::alive(std::uint64_t id, WallTime clock) const {
    const Lease* lease = find(id);
    return lease && lease->expires_at > clock ? lease : nullptr;
}

std::uint64_t Leases::of(std::string_view key) const {
    const Bound* bound = bound_ > 0 ? keys_.find(key) : nullptr;
    return bound ? bound->lease : 0;
}

std::optional<Leases::Deadline> Leases::next(const Deadline& after) const {
    const auto found = due_.upper_bound(after);
    return found == due_.end() ? std::nullopt : std::optional(*found);
}

std::uint64_t Leases::owned_by(std::uint32_t owner) const {
    const auto found = owned_.find(owner);
    return found == owned_.end() ? 0 : found->second;
}

std::uint64_t Leases::memory_bytes() const {
    constexpr std::uint64_t kLeaseBytes = 120, kKeyBytes = 160;  // with their places in the indexes
    return ids_.size() * kLeaseBytes + bound_ * kKeyBytes + key_bytes_;
}

// ---- the layer beneath

// A change replaces the lease's last one, unless that is frozen.
Leases::Change& Leases::note(Held& held) {
    Lease& lease = held.lease;
    std::deque<Change>& changes = changed_.leases;
    if (lease.change >= changes.size() || changes[lease.change].id != held.key.id) {
        CHECK(changes.size() < UINT32_MAX, "a position has 32 bits");
        lease.change = static_cast<std::uint32_t>(changes.size());
        changes.emplace_back();
    }
    return changes[lease.change] = {.id = held.key.id,
                                    .ttl_ms = lease.ttl_ms,
                                    .expires_at = lease.expires_at,
                                    .owner = lease.owner,
                                    .evicted_at_seq = lease.evicted_at_seq};
}

std::function<void(KvTable&)> Leases::freeze() {
    frozen_key_changes_ += changed_.keys.size();
    return [changes = std::make_shared<Changes>(std::exchange(changed_, {}))](KvTable& table) {
        for (const Change& change : changes->leases) {
            std::string name(1, kSpace);
            append_big_endian(name, change.id);
            std::optional<std::string> content;
            if (!change.removed) {
                append_varint(content.emplace(), change.ttl_ms);
                append_varint(*content, static_cast<std::uint64_t>(change.expires_at.value));
                append_varint(*content, change.owner);
                if (change.evicted_at_seq) append_varint(*content, *change.evicted_at_seq);
            }
            table.note(name, std::move(content));
        }
        for (const auto& [key, lease] : changes->keys) {
            std::optional<std::string> content;
            if (lease) append_varint(content.emplace(), lease);
            table.note(kKeySpace + key, std::move(content));
        }
    };
}

bool Leases::load(std::string_view name, std::string_view content) {
    if (name.starts_with(kKeySpace)) {
        const std::uint64_t id = VarintReader(content).number();
        if (!find(id)) return false;
        attach(name.substr(1), id);
        return true;
    }
    if (name.size() != 1 + kBigEndianBytes) return false;
    const std::uint64_t id = big_endian_at(name.substr(1));
    std::optional<Lease> lease = decode(content);
    if (!lease || held(id)) return false;
    add(id, *std::move(lease));
    return true;
}

std::optional<Leases::Lease> Leases::decode(std::string_view content) {
    VarintReader in(content);
    Lease lease{in.number(), WallTime(static_cast<std::int64_t>(in.number())),
                static_cast<std::uint32_t>(in.number())};
    if (!in.done()) lease.evicted_at_seq = in.number();
    if (!in.ok()) return std::nullopt;
    return lease;
}

}  // namespace raftbus
