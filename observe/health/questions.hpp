// SPDX-License-Identifier: MPL-2.0
// questions: asks nodes about themselves, at their trace ports (observe/trace/format.md).
//
// Must not know: which questions there are.
#pragma once

#include <map>

#include "base/types.hpp"
#include "clients/cpp/blocking/survey.hpp"

namespace raftbus::observe {

struct NodeAnswer {
    Value value;
    std::string error;       // why there is no value
    Duration clock_ahead{};  // of this machine's, at least; negative: behind
    Moment came = {};        // when it was complete
};

// One for each of `nodes`, by id. Throws Failure if the key may not trace.
std::map<std::uint64_t, NodeAnswer> ask_nodes(const blocking::Client& like,
                                              const std::vector<blocking::NodeView>& nodes,
                                              const Value::Map& question, Duration patience);

// Of "3" or "n3"; 0 if it is neither.
std::uint64_t node_from(std::string_view name);
// Those that "1,n3" names. Throws Failure if one is not among them; `where` is for that message.
std::vector<blocking::NodeView> nodes_named(const std::vector<blocking::NodeView>& nodes,
                                            std::string_view list, std::string_view where);

}  // namespace raftbus::observe
