// SPDX-License-Identifier: MPL-2.0
#include "etcd/switch/converted_log.hpp"

#include <algorithm>

#include "base/crc32c.hpp"
#include "base/os/clock.hpp"
#include "base/program/failure.hpp"
#include "etcd/database/accounts.hpp"
#include "etcd/switch/converted_state.hpp"
#include "messages/auth/keyring.hpp"
#include "node/join.hpp"
#include "storage/commands/actions.hpp"
#include "storage/log/recovery.hpp"
#include "storage/startup.hpp"

namespace raftbus::etcd::takeover {
namespace {

Term last_conversion_term(const Identity& identity) {
    return Term(1 + identity.members.size());
}

Term own_conversion_term(const Identity& identity) {
    const auto before = [&](const raftbus::Member& member) { return member.node < identity.node; };
    return Term(2 + static_cast<std::uint64_t>(std::ranges::count_if(identity.members, before)));
}

// Stages commands in consecutive batches of a bounded size.
class BatchStager {
public:
    BatchStager(Log& log, const BatchHeader& first, std::string directory)
        : log_(log), header_(first), directory_(std::move(directory)) {
        header_.count = 0;
    }

    void add(const Command& command) {
        constexpr std::uint64_t kCommandsPerBatch = 1'024;
        append_command(body_, command);
        if (++header_.count == kCommandsPerBatch) flush();
    }

    void flush() {
        if (header_.count == 0) return;
        header_.body_crc = crc32c(body_);
        const Batch batch{header_, SharedBytes::own(std::exchange(body_, {}))};
        node::expect_saved(log_.stage(LogIndex(), {batch}), directory_);
        header_.first = header_.first + header_.count;
        header_.count = 0;
    }

private:
    Log& log_;
    BatchHeader header_;  // It describes `body_`.
    std::string body_;
    const std::string directory_;
};

void restore_passwords(const etcd::database::AuthRecords& records, BatchStager& batches) {
    for (const auth::Account& user : accounts_of(records).users) {
        if (user.password_hash.empty()) continue;
        const std::string change =
            auth::encode_change({.action = auth::Action::account,
                                 .account = {.action = auth::AccountAction::set_password,
                                             .user = user.name,
                                             .password_hash = user.password_hash}});
        batches.add({.kind = CommandKind::keys, .value = change});
    }
}

// Like a restart of etcd, the commands give each lease its full time, or that of its checkpoint.
void restore_leases(const std::vector<etcd::database::LeaseRecord>& leases, BatchStager& batches) {
    for (const etcd::database::LeaseRecord& lease : leases) {
        const std::int64_t left = lease.remaining_ttl > 0 ? lease.remaining_ttl : lease.ttl;
        const commands::RestoreLease restored{.id = static_cast<std::uint64_t>(lease.id),
                                              .ttl_ms = lease_time_ms(lease.ttl),
                                              .left_ms = lease_time_ms(left)};
        std::string bytes;
        batches.add(commands::encode(restored, bytes));
    }
}

}  // namespace

void write_converted_log(Disk& disk, const Identity& identity, const node::NodeSettings& settings,
                         EntryId applied, const etcd::database::Summary& database) {
    const std::unique_ptr<Log> log = or_refuse(open_log(disk, identity, settings.log));
    node::expect_saved(log->restart_after(applied), settings.data);
    node::expect_saved(log->stage(HardState{last_conversion_term(identity), NodeId()}),
                       settings.data);
    BatchStager batches(*log,
                        {.first = applied.index.next(),
                         .term = own_conversion_term(identity),
                         .leader = identity.node,
                         .time = wall_now(),
                         .origin = identity.node},
                        settings.data);
    restore_passwords(database.auth, batches);
    restore_leases(database.leases, batches);
    batches.flush();
    log->sync();
    log->seal();
}

bool has_only_converted_entries(Disk& disk) {
    const std::optional<Identity> identity = or_refuse(load_identity(disk));
    if (!identity || identity->rejoin_at) return false;
    const Result<Recovery> log = judge_log(disk, {.identity = identity_hash(*identity)});
    return log && report_of(*log).last.term <= last_conversion_term(*identity);
}

}  // namespace raftbus::etcd::takeover
