// SPDX-License-Identifier: MPL-2.0
// filter: selects the trace events to show.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/program/options.hpp"
#include "messages/trace.hpp"
#include "observe/trace/names.hpp"

namespace raftbus::observe {

// Matches as fnmatch(3) does. A backslash is an ordinary character, because traces print \xNN.
bool matches_glob(std::string_view text, std::string_view pattern);

// Returns the other node that the event is about, or 0 if there is none.
NodeId peer_in(const TraceEvent& event);

// The options that make up a filter.
const std::vector<OptionSpec>& trace_filter_specs();

class TraceFilter {
public:
    // Reads --node, --actor, --type, --term, --key, --prefix, --errors, --request, --heartbeats and
    // --all.
    static TraceFilter from(const Options& options);

    // Events must come in order: the mark that names a key comes before what it causes.
    bool wants(const TraceEvent& event);
    // Returns true if the event is a peer's record of its contact with a node of --node.
    bool wants_as_witness(const TraceEvent& event, bool with_heartbeats) const;
    // As much of it as a node can decide by itself.
    TraceQuery query() const;
    // Empty if all nodes are wanted.
    std::set<NodeId> nodes() const;
    // True if the marks of a request decide whether its messages are wanted.
    bool follows_marks() const { return !key_.empty() || prefix_ || only_errors_; }
    // True if the nodes cannot select the wanted requests, and so must send all events.
    bool selects_requests_itself() const {
        return follows_marks() || (request_ && !request_.whole());
    }
    // True if --type selects the marks of that name, such as Set.
    bool wants_mark(std::string_view name) const;
    // Lets the heartbeats pass that serve a request, such as those that confirm a read.
    void include_heartbeats_of_requests() { heartbeats_of_requests_ = true; }
    // True if heartbeats are left out, which is the default.
    bool hides_heartbeats() const { return !heartbeats_; }

private:
    // A node, an actor, or an actor of one node.
    struct Place {
        NodeId node;                     // 0: any
        std::optional<ActorName> actor;  // nullopt: any
    };

    static bool is_at_any(const std::vector<Place>& places, const TraceEvent& event);
    void add_type(const std::string& typed);
    bool wants_type(std::string_view type, bool of_request) const;
    bool of_wanted_request(const TraceEvent& event);

    std::vector<Place> nodes_, actors_;  // empty: all
    std::vector<std::string> types_;     // globs; all are wanted if this and marks_ are empty
    std::vector<std::string> marks_;     // names from mark_names(), error codes and etcd methods
    Term term_;                          // 0: all
    std::string key_;                    // empty: all
    std::optional<std::string> prefix_;  // nullopt: all
    bool only_errors_ = false;           // FailedRequests selects them.
    RequestName request_;                // false: all
    std::set<RequestId> requests_;       // found to be for the key
    bool heartbeats_of_requests_ = false;
    bool by_request_ = false;
    bool heartbeats_ = false;
};

}  // namespace raftbus::observe
