// SPDX-License-Identifier: MPL-2.0
// forward: `raftbus sim` in the program without the simulator. It runs raftbus-sim from its own
// directory. In a build directory, it first builds that program if necessary.
#include <fcntl.h>
#include <spawn.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include "base/os/posix_calls.hpp"
#include "base/program/child.hpp"
#include "base/program/failure.hpp"
#include "base/program/files.hpp"
#include "base/program/ids.hpp"
#include "cli/runner.hpp"
#include "cli/sim/verb.hpp"

namespace raftbus::cli {
namespace {

namespace fs = std::filesystem;

// The build links raftbus-sim after raftbus, so an older file comes from older sources.
bool needs_build(const fs::path& simulator) {
    const fs::path directory = simulator.parent_path(), program = directory / "raftbus";
    if (!fs::exists(directory / "CMakeCache.txt") || !fs::exists(program)) return false;
    return !fs::exists(simulator) || fs::last_write_time(simulator) < fs::last_write_time(program);
}

// The command stays in our process group, so that Ctrl-C ends it too. It cannot read the user's
// script, and it writes only to stderr. Returns true if it exits with 0.
bool run_build_command(std::vector<std::string> command) {
    posix_spawn_file_actions_t streams;
    posix_spawn_file_actions_init(&streams);
    posix_spawn_file_actions_addopen(&streams, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_adddup2(&streams, STDERR_FILENO, STDOUT_FILENO);
    const std::vector<char*> words = exec_array(command);
    pid_t child = 0;
    const int error = posix_spawnp(&child, words[0], &streams, nullptr, words.data(), environ);
    posix_spawn_file_actions_destroy(&streams);
    if (error != 0) {
        errno = error;
        throw Failure(Exit::refused, with_reason("cannot run cmake to build the simulator"),
                      "install CMake, or add it to PATH");
    }
    int status = 0;
    while (::waitpid(child, &status, 0) < 0 && errno == EINTR) continue;
    return status == 0;
}

void build_simulator(const fs::path& simulator, const Output& output) {
    const fs::path directory = simulator.parent_path();
    output.note("building the simulator; this takes a minute or two the first time");
    // Two builds in one directory would overwrite each other's files.
    const posix::Fd lock(::open(directory.c_str(), O_RDONLY | O_CLOEXEC));
    ::flock(lock.get(), LOCK_EX);
    if (!needs_build(simulator)) return;
    if (!run_build_command({"cmake", "--build", directory, "--target", "raftbus_sim_program"}))
        throw Failure(
            Exit::refused, "the build of the simulator failed (above)",
            "correct the cause, or run this command as the owner of " + directory.string());
}

}  // namespace

Exit run_sim(Session& session) {
    const fs::path program = fs::read_symlink("/proc/self/exe");
    const fs::path simulator = program.parent_path() / "raftbus-sim";
    if (needs_build(simulator)) build_simulator(simulator, session.output);
    std::vector<std::string> command = session.runner.arguments();
    command.insert(command.begin(), "raftbus");
    ::setenv(kSimCallerVariable, build_id().c_str(), 1);
    ::execv(simulator.c_str(), exec_array(command).data());
    throw Failure(Exit::refused, with_reason("cannot run the simulator " + simulator.string()),
                  "copy raftbus-sim from the same build or package into that directory");
}

}  // namespace raftbus::cli
