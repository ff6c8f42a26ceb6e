// SPDX-License-Identifier: MPL-2.0
#include "observe/page/locks.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "base/program/failure.hpp"
#include "clients/cpp/core/lock_layout.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/key_prefix.hpp"
#include "messages/protocol/lock_keys.hpp"

namespace raftbus::observe::page {
namespace {

constexpr std::string_view kLockFolder = client::kLockPrefix;
constexpr std::uint64_t kLeasesSearched = 100;
constexpr std::uint64_t kKeysSearchedPerLease = 100;
constexpr std::size_t kQueuesShown = 50;
constexpr std::uint64_t kContendersShown = 10;
// A key's form depends on its lease, so a slow cluster must not leave the details out.
constexpr ListingLimits kLockLimits{.time = std::chrono::seconds(5)};

struct LockQueue {
    std::string prefix;    // All keys with this prefix are contenders.
    bool of_etcd = false;  // The keys are ordered by their creation, and not by their names.

    auto operator<=>(const LockQueue&) const = default;
};

// Returns the queue in which the key is a contender, judged by its name alone.
// `lease` is 0 for a key without one.
std::optional<LockQueue> queue_of(std::string_view key, std::uint64_t lease) {
    constexpr std::size_t kSequenceDigits = 16;
    if (const std::string id = fmt::format("{:x}", lease); lease != 0 && key.ends_with("/" + id))
        return LockQueue{std::string(key.substr(0, key.size() - id.size())), true};
    if (key.size() < kSequenceDigits) return std::nullopt;
    // A sequence number is a revision. Unlike a timestamp of 16 digits, it begins with a zero.
    const std::string_view number = key.substr(key.size() - kSequenceDigits);
    if (!number.starts_with('0') || number.find_first_not_of("0123456789") != std::string::npos)
        return std::nullopt;
    return LockQueue{std::string(key.substr(0, key.size() - kSequenceDigits))};
}

// An application can also end a name with 16 digits, but only a sequence number is the revision of
// its key. A later write changes that revision, so one such key is enough to identify a queue.
bool is_sequenced(const LockQueue& queue, const Value& item) {
    return item[0].text() == fmt::format("{}{:016}", queue.prefix, item[2].number());
}

client::Scan first_contenders(std::string_view prefix) {
    return {.keys = client::Prefix{prefix}, .limit = kContendersShown, .keys_only = true};
}

// One page of locks. Invariant: a key is either a plain lock or a contender, and never both.
class LockSearch {
public:
    explicit LockSearch(const Read& read) : read_(read) {}

    // Returns the start of the next page, or nothing at the end of the prefix.
    Value search_folder(std::string_view prefix, const Value& start) {
        const Value page = list_keys(
            read_, Value::Map{{"prefix", prefix}, {"start", start}, {"flat", true}}, kLockLimits);
        for (const Value& row : page["rows"].list()) {
            const std::string key(row[Field::key].text());
            if (const std::optional<LockKeys> keys = LockKeys::around(key)) {
                named_[keys->lock].has_queue = true;
            } else {
                named_[key].row = row;
                note_possible_queue(key, row[Field::lease].number());
            }
        }
        // A queue of any length appears on one page.
        const std::optional<LockKeys> keys = LockKeys::around(page["next"].text());
        if (!keys) return page["next"];
        named_[keys->lock].has_queue = true;
        return Blob{client::end_of_prefix(keys->queue()).value()};
    }

    void search_leases(const Value::List& prefixes) {
        const Value all = read_(client::ListLeases{.limit = kLeasesSearched, .all_ids = true});
        complete_ &= !all[Field::more].is_true();
        for (const Value& lease : all[Field::leases].list()) {
            if (lease[Field::keys].number() == 0) continue;
            for (const Value& prefix : prefixes)
                search_lease(lease[Field::lease].number(), prefix.text());
        }
    }

    // Runs a part of the search that the user's role may forbid.
    void unless_refused(const std::function<void()>& part) {
        try {
            part();
        } catch (const Failure& failure) {
            if (failure.exit != Exit::refused && failure.exit != Exit::unauthorized) throw;
            complete_ = false;
        }
    }

