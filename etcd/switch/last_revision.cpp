// SPDX-License-Identifier: MPL-2.0
#include "etcd/switch/last_revision.hpp"

#include "base/os/clock.hpp"

namespace raftbus::etcd::takeover {
namespace {

// An empty record stands for an absent key.
ChangeRecord change_between(std::string_view previous, std::string_view record) {
    ChangeRecord change{.event = KeyEvent::erase, .clock = wall_now(), .value = std::string_view()};
    if (!previous.empty()) {
        const etcd::database::KeyVersion before = etcd::database::decode_key_version(previous);
        change.before = KvFound{.value = before.value,
                                .revision = before.mod_revision,
                                .origin = {before.create_revision, before.version},
                                .lease = before.lease};
        change.leased = {.id = before.lease};
    }
    if (!record.empty()) {
        const etcd::database::KeyVersion after = etcd::database::decode_key_version(record);
        change.event = KeyEvent::set;
        change.value = after.value;
        change.origin = KeyOrigin{after.create_revision, after.version};
        change.lease = after.lease;
    }
    return change;
}

}  // namespace

bool LastRevision::is_too_large() const {
    constexpr std::uint64_t kBytesMax = 256 << 20, kBytesPerKey = 128;
    return bytes_ + records_.size() * kBytesPerKey > kBytesMax;
}

void LastRevision::note(std::string_view key, std::uint64_t revision) {
    if (std::exchange(revision_, revision) != revision) {
        records_ = decltype(records_)();  // clear() would keep, and wipe, all buckets.
        bytes_ = 0;
    }
    if (!is_too_large() && records_.try_emplace(std::string(key)).second) bytes_ += key.size();
}

void LastRevision::each_change(EtcdDatabase& database, std::uint64_t revision,
                               const std::function<void(const ChangeRecord&)>& visit,
                               const EtcdDatabase::OnProgress& on_progress) {
    if (!has_changes(revision)) return;
    const auto on_change = [&](std::string_view key, std::string_view record, std::uint64_t at) {
        const auto changed = records_.find(std::string(key));
        if (changed == records_.end() || is_too_large()) return;
        if (at == revision) {
            ChangeRecord change = change_between(changed->second, record);
            change.key = key;
            change.revision = revision;
            visit(change);
        } else {
            bytes_ += record.size() - changed->second.size();
        }
        changed->second = record;
    };
    database.each_change(on_change, on_progress);
}

}  // namespace raftbus::etcd::takeover
