// SPDX-License-Identifier: MPL-2.0
// cluster_facts: the version and the limits of a cluster, which decide how a command phrases its
// requests.
#pragma once

#include <optional>

#include "messages/protocol/field.hpp"
#include "toolkit/client/client.hpp"

namespace raftbus::cli {

class ClusterFacts {
public:
    // Both ask one node, and throw Failure. A new cluster needs a moment to agree on the newest
    // version that its members know: settled() waits for that.
    static ClusterFacts of(Client& client);
    static ClusterFacts settled(Client& client);

    std::uint64_t version() const {
        return std::max<std::uint64_t>(1, status_[Field::cluster_version].number());
    }
    std::uint64_t revision() const { return status_[Field::applied].number(); }
    // Returns the revision that etcd's clients see, which is at most revision().
    std::uint64_t last_change() const {
        return status_[Field::last_change].empty() ? revision()
                                                   : status_[Field::last_change].number();
    }
    std::uint64_t epoch() const { return status_[Field::epoch].number(); }
    bool has_history() const { return status_[Field::history_bytes].number() > 0; }
    // The value in force at that node; nullopt if its release does not report settings.
    std::optional<std::uint64_t> setting(std::string_view name) const {
        return setting_in(status_, name);
    }
    // The end of a range that reaches the last key; nullopt if this cluster needs none.
    std::optional<std::string> open_end() const;

    // The lowest value in force at any of the client's endpoints that answer.
    static std::optional<std::uint64_t> lowest(Client& client, std::string_view name);

private:
    explicit ClusterFacts(Value status) : status_(std::move(status)) {}
    static std::optional<std::uint64_t> setting_in(const Value& status, std::string_view name);
    bool may_rise() const;

    Value status_;
};

}  // namespace raftbus::cli
