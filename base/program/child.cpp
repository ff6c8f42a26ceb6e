// SPDX-License-Identifier: MPL-2.0
#include "base/program/child.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>

#include "base/os/posix_calls.hpp"
#include "base/program/display.hpp"
#include "base/program/failure.hpp"
#include "base/program/files.hpp"

namespace raftbus::inline program {

std::vector<char*> exec_array(std::vector<std::string>& texts) {
    std::vector<char*> pointers(texts.size() + 1);
    for (std::size_t i = 0; i < texts.size(); ++i) pointers[i] = texts[i].data();
    return pointers;
}

Child::Child(std::vector<std::string> command, int output, bool our_variables) {
    std::vector<char*> words = exec_array(command), variables;
    for (char** variable = environ; *variable; ++variable)
        if (our_variables || !std::string_view(*variable).starts_with("RAFTBUS_"))
            variables.push_back(*variable);
    variables.push_back(nullptr);
    pid_ = fork();
    if (pid_ < 0) throw Failure(Exit::refused, with_reason("cannot run " + command[0]));
    if (pid_ > 0) return;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    setsid();
    sigset_t none;
    sigemptyset(&none);
    pthread_sigmask(SIG_SETMASK, &none, nullptr);
    dup2(::open("/dev/null", O_RDONLY), STDIN_FILENO);
    dup2(output, STDOUT_FILENO);
    dup2(output, STDERR_FILENO);
    closefrom(3);
    execvpe(words[0], words.data(), variables.data());
    _exit(127);
}

Child::~Child() {
    signal(SIGKILL);
    wait();
}

void Child::signal(int number) const {
    if (pid_ > 0) kill(pid_, number);
}

bool Child::runs() {
    if (pid_ > 0 && waitpid(pid_, &status_, WNOHANG) != 0) pid_ = 0;
    return pid_ > 0;
}

bool Child::wait() {
    while (pid_ > 0 && waitpid(pid_, &status_, 0) < 0 && errno == EINTR) continue;
    pid_ = 0;
    return status_ == 0;
}

std::string output_of(const std::vector<std::string>& command) {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        throw Failure(Exit::refused, with_reason("cannot run " + command[0]));
    const posix::Fd from(ends[0]);
    Child child(command, posix::Fd(ends[1]).get());
    std::string output;
    char piece[4096];
    ssize_t got = 0;
    while ((got = ::read(ends[0], piece, sizeof piece)) > 0 && output.size() < 16 << 20)
        output.append(piece, static_cast<std::size_t>(got));
    if (got == 0 && child.wait()) return output;
    output.erase(0, output.find_first_not_of('\n'));
    throw Failure(Exit::refused,
                  output.empty() ? "cannot run " + command[0]
                                 : shortened(escaped(output.substr(0, output.find('\n'))), 200));
}

ScratchDirectory::ScratchDirectory(const std::string& name, const std::string& parent) {
    std::error_code error;
    path = (parent.empty() ? std::filesystem::temp_directory_path(error)
                           : std::filesystem::path(parent)) /
           (name + "-XXXXXX");
    if (error || !mkdtemp(path.data()))
        throw Failure(Exit::refused, with_reason("cannot create a temporary directory"),
                      "set TMPDIR to a directory with free space");
}

ScratchDirectory::~ScratchDirectory() {
    std::error_code ignored;
    std::filesystem::remove_all(path, ignored);
}

}  // namespace raftbus::inline program
