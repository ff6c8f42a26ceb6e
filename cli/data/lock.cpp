// SPDX-License-Identifier: MPL-2.0
// lock: runs a command on one machine at a time.
#include <fmt/format.h>
#include <signal.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "cli/data/guarded_command.hpp"
#include "cli/verb.hpp"
#include "messages/duration.hpp"
#include "messages/text.hpp"
#include "os/clock.hpp"
#include "os/this_process.hpp"
#include "toolkit/client/client.hpp"
#include "toolkit/client/watch_feed.hpp"
#include "toolkit/display.hpp"
#include "toolkit/ids.hpp"
#include "toolkit/interrupt.hpp"

namespace raftbus::cli {
namespace {

// ---- The lock is a key with a time to live, which its holder renews.

class HeldLock {
public:
    using Clock = BootClock;

    // Sends nothing yet.
    HeldLock(const std::string& name, std::chrono::microseconds ttl);

    const std::string& key() const { return key_; }

    // Tries once. Returns nullopt if the lock was acquired, else the revision of the holder's last
    // renewal. Throws Failure.
    std::optional<std::uint64_t> acquire(Client& client);
    // The fencing token: greater than that of every earlier holder.
    std::uint64_t token() const { return token_; }

    enum class Renewal { done, lost, not_answered };
    Renewal renew(Client& client);
    // The lock is held at least until then. Counted from before the last renewal was sent, so it is
    // early rather than late.
    Clock::time_point certain_until() const { return certain_until_; }
    // Tries to release the lock. False: it is left to expire.
    bool release(Client& client);

private:
    const std::string key_;
    const std::chrono::microseconds ttl_;
    const std::string holder_;  // the value: unlike any other holder's
    std::uint64_t token_ = 0;
    Clock::time_point certain_until_{};
};

HeldLock::HeldLock(const std::string& name, std::chrono::microseconds ttl)
    : key_("lock/" + name), ttl_(ttl), holder_(describe_holder(hex(draw_id()))) {}

std::optional<std::uint64_t> HeldLock::acquire(Client& client) {
    const auto sent = Clock::now();
    const Reply reply = client.call({{"op", "SET"},
                                     {"key", Blob{key_}},
                                     {"value", Blob{holder_}},
                                     {"if_revision", std::uint64_t{0}},
                                     {"ttl_ms", ttl_ / std::chrono::milliseconds(1)}},
                                    Effect::writes_once);
    if (reply.error() == "CONDITION_FAILED") return reply.body["revision"].number();
    succeeded(reply);
    token_ = reply.body["revision"].number();
    certain_until_ = sent + ttl_;
    return std::nullopt;
}

// The value stays the same, so a renewal may be repeated whatever its outcome was.
HeldLock::Renewal HeldLock::renew(Client& client) {
    const auto sent = Clock::now();
    try {
        const Reply reply = client.call({{"op", "SET"},
                                         {"key", Blob{key_}},
                                         {"value", Blob{holder_}},
                                         {"if_value", Blob{holder_}},
                                         {"ttl_ms", ttl_ / std::chrono::milliseconds(1)}},
                                        Effect::reads);
        if (reply.error() == "CONDITION_FAILED") return Renewal::lost;
        if (!reply.ok()) return Renewal::not_answered;
    } catch (const Failure&) {
        return Renewal::not_answered;
    }
    certain_until_ = sent + ttl_;
    return Renewal::done;
}

bool HeldLock::release(Client& client) {
    try {
        const Reply reply = client.call(
            {{"op", "DELETE"}, {"key", Blob{key_}}, {"if_value", Blob{holder_}}}, Effect::reads);
        return reply.ok() || reply.error() == "CONDITION_FAILED";
    } catch (const Failure&) {
        return false;
    }
}

// ---- the command

using namespace std::chrono_literals;

constexpr auto kTtlDefault = 10s;
constexpr auto kTtlMin = 2s;           // a renewal takes time, and so does ending a command
constexpr auto kAgainAfter = 100ms;    // after a renewal that got no answer
constexpr auto kTermPatience = 5s;     // from SIGTERM to SIGKILL if the lock is already lost
constexpr auto kReleasePatience = 2s;  // then the key is left to expire
constexpr int kReleaseAttempts = 3;    // if signals interrupt them

std::chrono::microseconds ttl_from(const Options& options) {
    const auto ttl = options.duration("ttl", 1s).value_or(kTtlDefault);
    if (ttl < kTtlMin)
        throw Failure(Exit::refused,
                      fmt::format("--ttl {} is too short: the minimum is 2s", options.text("ttl")),
                      "the lock needs time to be renewed; the default is 10s");
    return ttl;
}

using Deadline = std::chrono::steady_clock::time_point;

Deadline deadline_from(const Options& options) {
    if (options.on("no-wait")) return Deadline::clock::now();
    const auto wait = options.duration("wait", 1s);
    return wait ? Deadline::clock::now() + *wait : Deadline::max();
}

class LockedRun {
public:
    explicit LockedRun(Session& session)
        : session_(session),
          ttl_(ttl_from(session.options)),
          deadline_(deadline_from(session.options)),
          words_(session.options.words.begin() + 1, session.options.words.end()),
          renewing_(session.client->endpoints(), ttl_ / 8, session.client->key()),
          releasing_(session.client->endpoints(), kReleasePatience, session.client->key()),
          lock_(session.options.words[0], ttl_) {}

