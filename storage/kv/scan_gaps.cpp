// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/scan_gaps.hpp"

#include <utility>

#include "base/check.hpp"

namespace raftbus {

KvGaps::Map::const_iterator KvGaps::holding(std::string_view key) const {
    auto after = gaps_.upper_bound(key);
    if (after == gaps_.begin()) return gaps_.end();
    --after;
    return !after->second || key < *after->second ? after : gaps_.end();
}

const KvGaps::End* KvGaps::find(std::string_view key) const {
    if (gaps_.empty()) return nullptr;
    const auto gap = holding(key);
    return gap == gaps_.end() ? nullptr : &gap->second;
}

const std::string* KvGaps::before(std::string_view key) const {
    auto gap = gaps_.lower_bound(key);
    if (gap == gaps_.begin()) return nullptr;
    --gap;
    return !gap->second || key <= *gap->second ? &gap->first : nullptr;
}

void KvGaps::insert(std::string begin, End end) {
    CHECK(!end || begin < *end, "a gap has room for a key");
    const auto [at, fresh] = gaps_.emplace(std::move(begin), std::move(end));
    CHECK(fresh, "gaps do not overlap");
    bytes_ += bytes_of(*at);
}

KvGaps::Map::iterator KvGaps::erase(Map::const_iterator gap) {
    CHECK(bytes_ >= bytes_of(*gap), "every gap is counted");
    bytes_ -= bytes_of(*gap);
    return gaps_.erase(gap);
}

// Merges it with the gaps that it overlaps or touches.
void KvGaps::add(std::string_view begin, const End& end) {
    if (end && *end <= begin) return;
    auto at = gaps_.upper_bound(begin);
    if (at != gaps_.begin()) {
        const auto before = std::prev(at);
        End& known = before->second;
        // A large deletion extends one gap for each of its keys.
        if (known && end && *known >= begin && *known < *end &&
            (at == gaps_.end() || *end < at->first) && bytes_ < limits_.bytes_max) {
            bytes_ = bytes_ - known->size() + end->size();
            known = end;
            return;
        }
        if (!known || *known >= begin) at = before;
    }
    std::string first(begin);
    End last = end;
    while (at != gaps_.end() && (!last || at->first <= *last)) {
        if (at->first < first) first = at->first;
        if (last && (!at->second || *at->second > *last)) last = at->second;
        at = erase(at);
    }
    if (gaps_.size() >= limits_.gaps_max || bytes_ >= limits_.bytes_max) clear();
    insert(std::move(first), std::move(last));
}

// Takes the key out of its gap, and leaves what is on both sides of it.
void KvGaps::split(std::string_view key) {
    const auto gap = holding(key);
    if (gap == gaps_.end()) return;
    std::string begin = gap->first;
    End end = gap->second;
    erase(gap);
    if (begin < key) insert(std::move(begin), std::string(key));
    std::string behind = successor(key);
    if ((!end || behind < *end) && gaps_.size() < limits_.gaps_max && bytes_ < limits_.bytes_max)
        insert(std::move(behind), std::move(end));
}

// The key is gone: joins the gaps on both sides of it, or extends the only one.
void KvGaps::close(std::string_view key) {
    const auto after = gaps_.upper_bound(key);
    const bool before = after != gaps_.begin() && std::prev(after)->second == key;
    const bool behind = after != gaps_.end() && after->first == successor(key);
    if (before || behind) add(key, successor(key));
}

void KvGaps::clear() {
    gaps_.clear();
    bytes_ = 0;
}

}  // namespace raftbus
