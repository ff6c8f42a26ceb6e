// SPDX-License-Identifier: MPL-2.0
// mirror: copies another cluster, follows it, and says how far behind it is.
#include <fmt/format.h>
#include <poll.h>

#include <deque>

#include "base/program/interrupt.hpp"
#include "base/program/json.hpp"
#include "cli/maintenance/scheduled_backups.hpp"
#include "cli/migrate/mirror.hpp"
#include "cli/runner.hpp"
#include "cli/verb.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "clients/cpp/core/user_files.hpp"

namespace raftbus::cli::moving {
namespace {

using namespace std::chrono_literals;

constexpr auto kProbeEvery = 200ms;
constexpr int kTroublePauseMs = 200;
constexpr std::size_t kProbesMax = 10'000;

// How old the target's keys are. The two clusters share no clock, so this process asks the source
// for its revision now and then, and sees when the target has reached that.
class Lag {
public:
    using Clock = Mirror::Clock;

    void asked(Clock::time_point at, SourceState source) {
        newest_ = source;
        if (probes_.size() == kProbesMax) probes_.pop_back();
        probes_.push_back({at, std::move(source)});
    }
    void update(const Mirror& mirror) {
        const auto revision = mirror.revision();
        for (; revision && !probes_.empty(); probes_.pop_front()) {
            const auto& [at, source] = probes_.front();
            if (source.incarnation != mirror.incarnation()) continue;
            if (source.revision > *revision) break;
            complete_at_ = at;
        }
    }
    // The target has everything that the source had acknowledged by then.
    std::optional<Clock::time_point> complete_at() const { return complete_at_; }
    std::uint64_t newest() const { return newest_.revision; }

private:
    std::deque<std::pair<Clock::time_point, SourceState>> probes_;
    SourceState newest_;
    std::optional<Clock::time_point> complete_at_;
};

void print_lag(const Output& output, const Mirror& mirror, const Lag& lag) {
    const auto revision = mirror.revision();
    Value::Map record{{"state", revision ? "following" : "copying"},
                      {"copied", mirror.copied()},
                      {"changes", mirror.changes()}};
    std::string line = fmt::format("copying: {} keys so far", mirror.copied());
    if (revision) {
        const std::uint64_t behind = std::max(lag.newest(), *revision) - *revision;
        record.emplace_back("revision", *revision);
        record.emplace_back("behind_revisions", behind);
        line = fmt::format("following: at revision {} of the source, {} behind", *revision, behind);
    }
    if (const auto at = lag.complete_at()) {
        const auto age = std::chrono::ceil<std::chrono::milliseconds>(Lag::Clock::now() - *at);
        record.emplace_back("behind_ms", static_cast<std::uint64_t>(age.count()));
        line += fmt::format("; lag at most {:.1f} s", std::chrono::duration<double>(age).count());
    }
    output.out << (output.format == Format::json ? to_json(record) : line) << std::endl;
}

std::unique_ptr<blocking::Client> source_client(const Session& session) {
    const std::string& word = session.options.words[0];
    const auto endpoints = parse_endpoints(word);
    if (!endpoints)
        refuse("SOURCE", word, endpoints.error().message,
               "write host:port, with commas between several");
    const std::string key_path = or_refuse(key_path_for(
        session.options.text("source-key-file"), session.runner.environment(), endpoints->front()));
    auto client = std::make_unique<blocking::Client>(*endpoints, session.client->timeout(),
                                                     or_refuse(client_key_in(key_path)));
    client->follow_cluster(key_path);
    return client;
}

MirrorEnds mirror_ends(Session& session, blocking::Client& source) {
    const Options& options = session.options;
    MirrorEnds ends{.source = source,
                    .target = *session.client,
                    .prefix = options.text("prefix"),
                    .notes = options.text("notes", kNotesPrefix),
                    .keep_revisions = options.on("keep-revisions"),
                    .tell = [&session](std::string_view text) { session.output.note(text); }};
    if (ends.prefix.starts_with(ends.notes))
        throw Failure(Exit::refused,
                      "--prefix is within the prefix of the mirror's progress records, so no key "
                      "would be mirrored",
                      "name another prefix with --notes");
    return ends;
}

// --replace applies only to the first start of the process.
Policy mirror_policy(bool is_first_start) {
    const Rule replacing = is_first_start ? Rule::needs("replace") : Rule::refuse();
    return {.incomplete_source = Rule::refuse(),
            .skipped_keys = Rule::refuse(),
            .other_source = replacing,
            .emptied_target = Rule::refuse(),
            .used_target = replacing,
            .held_lock = Rule::accept(),
            .expiring_overwrite = Rule::accept(),
            .protection = Rule::needs("authentication"),
            .capacity = Rule::refuse(),
            .revisions = Rule::refuse()};
}

// Runs a mirror until it is interrupted, or with --once until it has caught up.
class MirrorRun {
public:
    explicit MirrorRun(Session& session)
        : session_(session),
          every_(session.options.duration("every", 1s).value_or(5s)),
          source_(source_client(session)),
          ends_(mirror_ends(session, *source_)),
          mirror_(ends_) {}

