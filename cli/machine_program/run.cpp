// SPDX-License-Identifier: MPL-2.0
// run: the entry point of a program that replicates a user's machine.
#include <dlfcn.h>

#include <algorithm>
#include <iostream>

#include "cli/machine_program/fake_system.hpp"
#include "cli/runner.hpp"
#include "library/machine_name.hpp"
#include "storage/machine/machine.hpp"

namespace raftbus {
namespace {

// Reports repeat the program's path in commands that the user may paste into a shell.
std::string shell_word(const std::string& path) {
    const auto is_plain = [](unsigned char c) {
        return std::isalnum(c) != 0 || std::string_view("/._-+").contains(char(c));
    };
    if (std::ranges::all_of(path, is_plain)) return path;
    std::string word = "'";
    for (const char c : path) word += c == '\'' ? std::string("'\\''") : std::string(1, c);
    return word + "'";
}

}  // namespace

int run(int argc, char** argv, std::string_view name, unsigned version,
        std::unique_ptr<Machine> (*make)()) {
    if (!embedded::is_valid_machine(name, version) || make == nullptr) {
        std::cerr << "raftbus: run() needs " << embedded::kMachineRule
                  << "\n  correct the call in main()\n";
        return static_cast<int>(Exit::refused);
    }
    if (::dlsym(RTLD_DEFAULT, "recv") == ::dlsym(RTLD_NEXT, "recv"))
        std::cerr << "raftbus: warning: this program cannot replace recv(), so a node does not "
                     "bound the memory of partly received requests\n  link the shared library "
                     "into the program instead of opening it, and let it export recv\n";
    const MachineType type{.name = std::string(name),
                           .version = version,
                           .make = make,
                           .program = argc > 0 ? shell_word(argv[0]) : std::string(name),
                           .with_system = cli::run_with_fake_system};
    return cli::run_program(argc, argv, &type);
}

}  // namespace raftbus
