// SPDX-License-Identifier: MPL-2.0
#include "cli/data/guarded_command.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ranges>

#include "base/program/child.hpp"
#include "base/program/display.hpp"
#include "base/program/failure.hpp"
#include "cli/data/descendants.hpp"

namespace raftbus::cli {
namespace {

constexpr int kNotFound = 127;
constexpr int kNotExecutable = 126;
constexpr int kFirstUnscriptedDescriptor = 10;  // Shell scripts redirect the lower ones at will.

std::vector<std::string> environment_with(const GuardedCommand::Variables& variables) {
    std::vector<std::string> all;
    for (char** at = environ; *at != nullptr; ++at) {
        const std::string_view setting(*at);
        const std::string_view name = setting.substr(0, setting.find('='));
        if (!std::ranges::contains(std::views::keys(variables), name)) all.emplace_back(setting);
    }
    for (const auto& [name, value] : variables) all.push_back(name + "=" + value);
    return all;
}

Failure not_started(const std::string& program, int error) {
    return {static_cast<Exit>(error == ENOENT ? kNotFound : kNotExecutable),
            in_quotes(program) + " cannot be run: " + std::strerror(error)};
}

}  // namespace

GuardedCommand::GuardedCommand(const std::vector<std::string>& words, Variables variables,
                               const std::string& descriptor_variable, CommandDeadlines deadlines)
    : program_(words.at(0)), deadlines_(deadlines) {
    adopt_orphans();
    int pipe[2], ends[2];
    if (pipe2(pipe, O_CLOEXEC) != 0 ||
        socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        throw not_started(program_, errno);
    socket_ = ends[0];
    const int inherited = fcntl(pipe[0], F_DUPFD_CLOEXEC, kFirstUnscriptedDescriptor);
    if (inherited < 0) throw not_started(program_, errno);
    variables.emplace_back(descriptor_variable, std::to_string(inherited));

    std::vector<std::string> own_words = words;
    std::vector<std::string> own_variables = environment_with(variables);
    const std::vector<char*> arguments = exec_array(own_words);
    const std::vector<char*> environment = exec_array(own_variables);
    CommandLaunch launch{.words = arguments.data(),
                         .variables = environment.data(),
                         .blocked_signals = {},
                         .inherited_end = inherited,
                         .watched_end = pipe[1]};
    sigset_t all_signals;
    sigfillset(&all_signals);
    pthread_sigmask(SIG_SETMASK, &all_signals, &launch.blocked_signals);
    reaper_ = fork();
    if (reaper_ == 0) {
        close(socket_);
        become_reaper(ends[1], launch);
    }
    const int error = errno;
    pthread_sigmask(SIG_SETMASK, &launch.blocked_signals, nullptr);
    for (const int unused : {ends[1], pipe[0], pipe[1], inherited}) close(unused);
    if (reaper_ < 0) {
        close(socket_);
        throw not_started(program_, error);
    }
    // In this order, a signal that reaches the witness but not the command also reaches the reaper.
    witness_.emplace();
    give({.deadlines = deadlines_});
}

GuardedCommand::~GuardedCommand() {
    close(socket_);
    TEMP_FAILURE_RETRY(waitpid(reaper_, nullptr, 0));
}

void GuardedCommand::extend(CommandDeadlines deadlines) {
    if (std::exchange(deadlines_, deadlines) != deadlines) give({.deadlines = deadlines});
}

void GuardedCommand::forward(int signal) const {
    give({.deadlines = deadlines_,
          .signal = {.number = signal,
                     .reached_witness = witness_->take(signal),
                     .during_wait = wait_reported_}});
}

// A failure means that the reaper has ended, which ending() reports.
void GuardedCommand::give(const ReaperOrder& order) const {
    ::send(socket_, &order, sizeof order, MSG_DONTWAIT | MSG_NOSIGNAL);
}

std::optional<CommandEnding> GuardedCommand::ending(
    const std::function<void(const std::string&)>& on_wait) {
    ReaperReport report;
    ssize_t received = recv(socket_, &report, sizeof report, MSG_DONTWAIT);
    // If the reaper has left an order unread, the kernel reports that first, and only once.
    if (received < 0 && errno == ECONNRESET)
        received = recv(socket_, &report, sizeof report, MSG_DONTWAIT);
    if (received < 0) return std::nullopt;
    if (report.ending.start_error != 0) throw not_started(program_, report.ending.start_error);
    if (report.is_final) return report.ending;
    if (received == sizeof report) {
        wait_reported_ = true;
        on_wait(report.awaited.data());
        return std::nullopt;
    }
    kill_descendants();  // The reaper was killed.
    return CommandEnding{.status = 128 + SIGKILL};
}

}  // namespace raftbus::cli
