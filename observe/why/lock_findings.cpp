// SPDX-License-Identifier: MPL-2.0
#include "observe/why/lock_findings.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <set>

#include "base/program/display.hpp"
#include "base/reminder.hpp"
#include "clients/cpp/core/lock_layout.hpp"
#include "messages/trace.hpp"
#include "node/trace_file.hpp"
#include "observe/health/connections.hpp"
#include "observe/health/stale_locks.hpp"

namespace raftbus::observe {
namespace {

// Takes an entry of a node's `locks` or `waiters`.
std::string lock_name_in(const Value& entry) {
    const std::string_view key = entry["lock"].text();
    return escaped(key.substr(0, key.find(LockKeys::kQueueInfix)));
}

Finding stale_lock_finding(const OverdueLock& lock, std::size_t times) {
    const bool has_expired = lock.age >= lock.ttl;
    const std::string fate =
        has_expired ? "stopped renewing it, so it expired"
                    : fmt::format("has not renewed it for {}, so it expires in {}",
                                  lasting_text(lock.age), lasting_text(lock.ttl - lock.age));
    return {.kind = "stale-lock",
            .text = fmt::format("the holder of {} {}{}. The last renewal came {}.",
                                lock_name_in(*lock.write), fate,
                                times > 1 ? fmt::format(" ({} holders in a minute)", times) : "",
                                fmt::join(words_of(node::sender_in(*lock.write)), " ")),
            .advice = "Find out whether that client hangs, has ended or is cut off.",
            .ago = has_expired && times == 1 ? std::optional(lock.age - lock.ttl) : std::nullopt,
            .concern = Concern::application};
}

// A process can have several connections, so their ports are left out if it has given its name.
std::string process_in(const Value& entry) {
    const RequestSender sender = node::sender_in(entry);
    if (sender.pid == 0) return sender.address;
    return fmt::format("{}[{}] at {}", sender.program, sender.pid,
                       sender.address.substr(0, sender.address.rfind(':')));
}

struct LockWait {
    std::string waiter, lock, holder;
};

// A process that waits for its own lock may do so in another thread, and is left out.
std::vector<LockWait> lock_waits_in(const Look& look) {
    std::vector<const NodeLook*> nodes;
    for (const NodeLook& node : look.nodes) nodes.push_back(&node);
    std::multimap<std::string, std::string> holders;
    for (const Value* write : last_lock_writes(nodes))
        if ((*write)["held"].is_true() && is_key_of_holder((*write)["lock"].text()))
            holders.emplace(lock_name_in(*write), process_in(*write));
    std::vector<LockWait> waits;
    for (const NodeLook& node : look.nodes)
        for (const Value& waiter : node.vitals.value["waiters"].list()) {
            const auto [first, last] = holders.equal_range(lock_name_in(waiter));
            for (const auto& [lock, holder] : std::ranges::subrange(first, last))
                if (holder != process_in(waiter))
                    waits.push_back({process_in(waiter), lock, holder});
        }
    return waits;
}

}  // namespace

std::vector<Finding> stale_lock_findings(const Look& look, const Journals& journals) {
    constexpr std::size_t kLocksMax = 5;
    std::map<std::string, std::vector<OverdueLock>> by_name;
    for (const OverdueLock& lock : overdue_locks(look))
        if (journals.stale_locks.contains(lock.revision))
            by_name[lock_name_in(*lock.write)].push_back(lock);
    std::vector<Finding> findings;
    for (const auto& series : by_name | std::views::values | std::views::take(kLocksMax))
        findings.push_back(
            stale_lock_finding(std::ranges::min(series, {}, &OverdueLock::age), series.size()));
    return findings;
}

std::string awaited_lock_text(const Look& look) {
    std::map<std::string, std::set<std::string>> waiters;
    for (const NodeLook& node : look.nodes)
        for (const Value& waiter : node.vitals.value["waiters"].list())
            waiters[lock_name_in(waiter)].insert(process_in(waiter));
    if (waiters.empty()) return {};
    const auto& [lock, clients] =
        *std::ranges::max_element(waiters, {}, [](const auto& one) { return one.second.size(); });
    return fmt::format("{} {} for {}; `raftbus top` shows its holder.", clients.size(),
                       clients.size() == 1 ? "client waits" : "clients wait", lock);
}

std::optional<Finding> lock_cycle_finding(const Look& look) {
    std::vector<LockWait> waits = lock_waits_in(look);
    // A wait for a process that does not wait itself will end. All remaining waits lead to a cycle.
    for (std::size_t removed = 1; removed > 0;) {
        const auto waiters =
            waits | std::views::transform(&LockWait::waiter) | std::ranges::to<std::set>();
        removed = std::erase_if(
            waits, [&](const LockWait& wait) { return !waiters.contains(wait.holder); });
    }
    if (waits.empty()) return std::nullopt;
    std::vector<const LockWait*> path;
    const LockWait* next = &waits.front();
    for (; !std::ranges::contains(path, next);
         next = &*std::ranges::find(waits, next->holder, &LockWait::waiter))
        path.push_back(next);
    std::set<std::string> steps;
    for (const LockWait* wait : std::ranges::subrange(std::ranges::find(path, next), path.end()))
        steps.insert(
            fmt::format("{} waits for {}, which {} holds", wait->waiter, wait->lock, wait->holder));
    return Finding{
        .kind = "lock-cycle",
        .text = fmt::format("clients wait for each other: {}.", fmt::join(steps, "; ")),
        .advice = "Unless they only observe these locks, let all clients take locks in one order.",
        .concern = Concern::application};
}

}  // namespace raftbus::observe
