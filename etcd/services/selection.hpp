// SPDX-License-Identifier: MPL-2.0
// selection: filters, sorts and limits the keys of a range, in that order.
//
// Owns: the keys that the response may still contain, which are at most twice its limit. Must not
// know: where the keys come from.
#pragma once

#include "etcd/api/messages.hpp"

namespace raftbus::etcd {

class Selection {
public:
    // The request must outlive the selection.
    explicit Selection(const RangeRequest& request) : request_(request) {}

    bool has_filters() const;
    // True if the response has the first keys of the range, or with reversed() the last ones.
    bool follows_keys() const;
    bool reversed() const { return follows_keys() && request_.sort_order == SortOrder::descend; }
    // True if the keys arrive in the order of the response.
    bool arrives_in_order() const {
        return follows_keys() || (request_.sort_target == SortTarget::key &&
                                  request_.sort_order != SortOrder::descend);
    }
    bool needs_values() const {
        return !request_.keys_only || request_.sort_target == SortTarget::value;
    }

    // One of these two methods takes the next key of the range. The second one does not keep the
    // key, and returns true if the key belongs in the response.
    void add(KeyValue key);
    bool pass(const KeyView& key);
    std::int64_t count() const { return count_; }
    std::uint64_t bytes() const { return bytes_; }
    // Returns the response without its header.
    RangeResponse finish();

private:
    bool admit(std::int64_t create_revision, std::int64_t mod_revision);
    bool precedes(const KeyValue& a, const KeyValue& b) const;
    void keep_best();

    const RangeRequest& request_;
    std::vector<KeyValue> keys_;
    std::int64_t count_ = 0;   // This counts all keys, also those that a filter has dropped.
    std::int64_t passed_ = 0;  // The keys of pass() that no filter has dropped.
    std::uint64_t bytes_ = 0;  // The memory of keys_.
    bool more_ = false;        // The limit has dropped a key.
};

}  // namespace raftbus::etcd
