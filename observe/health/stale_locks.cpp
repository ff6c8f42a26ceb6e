// SPDX-License-Identifier: MPL-2.0
#include "observe/health/stale_locks.hpp"

#include <algorithm>

#include "base/os/clock.hpp"
#include "base/program/interrupt.hpp"
#include "clients/cpp/core/lock_layout.hpp"
#include "observe/health/connections.hpp"

namespace raftbus::observe {
namespace {

// Returns true if the audit shows, before `end`, that the key's next change was its expiry.
bool expired_after(blocking::Client& client, std::string_view key, std::uint64_t revision,
                   Moment end) {
    for (std::uint64_t from = revision + 1; steady_now() < end;) {
        const Value page = client.ask(client::Audit{.from = LogIndex(from), .key = key});
        if (const auto& records = page[Field::records].list(); !records.empty())
            return records.front()[Field::what].text() == "expire";
        const std::uint64_t next = page[Field::next].number();
        if (next <= from) break;
        from = next;
    }
    return false;
}

}  // namespace

bool is_key_of_holder(std::string_view key) {
    const std::optional<LockKeys> queue = LockKeys::around(key);
    return !queue || key.starts_with(queue->holders());
}

// A holder can renew or release its lock at any node, so a write counts only if every member
// remembers all writes to locks since then.
std::vector<OverdueLock> overdue_locks(const Look& look) {
    // A busy machine delays renewals too, but not for this long.
    constexpr Duration kLateByMin = std::chrono::seconds(1);
    const auto time_in = [](const Value& milliseconds) -> Duration {
        return std::chrono::milliseconds(std::min(milliseconds.number(), kIndexEnd >> 4));
    };
    std::vector<const NodeLook*> nodes;
    Duration remembered = Duration::max();
    for (const NodeLook& node : look.nodes) {
        nodes.push_back(&node);
        remembered = std::min({remembered, time_in(node[Field::uptime_ms]),
                               time_in(node.vitals.value["locks_complete_ms"])});
    }
    std::vector<OverdueLock> overdue;
    const std::vector<const Value*> last_writes = last_lock_writes(nodes);
    for (const NodeLook& node : look.nodes)
        for (const Value& write : node.vitals.value["locks"].list()) {
            if (!write["renewed"].is_true() || write["released"].is_true() ||
                !is_key_of_holder(write["lock"].text()))
                continue;
            const Duration ttl = time_in(write["ttl_ms"]), age = time_in(write["ago_ms"]);
            // A holder renews its lock after a third of the TTL (docs/clients/coordination.md).
            // After a later write to the key, only an expiry matters.
            const Duration due = std::ranges::contains(last_writes, &write)
                                     ? std::min(ttl, ttl / 3 + std::max(ttl / 20, kLateByMin))
                                     : ttl;
            if (age >= due && age < remembered)
                overdue.push_back({&write, write[Field::revision].number(), ttl, age});
        }
    return overdue;
}

std::set<std::uint64_t> StaleLockCheck::confirm(const blocking::Client& like, const Look& look,
                                                Duration patience) {
    const std::vector<OverdueLock> overdue = overdue_locks(look);
    std::erase_if(has_expired_, [&](const auto& known) {
        return !std::ranges::contains(overdue, known.first, &OverdueLock::revision);
    });
    std::set<std::uint64_t> stale;
    const Moment end = steady_now() + patience;
    try {
        std::optional<blocking::Client> store;
        for (const OverdueLock& lock : overdue) {
            if (!look.leader() || steady_now() >= end) break;
            if (has_expired_.contains(lock.revision)) continue;
            if (!store)
                store.emplace(std::vector{look.leader()->client}, patience, like.key(),
                              like.context());
            const std::string_view key = (*lock.write)["lock"].text();
            const Value now = store->ask(client::Get{.key = key});
            if (now[Field::found].is_true() && now[Field::revision].number() == lock.revision)
                stale.insert(lock.revision);
            else
                has_expired_.emplace(lock.revision, expired_after(*store, key, lock.revision, end));
        }
    } catch (const std::exception&) {  // The next call checks the remaining locks.
        throw_if_interrupted();
    }
    for (const auto& [revision, has_expired] : has_expired_)
        if (has_expired) stale.insert(revision);
    return stale;
}

}  // namespace raftbus::observe
