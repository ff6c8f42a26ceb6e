// SPDX-License-Identifier: MPL-2.0
#include "etcd/switch/takeover.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <spdlog/logger.h>

#include <algorithm>
#include <filesystem>

#include "base/check.hpp"
#include "base/os/clock.hpp"
#include "base/program/failure.hpp"
#include "base/program/ids.hpp"
#include "base/program/interrupt.hpp"
#include "base/program/progress.hpp"
#include "etcd/switch/converted_log.hpp"
#include "messages/peers/member_advice.hpp"
#include "node/join.hpp"
#include "node/sd_notify.hpp"
#include "storage/kv/rocksdb/snapshot_files.hpp"

namespace raftbus::etcd::takeover {
namespace {

// Logs the progress every two seconds.
class ConversionProgress {
public:
    explicit ConversionProgress(spdlog::logger& log) : log_(log) {}

    void operator()(std::string_view step, std::uint64_t done, std::uint64_t all) {
        if (std::exchange(done_, done) == done || steady_now() < due_) return;
        throw_if_interrupted("interrupted: the next start repeats the conversion");
        due_ = steady_now() + kInterval;
        const std::string text = fmt::format("converting etcd's data: {} {} of {}", step,
                                             bytes_text(done), bytes_text(all));
        log_.info("{}", text);
        node::extend_start_timeout(text);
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
    for (const auto& entry : std::filesystem::directory_iterator(directory))
        if (entry.path().filename() != "lock") remove_directory(entry.path().string());
    return disk;
}

void refusing_disk_errors(const std::function<void()>& work) try {
    work();
} catch (const Failure&) {
    throw;
} catch (const std::runtime_error& error) {
    throw Failure(Exit::refused, fmt::format("cannot convert etcd's data: {}", error.what()),
                  "the conversion needs a writable directory, and free space of twice the size of "
                  "etcd's database; the next start repeats it");
}

void refuse_corrupt_alarm(const etcd::database::Summary& summary, const StateReport& report) {
    if (summary.corrupt_members.empty()) return;
    std::vector<std::string> names;
    for (const std::uint64_t id : summary.corrupt_members) {
        const ReportedMember* const member = report.find(id);
        names.push_back(member != nullptr ? member->text() : "an unknown member");
    }
    throw Failure(
        Exit::refused,
        fmt::format("etcd's alarm CORRUPT is raised for {}, so the members may have different data",
                    fmt::join(names, " and ")),
        fmt::format("while etcd runs, find the member that differs with etcdctl endpoint hashkv "
                    "--cluster, and {}. Then run etcdctl alarm disarm, and repeat the switch",
                    replace_member_advice()));
}

}  // namespace

Conversion convert_etcd_data(const EtcdDirectory& directory, EtcdDatabase& database,
                             const std::string& scratch,
                             const EtcdDatabase::OnProgress& on_progress) {
    require_guardable_wal(directory);
    StateReport report = read_state_report(directory, database);
    refuse_corrupt_alarm(database.summary(), report);
    const ConvertedState state = convert_state(database, scratch, report.nodes(), on_progress);
    report.revision = state.applied.index.value;
    report.fingerprint = state.fingerprint;
    report.checksums = state.checksums;
    return {std::move(report), state};
}

TakeOver::TakeOver(EtcdDirectory directory, const node::NodeSettings& settings, spdlog::logger& log)
    : directory_(std::move(directory)),
      unfinished_(directory_.node + "-converting"),
      settings_(settings),
      log_(log),
      database_(directory_.database_path()) {}

TakeOver::~TakeOver() {
    std::error_code ignored;  // The next attempt removes what is left.
    if (disk_) std::filesystem::remove_all(unfinished_, ignored);
}

const StateReport& TakeOver::convert() {
    log_.info("converting etcd's database {} ({})", directory_.database_path(),
              bytes_text(database_.bytes()));
    node::extend_start_timeout("converting etcd's data");
    refusing_disk_errors([this] {
        disk_ = open_unfinished(unfinished_);
        if (exists_or_fail(directory_.node + "/identity")) {
            move_directory(directory_.node, unfinished_ + "/outdated");
            remove_directory(unfinished_ + "/outdated");
        }
        conversion_ =
            convert_etcd_data(directory_, database_, unfinished_, ConversionProgress(log_));
    });
    const auto& [report, state] = conversion_;
    if (state.keys_of_lost_leases > 0)
        log_.warn("{} keys name a lease that etcd does not have; they never expire, as in etcd",
                  state.keys_of_lost_leases);
    log_.info("converted revision {} with {} keys, {} leases and {} users, at etcd's Raft index {}",
              report.revision, state.keys, database_.summary().leases.size(),
              database_.summary().auth.users.size(), report.settled);
    return report;
}

void TakeOver::install(const MemberOrigin& origin) {
    const StateReport& report = conversion_.report;
    Identity identity{report.cluster_name(), report.node_of(report.member), report.nodes()};
    refusing_disk_errors([&] {
        save(identity);
        write_converted_log(*disk_, identity, settings_, conversion_.state.applied,
                            database_.summary());
        finish(origin);
    });
}

void TakeOver::install_empty(Identity identity, const MemberOrigin& origin) {
    const auto self = std::ranges::find(identity.members, identity.node, &raftbus::Member::node);
    CHECK(self != identity.members.end() && !self->voter, "an empty leader would lose the data");
    refusing_disk_errors([&] {
        remove_directory(unfinished_ + "/state");
        save(identity);
        finish(origin);
    });
}

void TakeOver::save(Identity& identity) {
    CHECK(disk_ != nullptr, "one installation follows the conversion");
    identity.disk = draw_id();
    node::expect_saved(save_identity(*disk_, identity), directory_.node);
}

void TakeOver::finish(const MemberOrigin& origin) {
    node::expect_saved(disk_->replace(kEtcdOriginFile, id_text(database_.commit_id()) + "\n") &&
                           disk_->replace(kEtcdChoiceFile, origin.encode()),
                       directory_.node);
    sync_directory(unfinished_);
    move_directory(unfinished_, directory_.node);
    disk_.reset();
    sync_directory(directory_.data);
    guard_database(directory_);
}

}  // namespace raftbus::etcd::takeover