    Value page(const Value& next) && {
        for (const LockQueue& queue : queues_) unless_refused([&] { read_queue(queue); });
        const Value::List queued = std::exchange(locks_, {});
        for (const auto& [key, lock] : named_) unless_refused([&] { add_named_lock(key, lock); });
        locks_.append_range(queued);
        return Value::Map{{"ok", true}, {"locks", locks_}, {"next", next}, {"complete", complete_}};
    }

private:
    // What a page of the folder has shown of the key lock/NAME and of its queue.
    struct NamedLock {
        Value row;
        bool has_queue = false;
    };

    void add_named_lock(const std::string& key, const NamedLock& lock) {
        const bool is_marker = LockMarker::parse(lock.row["preview"].text()).has_value();
        Value::List holders;
        if (!lock.row.empty() && !is_marker) holders.push_back(lock.row);
        Value::Map record{{"name", Blob{key}}};
        if (lock.has_queue || is_marker) {
            const LockKeys keys{key};
            const Value holding = read_(first_contenders(keys.holders()));
            const Value waiting = read_(first_contenders(keys.waiters()));
            holders.append_range(describe_keys(read_, holding[Field::items].list(), kLockLimits));
            record.insert(
                record.end(),
                {{"waiters", describe_keys(read_, waiting[Field::items].list(), kLockLimits)},
                 {"more_holders", holding[Field::more].is_true()},
                 {"more_waiters", waiting[Field::more].is_true()}});
        }
        record.emplace_back("holders", std::move(holders));
        locks_.emplace_back(std::move(record));
    }

    void note_possible_queue(std::string_view key, std::uint64_t lease) {
        const std::optional<LockQueue> queue = queue_of(key, lease);
        if (!queue) return;
        if (queues_.size() < kQueuesShown) queues_.insert(*queue);
        complete_ &= queues_.contains(*queue);
    }

    void search_lease(std::uint64_t lease, std::string_view prefix) {
        const Value reply = read_(client::ListLeases{.lease = lease,
                                                     .limit = kKeysSearchedPerLease,
                                                     .all_ids = true,
                                                     .span = client::Prefix{prefix},
                                                     .consistency = client::Consistency::local});
        complete_ &= !reply[Field::more].is_true();
        for (const Value& key : reply[Field::keys].list()) note_possible_queue(key.text(), lease);
    }

    // If the keys are a queue, this replaces their entries among the plain locks.
    void read_queue(const LockQueue& queue) {
        client::Scan scan = first_contenders(queue.prefix);
        if (queue.of_etcd) {
            scan.with_version = true;
            scan.sort = SortBy::created;
        }
        const Value reply = read_(scan);
        const Value::List& items = reply[Field::items].list();
        if (!queue.of_etcd && std::ranges::none_of(items, std::bind_front(is_sequenced, queue)))
            return;
        std::erase_if(named_, [&](const auto& entry) {
            return queue_of(entry.first, entry.second.row[Field::lease].number()) == queue;
        });
        if (items.empty()) return;  // The last contender has left meanwhile.
        const Value::List rows = describe_keys(read_, items, kLockLimits);
        locks_.emplace_back(Value::Map{{"name", Blob{queue.prefix}},
                                       {"by_prefix", true},
                                       {"holders", Value::List(rows.begin(), rows.begin() + 1)},
                                       {"waiters", Value::List(rows.begin() + 1, rows.end())},
                                       {"more_waiters", reply[Field::more].is_true()}});
    }

    const Read& read_;
    Value::List locks_;
    std::map<std::string, NamedLock> named_;
    std::set<LockQueue> queues_;
    bool complete_ = true;
};

}  // namespace

Value list_locks(const Read& read, const Value& request) {
    const Value::List& prefixes = request["prefixes"].list();
    const Value& start = request[Field::start];
    LockSearch search(read);
    Value next;
    for (const Value& readable : prefixes) {
        const std::string_view prefix =
            kLockFolder.starts_with(readable.text()) ? kLockFolder : readable.text();
        if (next.empty() && prefix.starts_with(kLockFolder))
            next = search.search_folder(prefix, start);
    }
    if (start.text().empty()) search.unless_refused([&] { search.search_leases(prefixes); });
    return std::move(search).page(next);
}

}  // namespace raftbus::observe::page