    Exit run() {
        while (const auto held = acquire())
            if (!wait_until_free(*held)) return refuse();
        try {
            GuardedCommand command(words_,
                                   {{"RAFTBUS_LOCK", session_.options.words[0]},
                                    {"RAFTBUS_FENCING_TOKEN", std::to_string(lock_.token())}});
            const int status = guard(command);
            release();
            return static_cast<Exit>(status);
        } catch (const Failure& failure) {
            if (failure.exit != Exit::lock_lost) release();
            throw;
        }
    }

private:
    // As HeldLock::acquire. After a failure the lock may have been taken nevertheless, so it is
    // released.
    std::optional<std::uint64_t> acquire() {
        try {
            return lock_.acquire(*session_.client);
        } catch (const Failure& failure) {
            if (failure.exit == Exit::unknown || interrupt_pending() != 0) release();
            throw;
        }
    }

    // False once the time to wait is over.
    bool wait_until_free(std::uint64_t held) {
        if (Deadline::clock::now() >= deadline_) return false;
        if (session_.output.err_terminal) announce_wait();
        WatchFeed feed(*session_.client, {lock_.key(), false, held + 1},
                       [&](std::string_view text) { session_.output.note(text); });
        try {
            while (const auto change = feed.next(deadline_))
                if ((*change)["event"].text() != "set") return true;
        } catch (const Failure& failure) {
            // The log was compacted: the next attempt shows whether the lock is free.
            if (failure.exit != Exit::refused) throw;
            return true;
        }
        return false;
    }

