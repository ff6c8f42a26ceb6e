// SPDX-License-Identifier: MPL-2.0
#include "cli/data/guarded_command.hpp"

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

GuardedCommand::GuardedCommand(const std::vector<std::string>& words, const Variables& variables,
                               CommandDeadlines deadlines)
    : program_(words.at(0)), deadlines_(deadlines) {
    std::vector<std::string> own_words = words;
    std::vector<std::string> own_variables = environment_with(variables);
    const std::vector<char*> arguments = exec_array(own_words);
    const std::vector<char*> environment = exec_array(own_variables);
    adopt_orphans();
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        throw not_started(program_, errno);
    socket_ = ends[0];
    reaper_ = fork();
    if (reaper_ == 0) become_reaper(ends[1], arguments.data(), environment.data(), deadlines);
    const int error = errno;
    close(ends[1]);
    if (reaper_ > 0) return;
    close(socket_);
    throw not_started(program_, error);
}

GuardedCommand::~GuardedCommand() {
    close(socket_);
    TEMP_FAILURE_RETRY(waitpid(reaper_, nullptr, 0));
}

void GuardedCommand::extend(CommandDeadlines deadlines) {
    if (std::exchange(deadlines_, deadlines) != deadlines) give({.deadlines = deadlines});
}

// A failure means that the reaper has ended, which ending() reports.
void GuardedCommand::give(const ReaperOrder& order) const {
    ::send(socket_, &order, sizeof order, MSG_DONTWAIT | MSG_NOSIGNAL);
}

std::optional<CommandEnding> GuardedCommand::ending() const {
    CommandEnding ending;
    ssize_t received = recv(socket_, &ending, sizeof ending, MSG_DONTWAIT);
    // If the reaper has left an order unread, the kernel reports that first, and only once.
    if (received < 0 && errno == ECONNRESET)
        received = recv(socket_, &ending, sizeof ending, MSG_DONTWAIT);
    if (received < 0) return std::nullopt;
    if (ending.start_error != 0) throw not_started(program_, ending.start_error);
    if (received == sizeof ending) return ending;
    kill_descendants();  // The reaper was killed.
    return CommandEnding{.status = 128 + SIGKILL};
}

}  // namespace raftbus::cli
