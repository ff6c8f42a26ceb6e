// SPDX-License-Identifier: MPL-2.0
// lock: runs a command while it holds a lock, alone or with other holders.
#include <fmt/format.h>
#include <signal.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/duration.hpp"
#include "base/os/clock.hpp"
#include "base/program/display.hpp"
#include "base/program/interrupt.hpp"
#include "cli/data/guarded_command.hpp"
#include "cli/runner.hpp"
#include "cli/verb.hpp"
#include "clients/cpp/blocking/client.hpp"
#include "clients/cpp/blocking/held_lock.hpp"
#include "messages/text.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

constexpr auto kTtlMin = 2s;         // a renewal takes time, and so does ending a command
constexpr int kReleaseAttempts = 3;  // if signals interrupt them

std::optional<Duration> lock_ttl(const Options& options) {
    const std::optional<Duration> ttl = options.duration("ttl", 1s);
    if (ttl && *ttl < kTtlMin)
        throw Failure(Exit::refused,
                      fmt::format("--ttl {} is too short: the minimum is 2s", options.text("ttl")),
                      "the lock needs time to be renewed; the default is at least 10s");
    return ttl;
}

std::optional<Duration> wait_from(const Options& options) {
    return options.on("no-wait") ? Duration() : options.duration("wait", 1s);
}

LockMode lock_mode(const Options& options) {
    const std::optional<std::uint64_t> limit = options.number("limit");
    if (!limit) return options.on("shared") ? LockMode::shared() : LockMode();
    if (options.on("shared"))
        throw Failure(Exit::refused, "--limit and --shared cannot be used together",
                      "--shared admits any number of holders, and --limit N up to N");
    if (*limit == 0 || *limit > LockMode::kLimitMax)
        refuse("--limit", options.text("limit"), "is out of range",
               fmt::format("use a number from 1 to {}", LockMode::kLimitMax));
    return LockMode::limited(*limit);
}

class LockedRun {
public:
    explicit LockedRun(Session& session)
        : session_(session),
          words_(session.options.words.begin() + 1, session.options.words.end()),
          lock_(*session.client, session.options.words[0], lock_mode(session.options),
                lock_ttl(session.options), wait_from(session.options)) {}

    Exit run() {
        if (!acquire()) return refuse();
        const CommandEnding ending = run_command();
        if (ending.has_survivors)
            session_.output.note(
                "some processes of the command still run, because this user may not signal them");
        if (lock_.removed())
            throw_lost("the cluster was restored or recovered, or its key was deleted or replaced",
                       ending);
        if (ending.cut_short) throw_lost("it could not be renewed in time", ending);
        const bool may_have_expired = steady_now() >= lock_.certain_until();
        const blocking::HeldLock::Release released = release();
        if (released == blocking::HeldLock::Release::not_held)
            throw_lost("its key had expired, or was deleted or replaced", ending);
        if (released == blocking::HeldLock::Release::failed && may_have_expired)
            throw_lost("it could not be renewed in time", ending);
        // A signal during the release would otherwise be lost to the script around this process.
        if (const int late = take_signal_to_forward()) return session_.runner.end_by(late);
        if (received_signals_.contains(ending.signal)) return session_.runner.end_by(ending.signal);
        return static_cast<Exit>(ending.status);
    }

private:
    // As HeldLock::acquire, but a failure leaves no key behind.
    bool acquire() {
        try {
            return lock_.acquire([this] {
                if (session_.output.err_terminal) announce_wait();
            });
        } catch (const Failure&) {
            if (lock_.may_have_keys()) release();
            throw;
        }
    }

    std::string obstacle() const {
        constexpr std::size_t kObstacleColumns = 220;
        return shortened(escaped(lock_.obstacle()), kObstacleColumns);
    }

    void announce_wait() {
        const std::string now = obstacle();
        if (now == std::exchange(announced_obstacle_, now)) return;
        session_.output.note(fmt::format("waiting for the lock {}, which {}",
                                         in_quotes(session_.options.words[0]), now));
    }

    Exit refuse() {
        session_.output.note(fmt::format("the lock {} {}; the command was not run",
                                         in_quotes(session_.options.words[0]), obstacle()));
        if (lock_.may_have_keys()) release();
        return Exit::not_executed;
    }

    // Returns when the command's work has ended.
    CommandEnding run_command() try {
        GuardedCommand command(words_,
                               {{"RAFTBUS_LOCK", session_.options.words[0]},
                                {"RAFTBUS_FENCING_TOKEN", std::to_string(lock_.token())}},
                               "RAFTBUS_LOCK_FD", deadlines());
        const auto announce_leftovers = [this](const std::string& names) {
            session_.output.note(
                fmt::format("the command has ended; keeping the lock {} and waiting for {}",
                            in_quotes(session_.options.words[0]), escaped(names)));
        };
        for (;;) {
            // A signal that comes just before a wait is noticed only after it.
            lock_.keep(200ms, command.descriptor());
            forward_signals(command);
            if (const std::optional<CommandEnding> ending = command.ending(announce_leftovers)) {
                forward_signals(command);  // The signal that has ended it may have just arrived.
                return *ending;
            }
            if (lock_.removed())
                command.terminate();
            else
                command.extend(deadlines());
        }
    } catch (const Failure&) {
        release();
        throw;
    }

    // The command gets the last third of the time to live to end. Killing takes a moment too.
    CommandDeadlines deadlines() const {
        return {.terminate = lock_.certain_until() - lock_.ttl() / 3,
                .kill = lock_.certain_until() - lock_.ttl() / 30};
    }

