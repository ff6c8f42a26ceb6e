// SPDX-License-Identifier: MPL-2.0
#include "cli/data/reaper.hpp"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <optional>

#include "base/os/clock.hpp"
#include "cli/data/descendants.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

// The longest time from SIGTERM to SIGKILL, unless the deadlines have caused the SIGTERM.
constexpr Duration kTermPatience = 5s;
// The timeout of poll() pauses while the machine is suspended, but the deadlines do not.
constexpr Duration kSleepMax = 200ms;

// Starts the command in this process's group, so that it gets the terminal's signals. Returns -1
// and sets errno after a failure.
pid_t start_command(char* const* words, char* const* variables, const sigset_t& blocked_signals) {
    int errors[2];
    if (pipe2(errors, O_CLOEXEC) != 0) return -1;
    const pid_t reaper = getpid();
    const pid_t command = fork();
    if (command == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        sigprocmask(SIG_SETMASK, &blocked_signals, nullptr);
        if (getppid() == reaper) execvpe(words[0], words, variables);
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

// Follows the orders on standard input until the command and all its descendants have ended.
class Reaper {
public:
    Reaper(pid_t command, CommandDeadlines deadlines) : command_(command), deadlines_(deadlines) {
        sigset_t child_ended;
        sigemptyset(&child_ended);
        sigaddset(&child_ended, SIGCHLD);
        children_ = signalfd(-1, &child_ended, SFD_NONBLOCK);
    }

    CommandEnding run() {
        while (collect_children()) {
            take_orders();
            const Moment now = steady_now();
            if (now >= deadlines_.terminate) terminate(deadlines_.kill);
            if (command_ == 0) terminate(now + kTermPatience);
            if (kill_at_ && now >= std::min(*kill_at_, deadlines_.kill)) {
                kill_descendants();
                ending_.has_survivors = collect_children();
                if (command_ == 0) break;
            }
            sleep();
        }
        return ending_;
    }

private:
    // Returns true if a child still runs.
    bool collect_children() {
        int status = 0;
        for (;;) {
            const pid_t ended = waitpid(-1, &status, WNOHANG | __WALL);
            if (ended <= 0) {
                ending_.has_survivors = ending_.has_survivors && ended == 0;
                return ended == 0;
            }
            if (ended != command_) continue;
            ending_.status = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
            command_ = 0;
        }
    }

    void take_orders() {
        while (orders_ >= 0) {
            ReaperOrder order;
            const ssize_t received = recv(orders_, &order, sizeof order, MSG_DONTWAIT);
            if (received < 0 && errno == EAGAIN) return;
            if (received != sizeof order) {  // The parent is dead.
                orders_ = -1;
                return terminate(steady_now() + kTermPatience);
            }
            deadlines_ = order.deadlines;
            if (order.signal != 0 && command_ != 0) kill(command_, order.signal);
            if (order.terminate) terminate(steady_now() + kTermPatience);
        }
    }

    // Only the first call counts. A stopped process must continue to handle the signal.
    void terminate(Moment kill_at) {
        if (kill_at_) return;
        kill_at_ = kill_at;
        ending_.cut_short = command_ != 0;
        signal_descendants(SIGTERM);
        signal_descendants(SIGCONT);
    }

    void sleep() const {
        const Moment next = kill_at_ ? std::min(*kill_at_, deadlines_.kill) : deadlines_.terminate;
        const Duration left = ending_.has_survivors ? kSleepMax : next - steady_now();
        pollfd awaited[] = {{orders_, POLLIN, 0}, {children_, POLLIN, 0}};
        poll(awaited, std::size(awaited),
             raftbus::milliseconds_of(std::clamp<Duration>(left, 1ms, kSleepMax)));
        signalfd_siginfo ignored{};
        std::ignore = read(children_, &ignored, sizeof ignored);
    }

    pid_t command_;  // It is zero once the command has ended, because its ID may be reused.
    int orders_ = STDIN_FILENO;
    int children_ = -1;  // It becomes readable when a child ends.
    CommandDeadlines deadlines_;
    std::optional<Moment> kill_at_;  // It is set once the processes have got SIGTERM.
    CommandEnding ending_;
};

}  // namespace

// The reaper has to outlive its parent. So it takes no signals, leaves the parent's process group,
// and has a name that `pkill raftbus` does not match.
void become_reaper(int socket, char* const* words, char* const* variables,
                   CommandDeadlines deadlines) try {
    sigset_t all_signals, blocked_before;
    sigfillset(&all_signals);
    sigprocmask(SIG_SETMASK, &all_signals, &blocked_before);
    prctl(PR_SET_NAME, "lock-reaper");
    adopt_orphans();
    const pid_t command = start_command(words, variables, blocked_before);
    CommandEnding ending{.start_error = command < 0 ? errno : 0};
    setsid();
    dup2(socket, STDIN_FILENO);
    closefrom(STDOUT_FILENO);
    if (command > 0) ending = Reaper(command, deadlines).run();
    send(STDIN_FILENO, &ending, sizeof ending, MSG_NOSIGNAL);
    _exit(EXIT_SUCCESS);
} catch (...) {
    _exit(EXIT_FAILURE);  // The parent takes over. This copy of it must not return to its caller.
}

}  // namespace raftbus::cli
