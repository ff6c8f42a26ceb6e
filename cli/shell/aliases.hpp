// SPDX-License-Identifier: MPL-2.0
// aliases: the commands of etcdctl and redis-cli, translated to those of raftbus.
//
// A command with the same meaning is rewritten. A command without one gets advice. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/program/options.hpp"

namespace raftbus::cli {

// Returns the option that `argument` names if its value comes next, and otherwise null.
const OptionSpec* awaiting_value(const std::vector<OptionSpec>& specs, std::string_view argument);

// Returns the position of the first argument from `from` on that is neither an option nor the value
// of a common option; at least arguments.size() if there is no such argument.
std::size_t word_position(const std::vector<std::string>& arguments, std::size_t from = 0);

// The arguments of raftbus, with aliases and etcdctl's form of --prefix replaced. Throws
// Failure{refused} with advice for a command of another tool that has no exact equivalent.
std::vector<std::string> without_aliases(std::vector<std::string> arguments);

// The lower-case name of the command that a single word means: "set" for "PUT" and for "SET".
std::string command_name(std::string_view word);

}  // namespace raftbus::cli