    void forward_signals(GuardedCommand& command) {
        clear_interrupt();
        while (const int signal = take_signal_to_forward()) {
            received_signals_.insert(signal);
            command.forward(signal);
        }
    }

    [[noreturn]] void throw_lost(std::string_view why, const CommandEnding& ending) const {
        const std::string fate =
            ending.cut_short
                ? "the command was terminated"
                : fmt::format(
                      "the command exited with {}, but another holder may have run beside it",
                      ending.status);
        throw Failure(Exit::lock_lost,
                      fmt::format("the lock {} was lost: {}; {}",
                                  in_quotes(session_.options.words[0]), why, fate),
                      "see `raftbus status`; a longer --ttl tolerates longer outages");
    }

    blocking::HeldLock::Release release() {
        // A signal that comes now must not leave the key behind.
        for (int attempt = 0; attempt < kReleaseAttempts; ++attempt) {
            clear_interrupt();
            const blocking::HeldLock::Release result = lock_.release();
            if (result != blocking::HeldLock::Release::failed) return result;
            if (interrupt_pending() == 0) break;
        }
        session_.output.note(
            fmt::format("the cluster did not confirm the release of the lock {}: the key of this "
                        "process expires within {}",
                        in_quotes(session_.options.words[0]), in_words(lock_.ttl())));
        return blocking::HeldLock::Release::failed;
    }

    Session& session_;
    const std::vector<std::string> words_;
    blocking::HeldLock lock_;
    std::string announced_obstacle_;  // the last result of obstacle() that the user was shown
    std::set<int> received_signals_;  // those that came while the command's work lasted
};

Exit run_lock(Session& session) {
    if (session.options.words[0].empty()) throw Failure(Exit::refused, "the lock name is empty");
    if (session.options.on("no-wait") && session.options.given("wait"))
        throw Failure(Exit::refused, "--wait and --no-wait cannot be used together");
    return LockedRun(session).run();
}

}  // namespace

Verb lock_verb() {
    return {
        .name = "lock",
        .group = "Data",
        .synopsis = "NAME -- COMMAND [ARGUMENT...]",
        .summary = "run a command while holding a lock or a semaphore",
        .details =
            "Waits for the lock, runs the command, and releases the lock. On a terminal, "
            "raftbus reports the holder while it waits. The lock is the key "
            "lock/NAME, whose value identifies the holder, and is renewed while the command "
            "runs. For leader election, take the same lock on several machines; "
            "`raftbus get lock/NAME` shows the holder.\n\n"
            "With --limit N, up to N commands hold the lock together, and all must pass the same "
            "N. With --shared, any number of readers hold it together. A command without either "
            "option excludes both kinds. These holders are admitted in the order of their arrival, "
            "so --limit 1 is a fair mutex, and readers cannot starve a writer. `raftbus top` lists "
            "the holders and waiters.\n\n"
            "As under flock, the command inherits a descriptor, whose number is in "
            "RAFTBUS_LOCK_FD. After the command has exited, raftbus keeps the lock and waits until "
            "all processes have closed that descriptor.\n\n"
            "If the raftbus process dies, the processes of the "
            "command get SIGTERM, and SIGKILL at most five seconds later. If the cluster does not "
            "answer, they get SIGTERM after two thirds of --ttl, and SIGKILL before the lock "
            "expires. If somebody deletes the lock's key, they end only after the next renewal.\n\n"
            "The command receives a fencing token in RAFTBUS_FENCING_TOKEN: a number greater "
            "than the token of every earlier holder. A resource that rejects tokens lower than "
            "the highest it has seen is safe even from a holder that was paused for longer "
            "than --ttl.\n\n"
            "Terminating signals (HUP, INT, QUIT, TERM, USR1, USR2 and others) are forwarded "
            "to the command. If they terminate the command, or if raftbus is waiting for the lock, "
            "they terminate raftbus too.\n\n"
            "Exits with the command's exit code, or with 128 + the signal number if a signal "
            "terminated the command. Other exit codes: 2 the holders have another limit, 3 no node "
            "answered, 4 the lock was held "
            "or the cluster had no leader, and the command was not run, 74 the lock was lost "
            "while the command ran, 126 the command cannot be executed, 127 the command was not "
            "found.",
        .options = {{.name = "limit",
                     .value = "N",
                     .help = "admit up to N holders at a time, in order (a semaphore)"},
                    {.name = "shared", .help = "hold the lock together with other readers"},
                    {.name = "ttl",
                     .value = "TIME",
                     .help = "time after which the lock expires unless it is renewed (default "
                             "10s, or more if the cluster's failover is slow; minimum 2s)"},
                    {.name = "wait",
                     .value = "TIME",
                     .help = "how long to wait for the lock (default: forever)"},
                    {.name = "no-wait", .help = "fail immediately if the lock is held"}},
        .examples = {{{"raftbus lock nightly -- ./backup.sh", "run one backup at a time"},
                      {"raftbus lock nightly --no-wait -- ./backup.sh",
                       "exit with 4 if another process holds the lock"},
                      {"raftbus lock builds --limit 3 -- make",
                       "run at most three builds at a time"}}},
        .words_min = 2,
        .words_max = 10'000,
        .in_shell = false,
        .wraps_command = true,
        .runs_long = true,
        .run = run_lock};
}

}  // namespace raftbus::cli
