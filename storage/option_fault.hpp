// SPDX-License-Identifier: MPL-2.0
// option_fault: why a node should not run with its options. A function fault_in() beside a struct
// of options checks the rules between them. node/config/table.hpp has the range of each option.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace raftbus {

struct OptionFault {
    // The options concerned, as `raftbus node` names them. The first one that was given is to
    // blame.
    std::vector<std::string_view> options;
    std::string reason;  // names other options as "--name"; no trailing full stop
    std::string next{};  // what to do about it, in the same form; may be empty
};

}  // namespace raftbus