    void run() {
        const Options& options = session_.options;
        for (blocking::Client* cluster : {source_.get(), session_.client})
            blocking::ClusterFacts::settled(*cluster);  // Wrong endpoints end the command at once.
        Plan plan;
        const MirrorStart start =
            plan_mirror(ends_,
                        {.replaces = options.on("replace"),
                         .counts = options.on("once") || options.on("dry-run")},
                        plan);
        const auto approved = Approved::of(session_, std::move(plan), mirror_policy(true));
        if (!approved) return;
        carry_out(session_, "mirror", "", [&] {
            mirror_.begin(start, *approved);
            print_at_ = Lag::Clock::now() + every_;
            while (!caught_up()) turn();
            mirror_.save();
        });
        while (!options.on("once")) turn();
        print_lag(session_.output, mirror_, lag_);
        renew_scheduled_backups(session_);
    }

private:
    bool caught_up() const {
        return lag_.complete_at() && mirror_.revision() && !mirror_.refreshes();
    }

    void turn() {
        try {
            if (!mirror_.has_begun()) begin_again();
            advance();
        } catch (const Failure& failure) {
            endure(failure);
        }
        if (Lag::Clock::now() < print_at_) return;
        print_lag(session_.output, mirror_, lag_);
        print_at_ = Lag::Clock::now() + every_;
    }

    void begin_again() {
        Plan plan;
        const MirrorStart start =
            plan_mirror(ends_, {.changes_gone = mirror_.changes_gone()}, plan);
        mirror_.begin(start, Approved::of(session_, std::move(plan), mirror_policy(false)).value());
    }

    // A probe counts only once the copy is complete: its last page may be newer than the changes.
    void advance() {
        const auto now = Lag::Clock::now();
        if (now >= probe_at_ && mirror_.revision()) {
            probe_at_ = now + kProbeEvery;
            try {
                lag_.asked(now, state_of(*source_, ends_.prefix));
                trouble_.clear();
            } catch (const Failure& failure) {  // a node without a leader still has changes
                endure(failure);
                probe_at_ = Lag::Clock::now() + kProbeEvery;
            }
        }
        mirror_.step(probe_at_);
        lag_.update(mirror_);
    }

    // Throws the failure again unless it may pass.
    void endure(const Failure& failure) {
        const bool once = session_.options.on("once");
        if (once ? !failure.transient() : !blocking::is_temporary(failure)) throw failure;
        if (trouble_ != failure.what())
            session_.output.note(fmt::format("trying again: {}", failure.what()));
        trouble_ = failure.what();
        ::poll(nullptr, 0, kTroublePauseMs);
        throw_if_interrupted();
    }

    Session& session_;
    const std::chrono::microseconds every_;
    const std::unique_ptr<blocking::Client> source_;
    const MirrorEnds ends_;
    Mirror mirror_;
    Lag lag_;
    Lag::Clock::time_point probe_at_, print_at_;
    std::string trouble_;  // that the user was told of last
};

Exit run_mirror(Session& session) {
    MirrorRun(session).run();
    return Exit::done;
}

}  // namespace
}  // namespace raftbus::cli::moving

namespace raftbus::cli {

Verb mirror_verb() {
    return {
        .name = "mirror",
        .group = "Maintenance",
        .synopsis = "SOURCE",
        .summary = "copy the keys of another cluster, and keep following its changes",
        .details =
            "SOURCE lists nodes of the cluster that is read, and --endpoints names the target. The "
            "mirror stores its position in the target together with the changes, so it can be "
            "restarted on any machine without missing or repeating a change. It waits while a "
            "cluster is unavailable. If the source no longer has the changes, it compares all keys "
            "again. An expiring key is copied with its remaining time. Stop the mirror with "
            "Ctrl-C, "
            "and finish a move with --once.\n"
            "The mirror keeps the target's revisions above the source's, so that fencing tokens "
            "and sequence keys keep increasing after a move. This step requires an admin "
            "credential.\n"
            "Exit code 2: another client has set a key in the target, the source has lost changes "
            "or is "
            "another cluster, or mirrors form a loop. Exit code 5: the mirror has failed after its "
            "first write, and before it had caught up.",
        .options =
            {{.name = "prefix", .value = "PREFIX", .help = "mirror only keys with this prefix"},
             {.name = "once", .help = "stop when the target has caught up with the source"},
             {.name = "replace",
              .help = "at the start, overwrite and delete keys until the target equals the source"},
             moving::kDryRun,
             moving::kWithoutAuthentication,
             moving::kKeepRevisions,
             {.name = "every",
              .value = "TIME",
              .help = "interval between reports of the target's lag (default 5s)"},
             {.name = "source-key-file",
              .value = "FILE",
              .help = "key file for the source cluster, or none (default as for --key-file)"},
             {.name = "notes",
              .value = "PREFIX",
              .help = "prefix of the keys that store the mirror's position in the target; such "
                      "keys are "
                      "not mirrored (default .raftbus/)"}},
        .examples = {{{"raftbus mirror a1,a2,a3 -e b1,b2,b3", "keep cluster b equal to cluster a"},
                      {"raftbus mirror a1 -e b1 --prefix config/ -o json",
                       "mirror one prefix, and report the lag as JSON"},
                      {"raftbus mirror a1 -e b1 --once", "catch up, then stop"}}},
        .words_min = 1,
        .words_max = 1,
        .in_shell = false,
        .runs_long = true,
        .run = moving::run_mirror};
}

}  // namespace raftbus::cli
