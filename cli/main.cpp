// SPDX-License-Identifier: MPL-2.0
// raftbus: the one program. Everything it can do is in the table of verbs (verb.hpp).
#include <algorithm>
#include <clocale>
#include <filesystem>
#include <iostream>

#include "cli/runner.hpp"
#include "os/this_process.hpp"

int main(int argc, char** argv) {
    if (!raftbus::occupy_standard_streams()) return static_cast<int>(raftbus::cli::Exit::refused);
    std::setlocale(LC_CTYPE, "");  // without it the line editor drops every non-ASCII byte
    std::ios::sync_with_stdio(false);
    raftbus::cli::Runner runner(std::cout, std::cerr, raftbus::environment_variable,
                                raftbus::cli::process_terminal());
    std::vector<std::string> arguments(argv + std::min(argc, 1), argv + argc);
    // Launchers of etcd take the path of one program, which can be a link to this one.
    if (argc > 0 && std::filesystem::path(argv[0]).filename() == "etcd")
        arguments.insert(arguments.begin(), "etcd");
    return static_cast<int>(runner.run(arguments));
}
