// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/selection.hpp"

#include <algorithm>
#include <utility>

#include "etcd/services/keys.hpp"

namespace raftbus::etcd {
namespace {

std::strong_ordering compare_by(SortTarget target, const KeyValue& a, const KeyValue& b) {
    switch (target) {
        case SortTarget::key:
            break;
        case SortTarget::version:
            return a.version <=> b.version;
        case SortTarget::create:
            return a.create_revision <=> b.create_revision;
        case SortTarget::mod:
            return a.mod_revision <=> b.mod_revision;
        case SortTarget::value:
            return a.value <=> b.value;
    }
    return a.key <=> b.key;
}

// A bound of 0 means that there is no bound.
bool within(std::int64_t revision, std::int64_t least, std::int64_t most) {
    return revision >= least && (most == 0 || revision <= most);
}

}  // namespace

bool Selection::has_filters() const {
    return request_.min_mod_revision != 0 || request_.max_mod_revision != 0 ||
           request_.min_create_revision != 0 || request_.max_create_revision != 0;
}

bool Selection::follows_keys() const {
    return request_.sort_target == SortTarget::key && !has_filters();
}

// Counts a key, and returns true if it passes the filters.
bool Selection::admit(std::int64_t create_revision, std::int64_t mod_revision) {
    ++count_;
    return !request_.count_only &&
           within(mod_revision, request_.min_mod_revision, request_.max_mod_revision) &&
           within(create_revision, request_.min_create_revision, request_.max_create_revision);
}

// Keys that are equal in the sort target stay in ascending order.
bool Selection::precedes(const KeyValue& a, const KeyValue& b) const {
    const std::strong_ordering order = compare_by(request_.sort_target, a, b);
    if (std::is_eq(order)) return a.key < b.key;
    return std::is_lt(order) != (request_.sort_order == SortOrder::descend);
}

bool Selection::pass(const KeyView& key) {
    if (!admit(key.create_revision, key.mod_revision)) return false;
    ++passed_;
    more_ = request_.limit > 0 && passed_ > request_.limit;
    return !more_;
}

void Selection::add(KeyValue key) {
    if (!admit(key.create_revision, key.mod_revision)) return;
    bytes_ += bytes_of(key);
    keys_.push_back(std::move(key));
    if (request_.limit > 0 && std::ssize(keys_) / 2 > request_.limit) keep_best();
}

void Selection::keep_best() {
    const auto order = [this](const KeyValue& a, const KeyValue& b) { return precedes(a, b); };
    if (!std::ranges::is_sorted(keys_, order)) std::ranges::sort(keys_, order);
    for (; request_.limit > 0 && std::ssize(keys_) > request_.limit; keys_.pop_back()) {
        bytes_ -= bytes_of(keys_.back());
        more_ = true;
    }
}

RangeResponse Selection::finish() {
    keep_best();
    if (request_.keys_only)
        for (KeyValue& key : keys_) key.value.clear();
    bytes_ = 0;
    return {.kvs = std::exchange(keys_, {}), .more = more_, .count = count_};
}

}  // namespace raftbus::etcd
