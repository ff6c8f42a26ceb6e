// SPDX-License-Identifier: MPL-2.0
// test_hooks: what tests can make a node pretend, or do wrong (docs/internals/development.md).
//
// Only the program `raftbus-test` reads the environment variables named here. test_hooks.cpp is
// compiled a second time for it, with RAFTBUS_TEST_HOOKS; in `raftbus` these functions do nothing.
#pragma once

#include <spdlog/logger.h>

#include <memory>

#include "messages/raft/versions.hpp"
#include "storage/kv/state.hpp"

namespace raftbus::node {

// The versions that this node speaks: this release's, or those of RAFTBUS_FAKE_VERSIONS=A..B.
Versions spoken_versions(spdlog::logger& log);

// RAFTBUS_FAULT=forget-writes@INDEX: the state skips the first batch of writes that reaches INDEX.
// RAFTBUS_FAULT=overflow-stack: the first batch of writes overflows the stack of its thread.
std::unique_ptr<KvState> with_faults(std::unique_ptr<KvState> state, spdlog::logger& log);

}  // namespace raftbus::node
