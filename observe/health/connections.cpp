// SPDX-License-Identifier: MPL-2.0
#include "observe/health/connections.hpp"

#include <algorithm>
#include <map>
#include <ranges>

#include "node/trace_file.hpp"
#include "observe/health/client_cells.hpp"

namespace raftbus::observe {
namespace {

// An entry in the answer of one node.
struct LockUser {
    std::uint64_t node = 0;
    const Value* entry = nullptr;
};

struct LockUsers {
    std::optional<LockUser> last_writer;
    std::vector<LockUser> waiters;

    bool is_held() const { return last_writer && (*last_writer->entry)["held"].is_true(); }
};
using UsersByLock = std::map<std::string, LockUsers>;

UsersByLock users_by_lock(const std::vector<const NodeLook*>& nodes) {
    const auto revision_of = [](const Value& write) { return write[Field::revision].number(); };
    UsersByLock locks;
    for (const NodeLook* node : nodes) {
        for (const Value& write : node->vitals.value["locks"].list()) {
            std::optional<LockUser>& last = locks[std::string(write["lock"].text())].last_writer;
            if (!last || revision_of(write) > revision_of(*last->entry))
                last = LockUser{node->node, &write};
        }
        for (const Value& waiter : node->vitals.value["waiters"].list())
            locks[std::string(waiter["lock"].text())].waiters.push_back({node->node, &waiter});
    }
    return locks;
}

Records lock_table(const UsersByLock& locks) {
    Records table{{"lock", "state", "node", "client", "program", "pid"}, {}};
    const auto add = [&](const std::string& lock, const char* state, const LockUser& user) {
        const ClientCells client(node::sender_in(*user.entry));
        table.rows.push_back(
            {Blob{lock}, state, user.node, client.address, client.program, client.pid});
    };
    for (const bool contended : {true, false})
        for (const auto& [lock, users] : locks) {
            if (users.waiters.empty() == contended) continue;
            if (users.is_held()) add(lock, "holds", *users.last_writer);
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
    const auto counts_of = [&](std::uint64_t at, const Value& entry) -> ConnectionCounts& {
        const RequestSender sender = node::sender_in(entry);
        return by_address.try_emplace({at, sender.address}, ConnectionCounts{at, sender})
            .first->second;
    };
    for (const NodeLook* node : nodes)
        for (const Value& client : node->vitals.value[Field::clients].list()) {
            ConnectionCounts& counts = counts_of(node->node, client);
            counts.in_flight += client[Field::in_flight].number();
            counts.watches += client[Field::watches].number();
        }
    for (const LockUsers& users : std::views::values(locks))
        if (users.is_held()) ++counts_of(users.last_writer->node, *users.last_writer->entry).locks;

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

Connections connections_of(const std::vector<const NodeLook*>& nodes) {
    const UsersByLock locks = users_by_lock(nodes);
    return {count_table(nodes, locks), lock_table(locks)};
}

std::vector<const Value*> last_lock_writes(const std::vector<const NodeLook*>& nodes) {
    std::vector<const Value*> writes;
    for (const auto& [lock, users] : users_by_lock(nodes))
        if (users.last_writer) writes.push_back(users.last_writer->entry);
    return writes;
}

Value lock_waiters_of(const std::vector<const NodeLook*>& nodes) {
    const auto withholds = [](const NodeLook* node) {
        return node->status && node->vitals.value["waiters"].empty();
    };
    if (std::ranges::any_of(nodes, withholds)) return {};
    UsersByLock locks = users_by_lock(nodes);
    for (LockUsers& users : std::views::values(locks)) users.last_writer.reset();
    return lock_table(locks).as_maps();
}

}  // namespace raftbus::observe
