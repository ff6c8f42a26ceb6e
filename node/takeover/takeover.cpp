// SPDX-License-Identifier: MPL-2.0
#include "node/takeover/takeover.hpp"

#include <fmt/format.h>
#include <spdlog/logger.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <optional>
#include <span>

#include "messages/check.hpp"
#include "messages/crc32c.hpp"
#include "messages/peers/converted_cluster.hpp"
#include "node/join.hpp"
#include "node/takeover/converted_state.hpp"
#include "node/takeover/etcd_files.hpp"
#include "os/clock.hpp"
#include "storage/kv/commands/command.hpp"
#include "storage/kv/rocksdb/snapshot_files.hpp"
#include "storage/log/recovery.hpp"
#include "storage/startup.hpp"
#include "toolkit/failure.hpp"
#include "toolkit/ids.hpp"
#include "toolkit/interrupt.hpp"
#include "toolkit/progress.hpp"

namespace raftbus::cli {
namespace {

// This file holds the commit id of the database that was converted.
constexpr const char* kEtcdOriginFile = "etcd-origin";
constexpr std::string_view kConvertingSuffix = "-converting";

bool exists_or_fail(const std::string& path) {
    std::error_code error;
    const bool exists = std::filesystem::exists(path, error);
    if (error)
        throw Failure(Exit::refused, fmt::format("cannot read {}: {}", path, error.message()),
                      "run raftbus as the user that has run etcd");
    return exists;
}

std::string database_path(const EtcdDirectory& etcd) {
    return etcd.data + std::string(kEtcdDatabasePath);
}
std::string wal_path(const EtcdDirectory& etcd) {
    return etcd.wal.empty() ? etcd.data + std::string(kEtcdWalPath) : etcd.wal;
}
bool has_etcd_data(const EtcdDirectory& etcd) {
    return exists_or_fail(database_path(etcd)) ||
           exists_or_fail(etcd.data + std::string(kEtcdWalPath));
}

// ---- the log

// Each member writes its entries in a term of its own, and no election uses these terms.
Term last_conversion_term(const Identity& identity) {
    return Term(1 + identity.members.size());
}
Term own_conversion_term(const Identity& identity) {
    const auto before = [&](const Member& member) { return member.node < identity.node; };
    return Term(2 + static_cast<std::uint64_t>(std::ranges::count_if(identity.members, before)));
}

// Like a restart of etcd, the commands give each lease its full time, or that of its checkpoint.
Batch restoring_batch(std::span<const etcd::database::LeaseRecord> leases, BatchHeader header) {
    std::string body;
    for (const etcd::database::LeaseRecord& lease : leases) {
        const std::int64_t left = lease.remaining_ttl > 0 ? lease.remaining_ttl : lease.ttl;
        const std::string numbers = pack_numbers(std::array<std::uint64_t, 3>{
            static_cast<std::uint64_t>(lease.id), lease_time_ms(left), /*owner=*/0});
        append_command(
            body,
            {.kind = CommandKind::lease, .value = numbers, .ttl_ms = lease_time_ms(lease.ttl)});
    }
    header.count = leases.size();
    header.body_crc = crc32c(body);
    return {header, SharedBytes::own(std::move(body))};
}

void write_converted_log(Disk& disk, const Identity& identity, const NodeSettings& settings,
                         EntryId applied, std::span<const etcd::database::LeaseRecord> leases) {
    constexpr std::size_t kLeasesPerBatch = 1'024;
    const std::unique_ptr<Log> log = or_refuse(open_log(disk, identity, settings.log));
    expect_saved(log->restart_after(applied), settings.data);
    expect_saved(log->stage(HardState{last_conversion_term(identity), NodeId()}), settings.data);
    BatchHeader header{.first = applied.index.next(),
                       .term = own_conversion_term(identity),
                       .leader = identity.node,
                       .time = wall_now(),
                       .origin = identity.node};
    while (!leases.empty()) {
        const std::size_t count = std::min(leases.size(), kLeasesPerBatch);
        expect_saved(log->stage(LogIndex(), {restoring_batch(leases.first(count), header)}),
                     settings.data);
        header.first = header.first + count;
        leases = leases.subspan(count);
    }
    log->sync();
    log->seal();
}

// ---- an earlier conversion

// etcd's files are no longer needed after the conversion, so damage to them is no obstacle.
bool has_changed_since_conversion(const EtcdDirectory& etcd, const std::string& converted) {
    std::string origin;
    std::ifstream(converted + "/" + kEtcdOriginFile) >> origin;
    try {
        return origin != id_text(EtcdDatabase(database_path(etcd)).commit_id());
    } catch (const EtcdRunning&) {
        throw;
    } catch (const Failure&) {
        return false;
    }
}

// Returns true if the log has nothing but what the conversion wrote.
bool is_unused_conversion(const std::string& converted) {
    if (!exists_or_fail(converted + "/" + kEtcdOriginFile)) return false;
    const std::unique_ptr<Disk> disk = or_refuse(open_disk_to_read(converted));
    const std::optional<Identity> identity = or_refuse(load_identity(*disk));
    if (!identity) return false;
    const Result<Recovery> log = judge_log(*disk, {.identity = identity_hash(*identity)});
    return log && report_of(*log).last.term <= last_conversion_term(*identity);
}

// ---- the conversion

// Logs the progress every two seconds.
class ConversionProgress {
public:
    explicit ConversionProgress(spdlog::logger& log) : log_(log) {}

