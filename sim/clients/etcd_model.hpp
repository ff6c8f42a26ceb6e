// SPDX-License-Identifier: MPL-2.0
// etcd_model: what etcd would answer about keys that only one client writes.
#pragma once

#include <map>

#include "etcd/api/messages.hpp"

namespace raftbus::sim {

class EtcdModel {
public:
    // These two methods apply an acknowledged write, and return what the keys held before.
    std::optional<etcd::KeyValue> put(const etcd::PutRequest& put, std::int64_t revision);
    std::vector<etcd::KeyValue> erase(const etcd::DeleteRangeRequest& erase, std::int64_t revision);

    // Returns a response without a header.
    etcd::RangeResponse range(const etcd::RangeRequest& range) const;
    // Returns 0 for an absent key.
    std::int64_t mod_revision(const std::string& key) const;
    // Every event has its previous value.
    const std::vector<etcd::Event>& events() const { return events_; }

private:
    std::map<std::string, etcd::KeyValue> keys_;
    std::vector<etcd::Event> events_;
};

}  // namespace raftbus::sim
