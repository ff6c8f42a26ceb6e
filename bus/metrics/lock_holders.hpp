// SPDX-License-Identifier: MPL-2.0
// lock_holders: the last write to each lock that this node's clients have used lately.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <string>

#include "base/check.hpp"
#include "base/types.hpp"
#include "messages/load_sample.hpp"

namespace raftbus {

// A holder can move to another node, so a reader compares the revisions of all nodes. A released
// lock therefore keeps its entry for a while.
//
// Invariant: there are at most kLocksMax entries. A full table forgets the locks that are not held,
// and otherwise ignores a new lock until one of its renewals finds room.
class LockHolders {
public:
    static constexpr std::size_t kLocksMax = 256;
    // An entry outlasts its lock's TTL by this time.
    static constexpr Duration kKeptAfterTtl = std::chrono::minutes(1);

    struct Entry {
        std::string route, user;
        std::uint64_t revision = 0;
        Moment written;
        Duration ttl{};  // A release keeps the TTL of the write before it.
        bool released = false;
        bool renewed = false;  // The write before this one came from the same connection, in time.
    };
    using Entries = std::map<std::string, Entry, std::less<>>;
    using Lapsed = std::deque<std::pair<std::string, Entry>>;

    void add(const LockWrite& write, Moment now) {
        constexpr std::uint64_t kTtlMsMax = std::uint64_t{1} << 40;  // A Moment can hold that.
        auto found = entries_.find(write.key);
        if (found == entries_.end()) {
            if (!make_room(now)) {
                complete_since_ = now;
                return;
            }
            found = entries_.emplace(write.key, Entry()).first;
        }
        CHECK(entries_.size() <= kLocksMax);
        Entry& entry = found->second;
        if (write.revision <= entry.revision && now < entry.written + entry.ttl) return;  // a retry
        const bool was_held = !entry.released && entry.revision != 0;
        const bool renews =
            was_held && entry.route == write.route && now < entry.written + entry.ttl;
        if (was_held && entry.renewed && !renews &&
            now + kExpiresEarlierBy >= entry.written + entry.ttl) {
            if (lapsed_.size() == kLapsedMax) lapsed_.pop_front();
            lapsed_.emplace_back(write.key, entry);
        }
        entry.renewed = renews;
        entry.route = write.route;
        entry.user = write.user;
        entry.revision = write.revision;
        entry.written = now;
        entry.released = write.ttl_ms == 0;
        if (!entry.released)
            entry.ttl = std::chrono::milliseconds(std::min(write.ttl_ms, kTtlMsMax));
    }

    const Entries& recent(Moment now) {
        forget_if([&](const Entry& lock) { return is_obsolete_at(now, lock); });
        return entries_;
    }
    // Returns the renewals whose TTL had run out when the lock was written again.
    const Lapsed& lapsed(Moment now) {
        std::erase_if(lapsed_, [&](const auto& lock) { return is_obsolete_at(now, lock.second); });
        return lapsed_;
    }
    // The table has the last write to each lock that was written after this time.
    Moment complete_since() const { return complete_since_; }

private:
    static constexpr std::size_t kLapsedMax = 16;
    // A TTL begins when the leader takes the write, and `written` is the time of the reply.
    static constexpr Duration kExpiresEarlierBy = std::chrono::milliseconds(500);

    static bool is_obsolete_at(Moment now, const Entry& lock) {
        return now >= lock.written + lock.ttl + kKeptAfterTtl;
    }

    void forget_if(const auto& is_obsolete) {
        std::erase_if(entries_, [&](const auto& lock) {
            if (!is_obsolete(lock.second)) return false;
            complete_since_ = std::max(complete_since_, lock.second.written);
            return true;
        });
    }

    // Searches at most once a second, because a busy node may have thousands of locks.
    bool make_room(Moment now) {
        if (entries_.size() == kLocksMax && now >= next_search_) {
            next_search_ = now + std::chrono::seconds(1);
            forget_if(
                [&](const Entry& lock) { return lock.released || now >= lock.written + lock.ttl; });
        }
        return entries_.size() < kLocksMax;
    }

    Entries entries_;
    Lapsed lapsed_;  // It has at most kLapsedMax entries, the oldest first.
    Moment next_search_;
    Moment complete_since_;
};

}  // namespace raftbus