    void operator()(std::string_view step, std::uint64_t done, std::uint64_t all) {
        if (std::exchange(done_, done) == done || steady_now() < due_) return;
        throw_if_interrupted("interrupted: the next start repeats the conversion");
        due_ = steady_now() + kInterval;
        log_.info("converting etcd's data: {} {} of {}", step, bytes_text(done), bytes_text(all));
    }

private:
    static constexpr Duration kInterval = std::chrono::seconds(2);

    spdlog::logger& log_;
    Moment due_ = steady_now() + kInterval;
    std::uint64_t done_ = 0;
};

// Returns the directory, locked, and without the files of an interrupted conversion.
std::unique_ptr<Disk> open_unfinished(const std::string& directory) {
    std::unique_ptr<Disk> disk = or_refuse(open_posix_disk(directory));
    std::filesystem::permissions(directory, std::filesystem::perms::owner_all);
    for (const auto& entry : std::filesystem::directory_iterator(directory))
        if (entry.path().filename() != "lock") remove_directory(entry.path().string());
    return disk;
}

void convert_directory(const EtcdDirectory& etcd, const NodeSettings& settings, Disk& disk,
                       const std::string& unfinished, spdlog::logger& log) {
    EtcdDatabase database(database_path(etcd));
    database.require_complete(wal_path(etcd));
    const etcd::database::Summary& summary = database.summary();
    log.info("converting etcd's database {} ({}); etcd's files stay unchanged", database_path(etcd),
             bytes_text(database.bytes()));
    try {
        const ConvertedState state =
            convert_state(database, unfinished, settings.members, ConversionProgress(log));
        Identity identity{fmt::format("{}{}-{}", kConvertedClusterPrefix, state.applied.index.value,
                                      id_text(state.fingerprint)),
                          settings.id, settings.members};
        identity.disk = draw_id();
        expect_saved(save_identity(disk, identity), settings.data);
        write_converted_log(disk, identity, settings, state.applied, summary.leases);
        expect_saved(disk.replace(kEtcdOriginFile, id_text(database.commit_id()) + "\n"),
                     settings.data);
        if (state.keys_of_lost_leases > 0)
            log.warn("{} keys name a lease that etcd does not have; they never expire, as in etcd",
                     state.keys_of_lost_leases);
        log.info("converted revision {} with {} keys, {} leases and {} users for cluster {}",
                 state.applied.index.value, state.keys, summary.leases.size(),
                 summary.auth.users.size(), identity.cluster);
    } catch (const std::exception&) {
        std::error_code ignored;  // The next attempt removes what is left.
        std::filesystem::remove_all(unfinished + "/state", ignored);
        throw;
    }
}

}  // namespace

bool needs_take_over(const EtcdDirectory& etcd, const std::string& converted) {
    if (!has_etcd_data(etcd)) return false;
    if (!exists_or_fail(converted + "/identity")) return true;
    if (!has_changed_since_conversion(etcd, converted)) return false;
    if (is_unused_conversion(converted)) return true;
    throw Failure(Exit::refused,
                  fmt::format("both etcd and raftbus have run on {}, so each may have writes that "
                              "the other lacks",
                              etcd.data),
                  fmt::format("on every member, move {} away to continue with etcd's data, or move "
                              "{}/member away to continue with the data of raftbus",
                              converted, etcd.data));
}

EtcdMembership read_etcd_membership(const EtcdDirectory& etcd) {
    const EtcdDatabase database(database_path(etcd));
    const EtcdDatabase::Owner owner = database.owner(wal_path(etcd));
    EtcdMembership membership{owner.cluster, owner.member, {}};
    for (const etcd::database::MemberRecord& member : database.summary().members)
        membership.members.push_back(
            {member.id, member.name, member.peer_urls, member.client_urls, member.learner});
    std::ranges::sort(membership.members, {}, &EtcdMember::id);
    if (std::ranges::count(membership.members, owner.member, &EtcdMember::id) == 1)
        return membership;
    database.require_complete(wal_path(etcd));
    throw Failure(Exit::refused,
                  fmt::format("{} belongs to member {:x}, which is not in etcd's list of members",
                              etcd.data, owner.member),
                  "if that member was removed, move its directory away and add a new member; "
                  "otherwise restore a snapshot with etcdutl on all members");
}

void take_over_etcd(const EtcdDirectory& etcd, const NodeSettings& settings, spdlog::logger& log) {
    const auto own = std::ranges::count(settings.members, settings.id, &Member::node);
    CHECK(own == 1, "the caller has derived the members from those of etcd");
    const std::string unfinished = settings.data + std::string(kConvertingSuffix);
    try {
        const std::unique_ptr<Disk> disk = open_unfinished(unfinished);
        // Another process may have finished a conversion before this one got the lock.
        if (!needs_take_over(etcd, settings.data)) return remove_directory(unfinished);
        if (exists_or_fail(settings.data + "/identity")) {
            move_directory(settings.data, unfinished + "/outdated");
            remove_directory(unfinished + "/outdated");
        }
        convert_directory(etcd, settings, *disk, unfinished, log);
        sync_directory(unfinished);
        move_directory(unfinished, settings.data);
        sync_directory(std::filesystem::absolute(settings.data).parent_path().string());
    } catch (const Failure&) {
        throw;
    } catch (const std::runtime_error& error) {
        throw Failure(Exit::refused, fmt::format("cannot convert etcd's data: {}", error.what()),
                      "the conversion needs a writable directory, and free space of twice the size "
                      "of etcd's database; the next start repeats it");
    }
}

}  // namespace raftbus::cli
