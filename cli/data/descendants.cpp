// SPDX-License-Identifier: MPL-2.0
#include "cli/data/descendants.hpp"

#include <fmt/format.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <thread>

#include "base/program/failure.hpp"

namespace raftbus::cli {
namespace {

// Returns nullopt if the directory cannot be read, for example because its process has ended.
std::optional<std::vector<std::filesystem::path>> proc_entries(const std::string& directory) {
    std::vector<std::filesystem::path> entries;
    std::error_code error;
    for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end;
         at.increment(error))
        entries.push_back(at->path());
    if (error) return std::nullopt;
    return entries;
}

// The file `stat` has the form "PID (NAME) STATE PARENT ...", where the name may contain any
// character.
std::optional<Descendant> visible_process(pid_t pid) {
    std::string stat;
    std::getline(std::ifstream(fmt::format("/proc/{}/stat", pid)), stat, '\0');
    const std::size_t name_begin = stat.find('(') + 1, name_end = stat.rfind(')');
    char state = 0;
    pid_t parent = 0;
    if (!(std::istringstream(stat.substr(name_end + 1)) >> state >> parent)) return std::nullopt;
    return Descendant{.pid = pid,
                      .parent = parent,
                      .name = stat.substr(name_begin, name_end - name_begin),
                      .is_zombie = state == 'Z'};
}

std::multimap<pid_t, Descendant> processes_by_parent() {
    std::multimap<pid_t, Descendant> processes;
    for (const auto& entry : std::filesystem::directory_iterator("/proc")) {
        pid_t pid = 0;
        if (!(std::istringstream(entry.path().filename()) >> pid)) continue;
        if (const auto process = visible_process(pid)) processes.emplace(process->parent, *process);
    }
    return processes;
}

bool is_ended_child(pid_t pid) {
    siginfo_t ended{};
    waitid(P_PID, static_cast<id_t>(pid), &ended, WEXITED | WNOHANG | WNOWAIT | __WALL);
    return ended.si_pid == pid;
}

// The file `children` of a visible process also lists the children that /proc hides.
std::vector<Descendant> hidden_children(pid_t parent) {
    std::vector<Descendant> hidden;
    const auto threads = proc_entries(fmt::format("/proc/{}/task", parent));
    if (!threads) return hidden;
    for (const std::filesystem::path& thread : *threads) {
        std::ifstream children(thread / "children");
        for (pid_t pid = 0; children >> pid;)
            if (!visible_process(pid))
                hidden.push_back({.pid = pid,
                                  .parent = parent,
                                  .is_hidden = true,
                                  .is_zombie = is_ended_child(pid)});
    }
    return hidden;
}

bool has_closed(const Descendant& process, ino_t pipe) {
    const auto descriptors = proc_entries(fmt::format("/proc/{}/fd", process.pid));
    if (!descriptors || process.is_zombie) return false;
    const std::string target = fmt::format("pipe:[{}]", pipe);
    return std::ranges::all_of(*descriptors, [&](const std::filesystem::path& descriptor) {
        std::error_code error;
        const bool is_other = std::filesystem::read_symlink(descriptor, error) != target;
        return is_other && error != std::errc::permission_denied;
    });
}

}  // namespace

void adopt_orphans() {
    std::error_code absent;
    if (std::filesystem::read_symlink("/proc/self", absent) != std::to_string(getpid()))
        throw Failure(Exit::refused,
                      "the command was not run, because /proc does not show this process",
                      "mount /proc; it is needed to end the command's processes with the lock");
    if (!visible_process(1) && !std::filesystem::exists("/proc/thread-self/children", absent))
        throw Failure(Exit::refused, "the command was not run, because /proc may hide it",
                      "mount /proc without hidepid, or use a kernel with CONFIG_PROC_CHILDREN");
    prctl(PR_SET_CHILD_SUBREAPER, 1);
}

std::vector<Descendant> find_descendants(std::optional<ino_t> pipe) {
    std::multimap<pid_t, Descendant> processes = processes_by_parent();
    std::vector<Descendant> found;
    const auto add_children = [&](pid_t parent) {
        while (auto child = processes.extract(parent)) found.push_back(std::move(child.mapped()));
        found.append_range(hidden_children(parent));
    };
    add_children(getpid());
    for (std::size_t next = 0; next < found.size(); ++next) add_children(found[next].pid);
    if (pipe) std::erase_if(found, [&](const Descendant& one) { return has_closed(one, *pipe); });
    return found;
}

// A process that forks and exits during one search can hide its child from it.
void kill_descendants(std::optional<ino_t> pipe) {
    for (int empty_searches = 0; empty_searches < 2;) {
        ++empty_searches;
        for (const Descendant& process : find_descendants(pipe))
            if (kill(process.pid, SIGKILL) == 0 && !process.is_zombie) empty_searches = 0;
        std::this_thread::sleep_for(std::chrono::milliseconds(2));
    }
}

}  // namespace raftbus::cli
