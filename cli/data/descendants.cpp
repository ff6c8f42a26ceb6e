// SPDX-License-Identifier: MPL-2.0
#include "cli/data/descendants.hpp"

#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "base/program/failure.hpp"

namespace raftbus::cli {
namespace {

struct ListedProcess {
    pid_t pid = 0;
    char state = 0;
};

// Returns all processes by the ID of their parent. A line of `stat` has the form
// "PID (NAME) STATE PARENT ...", where the name may contain any character.
std::multimap<pid_t, ListedProcess> processes_by_parent() {
    std::multimap<pid_t, ListedProcess> processes;
    for (const auto& entry : std::filesystem::directory_iterator("/proc")) {
        ListedProcess process;
        if (!(std::istringstream(entry.path().filename()) >> process.pid)) continue;
        std::string stat;
        std::getline(std::ifstream(entry.path() / "stat"), stat, '\0');
        pid_t parent = 0;
        if (std::istringstream(stat.substr(stat.rfind(')') + 1)) >> process.state >> parent)
            processes.emplace(parent, process);
    }
    return processes;
}

}  // namespace

void adopt_orphans() {
    std::error_code absent;
    if (std::filesystem::read_symlink("/proc/self", absent) != std::to_string(getpid()))
        throw Failure(Exit::refused,
                      "the command was not run, because /proc does not show this process",
                      "mount /proc; it is needed to end the command's processes with the lock");
    prctl(PR_SET_CHILD_SUBREAPER, 1);
}

// Parents come first, so that a script does not begin its next step when a child ends.
std::size_t signal_descendants(int signal) {
    std::multimap<pid_t, ListedProcess> processes = processes_by_parent();
    std::size_t signalled = 0;
    for (std::vector<pid_t> parents{getpid()}; !parents.empty();) {
        const auto child = processes.extract(parents.back());
        if (child.empty()) {
            parents.pop_back();
            continue;
        }
        // A zombie gets the signal too, because its other threads may still run.
        if (kill(child.mapped().pid, signal) == 0 && child.mapped().state != 'Z') ++signalled;
        parents.push_back(child.mapped().pid);
    }
    return signalled;
}

// A process that forks and exits during one search can hide its child from it.
void kill_descendants() {
    for (int empty_searches = 0; empty_searches < 2;) {
        empty_searches = signal_descendants(SIGKILL) == 0 ? empty_searches + 1 : 0;
        std::this_thread::sleep_for(std::chrono::milliseconds(2));
    }
}

}  // namespace raftbus::cli
