// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/apply/key_writer.hpp"

#include "storage/kv/apply/long_deletion.hpp"

namespace raftbus {

KeyWriter KeyWriter::late_writer(std::string_view traceparent) const {
    KeyWriter late(target, parts);
    late.begin(revision_, traceparent);
    late.late_ = true;
    return late;
}

bool KeyWriter::prepare(std::string_view key, Work& work) {
    work.spend_find(std::exchange(recorded_bytes_, 0));
    if (late_ || !parts.history.records(key)) return true;
    if (parts.deletion && !parts.deletion->has_room()) return false;
    return !needs_previous(key) || target.fetch(key);
}

// A change is reported before it is stored, because that invalidates the view of the old value.
void KeyWriter::set(std::string_view key, std::string_view value, std::uint32_t crc,
                    Lifetime lifetime, const std::optional<KvFound>* found) {
    Change change{KeyEvent::set, key, value, revision_, traceparent_};
    change.lease = lifetime.lease;
    const bool blind = !looks_up(key);
    if (!blind) {
        before_ = found != nullptr ? *found : target.find(key);
        replace(change, value.size(), crc);
    }
    if (changes_) {
        if (lifetime.lease) change.ttl_ms = parts.leases.find(lifetime.lease)->ttl_ms;
        if (const std::int64_t left_us = lifetime.expires_at.value - parts.progress.clock.value;
            lifetime.expires_at)
            change.ttl_ms =
                static_cast<std::uint64_t>(std::max<std::int64_t>(1, (left_us + 999) / 1'000));
        tell(change);
    }
    const bool may_be_new = target.set(key, value, crc, revision_, lifetime.expires_at,
                                       change.origin.value_or(KeyOrigin()));
    if (may_be_new && blind)
        parts.key_runs.maybe_created(key);
    else if (may_be_new && !before_)
        parts.key_runs.created(key);
    parts.expiries.set(key, lifetime.expires_at);
    parts.leases.bind(key, lifetime.lease);
    parts.last_change.key_changed(LogIndex(revision_));
    ++parts.keys_set;
}

void KeyWriter::erase(std::string_view key, KeyEvent event) {
    parts.deletions.add(key, key, revision_);
    if (looks_up(key)) before_ = target.find(key);
    remove(key, event, std::nullopt);
}

void KeyWriter::erase_in_range(const Item& item, std::optional<std::string_view> range_start) {
    if (looks_up(item.key.view())) before_ = target.find_scanned(item);
    remove(item.key.view(), KeyEvent::erase, range_start);
}

// If the key is looked up, before_ must hold its record.
void KeyWriter::remove(std::string_view key, KeyEvent event,
                       std::optional<std::string_view> range_start) {
    Change change{event, key, {}, revision_, traceparent_};
    if (looks_up(key)) replace(change, std::nullopt, 0);
    tell(change);
    drop(key, range_start);
}

void KeyWriter::drop(std::string_view key, std::optional<std::string_view> range_start) {
    target.erase(key, range_start);
    parts.key_runs.erased(key);
    parts.expiries.set(key, WallTime());
    parts.leases.bind(key, 0);
    parts.last_change.key_changed(LogIndex(revision_));
    ++parts.keys_deleted;
}

std::unique_ptr<TakenKey> KeyWriter::take(std::string_view key) {
    std::optional<KvFound> found = target.find(key);
    if (!found) return nullptr;
    parts.quotas.count(key, found->size(), std::nullopt);
    auto taken = std::make_unique<TakenKey>();
    taken->leased = lease_of(key, *found);
    taken->places = target.places_of(key, {}, 0);
    if (taken->places.before.ref.size > 0) found->value = {};
    taken->record = record_of(found).value();
    drop(key, std::nullopt);
    return taken;
}

void KeyWriter::report(std::string_view key, const TakenKey& taken) {
    Change change{KeyEvent::erase, key, {}, revision_, traceparent_};
    before_ = taken.record.view();
    if (parts.history.records(key)) record(change, taken.leased, taken.places);
    tell(change);
}

// Accounts for the replacement of before_ by a value of that size and CRC.
void KeyWriter::replace(Change& change, Quotas::Size size, std::uint32_t crc) {
    const std::string_view key = change.key;
    if (size && parts.key_versions)
        change.origin = before_ ? before_->origin.next(before_->revision) : KeyOrigin();
    parts.quotas.count(key, before_ ? Quotas::Size(before_->size()) : std::nullopt, size);
    if (!parts.history.records(key)) return;
    const ChangeRecord::Leased leased = before_ ? lease_of(key, *before_) : ChangeRecord::Leased();
    record(change, leased, target.places_of(key, change.value, crc));
    change.before = &before_;
}

// Also gives `found` the lease's id and time.
ChangeRecord::Leased KeyWriter::lease_of(std::string_view key, KvFound& found) const {
    const std::uint64_t id = parts.leases.of(key);
    if (!id) return {};
    const Leases::Lease& lease = *parts.leases.find(id);
    found.expires_at = lease.expires_at;
    found.lease = id;
    return {id, lease.ttl_ms, lease.owner, parts.sessions.owner(id).has_value()};
}

void KeyWriter::record(const Change& change, const ChangeRecord::Leased& leased,
                       ChangePlaces places) {
    const ChangeRecord record{change.key,    revision_,   change.event, clock_,
                              before_,       leased,      change.value, change.traceparent,
                              change.origin, change.lease};
    places.value.ref.revision = revision_;
    if (late_)
        parts.history.add_to_gap(record, places);
    else
        parts.history.add(record, places);
    recorded_bytes_ += change.value.size() + (before_ ? before_->value.size() : 0);
    // A long deletion reads no large value, and its steps are short in any case.
    if (before_ && !late_) recorded_bytes_ += before_->unread;
}

void KeyWriter::tell(const Change& change) {
    if (!changes_) return;
    changed_at_ = revision_;
    if (late_)
        changes_->on_late_change(change);
    else
        changes_->on_change(change);
}

}  // namespace raftbus
