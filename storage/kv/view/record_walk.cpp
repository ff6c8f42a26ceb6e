// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/view/record_walk.hpp"

#include <map>
#include <utility>

#include "storage/commands/changes.hpp"
#include "storage/commands/numbers.hpp"
#include "storage/disk/disk.hpp"
#include "storage/kv/metadata/leases.hpp"

namespace raftbus {
namespace {

// A group ends at the first of these limits.
constexpr std::size_t kWalkedRecordsMax = 4'096, kWalkedBytesMax = 1 << 20;

[[noreturn]] void throw_unreadable_lease() {
    throw StateDamaged("the state is damaged: a lease cannot be read");
}

Leases::Lease stored_lease(std::string_view content) {
    std::optional<Leases::Lease> lease = Leases::decode(content);
    if (!lease) throw_unreadable_lease();
    return *std::move(lease);
}

}  // namespace

RecordWalk::RecordWalk(std::shared_ptr<KvBase> checkpoint, const ViewSelection& selection)
    : base_(std::move(checkpoint)),
      clock_(base_->progress().clock),
      with_ttl_(selection.with_ttl),
      unread_keys_(KeyInterval::of_prefix(selection.prefix.view())) {
    if (!with_ttl_) unread_leases_ = std::string(1, Leases::kSpace);
}

std::optional<WalkedRecord> RecordWalk::next() {
    while (position_ == keys_.size() + leases_.size()) {
        if (!unread_keys_ && !unread_leases_) return std::nullopt;
        position_ = 0;
        keys_.clear();
        leases_.clear();
        unread_keys_ ? read_keys() : read_leases();
    }
    head_.clear();
    if (!keys_.empty()) return record_of(keys_[position_++]);
    append_head(head_, leases_[position_++]);
    return WalkedRecord{.head = head_, .revision = UINT64_MAX};
}

std::string_view RecordWalk::name_of(const Key& key) const {
    return std::string_view(bytes_).substr(key.start, key.key_bytes);
}

WalkedRecord RecordWalk::record_of(const Key& key) {
    const KeyOrigin origin = key.origin.resolved(key.revision);
    ViewedKey viewed{.key = name_of(key),
                     .revision = key.revision,
                     .created = origin.created,
                     .version = origin.version,
                     .lease = key.lease,
                     .value_bytes = key.large_value ? key.large_value->size : key.value_bytes};
    if (key.expires_at) viewed.left_ms = ms_until(key.expires_at, clock_);
    append_head(head_, viewed);
    return {
        .head = head_,
        .revision = key.revision,
        .small_value = std::string_view(bytes_).substr(key.start + key.key_bytes, key.value_bytes),
        .large_value = key.large_value};
}

void RecordWalk::read_keys() {
    bytes_.clear();
    const ScanQuery query = unread_keys_->query();
    const std::unique_ptr<KvCursor> cursor = base_->cursor(query, 0);
    for (; cursor->valid() && keys_.size() < kWalkedRecordsMax && bytes_.size() < kWalkedBytesMax;
         cursor->next()) {
        const std::string_view key = cursor->key(), value = cursor->value();
        keys_.push_back({.start = bytes_.size(),
                         .key_bytes = key.size(),
                         .value_bytes = value.size(),
                         .revision = cursor->revision(),
                         .origin = cursor->origin(),
                         .expires_at = cursor->expires_at()});
        bytes_.append(key).append(value);
    }
    if (cursor->valid())
        unread_keys_->start = cursor->key();
    else
        unread_keys_.reset();
    if (keys_.empty()) return;
    join_notes(ValueRef::kSpace, [](Key& key, std::string_view content) {
        const ValueRef& large = key.large_value.emplace(decode_reference(content));
        key.value_bytes = 0;
        key.revision = large.revision;
        key.origin = large.origin;
        key.expires_at = large.expires_at;
    });
    join_notes(Leases::kKeySpace, [](Key& key, std::string_view content) {
        key.lease = VarintReader(content).number();
    });
    if (with_ttl_) take_times_of_leases();
}

// The name of such a note is the space and a key.
void RecordWalk::join_notes(char space, const std::function<void(Key&, std::string_view)>& use) {
    auto key = keys_.begin();
    base_->each_note_between(space + std::string(name_of(keys_.front())),
                             space + successor(name_of(keys_.back())),
                             [&](std::string_view name, std::string_view content) {
                                 name.remove_prefix(1);
                                 while (name_of(*key) < name) ++key;
                                 if (name_of(*key) == name) use(*key, content);
                                 return true;
                             });
}

void RecordWalk::take_times_of_leases() {
    std::map<std::uint64_t, WallTime> ends;
    for (Key& key : keys_) {
        if (key.lease == 0) continue;
        WallTime& end = ends[key.lease];
        if (!end) {
            std::string name(1, Leases::kSpace);
            append_big_endian(name, key.lease);
            base_->each_note_between(name, successor(name),
                                     [&](std::string_view, std::string_view content) {
                                         end = stored_lease(content).expires_at;
                                         return false;
                                     });
        }
        key.expires_at = end;
    }
}

void RecordWalk::read_leases() {
    const std::string first = *std::exchange(unread_leases_, std::nullopt);
    const std::string end(1, static_cast<char>(Leases::kSpace + 1));
    base_->each_note_between(first, end, [&](std::string_view name, std::string_view content) {
        if (leases_.size() == kWalkedRecordsMax) {
            unread_leases_ = name;
            return false;
        }
        if (name.size() != 1 + kBigEndianBytes) throw_unreadable_lease();
        const Leases::Lease lease = stored_lease(content);
        leases_.push_back(
            {big_endian_at(name.substr(1)), lease.ttl_ms, ms_until(lease.expires_at, clock_)});
        return true;
    });
}

}  // namespace raftbus
