// SPDX-License-Identifier: MPL-2.0
#include "cli/data/signal_witness.hpp"

#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>

namespace raftbus::cli {
namespace {

[[noreturn]] void become_witness(int socket) {
    sigset_t all_signals;
    sigfillset(&all_signals);
    sigprocmask(SIG_SETMASK, &all_signals, nullptr);
    prctl(PR_SET_NAME, "lock-witness");
    dup2(socket, STDIN_FILENO);
    closefrom(STDOUT_FILENO);
    for (int signal = 0; recv(STDIN_FILENO, &signal, sizeof signal, 0) == sizeof signal;) {
        const bool was_pending = take_pending_signal(signal);
        send(STDIN_FILENO, &was_pending, sizeof was_pending, MSG_NOSIGNAL);
    }
    _exit(EXIT_SUCCESS);
}

}  // namespace

SignalWitness::SignalWitness() {
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return;
    socket_ = ends[0];
    child_ = fork();
    if (child_ == 0) become_witness(ends[1]);
    close(ends[1]);
}

SignalWitness::~SignalWitness() {
    if (socket_ >= 0) close(socket_);
    if (child_ < 0) return;
    kill(child_, SIGKILL);
    TEMP_FAILURE_RETRY(waitpid(child_, nullptr, 0));
}

bool SignalWitness::take(int signal) const {
    if (child_ < 0) return false;
    kill(child_, SIGCONT);  // SIGSTOP may have gone to the group, and SIGCONT only to this process.
    bool was_pending = false;
    send(socket_, &signal, sizeof signal, MSG_NOSIGNAL);
    TEMP_FAILURE_RETRY(recv(socket_, &was_pending, sizeof was_pending, 0));
    return was_pending;
}

bool take_pending_signal(int signal) {
    sigset_t only;
    sigemptyset(&only);
    sigaddset(&only, signal);
    const timespec no_wait{};
    bool was_pending = false;
    while (sigtimedwait(&only, nullptr, &no_wait) == signal) was_pending = true;
    return was_pending;
}

}  // namespace raftbus::cli
