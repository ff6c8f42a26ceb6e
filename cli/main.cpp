// SPDX-License-Identifier: MPL-2.0
// raftbus: the one program. Everything it can do is in the table of verbs (verb.hpp).
#include "cli/runner.hpp"

int main(int argc, char** argv) {
    return raftbus::cli::run_program(argc, argv, nullptr);
}
