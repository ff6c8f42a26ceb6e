// SPDX-License-Identifier: MPL-2.0
// nodes: the links to all members.
//
// Owns: which nodes there are, and which one is asked next. Must not know: what is asked.
#pragma once

#include <list>
#include <set>

#include "clients/cpp/src/link.hpp"

namespace raftbus::v1::detail {

// The settings, checked and in ZeroMQ's form.
struct Cluster {
    std::vector<std::string> seeds;
    auth::ClientKey key;
    bool discover = true;
};

// Prefers the leader, and then the nodes that have not failed.
class Nodes {
public:
    Nodes(Loop& loop, Cluster cluster);

    // The best link that works, or the one to the endpoint `at` if that works; else null.
    Link* pick(std::string_view at = {}, const std::set<std::string>& avoid = {});
    // Says why pick() has found nothing.
    Failure why_none(std::string_view at = {}) const;
    void put_last(const Link& link);

private:
    bool is_seed(const Link& link) const;
    bool works(const Link& link) const;
    std::list<Link>::iterator place_of(const Link& link);
    void on_status(Link& link);
    void connect_to(const std::vector<std::string>& endpoints);

    Loop& loop_;
    const Cluster cluster_;
    zmq::context_t context_;
    std::string cluster_id_;
    std::list<Link> links_;  // the best one first
    Timer update_;
};

}  // namespace raftbus::v1::detail
