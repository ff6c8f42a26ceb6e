// SPDX-License-Identifier: MPL-2.0
// lease_keys: the keys of one lease, in order. A lease without keys pays for one pointer only.
#pragma once

#include <absl/container/btree_set.h>

#include <memory>
#include <string_view>

namespace raftbus {

class LeaseKeys {
public:
    using Set = absl::btree_set<std::string_view>;

    bool empty() const { return !keys_; }
    std::size_t size() const { return all().size(); }
    Set::const_iterator begin() const { return all().begin(); }
    Set::const_iterator end() const { return all().end(); }
    Set::const_iterator lower_bound(std::string_view key) const { return all().lower_bound(key); }
    Set::const_iterator upper_bound(std::string_view key) const { return all().upper_bound(key); }

    // The bytes of the key must stay in their place until the key is erased.
    void insert(std::string_view key) {
        if (!keys_) keys_ = std::make_unique<Set>();
        keys_->insert(key);
    }
    // The key must be in the set. A lease that ends loses its keys in their order.
    void erase(std::string_view key) {
        keys_->erase(*keys_->begin() == key ? keys_->begin() : keys_->find(key));
        if (keys_->empty()) keys_.reset();
    }

private:
    const Set& all() const {
        static const Set kNone;
        return keys_ ? *keys_ : kNone;
    }

    std::unique_ptr<Set> keys_;  // Null exactly if there are no keys.
};

}  // namespace raftbus
