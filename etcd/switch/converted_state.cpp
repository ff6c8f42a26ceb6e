// SPDX-License-Identifier: MPL-2.0
#include "etcd/switch/converted_state.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/crc32c.hpp"
#include "base/os/clock.hpp"
#include "base/program/failure.hpp"
#include "base/program/progress.hpp"
#include "etcd/database/accounts.hpp"
#include "etcd/database/sha256.hpp"
#include "etcd/switch/last_revision.hpp"
#include "messages/protocol/protocol.hpp"
#include "messages/settings.hpp"
#include "storage/commands/numbers.hpp"
#include "storage/kv/metadata/command_limits.hpp"
#include "storage/kv/rocksdb/state_loader.hpp"

namespace raftbus::etcd::takeover {
namespace {

constexpr WallTime kUntilRestored(std::int64_t{1} << 52);  // The year 2112.
// This leaves room for the revisions that a restore skips.
constexpr std::uint64_t kEtcdRevisionMax = kIndexEnd / 2;

[[noreturn]] void refuse_etcd_data(const std::string& cause, std::string_view remedy) {
    throw Failure(Exit::refused, "cannot convert etcd's data: " + cause,
                  fmt::format("start etcd again, {}, and stop etcd", remedy));
}

void require_storable(const etcd::database::KeyVersion& key) {
    const auto require_within = [&](std::string_view part, std::size_t bytes, std::uint64_t most) {
        if (bytes > most)
            refuse_etcd_data(fmt::format("the {} {} has more than {}", part,
                                         client::printable(key.key), bytes_text(most)),
                             "delete that key");
    };
    constexpr std::uint64_t kKeyBytesMax = find_tunable("key-bytes-max")->most;
    constexpr std::uint64_t kValueBytesMax = find_tunable("value-bytes-max")->most;
    require_within("key", key.key.size(), kKeyBytesMax);
    require_within("value of", key.value.size(), kValueBytesMax);
}

// Collects the state and its fingerprint.
class StateConversion {
public:
    StateConversion(const etcd::database::Summary& summary, const std::string& directory)
        : summary_(summary), loader_(directory + "/state") {}

    void add(const etcd::database::KeyVersion& key) {
        require_storable(key);
        KvFound record{.value = key.value, .revision = key.mod_revision, .lease = keep_lease(key)};
        if (key.version != 1 || key.create_revision != key.mod_revision)
            record.origin = {key.create_revision, key.version};
        if (key.mod_revision > kEtcdRevisionMax) refuse_revision();
        loader_.add(key.key, record);
        ++result_.keys;
        bytes_ += key.key.size() + key.value.size();
        hashed_.clear();
        append_sized(hashed_, key.key);
        for (const std::uint64_t number : {key.create_revision, key.mod_revision, key.version,
                                           record.lease, std::uint64_t{crc32c(key.value)}})
            append_varint(hashed_, number);
        hash_.add(hashed_);
    }

    void add_last_change(const ChangeRecord& change) { loader_.add_last_change(change); }

    ConvertedState finish(std::uint64_t revision, bool changes_keys,
                          const std::vector<raftbus::Member>& members) {
        if (revision > kEtcdRevisionMax) refuse_revision();
        const LogIndex index(revision);
        Configuration configuration = configuration_of(members);
        configuration.version = kVersions.newest;
        hash_.add(fmt::format("{} {} ", revision, configuration.version));
        for (const raftbus::Member& member : configuration.members)
            hash_.add(fmt::format("{} {} {} ", member.node.value, member.voter, member.peer));
        // The first leader replaces this configuration, so the members may differ in the epoch.
        configuration.epoch = epoch_above(index, epoch_of_new_cluster(wall_now()));
        for (const etcd::database::LeaseRecord& lease : summary_.leases)
            hash_.add(fmt::format("{} ", lease.id));
        keep_accounts(index);
        result_.applied = {index, Term(1)};
        result_.fingerprint = big_endian_at(hash_.finish());
        parts_.progress = {
            .applied = result_.applied,
            .digest = result_.fingerprint,
            .configuration = {index, SharedBytes::own(encode_configuration(configuration))}};
        parts_.settings = {{"key-versions", 1, index}};
        parts_.floor = index;
        parts_.applied_changes_keys = changes_keys;
        // This quota only counts, because the members' flags may differ. The first member that
        // starts sets its limit or removes it, and need not scan the keys.
        parts_.quotas.set_backend({.keys = result_.keys, .bytes = bytes_}, NodeId());
        loader_.finish(std::move(parts_));
        return result_;
    }

private:
    [[noreturn]] static void refuse_revision() {
        throw Failure(
            Exit::refused,
            fmt::format("cannot convert etcd's data: its revision is above {}", kEtcdRevisionMax),
            "give the keys new revisions with raftbus import --from etcd");
    }

