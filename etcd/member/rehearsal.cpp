// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/rehearsal.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>

#include "base/os/clock.hpp"
#include "base/program/files.hpp"
#include "base/program/interrupt.hpp"
#include "base/program/progress.hpp"
#include "etcd/member/findings.hpp"
#include "etcd/member/member_settings.hpp"
#include "etcd/member/obstacles.hpp"
#include "etcd/member/rehearsal_of_listeners.hpp"
#include "etcd/member/rehearsal_of_peers.hpp"
#include "etcd/member/rehearsal_of_tls.hpp"
#include "etcd/member/translation.hpp"
#include "etcd/switch/state_choice.hpp"
#include "etcd/switch/takeover.hpp"

namespace raftbus::etcd::member {
namespace {

Failure scratch_failure(const std::string& cause) {
    return {Exit::not_executed, "cannot rehearse the conversion: " + cause,
            "set TMPDIR to a directory with free space of twice the size of etcd's database"};
}

// A private temporary directory, which is removed with this object.
class ScratchDirectory {
public:
    explicit ScratchDirectory(const std::string& parent) : path_(parent + "/raftbus-check-XXXXXX") {
        if (::mkdtemp(path_.data()) == nullptr)
            throw scratch_failure(with_reason("cannot create a directory in " + parent));
    }
    ScratchDirectory(ScratchDirectory&&) = delete;
    ~ScratchDirectory() {
        std::error_code ignored;
        std::filesystem::remove_all(path_, ignored);
    }

    const std::string& path() const { return path_; }
    std::uint64_t bytes() const {
        std::uint64_t bytes = 0;
        for (const auto& entry : std::filesystem::recursive_directory_iterator(path_))
            if (entry.is_regular_file()) bytes += entry.file_size();
        return bytes;
    }

private:
    std::string path_;
};

// Examines one member. It reports every obstacle that it can find, and not only the first.
class Rehearsal {
public:
    Rehearsal(const Translation& given, std::string scratch_parent, std::ostream& out)
        : settings_(given.settings),
          member_(given.member),
          directory_{member_.directory, member_.wal_directory, settings_.data},
          scratch_parent_(std::move(scratch_parent)),
          findings_(out) {}

    void run() {
        for (const std::string& note : member_.notes) print("flags", note);
        for (const std::string& warning : member_.warnings) print("warning", warning);
        rehearse_client_tls(member_, findings_);
        has_usable_peer_files_ = rehearse_peer_files(member_, findings_);
        check_outputs();
        if (const std::optional<Failure> obstacle = obstacle_to_start(member_)) object(*obstacle);
        try {
            check_directory();
        } catch (const Failure& failure) {
            if (failure.exit != Exit::refused) throw;
            object(failure);
        }
        rehearse_listeners(member_, is_etcd_stopped_, findings_);
        print_unchecked();
        findings_.throw_first_objection();
        if (doubt_) throw Failure(*doubt_);
        print("result", "this member is ready for raftbus etcd");
    }

private:
    // The results of one conversion.
    struct Trial {
        takeover::Conversion conversion;
        std::size_t leases = 0, users = 0;
        std::uint64_t database_bytes = 0, state_bytes = 0;
        Duration time{};
    };

    void print(std::string_view topic, std::string_view text) { findings_.print(topic, text); }
    void object(const Failure& failure) { findings_.object(failure); }

    void check_peers(const takeover::StateReport& report) {
        const bool has_peers = report.members.size() > 1 && !member_.recover;
        const takeover::ReportedMember* const self = report.find(report.member);
        // Healthy peers would refuse a faulty certificate too, and would then be reported as down.
        if (self != nullptr && has_usable_peer_files_)
            has_usable_peer_files_ = rehearse_peer_handshake(
                member_, etcd::parse_urls(self->url, etcd::UrlUse::advertise).value().front(),
                has_peers, findings_);
        if (!has_peers) return;
        rehearse_peers(member_, report, has_usable_peer_files_ && !is_etcd_stopped_, findings_);
        if (is_etcd_stopped_)
            print("not checked",
                  "whether the other members run and admit this one, because etcd is stopped");
        print("not checked", "the flags and data of the other members; run --check on each");
    }

