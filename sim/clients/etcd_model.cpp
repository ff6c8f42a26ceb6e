// SPDX-License-Identifier: MPL-2.0
#include "sim/clients/etcd_model.hpp"

#include <algorithm>

namespace raftbus::sim {
namespace {

bool is_selected(const std::string& key, const auto& request) {
    return request.range_end.empty() ? key == request.key
                                     : request.key <= key && key < request.range_end;
}

// A bound of 0 means no bound.
bool is_within(std::int64_t revision, std::int64_t least, std::int64_t most) {
    return revision >= least && (most == 0 || revision <= most);
}

auto sort_key(const etcd::KeyValue& held, etcd::SortTarget target) {
    using enum etcd::SortTarget;
    return std::pair(target == version  ? held.version
                     : target == create ? held.create_revision
                     : target == mod    ? held.mod_revision
                                        : 0,
                     target == value ? held.value
                     : target == key ? held.key
                                     : "");
}

}  // namespace

std::optional<etcd::KeyValue> EtcdModel::put(const etcd::PutRequest& put, std::int64_t revision) {
    etcd::KeyValue& now = keys_[put.key];
    const auto before = now.version > 0 ? std::optional(now) : std::nullopt;
    now = {put.key, before ? now.create_revision : revision, revision, now.version + 1, put.value};
    events_.push_back({etcd::EventType::put, now, before});
    return before;
}

std::vector<etcd::KeyValue> EtcdModel::erase(const etcd::DeleteRangeRequest& erase,
                                             std::int64_t revision) {
    std::vector<etcd::KeyValue> erased;
    for (const auto& [key, held] : keys_)
        if (is_selected(key, erase)) erased.push_back(held);
    for (const etcd::KeyValue& held : erased) {
        keys_.erase(held.key);
        events_.push_back({etcd::EventType::erase, {held.key, 0, revision}, held});
    }
    return erased;
}

etcd::RangeResponse EtcdModel::range(const etcd::RangeRequest& range) const {
    std::map<std::string, etcd::KeyValue> then;
    for (const etcd::Event& event : events_) {
        if (range.revision > 0 && event.kv.mod_revision > range.revision) break;
        then.erase(event.kv.key);
        if (event.type == etcd::EventType::put && is_selected(event.kv.key, range))
            then[event.kv.key] = event.kv;
    }
    etcd::RangeResponse response{.count = std::ssize(then)};
    if (range.count_only) return response;
    for (const auto& [key, held] : then)
        if (is_within(held.mod_revision, range.min_mod_revision, range.max_mod_revision) &&
            is_within(held.create_revision, range.min_create_revision, range.max_create_revision))
            response.kvs.push_back(held);
    std::ranges::stable_sort(response.kvs, [&](const etcd::KeyValue& a, const etcd::KeyValue& b) {
        const auto first = sort_key(a, range.sort_target), second = sort_key(b, range.sort_target);
        return range.sort_order == etcd::SortOrder::descend ? second < first : first < second;
    });
    response.more = range.limit > 0 && std::ssize(response.kvs) > range.limit;
    if (response.more) response.kvs.resize(static_cast<std::size_t>(range.limit));
    if (range.keys_only)
        for (etcd::KeyValue& held : response.kvs) held.value.clear();
    return response;
}

std::int64_t EtcdModel::mod_revision(const std::string& key) const {
    const auto found = keys_.find(key);
    return found == keys_.end() ? 0 : found->second.mod_revision;
}

}  // namespace raftbus::sim
