// SPDX-License-Identifier: MPL-2.0
#include "observe/health/connections.hpp"

#include <algorithm>
#include <map>
#include <ranges>

#include "clients/cpp/core/lock_layout.hpp"
#include "messages/protocol/printable.hpp"
#include "node/trace_file.hpp"
#include "observe/health/client_cells.hpp"

namespace raftbus::observe {
namespace {

// An entry in the answer of one node.
struct NodeEntry {
    std::uint64_t node = 0;
    const Value* entry = nullptr;
};
using EntriesByKey = std::map<std::string, NodeEntry>;

struct LockUser {
    std::uint64_t node = 0;  // It is 0 if only a key shows this user.
    RequestSender sender;
    std::string mode = {};  // It is empty unless the user has a key in a queue.
};

struct LockUsers {
    std::vector<LockUser> holders, waiters;
};
using UsersByLock = std::map<std::string, LockUsers>;

EntriesByKey last_writes_by_key(const std::vector<const NodeLook*>& nodes) {
    const auto revision_of = [](const Value& write) { return write[Field::revision].number(); };
    EntriesByKey writes;
    for (const NodeLook* node : nodes)
        for (const Value& write : node->vitals.value["locks"].list()) {
            NodeEntry& last = writes[std::string(write["lock"].text())];
            if (!last.entry || revision_of(write) > revision_of(*last.entry))
                last = {node->node, &write};
        }
    return writes;
}

// A waiter in a queue has a key, so its watches on the queue's keys are left out.
UsersByLock watchers_by_lock(const std::vector<const NodeLook*>& nodes) {
    UsersByLock locks;
    for (const NodeLook* node : nodes)
        for (const Value& waiter : node->vitals.value["waiters"].list())
            if (const std::string key(waiter["lock"].text()); !LockKeys::around(key))
                locks[key].waiters.push_back({node->node, node::sender_in(waiter)});
    return locks;
}

// Adds the connection of the key's last SET, if that was the contender's own.
LockUser user_of_key(const StoredContender& contender, const EntriesByKey& writes) {
    if (const auto found = writes.find(contender.key); found != writes.end()) {
        const Value& write = *found->second.entry;
        const RequestSender sender = node::sender_in(write);
        const bool is_own = write[Field::revision].number() == contender.revision ||
                            contender.pid == 0 || contender.pid == sender.pid;
        if (is_own && write["held"].is_true()) return {found->second.node, sender, contender.mode};
    }
    LockUser user{.mode = contender.mode};
    user.sender.address = contender.host;
    user.sender.pid = contender.pid;
    return user;
}

void add_stored_users(LockUsers& users, const StoredLock& lock, const EntriesByKey& writes) {
    for (const StoredContender& holder : lock.holders) {
        LockUser user = user_of_key(holder, writes);
        // Any other key below lock/ may be data, or a contender for a lock of etcd.
        if (user.node != 0 || holder.pid != 0 || !holder.mode.empty())
            users.holders.push_back(std::move(user));
    }
    // The first waiter of a queue watches a plain holder's key too.
    if (!lock.waiters.empty())
        std::erase_if(users.waiters, [&](const LockUser& watcher) {
            return watcher.sender.pid == lock.waiters.front().pid;
        });
    for (const StoredContender& waiter : lock.waiters)
        users.waiters.push_back(user_of_key(waiter, writes));
}

UsersByLock users_by_lock(const std::vector<const NodeLook*>& nodes, const StoredLocks& stored) {
    const EntriesByKey writes = last_writes_by_key(nodes);
    UsersByLock locks = watchers_by_lock(nodes);
    for (const auto& [key, lock] : stored.by_key) add_stored_users(locks[key], lock, writes);
    for (const auto& [key, write] : writes)
        if (!stored.covers(key) && !LockKeys::around(key) && (*write.entry)["held"].is_true())
            locks[key].holders.push_back({write.node, node::sender_in(*write.entry)});
    return locks;
}

Records lock_table(const UsersByLock& locks) {
    Records table{{"lock", "state", "node", "client", "program", "pid", "mode"}, {}};
    const auto add = [&](const std::string& lock, const char* state, const LockUser& user) {
        const ClientCells client(user.sender);
        table.rows.push_back({Blob{lock}, state, user.node != 0 ? Value(user.node) : Value(),
                              client.address, client.program, client.pid,
                              user.mode.empty() ? Value() : Value(client::printable(user.mode))});
    };
    for (const bool contended : {true, false})
        for (const auto& [lock, users] : locks) {
            if (users.waiters.empty() == contended) continue;
            for (const LockUser& holder : users.holders) add(lock, "holds", holder);
            for (const LockUser& waiter : users.waiters) add(lock, "waits", waiter);
        }
    return table;
}

struct ConnectionCounts {
    std::uint64_t node = 0;
    RequestSender sender;
    std::uint64_t in_flight = 0, watches = 0, locks = 0;
};

Records count_table(const std::vector<const NodeLook*>& nodes, const UsersByLock& locks) {
    std::map<std::pair<std::uint64_t, std::string>, ConnectionCounts> by_address;
    const auto counts_of = [&](std::uint64_t at, const RequestSender& sender) -> ConnectionCounts& {
        return by_address.try_emplace({at, sender.address}, ConnectionCounts{at, sender})
            .first->second;
    };
    for (const NodeLook* node : nodes)
        for (const Value& client : node->vitals.value[Field::clients].list()) {
            ConnectionCounts& counts = counts_of(node->node, node::sender_in(client));
            counts.in_flight += client[Field::in_flight].number();
            counts.watches += client[Field::watches].number();
        }
    for (const LockUsers& users : std::views::values(locks))
        for (const LockUser& holder : users.holders)
            if (holder.node != 0) ++counts_of(holder.node, holder.sender).locks;

    auto sorted = std::ranges::to<std::vector>(std::views::values(by_address));
    std::ranges::stable_sort(sorted, std::greater(), [](const ConnectionCounts& counts) {
        return std::pair(counts.in_flight, counts.watches + counts.locks);
    });
    Records table{{"node", "client", "program", "pid", "in_flight", "watches", "locks"}, {}};
    for (const ConnectionCounts& counts : sorted) {
        const ClientCells client(counts.sender);
        table.rows.push_back({counts.node, client.address, client.program, client.pid,
                              counts.in_flight, counts.watches, counts.locks});
    }
    return table;
}

}  // namespace

Connections connections_of(const std::vector<const NodeLook*>& nodes, const StoredLocks& stored) {
    const UsersByLock locks = users_by_lock(nodes, stored);
    return {count_table(nodes, locks), lock_table(locks)};
}

std::vector<const Value*> last_lock_writes(const std::vector<const NodeLook*>& nodes) {
    std::vector<const Value*> writes;
    for (const auto& [key, write] : last_writes_by_key(nodes)) writes.push_back(write.entry);
    return writes;
}

Value lock_waiters_of(const std::vector<const NodeLook*>& nodes) {
    const auto withholds = [](const NodeLook* node) {
        return node->status && node->vitals.value["waiters"].empty();
    };
    if (std::ranges::any_of(nodes, withholds)) return {};
    return lock_table(watchers_by_lock(nodes)).as_maps();
}

}  // namespace raftbus::observe
