// SPDX-License-Identifier: MPL-2.0
// lock: runs a command on one machine at a time.
#include <fmt/format.h>
#include <signal.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "base/duration.hpp"
#include "base/os/clock.hpp"
#include "base/program/display.hpp"
#include "base/program/interrupt.hpp"
#include "cli/data/guarded_command.hpp"
#include "cli/verb.hpp"
#include "clients/cpp/blocking/client.hpp"
#include "clients/cpp/blocking/held_lock.hpp"
#include "messages/protocol/field.hpp"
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

class LockedRun {
public:
    explicit LockedRun(Session& session)
        : session_(session),
          words_(session.options.words.begin() + 1, session.options.words.end()),
          lock_(*session.client, session.options.words[0], lock_ttl(session.options),
                wait_from(session.options)) {}

    Exit run() {
        if (!acquire()) return refuse();
        const CommandEnding ending = run_command();
        if (ending.has_survivors)
            session_.output.note(
                "some processes of the command still run, because this user may not signal them");
        if (lock_.removed()) throw_lost("its key was deleted or replaced", ending);
        if (ending.cut_short) throw_lost("it could not be renewed in time", ending);
        const bool may_have_expired = steady_now() >= lock_.certain_until();
        const blocking::HeldLock::Release released = release();
        if (released == blocking::HeldLock::Release::not_held)
            throw_lost("its key had expired, or was deleted or replaced", ending);
        if (released == blocking::HeldLock::Release::failed && may_have_expired)
            throw_lost("it could not be renewed in time", ending);
        return static_cast<Exit>(ending.status);
    }

private:
    // As HeldLock::acquire. After a failure the lock may have been taken nevertheless, so it is
    // released.
    bool acquire() {
        try {
            return lock_.acquire([this] {
                if (session_.output.err_terminal) announce_wait();
            });
        } catch (const Failure& failure) {
            const bool attempted = lock_.ttl() > 0s;
            if (attempted && (failure.exit == Exit::unknown || interrupt_pending() != 0)) release();
            throw;
        }
    }

    // Returns " by HOLDER", or an empty text if the lock has just been released.
    std::string holder() {
        constexpr std::size_t kHolderColumns = 200;
        const blocking::Reply held =
            session_.client->call(client::Get{lock_.key()}, blocking::Effect::reads);
        if (!held.body[Field::found].is_true()) return {};
        return " by " + shortened(escaped(held.body[Field::value].text()), kHolderColumns);
    }

    void announce_wait() try {
        const std::string by = holder();
        if (by.empty() || by == std::exchange(announced_holder_, by)) return;
        session_.output.note(fmt::format("waiting for the lock {}, which is held{}",
                                         in_quotes(session_.options.words[0]), by));
    } catch (const Failure&) {  // the wait outlasts an outage, with or without the note
        throw_if_interrupted();
    }

    Exit refuse() {
        session_.output.note(fmt::format("the lock {} is held{}; the command was not run",
                                         in_quotes(session_.options.words[0]), holder()));
        return Exit::not_executed;
    }

    // Returns when all processes of the command have ended.
    CommandEnding run_command() try {
        GuardedCommand command(words_,
                               {{"RAFTBUS_LOCK", session_.options.words[0]},
                                {"RAFTBUS_FENCING_TOKEN", std::to_string(lock_.token())}},
                               deadlines());
        for (;;) {
            // A signal that comes just before a wait is noticed only after it.
            lock_.keep(200ms, command.descriptor());
            if (const std::optional<CommandEnding> ending = command.ending()) return *ending;
            forward_signals(command);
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
        if (interrupt_pending() == 0) return;
        clear_interrupt();
        while (const int signal = take_signal_to_forward()) command.send(signal);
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
            fmt::format("the cluster did not confirm the release of the lock: its key lock/{} "
                        "expires within {}",
                        session_.options.words[0], in_words(lock_.ttl())));
        return blocking::HeldLock::Release::failed;
    }

    Session& session_;
    const std::vector<std::string> words_;
    blocking::HeldLock lock_;
    std::string announced_holder_;  // the last result of holder() that the user was shown
};

Exit run_lock(Session& session) {
    if (session.options.words[0].empty()) throw Failure(Exit::refused, "the lock name is empty");
    if (session.options.on("no-wait") && session.options.given("wait"))
        throw Failure(Exit::refused, "--wait and --no-wait cannot be used together");
    watch_signals_to_forward();
    return LockedRun(session).run();
}

}  // namespace

Verb lock_verb() {
    return {
        .name = "lock",
        .group = "Data",
        .synopsis = "NAME -- COMMAND [ARGUMENT...]",
        .summary = "run a command while holding an exclusive lock",
        .details =
            "Waits for the lock, runs the command, and releases the lock. On a terminal, "
            "raftbus reports the holder while it waits. The lock is the key "
            "lock/NAME, whose value identifies the holder, and is renewed while the command "
            "runs. For leader election, take the same lock on several machines; "
            "`raftbus get lock/NAME` shows the holder.\n\n"
            "When the command exits or the raftbus process dies, all remaining processes of the "
            "command get SIGTERM, and SIGKILL at most five seconds later. If the cluster does not "
            "answer, they get SIGTERM after two thirds of --ttl, and SIGKILL before the lock "
            "expires. If somebody deletes the lock's key, they end only after the next renewal.\n\n"
            "The command receives a fencing token in RAFTBUS_FENCING_TOKEN: a number greater "
            "than the token of every earlier holder. A resource that rejects tokens lower than "
            "the highest it has seen is safe even from a holder that was paused for longer "
            "than --ttl.\n\n"
            "Terminating signals (HUP, INT, QUIT, TERM, USR1, USR2 and others) are forwarded "
            "to the command. While raftbus is waiting for the lock, these signals terminate "
            "raftbus.\n\n"
            "Exits with the command's exit code, or with 128 + the signal number if a signal "
            "terminated the command. Other exit codes: 3 no node answered, 4 the lock was held "
            "or the cluster had no leader, and the command was not run, 74 the lock was lost "
            "while the command ran, 126 the command cannot be executed, 127 the command was not "
            "found.",
        .options = {{.name = "ttl",
                     .value = "TIME",
                     .help = "time after which the lock expires unless it is renewed (default "
                             "10s, or more if the cluster's failover is slow; minimum 2s)"},
                    {.name = "wait",
                     .value = "TIME",
                     .help = "how long to wait for the lock (default: forever)"},
                    {.name = "no-wait", .help = "fail immediately if the lock is held"}},
        .examples = {{{"raftbus lock nightly -- ./backup.sh", "run one backup at a time"},
                      {"raftbus lock leader -- ./serve",
                       "elect a leader: one process serves while the others wait"},
                      {"raftbus lock nightly --no-wait -- ./backup.sh",
                       "exit with 4 if another process holds the lock"}}},
        .words_min = 2,
        .words_max = 10'000,
        .in_shell = false,
        .run = run_lock};
}

}  // namespace raftbus::cli
