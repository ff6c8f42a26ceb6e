// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/commands/key_writer.hpp"

#include "messages/raft/versions.hpp"
#include "storage/kv/deletion/long_deletion.hpp"

namespace raftbus {

void KeyWriter::set(std::string_view key, std::string_view value, std::uint32_t crc,
                    Lifetime lifetime) {
    Change change{KeyEvent::set, key, value, revision_, traceparent_};
    change.lease = lifetime.lease;
    if (looks_up(key)) {
        const std::optional<KvFound> old = target.find(key);
        if (parts.key_versions) change.origin = old ? old->origin.next(old->revision) : KeyOrigin();
        replace(change, old, value.size(), crc);
    }
    target.set(key, value, crc, revision_, lifetime.expires_at,
               change.origin.value_or(KeyOrigin()));
    parts.expiries.set(key, lifetime.expires_at);
    parts.leases.bind(key, lifetime.lease);
    if (!changes_) return;
    if (lifetime.lease) change.ttl_ms = parts.leases.find(lifetime.lease)->ttl_ms;
    if (const std::int64_t left_us = lifetime.expires_at.value - parts.progress.clock.value;
        lifetime.expires_at)
        change.ttl_ms =
            static_cast<std::uint64_t>(std::max<std::int64_t>(1, (left_us + 999) / 1'000));
    changes_->on_change(change);
}

void KeyWriter::erase(std::string_view key, KeyEvent event) {
    parts.deletions.add(key, key, revision_);
    remove(key, event);
}

void KeyWriter::remove(std::string_view key, KeyEvent event) {
    Change change{event, key, {}, revision_, traceparent_};
    if (looks_up(key)) replace(change, target.find(key), std::nullopt, 0);
    target.erase(key);
    parts.expiries.set(key, WallTime());
    parts.leases.bind(key, 0);
    if (changes_) changes_->on_change(change);
}

// `size` and `crc` are those of the value that takes the place of `old`.
void KeyWriter::replace(Change& change, std::optional<KvFound> old, Quotas::Size size,
                        std::uint32_t crc) {
    parts.quotas.count(change.key, old ? Quotas::Size(old->size()) : std::nullopt, size);
    if (!parts.records(change.key)) return;
    ChangeRecord::Leased leased;
    if (const std::uint64_t id = parts.leases.of(change.key)) {
        const Leases::Lease& lease = *parts.leases.find(id);
        old.value().expires_at = lease.expires_at;
        if (parts.version >= kKnowsBounds)  // older releases cannot read such a record
            leased = {id, lease.ttl_ms, lease.owner, parts.sessions.owner(id).has_value()};
    }
    record({change.key, revision_, change.event, clock_, old, leased}, change, crc);
    change.before = &before_;
}

void KeyWriter::record(ChangeRecord change, const Change& made, std::uint32_t crc) {
    LongDeletion* const deletion = parts.deletion.get();
    const bool overtakes = deletion && deletion->revision() < revision_;
    // A pin that was made during a long deletion does not need the deletion's records.
    const bool pinned =
        parts.past.wants(change.key) && (!deletion || overtakes || deletion->pinned());
    const bool pin_waits = pinned && overtakes && deletion->pinned();
    if (pinned && !pin_waits) before_ = parts.past.add(change).before;
    if (!parts.history.enabled() && !pin_waits) return;
    change.value = made.value;
    change.traceparent = made.traceparent;
    change.origin = made.origin;
    change.lease = made.lease;
    ChangePlaces places;
    if (parts.version >= kKnowsHistoryReferences) {
        places = target.places_of(change.key, made.value, crc);
        places.value.revision = revision_;
    }
    before_ =
        (overtakes ? deletion->defer(change, pin_waits) : parts.history.add(change, places)).before;
    recorded_bytes_ += made.value.size() + (before_ ? before_->size() : 0);
}

bool KeyWriter::waits_for_deletion() const {
    LongDeletion& deletion = *parts.deletion;
    if (deletion.revision() == revision_ || !deletion.full()) return false;
    deletion.wait();
    return true;
}

}  // namespace raftbus
