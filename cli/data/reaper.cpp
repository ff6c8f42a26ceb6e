// SPDX-License-Identifier: MPL-2.0
#include "cli/data/reaper.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/os/clock.hpp"
#include "cli/data/descendants.hpp"
#include "cli/data/signal_witness.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

// The longest time from SIGTERM to SIGKILL, unless the deadlines have caused the SIGTERM.
constexpr Duration kTermPatience = 5s;
// The timeout of poll() pauses while the machine is suspended, but the deadlines do not.
constexpr Duration kSleepMax = 200ms;
// A daemon needs a moment to close its descriptors, which is not worth a report.
constexpr Duration kSilentWait = 100ms;

// The reaper's only descriptors.
constexpr int kParentSocket = 0;
constexpr int kWatchedPipe = 1;

// The parent's place in job control, which the command would have without the parent.
struct JobPosition {
    pid_t group = 0;
    bool leads_group = false;
    bool leads_terminal = false;  // Linux sends the hang-up of a terminal only to this process.
};

JobPosition position_of_parent() {
    const int terminal = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (terminal >= 0) close(terminal);
    return {.group = getpgrp(),
            .leads_group = getpgrp() == getppid(),
            .leads_terminal = terminal >= 0 && getsid(0) == getppid()};
}

void report_to_parent(const ReaperReport& report) {
    send(kParentSocket, &report, sizeof report, MSG_NOSIGNAL);
}

// Starts the command in this process's group, so that it gets the terminal's signals. Returns -1
// and sets errno after a failure.
pid_t start_command(const CommandLaunch& launch) {
    int errors[2];
    if (pipe2(errors, O_CLOEXEC) != 0) return -1;
    const pid_t reaper = getpid();
    const pid_t command = fork();
    if (command == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        fcntl(launch.inherited_end, F_SETFD, 0);
        sigprocmask(SIG_SETMASK, &launch.blocked_signals, nullptr);
        if (getppid() == reaper) execvpe(launch.words[0], launch.words, launch.variables);
        const int error = errno;
        std::ignore = ::write(errors[1], &error, sizeof error);
        _exit(EXIT_FAILURE);
    }
    if (command < 0) return -1;
    close(errors[1]);
    int error = 0;
    if (read(errors[0], &error, sizeof error) == 0) return command;  // exec has closed the pipe.
    waitpid(command, nullptr, 0);
    errno = error;
    return -1;
}

// Follows the parent's orders until the command's work has ended.
class Reaper {
public:
    Reaper(pid_t command, JobPosition parent, CommandDeadlines deadlines)
        : command_(command), parent_(parent), deadlines_(deadlines) {
        sigset_t child_ended;
        sigemptyset(&child_ended);
        sigaddset(&child_ended, SIGCHLD);
        children_ = signalfd(-1, &child_ended, SFD_NONBLOCK);
    }

    CommandEnding run() {
        while (work_remains()) {
            take_orders();
            const Moment now = steady_now();
            if (now >= deadlines_.terminate) cut_short(deadlines_.kill);
            if (kill_at_ && now >= std::min(*kill_at_, deadlines_.kill)) {
                kill_descendants(awaited_pipe_);
                ending_.has_survivors = work_remains();
                if (!command_runs_) return ending_;
            } else if (kill_at_) {
                terminate_hidden_orphans();
            } else if (report_at_ && now >= *report_at_) {
                report_awaited();
            }
            sleep();
        }
        ending_.has_survivors = false;
        return ending_;
    }

private:
    bool work_remains() {
        const bool has_children = collect_children();
        if (!awaited_pipe_) return has_children;
        pollfd without_readers{kWatchedPipe, 0, 0};
        return poll(&without_readers, 1, 0) != 1;
    }

    // Returns true if a child still runs.
    bool collect_children() {
        int status = 0;
        for (;;) {
            const pid_t ended = waitpid(-1, &status, WNOHANG | __WALL);
            if (ended <= 0) return ended == 0;
            if (ended == command_ && command_runs_) on_command_end(status);
        }
    }

    void on_command_end(int status) {
        command_runs_ = false;
        ending_.signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
        ending_.status = WIFSIGNALED(status) ? 128 + ending_.signal : WEXITSTATUS(status);
        if (kill_at_) return;
        // The other processes have not got a forwarded signal, and would keep the lock.
        if (forwarded_.contains(SIGHUP) && (ending_.signal == SIGHUP || parent_.leads_terminal))
            hang_up_job();
        else if (forwarded_.contains(ending_.signal))
            return terminate(steady_now() + kTermPatience);
        struct stat pipe = {};
        fstat(kWatchedPipe, &pipe);
        awaited_pipe_ = pipe.st_ino;
        report_at_ = steady_now() + kSilentWait;
    }

    void take_orders() {
        while (orders_ >= 0) {
            ReaperOrder order;
            const ssize_t received = recv(orders_, &order, sizeof order, MSG_DONTWAIT);
            if (received < 0 && errno == EAGAIN) return;
            if (received != sizeof order) {  // The parent is dead.
                orders_ = -1;
                return cut_short(steady_now() + kTermPatience);
            }
            deadlines_ = order.deadlines;
            if (order.signal.number != 0) on_signal(order.signal);
            if (order.terminate) cut_short(steady_now() + kTermPatience);
        }
    }

