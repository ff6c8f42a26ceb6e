// SPDX-License-Identifier: MPL-2.0
#include "storage/startup.hpp"

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "storage/commands/command_body.hpp"
#include "storage/log/applied_mark.hpp"
#include "storage/log/damage.hpp"
#include "storage/log/format.hpp"
#include "storage/log/log_mark.hpp"
#include "storage/log/recovery.hpp"

namespace raftbus {
namespace {

// The cause is also stored alone, because a member of `raftbus etcd` needs other advice.
Error missing_files_error(const std::string& cause) {
    return {.message = cause +
                       "; put them back, or see `raftbus check` and let `raftbus repair` rebuild "
                       "the node from its peers; if it has none, restore a backup into a new "
                       "cluster, which loses all later writes",
            .damage = std::make_shared<Damage>(Damage{.what = cause})};
}

std::string number(LogIndex index) {
    return std::to_string(index.value);
}

std::vector<std::string> segments_of(Disk& disk) {
    std::vector<std::string> names = disk.list();
    std::erase_if(names, [](const std::string& name) { return !name.starts_with("seg-"); });
    return names;
}

// Earlier releases leave no log mark, but an applied mark, which survives a repair.
bool has_had_log(Disk& disk, const Identity& identity) {
    return has_log_mark(disk, identity.disk) ||
           (!identity.rejoin_at && load_applied_mark(disk, identity_hash(identity)).index);
}

}  // namespace

Status check_log_exists(Disk& disk, const Identity& identity) {
    const auto has_header = [&](const std::string& name) {
        if (!segment_number(name)) return false;
        const auto header = decode_segment_header(disk.open(name)->read(0, kSegmentHeaderBytes));
        return header && *header;
    };
    if (std::ranges::any_of(disk.list(), has_header) || !has_had_log(disk, identity)) return Done{};
    // Recovery describes the damage better, if it notices any.
    if (!judge_log(disk, {.identity = identity_hash(identity)})) return Done{};
    return missing_files_error(
        "the node has run before, but its log files (seg-*) are missing or erased");
}

// The mark survives a repair, after which the node does not vote before it has reached rejoin_at.
Status check_applied_mark(Disk& disk, const Identity& identity, LogIndex reached) {
    const LogIndex applied = load_applied_mark(disk, identity_hash(identity)).index;
    if (applied <= std::max(reached, identity.rejoin_at)) return Done{};
    return missing_files_error("the node had applied entries up to " + number(applied) +
                               " at its last stop, but the log ends at " + number(reached) +
                               ": log files are missing, or are older copies");
}

bool never_took_part(Disk& disk, const Identity& identity) {
    const bool joined = std::ranges::any_of(identity.members, std::not_fn(&Member::voter));
    if (identity.joining || identity.rejoin_at || joined || segments_of(disk).size() > 1)
        return false;
    const auto log = judge_log(disk, {.identity = identity_hash(identity)});
    if (!log || !check_log_exists(disk, identity)) return false;
    const RecoveredLog found = report_of(*log);
    return !found.hard_state.term && !found.last.index;
}

void forget_first_start(Disk& disk) {
    const std::vector<std::string> segments = segments_of(disk);
    CHECK(segments.size() <= 1, "a node with more has taken part");
    remove_log_marks(disk);
    for (const std::string& name : segments) disk.remove(name);
    forget_identity(disk);
}

Result<std::unique_ptr<Log>> open_log(Disk& disk, const Identity& identity, LogOptions options) {
    options.identity = identity_hash(identity);
    auto log = Log::open(disk, options, kCommandPolicy);
    if (!log || (*log)->recovered().hard_state.term >= identity.rejoin_term) return log;
    if (!(*log)->stage(HardState{identity.rejoin_term, NodeId()}))
        return Error{"no disk space for the term; free some space and restart the node"};
    (*log)->sync();
    log->reset();
    return Log::open(disk, options, kCommandPolicy);
}

Result<bool> judge_together(const RecoveredLog& log, EntryId applied, bool installed) {
    if (!reaches(log, applied)) {
        if (installed) return true;
        return missing_files_error("the state holds entries up to " + number(applied.index) +
                                   ", but the log ends at " + number(log.last.index) +
                                   ", or holds other ones: log files are missing");
    }
    if (applied.index < log.before_first.index)
        return missing_files_error("the log begins at " + number(log.before_first.index.next()) +
                                   ", but the state holds only entries up to " +
                                   number(applied.index) +
                                   ": log files or files of the state are missing");
    return false;
}

Status bring_together(Log& log, const KvState& state) {
    const Result<bool> restart =
        judge_together(log.recovered(), state.applied(), state.installed());
    if (!restart) return restart.error();
    if (*restart && !log.restart_after(state.applied()))
        return Error{"no disk space for another log segment; free some space and restart the node"};
    CHECK(reaches(log.recovered(), state.applied()), "the node starts from what it reports");
    return Done{};
}

}  // namespace raftbus