    // Returns the lease of the key. etcd never deletes a key whose lease is missing.
    std::uint64_t keep_lease(const etcd::database::KeyVersion& key) {
        if (key.lease == 0 || parts_.leases.find(key.lease) != nullptr) return key.lease;
        const etcd::database::LeaseRecord* const lease = summary_.find_lease(key.lease);
        if (lease == nullptr) {
            ++result_.keys_of_lost_leases;
            return 0;
        }
        const std::uint64_t ttl_ms = lease_time_ms(lease->ttl);
        parts_.leases.grant(key.lease, ttl_ms, WallTime(), /*owner=*/0);
        parts_.leases.set_times(key.lease, ttl_ms, kUntilRestored);
        hash_.add(fmt::format("{} ", ttl_ms));
        return key.lease;
    }

    void keep_accounts(LogIndex index) {
        const etcd::database::AuthRecords& records = summary_.auth;
        if (!records.enabled && records.users.empty() && records.roles.empty()) return;
        auth::Accounts accounts = accounts_of(records);
        if (const Result<auth::Keyring> whole = auth::Keyring::of(accounts, index); !whole)
            refuse_etcd_data(whole.error().message, "correct its users and roles");
        // Each member of etcd 3.4 hashes a password with a salt of its own.
        for (auth::Account& user : accounts.users) user.password_hash.clear();
        parts_.keyring = auth::Keyring::of(std::move(accounts), index).value();
        hash_.add(parts_.keyring.encode());
    }

    const etcd::database::Summary& summary_;
    StateLoader loader_;
    InitialParts parts_;
    etcd::database::Sha256 hash_;
    std::string hashed_;       // It is kept to reuse its memory.
    std::uint64_t bytes_ = 0;  // The size of all keys and values.
    ConvertedState result_;
};

}  // namespace

std::uint64_t lease_time_ms(std::int64_t seconds) {
    constexpr std::int64_t kSecondsMax = 9'000'000'000, kMsPerSecond = 1'000;
    return static_cast<std::uint64_t>(std::clamp<std::int64_t>(seconds, 1, kSecondsMax) *
                                      kMsPerSecond);
}

ConvertedState convert_state(EtcdDatabase& database, const std::string& directory,
                             const std::vector<raftbus::Member>& members,
                             const EtcdDatabase::OnProgress& on_progress) {
    if (const std::uint64_t most = CommandLimits().leases_max;
        database.summary().leases.size() > most)
        refuse_etcd_data(fmt::format("it has more than {} leases", most), "revoke some leases");
    StateConversion conversion(database.summary(), directory);
    KeyChecksummer checksummer(directory);
    LastRevision last;
    const auto on_change = [&](std::string_view key, std::string_view record, std::uint64_t at) {
        checksummer.add(key, record, at);
        last.note(key, at);
    };
    const std::uint64_t revision = database.each_key(
        directory, std::bind_front(&StateConversion::add, &conversion), on_progress, on_change);
    last.each_change(database, revision,
                     std::bind_front(&StateConversion::add_last_change, &conversion), on_progress);
    ConvertedState state = conversion.finish(revision, last.has_changes(revision), members);
    state.checksums =
        checksummer.finish(std::max<std::uint64_t>(database.summary().compacted, 1), revision);
    return state;
}

}  // namespace raftbus::etcd::takeover