    void on_signal(const ReceivedSignal& signal) {
        // The reaper is outside the group. If it has the signal too, the sender has chosen
        // processes by other means, such as their arguments, and may have missed the command.
        const bool reached_reaper = take_pending_signal(signal.number);
        const bool reached_group = signal.reached_witness && !reached_reaper;
        if (command_runs_) {
            pass_to_command(signal.number, reached_group);
        } else if (signal.number == SIGHUP) {
            if (!reached_group) hang_up_job();
        } else if (!kill_at_ && (signal.during_wait || !reached_group)) {
            ending_.signal = signal.number;
            ending_.status = 128 + signal.number;
            terminate(steady_now() + kTermPatience);
        }
    }

    void pass_to_command(int signal, bool reached_group) {
        if (!reached_group) {
            forwarded_.insert(signal);
            kill(command_, signal);
            if (signal == SIGHUP && parent_.leads_terminal) kill(command_, SIGCONT);
        } else if (parent_.leads_group && getpgid(command_) == command_) {
            // In the parent's place, a command such as timeout(1) would have stayed in the group.
            killpg(command_, signal);
        }
    }

    // Does what Linux does when the leader of a terminal exits.
    void hang_up_job() const {
        for (const Descendant& process : find_descendants()) {
            const pid_t group = getpgid(process.pid);
            if (group == parent_.group || group == command_) kill(process.pid, SIGHUP);
        }
    }

    void report_awaited() {
        report_at_.reset();
        std::vector<std::string> names;
        for (const Descendant& process : find_descendants(awaited_pipe_))
            if (!process.is_zombie)
                names.push_back(process.is_hidden
                                    ? fmt::format("PID {}", process.pid)
                                    : fmt::format("{} (PID {})", process.name, process.pid));
        if (names.empty()) names.emplace_back("another process");
        constexpr std::size_t kNamesMax = 5;
        if (const std::size_t count = names.size(); count > kNamesMax) {
            names.resize(kNamesMax);
            names.push_back(fmt::format("and {} more", count - kNamesMax));
        }
        ReaperReport report;
        fmt::format_to_n(report.awaited.data(), report.awaited.size() - 1, "{}",
                         fmt::join(names, ", "));
        report_to_parent(report);
    }

    void cut_short(Moment kill_at) {
        if (kill_at_) return;
        ending_.cut_short = true;
        terminate(kill_at);
    }

    void terminate(Moment kill_at) {
        kill_at_ = kill_at;
        for (const Descendant& process : find_descendants(awaited_pipe_))
            terminate_once(process.pid);
    }

    // A hidden child of a hidden process can be found only once the reaper has adopted it.
    void terminate_hidden_orphans() {
        for (const Descendant& process : find_descendants(awaited_pipe_))
            if (process.is_hidden && process.parent == getpid()) terminate_once(process.pid);
    }

    // A stopped process must continue to handle the signal.
    void terminate_once(pid_t process) {
        if (!terminated_.insert(process).second) return;
        kill(process, SIGTERM);
        kill(process, SIGCONT);
    }

    void sleep() const {
        const Moment next =
            kill_at_ ? std::min(*kill_at_, deadlines_.kill)
                     : std::min(report_at_.value_or(deadlines_.terminate), deadlines_.terminate);
        const Duration left = ending_.has_survivors ? kSleepMax : next - steady_now();
        pollfd awaited[] = {{orders_, POLLIN, 0},
                            {children_, POLLIN, 0},
                            {awaited_pipe_ ? kWatchedPipe : -1, 0, 0}};
        poll(awaited, std::size(awaited),
             raftbus::milliseconds_of(std::clamp<Duration>(left, 1ms, kSleepMax)));
        signalfd_siginfo ignored{};
        std::ignore = read(children_, &ignored, sizeof ignored);
    }

    const pid_t command_;
    bool command_runs_ = true;  // Afterwards, another process may get the command's ID.
    const JobPosition parent_;
    int orders_ = kParentSocket;
    int children_ = -1;  // It becomes readable when a child ends.
    CommandDeadlines deadlines_;
    std::set<int> forwarded_;  // The signals that only the command itself has got.
    // It is set once the command has ended by itself. Only the pipe's holders count from then on.
    std::optional<ino_t> awaited_pipe_;
    std::optional<Moment> report_at_;  // The time at which the parent learns of those holders.
    std::optional<Moment> kill_at_;    // It is set once the processes have got SIGTERM.
    std::set<pid_t> terminated_;       // The processes that have got SIGTERM.
    CommandEnding ending_;
};

}  // namespace

// The reaper has to outlive its parent. So it takes no signals, leaves the parent's process group,
// and has a name that `pkill raftbus` does not match.
void become_reaper(int socket, const CommandLaunch& launch) try {
    prctl(PR_SET_NAME, "lock-reaper");
    adopt_orphans();
    const JobPosition parent = position_of_parent();
    ReaperOrder first;
    if (recv(socket, &first, sizeof first, 0) != sizeof first) _exit(EXIT_FAILURE);
    const pid_t command = start_command(launch);
    CommandEnding ending{.start_error = command < 0 ? errno : 0};
    setsid();
    dup2(socket, kParentSocket);
    dup2(launch.watched_end, kWatchedPipe);
    closefrom(kWatchedPipe + 1);
    if (command > 0) ending = Reaper(command, parent, first.deadlines).run();
    report_to_parent({.is_final = true, .ending = ending});
    _exit(EXIT_SUCCESS);
} catch (...) {
    _exit(EXIT_FAILURE);  // The parent takes over. This copy of it must not return to its caller.
}

}  // namespace raftbus::cli
