// SPDX-License-Identifier: MPL-2.0
// message_help: the texts of `raftbus help messages`.
#pragma once

#include <string>
#include <string_view>

namespace raftbus::cli {

// Lists Raft's messages and the main steps of a request on one screen.
std::string main_messages_help(std::size_t columns);
// Explains every message with its fields. Raft's messages come first.
std::string all_messages_help(std::size_t columns);
// Explains one name that a trace prints. Throws Failure{refused} for an unknown name.
std::string message_help(std::string_view name, std::size_t columns);

}  // namespace raftbus::cli
