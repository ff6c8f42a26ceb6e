// SPDX-License-Identifier: MPL-2.0
// test_cluster: `raftbus demo --for-tests`, a temporary cluster that a test drives through pipes.
//
// Owns: its free ports, and the lines of docs/clients/testing.md.
#pragma once

#include <cstdint>
#include <ostream>

namespace raftbus::cli {

// Prints the endpoints, and answers each line of standard input. After `quit`, or at the end of
// that input, which also comes when the test is killed, it stops the nodes and deletes their data.
// Throws Failure.
void serve_test_cluster(std::uint64_t size, std::ostream& out);

}  // namespace raftbus::cli
