// SPDX-License-Identifier: MPL-2.0
// filter: selects the trace events to show.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "messages/trace.hpp"
#include "toolkit/options.hpp"

namespace raftbus::cli {

// "*" matches any characters, "?" exactly one.
bool matches_glob(std::string_view text, std::string_view pattern);

// The options that make up a filter.
const std::vector<OptionSpec>& trace_filter_specs();

class TraceFilter {
public:
    // Reads --node, --actor, --type, --term, --key, --request, --heartbeats.
    static TraceFilter from(const Options& options);

    // Events must come in order: the mark that names a key comes before what it causes.
    bool wants(const TraceEvent& event);
    // As much of it as a node can decide by itself.
    TraceQuery query() const;
    const std::set<NodeId>& nodes() const { return nodes_; }
    // True if heartbeats are left out, which is the default.
    bool hides_heartbeats() const { return !heartbeats_; }

private:
    bool wants_type(std::string_view type) const;
    bool of_wanted_request(const TraceEvent& event);

    std::set<NodeId> nodes_;           // empty: all
    std::vector<std::string> actors_;  // empty: all
    std::vector<std::string> types_;   // globs; empty: all
    Term term_;                        // 0: all
    std::string key_;                  // empty: all
    std::set<RequestId> requests_;     // requested, or found to be for the key
    bool by_request_ = false;
    bool heartbeats_ = false;
};

}  // namespace raftbus::cli
