// SPDX-License-Identifier: MPL-2.0
#include "cli/maintenance/offline.hpp"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <utility>

#include "base/program/display.hpp"
#include "base/program/progress.hpp"
#include "etcd/member/damaged_member.hpp"
#include "messages/text.hpp"
#include "storage/disk/posix_disk.hpp"

namespace raftbus::cli {
namespace {

std::string log_text(const Inspection& found) {
    if (found.segments == 0) return "none";
    const std::string size = fmt::format("{} in {} segment{}", bytes_text(found.log_bytes),
                                         found.segments, found.segments == 1 ? "" : "s");
    if (!found.log) return size + ": cannot be read to its end";
    const RecoveredLog& log = *found.log;
    const std::string range =
        log.last == log.before_first
            ? fmt::format("empty, continues after entry {}", log.last.index.value)
            : fmt::format("entries {} to {}, last entry in term {}",
                          log.before_first.index.next().value, log.last.index.value,
                          log.last.term.value);
    return fmt::format("{}; {}", range, size);
}

std::string vote_text(const RecoveredLog& log) {
    const NodeId vote = log.hard_state.vote;
    return fmt::format("{}, {}", log.hard_state.term.value,
                       vote ? "voted for " + to_text(vote) : "no vote");
}

std::string state_text(const Inspection& found) {
    if (!found.has_state) return "none";
    if (!found.state) return "cannot be opened";
    return fmt::format("flushed up to entry {}; {} keys, {}, digest {:016x}",
                       found.state->applied.index.value, found.counts.keys,
                       bytes_text(found.state_bytes), found.state->digest);
}

namespace fs = std::filesystem;

constexpr uid_t kRoot = 0;

void give(const fs::path& path, uid_t user, gid_t group) {
    struct stat found = {};
    if (::lstat(path.c_str(), &found) != 0 || found.st_uid != kRoot) return;
    // If this fails, the node names the file when it cannot open it.
    [[maybe_unused]] const int error = ::lchown(path.c_str(), user, group);
}

}  // namespace

std::unique_ptr<Disk> open_existing(const std::string& directory, Access access) {
    auto disk = open_disk_to_read(directory);
    if (disk && access == Access::write) {
        disk->reset();  // it holds the lock that the next one takes
        disk = open_posix_disk(directory);
    }
    return or_refuse(std::move(disk));
}

Inspection inspect_directory(const Session& session, Disk& disk, const std::string& directory) {
    Progress progress(session.output);
    try {
        Inspection found = inspect(
            disk, directory,
            [&](std::string_view what, auto done, auto all) { progress.bytes(what, done, all); });
        progress.clear();
        if (found.newer_format) throw Failure(Exit::refused, *found.newer_format);
        if (found.empty())
            throw Failure(Exit::refused,
                          fmt::format("{} is not the data directory of a node", directory),
                          "pass a node's --data directory");
        return found;
    } catch (const DiskFailed& failed) {
        throw Failure(Exit::refused, failed.what(),
                      "the disk cannot be read; check it before you retry");
    }
}

std::string members_text(const Inspection& found) {
    const auto configuration = found.configuration();
    if (configuration) {
        const bool in_log = found.log && !found.log->configurations.empty();
        const LogIndex at =
            in_log ? found.log->configurations.back().index : found.state->configuration.index;
        return fmt::format("{}, by entry {}", to_text(*configuration), at.value);
    }
    if (found.identity) return to_text(configuration_of(found.identity->members));
    return "unknown";
}

void refuse_member_directory(const std::string& directory, const std::string& next) {
    if (!etcd::member::is_member_directory(directory)) return;
    throw Failure(Exit::refused, directory + " belongs to a member of raftbus etcd", next);
}

std::string damage_line(const Damage& damage) {
    if (damage.file.empty()) return escaped(damage.what);
    return fmt::format("{}, offset {}: {}", damage.file, damage.offset, escaped(damage.what));
}

void print_inspection(const Output& output, const std::string& directory, const Inspection& found) {
    const auto line = [&](std::string_view name, const std::string& text) {
        output.out << "  " << padded(name, 9) << text << '\n';
    };
    output.out << directory << ": "
               << (found.identity ? fmt::format("node {} of cluster {}", found.identity->node.value,
                                                in_quotes(found.identity->cluster))
                                  : std::string("the node's identity cannot be read"))
               << '\n';
    line("log", log_text(found));
    if (found.log) line("term", vote_text(*found.log));
    line("members", members_text(found));
    line("state", state_text(found));
    if (found.identity && found.identity->rejoin_at)
        line("rebuilt", fmt::format("it votes again once its log reaches entry {}",
                                    found.identity->rejoin_at.value));
    for (const Damage& damage : found.harmless) line("harmless", damage_line(damage));
    for (const Damage& damage : found.damages)
        output.out << "  " << output.painted(padded("damaged", 9), Colour::red)
                   << (damage.in_history ? "only the history: " : "") << damage_line(damage)
                   << '\n';
    if (found.sound()) {
        output.out << output.painted("sound", Colour::green) << '\n';
        return;
    }
    if (found.keys_intact()) {
        output.out << "The current keys are intact. Next: check the disk, and start the node. It "
                      "gives up its history up to the damage\n";
        return;
    }
    if (etcd::member::is_member_directory(directory + "/..")) {
        output.out << "The member cannot start with this directory, or fails when it reads the "
                   << "damaged part. Next: " << etcd::member::damaged_member_advice() << '\n';
        return;
    }
    output.out << "A node cannot start with this directory, or fails when it reads the damaged "
                  "part. Next: raftbus repair "
               << directory
               << " -e HOST:PORT, with the address of a running node; if the quorum is lost, "
               << "raftbus recover on an intact directory\n";
}

OwnerKept::OwnerKept(std::string directory) : directory_(std::move(directory)) {
    if (::geteuid() != kRoot) return;
    std::error_code error;
    const fs::path path = fs::absolute(directory_, error).lexically_normal();
    const fs::path above = (path.has_filename() ? path : path.parent_path()).parent_path();
    struct stat found = {};
    if (::stat(path.c_str(), &found) != 0 && ::stat(above.c_str(), &found) != 0) return;
    if (found.st_uid != kRoot) owner_ = {found.st_uid, found.st_gid};
}

OwnerKept::~OwnerKept() {
    if (!owner_) return;
    give(directory_, owner_->user, owner_->group);
    std::error_code error;
    for (fs::recursive_directory_iterator at(directory_, error), end; !error && at != end;
         at.increment(error))
        give(at->path(), owner_->user, owner_->group);
}

}  // namespace raftbus::cli