    // Returns " by HOLDER", or an empty text if the lock has just been released.
    std::string holder() {
        constexpr std::size_t kHolderColumns = 200;
        const Reply held =
            session_.client->call({{"op", "GET"}, {"key", Blob{lock_.key()}}}, Effect::reads);
        if (!held.body["found"].is_true()) return {};
        return " by " + shortened(escaped(held.body["value"].text()), kHolderColumns);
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

    // Returns the command's exit status once it has ended. Throws lock_lost.
    int guard(GuardedCommand& command) {
        auto renewal = BootClock::now() + ttl_ / 3;
        for (;;) {
            const auto give_up = lock_.certain_until() - ttl_ / 3;
            // A signal that comes just before the wait is noticed only after it.
            const auto soon = BootClock::now() + 200ms;
            if (const auto status = command.wait(std::min({soon, renewal, give_up})))
                return *status;
            forward_signals(command);
            if (BootClock::now() >= give_up)
                end(command, lock_.certain_until(), "it could not be renewed in time");
            if (BootClock::now() < renewal) continue;
            const auto renewed = lock_.renew(renewing_);
            if (renewed == HeldLock::Renewal::lost)
                end(command, BootClock::now() + kTermPatience, "its key was deleted or replaced");
            const bool done = renewed == HeldLock::Renewal::done;
            renewal = BootClock::now() + (done ? ttl_ / 3 : kAgainAfter);
        }
    }

    void forward_signals(GuardedCommand& command) {
        if (interrupt_pending() == 0) return;
        clear_interrupt();
        while (const int signal = take_signal_to_forward()) command.send(signal);
    }

    [[noreturn]] void end(GuardedCommand& command, BootClock::time_point at_most, const char* why) {
        command.send(SIGTERM);
        while (!command.wait(at_most) && BootClock::now() < at_most) {
        }
        command.send(SIGKILL);
        while (!command.wait(BootClock::time_point::max())) {
        }
        throw Failure(Exit::lock_lost,
                      fmt::format("the lock {} was lost: {}; the command was terminated",
                                  in_quotes(session_.options.words[0]), why),
                      "see `raftbus status`; a longer --ttl tolerates longer outages");
    }

    void release() {
        // A signal that comes now must not leave the key behind.
        for (int attempt = 0; attempt < kReleaseAttempts; ++attempt) {
            clear_interrupt();
            if (lock_.release(releasing_)) return;
            if (interrupt_pending() == 0) break;
        }
        session_.output.note(
            fmt::format("the lock could not be released: its key lock/{} expires within {}",
                        session_.options.words[0], in_words(ttl_)));
    }

    Session& session_;
    const std::chrono::microseconds ttl_;
    const Deadline deadline_;
    const std::vector<std::string> words_;
    Client renewing_;  // gives up early enough for another attempt
    Client releasing_;
    HeldLock lock_;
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
    return {.name = "lock",
            .group = "Data",
            .synopsis = "NAME -- COMMAND [ARGUMENT...]",
            .summary = "run a command while holding an exclusive lock",
            .details =
                "Waits for the lock, runs the command, and releases the lock. On a terminal, "
                "raftbus reports the holder while it waits. The lock is the key "
                "lock/NAME, whose value identifies the holder, and is renewed while the command "
                "runs. If the raftbus process dies, the command is killed and the lock expires "
                "after --ttl. For leader election, take the same lock on several machines; "
                "`raftbus get lock/NAME` shows the holder.\n\n"
                "The command receives a fencing token in RAFTBUS_FENCING_TOKEN: a number greater "
                "than the token of every earlier holder. A resource that rejects tokens lower than "
                "the highest it has seen is safe even from a holder that was paused for longer "
                "than --ttl.\n\n"
                "Terminating signals (HUP, INT, QUIT, TERM, USR1, USR2 and others) are forwarded "
                "to the command. While raftbus is waiting for the lock, these signals terminate "
                "raftbus.\n\n"
                "Exits with the command's exit code, or with 128 + the signal number if a signal "
                "terminated the command. Other exit codes: 4 the lock was held and the command was "
                "not run, 74 the lock was lost and the command was terminated (SIGTERM, then "
                "SIGKILL), 126 the command cannot be executed, 127 the command was not found.",
            .options = {{.name = "ttl",
                         .value = "TIME",
                         .help = "time after which the lock expires unless it is renewed (default "
                                 "10s, minimum 2s)"},
                        {.name = "wait",
                         .value = "TIME",
                         .help = "how long to wait for the lock (default: forever)"},
                        {.name = "no-wait", .help = "fail immediately if the lock is held"}},
            .examples = {{{"raftbus lock nightly -- ./backup.sh", "run one backup at a time"},
                          {"raftbus lock leader --ttl 5s -- ./serve",
                           "elect a leader: one process serves while the others wait"},
                          {"raftbus lock nightly --no-wait -- ./backup.sh",
                           "exit with 4 if another process holds the lock"}}},
            .words_min = 2,
            .words_max = 10'000,
            .in_shell = false,
            .run = run_lock};
}

}  // namespace raftbus::cli
