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
        line += fmt::format("; lag at most {:.1f} s", age / 1.0s);
    }
    output.out << (output.format == Format::json ? to_json(record) : line) << std::endl;
}

blocking::Client source_client(const Session& session) {
    const std::string& word = session.options.words[0];
    const auto endpoints = parse_endpoints(word);
    if (!endpoints)
        refuse("SOURCE", word, endpoints.error().message,
               "write host:port, with commas between several");
    return {*endpoints, session.client->timeout(),
            or_refuse(client_key_for(session.options.text("source-key-file"),
                                     session.runner.environment(), endpoints->front()))};
}

MirrorSettings mirror_settings(const Options& options) {
    MirrorSettings settings{options.text("prefix"), options.text("notes", kNotesPrefix),
                            options.on("replace"), options.on("keep-revisions")};
    if (settings.prefix.starts_with(settings.notes))
        throw Failure(Exit::refused,
                      "--prefix is within the prefix of the mirror's progress records, so no key "
                      "would be mirrored",
                      "name another prefix with --notes");
    return settings;
}

// Runs a mirror until it is interrupted, or with --once until it has caught up.
class MirrorRun {
public:
    explicit MirrorRun(Session& session)
        : session_(session),
          once_(session.options.on("once")),
          every_(session.options.duration("every", 1s).value_or(5s)),
          settings_(mirror_settings(session.options)),
          source_(source_client(session)),
          mirror_(source_, *session.client, settings_,
                  [&session](std::string_view text) { session.output.note(text); }) {}

    void run() {
        mirror_.step(Lag::Clock::now());  // wrong endpoints end the command at once
        for (auto print_at = Lag::Clock::now() + every_; !once_ || !caught_up();) {
            try {
                advance();
            } catch (const Failure& failure) {
                endure(failure);
            }
            if (Lag::Clock::now() < print_at) continue;
            print_lag(session_.output, mirror_, lag_);
            print_at = Lag::Clock::now() + every_;
        }
        mirror_.finish();
        print_lag(session_.output, mirror_, lag_);
    }

private:
    bool caught_up() const { return lag_.complete_at() && mirror_.revision(); }

    // A probe counts only once the copy is complete: its last page may be newer than the changes.
    void advance() {
        const auto now = Lag::Clock::now();
        if (now >= probe_at_ && mirror_.revision()) {
            probe_at_ = now + kProbeEvery;
            try {
                lag_.asked(now, state_of(source_, settings_.prefix));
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
        if (!failure.transient()) throw failure;
        if (trouble_ != failure.what())
            session_.output.note(fmt::format("trying again: {}", failure.what()));
        trouble_ = failure.what();
        ::poll(nullptr, 0, kTroublePauseMs);
        throw_if_interrupted();
    }

    Session& session_;
    const bool once_;
    const std::chrono::microseconds every_;
    const MirrorSettings settings_;
    blocking::Client source_;
    Mirror mirror_;
    Lag lag_;
    Lag::Clock::time_point probe_at_;
    std::string trouble_;  // that the user was told of last
};

Exit run_mirror(Session& session) {
    MirrorRun(session).run();
    renew_scheduled_backups(session);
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
            "again. Keys have no time to live in the target: the mirror deletes them when they "
            "expire at the source. Stop it with Ctrl-C. For a move, finish with --once, which "
            "gives such keys their remaining time.\n"
            "The mirror keeps the target's revisions above the source's, so that fencing tokens "
            "and sequence keys keep increasing after a move. This step requires an admin "
            "credential.\n"
            "Exit code 2: the source has lost its data or is another cluster, or mirrors form a "
            "loop.",
        .options =
            {{.name = "prefix", .value = "PREFIX", .help = "mirror only keys with this prefix"},
             {.name = "once", .help = "stop when the target has caught up with the source"},
             {.name = "replace",
              .help = "at the start, overwrite and delete the target's own keys"},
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
        .run = moving::run_mirror};
}

}  // namespace raftbus::cli
