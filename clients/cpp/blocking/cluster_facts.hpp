// SPDX-License-Identifier: MPL-2.0
// cluster_facts: the revision and the limits of a cluster, which decide how a command phrases its
// requests.
#pragma once

#include <optional>

#include "clients/cpp/blocking/client.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::blocking {

class ClusterFacts {
public:
    // Both ask one node, and throw Failure. A new cluster has its id and its epoch only a moment
    // after its start: settled() waits for that.
    static ClusterFacts of(Client& client);
    static ClusterFacts settled(Client& client);

    std::uint64_t revision() const { return status_[Field::applied].number(); }
    // Returns the revision that etcd's clients see, which is at most revision(). A STATUS has the
    // field only while key versions are on.
    std::uint64_t last_change() const {
        return status_[Field::last_change].empty() ? revision()
                                                   : status_[Field::last_change].number();
    }
    std::uint64_t epoch() const { return status_[Field::epoch].number(); }
    bool has_history() const { return status_[Field::history_bytes].number() > 0; }
    // The value in force at that node; nullopt if the node has no such setting.
    std::optional<std::uint64_t> setting(std::string_view name) const {
        return setting_in(status_, name);
    }

    // The lowest value in force at any of the client's endpoints that answer.
    static std::optional<std::uint64_t> lowest(Client& client, std::string_view name);

private:
    explicit ClusterFacts(Value status) : status_(std::move(status)) {}
    static std::optional<std::uint64_t> setting_in(const Value& status, std::string_view name);

    Value status_;
};

}  // namespace raftbus::blocking