    void print_unchecked() {
        if (member_.server.tls && member_.server.tls->verifies())
            print("not checked",
                  "the clients' certificates; unlike etcd, raftbus refuses weak keys, such as RSA "
                  "with 1024 bits");
        if (member_.server.tls)
            print("not checked", "whether the clients trust this member's certificate");
        if (!is_etcd_stopped_)
            print("not checked", "whether another program than this member uses one of its ports");
    }

    // The node creates missing directories, except for that of its log.
    void check_outputs() {
        namespace fs = std::filesystem;
        std::error_code unknown;  // access() reports it.
        const auto require_writable = [&](const fs::path& path, std::string_view source) {
            if (::access(path.c_str(), W_OK) == 0) return;
            object({Exit::refused, with_reason("cannot write to " + path.string()),
                    fmt::format("correct {}", source)});
        };
        if (!settings_.log_file.empty()) {
            const fs::path file = fs::absolute(settings_.log_file, unknown);
            require_writable(fs::exists(file, unknown) ? file : file.parent_path() / "",
                             "--log-outputs");
        }
        for (const auto& [directory, variable] :
             {std::pair(settings_.audit.directory, "RAFTBUS_AUDIT"),
              {settings_.archive.directory, "RAFTBUS_ARCHIVE"},
              {settings_.backups.directory, "RAFTBUS_BACKUP_DIR"}}) {
            if (directory.empty()) continue;
            fs::path existing = fs::absolute(directory, unknown);
            while (!fs::exists(existing, unknown) && existing.has_relative_path())
                existing = existing.parent_path();
            require_writable(existing / "", variable);
        }
    }

    void check_directory() {
        const takeover::DirectoryContent content = takeover::content_of_directory(directory_);
        if (content == takeover::DirectoryContent::node_data)
            return print("directory", directory_.data + " has been switched already");
        if (content != takeover::DirectoryContent::etcd_data)
            throw Failure(Exit::refused, directory_.data + " has no data of etcd",
                          "pass the member's real flags and variables, above all --data-dir");
        if (const std::optional<Failure> obstacle = obstacle_to_switch(member_)) object(*obstacle);
        const bool running = takeover::EtcdDatabase::is_in_use(directory_.database_path());
        is_etcd_stopped_ = !running;
        print("directory", fmt::format("{}, on which etcd is {}", directory_.data,
                                       running ? "running" : "stopped"));
        const Trial trial = convert_patiently(running);
        const takeover::StateReport& report = trial.conversion.report;
        print_members(report);
        if (member_.recover) print("warning", "--force-new-cluster removes all other members");
        print("data",
              fmt::format("{} keys at revision {}, {} leases, {} users",
                          trial.conversion.state.keys, report.revision, trial.leases, trial.users));
        check_space(trial);
        print_downtime(trial);
        print("backups", takeover::warning_of_guard_file(directory_));
        check_peers(report);
        if (running)
            warn_of_stale_wal_file();
        else
            check_last_writes(report);
    }

    // A compaction by a running etcd can overwrite pages before they are read.
    Trial convert_patiently(bool running) const {
        constexpr int kAttempts = 5;
        for (int attempt = 1;; ++attempt) {
            try {
                return convert();
            } catch (const takeover::EtcdDamaged& damage) {
                if (!running) throw;
                if (attempt == kAttempts)
                    throw Failure(
                        Exit::refused,
                        fmt::format("either the running etcd keeps overwriting its data "
                                    "before it is read, or {}",
                                    damage.what()),
                        "stop etcd on this member with SIGTERM, and repeat the rehearsal");
            }
            ::sleep(1);
            throw_if_interrupted();
        }
    }

    Trial convert() const try {
        const Moment begun = steady_now();
        const ScratchDirectory scratch(scratch_parent_);
        takeover::EtcdDatabase database(directory_.database_path(),
                                        takeover::EtcdDatabase::Unlocked());
        const auto on_progress = [](std::string_view, std::uint64_t, std::uint64_t) {
            throw_if_interrupted();
        };
        Trial trial{takeover::convert_etcd_data(directory_, database, scratch.path(), on_progress),
                    database.summary().leases.size(),
                    database.summary().auth.users.size(),
                    database.bytes(),
                    scratch.bytes(),
                    steady_now() - begun};
        if (!is_etcd_stopped_)
            trial.conversion.report.members = takeover::read_latest_members(directory_, database);
        return trial;
    } catch (const DiskFailed& failed) {
        throw scratch_failure(failed.what());
    }

    void print_members(const takeover::StateReport& report) {
        for (const takeover::ReportedMember& one : report.members) {
            print("member",
                  fmt::format("{:x} {}, {}, becomes member {:x}{}", one.id, one.text(),
                              one.learner ? "learner" : "voter", report.node_of(one.id).value,
                              one.id == report.member ? " (this member)" : ""));
            const bool has_tls = one.url.starts_with("https:") || one.url.starts_with("unixs:");
            if (report.members.size() > 1 && has_tls && !member_.peer_tls)
                object({Exit::refused,
                        one.text() + " has TLS, but this member has no peer certificate",
                        "pass the member's --peer-… flags"});
        }
    }

    // The sorted keys are deleted before the node creates its log and its reserve.
    void check_space(const Trial& trial) {
        constexpr std::uint64_t kLogSegments = 2;
        const std::uint64_t node_bytes =
            settings_.disk.reserve_bytes + kLogSegments * settings_.log.segment_bytes;
        const std::uint64_t needed = trial.state_bytes + std::max(trial.database_bytes, node_bytes);
        std::error_code unknown;
        const std::uint64_t free = std::filesystem::space(directory_.data, unknown).available;
        if (!unknown)
            print("space", fmt::format("{} free, {} needed", bytes_text(free), bytes_text(needed)));
        if (!unknown && free < needed)
            object({Exit::refused, directory_.data + " has too little free space",
                    "free some space, or compact and defragment etcd"});
        for (const std::string& path : {directory_.data, directory_.data + "/member/snap"})
            if (::access(path.c_str(), W_OK) != 0)
                object({Exit::refused, with_reason("cannot write to " + path),
                        "run raftbus as the user that runs etcd"});
    }

    void print_downtime(const Trial& trial) {
        const auto seconds = [](Duration time) {
            return std::chrono::duration<double>(time).count();
        };
        const Duration election = settings_.raft.election_timeout_max;
        std::string text = fmt::format(
            "about {:.1f} s after the last start: {:.1f} s to convert, {:.1f} s for an election",
            seconds(trial.time + election), seconds(trial.time), seconds(election));
        if (trial.conversion.report.members.size() > 1)
            text += fmt::format("; a member that is behind first receives {}",
                                bytes_text(trial.state_bytes));
        print("downtime", text);
    }

    void warn_of_stale_wal_file() {
        const std::vector<std::string> files =
            takeover::preallocated_wal_files(directory_.wal_path());
        if (files.size() > 1)
            print("warning",
                  fmt::format("etcd was once killed, and has left one of {}; a stop under writes "
                              "may then be refused, so stop the clients first",
                              fmt::join(files, " and ")));
    }

    // A running etcd commits these writes to its database when it stops.
    void check_last_writes(const takeover::StateReport& report) {
        const takeover::StateChoice choice = member_.recover ? takeover::choose_own_state(report)
                                                             : takeover::choose_state(report, {});
        if (const auto* refusal = std::get_if<Failure>(&choice)) return object(*refusal);
        if (std::holds_alternative<Failure>(takeover::choose_own_state(report)))
            doubt_.emplace(Exit::unknown,
                           fmt::format("the switch succeeds only if another member has applied "
                                       "this member's last writes: its WAL has {}",
                                       report.missing_writes),
                           "to be certain, start etcd again, and stop it with SIGTERM");
    }

    const node::NodeSettings& settings_;
    const EtcdMemberSettings& member_;
    const takeover::EtcdDirectory directory_;
    const std::string scratch_parent_;
    Findings findings_;
    bool has_usable_peer_files_ = false;
    bool is_etcd_stopped_ = false;  // The directory has data of etcd, and no process uses it.
    std::optional<Failure> doubt_;  // Why the outcome depends on the other members.
};

}  // namespace

void rehearse_switch(const FlagValues& flags, const Environment& environment, std::ostream& out) {
    watch_interrupts();
    std::signal(SIGPIPE, SIG_IGN);  // A peer may close its connection at any time.
    // The translation stops at the first of these flags.
    for (const Flag& flag : kFlags)
        if (flag.use == Use::refused && flags.setting_of(flag).value != flag.fallback)
            Findings(out).print("refused",
                                fmt::format("--{} is not supported; {}", flag.name, flag.text));
    const Translation node = translate(flags, environment, [](const std::string&) {});
    Rehearsal(node, environment("TMPDIR").value_or("/tmp"), out).run();
}

}  // namespace raftbus::etcd::member
