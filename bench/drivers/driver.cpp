// SPDX-License-Identifier: MPL-2.0
// driver: the driver of interfaces.py for the C++ client. It reads $RAFTBUS_ENDPOINTS.
#include <iostream>
#include <latch>
#include <raftbus/client.hpp>
#include <stdexcept>

namespace {

constexpr std::size_t kItemBytes = 100;
constexpr raftbus::Milliseconds kLeaseTtl{3'600'000};

struct Work {
    std::string feature, key;
    std::uint64_t amount = 0;
    raftbus::Revision revision = 0;
};

// Returns the number of elements, but stops at `limit`.
template <class T>
std::uint64_t count(const raftbus::Stream<T>& stream, std::uint64_t limit) {
    std::uint64_t seen = 0;
    while (seen < limit && stream.next().wait().value()) ++seen;
    return seen;
}

std::uint64_t count_leases(const raftbus::Client& client) {
    raftbus::LeaseList page = client.leases().wait().value();
    std::uint64_t leases = page.leases.size();
    while (page.more) {
        page = client.leases(page.leases.back().lease).wait().value();
        leases += page.leases.size();
    }
    return leases;
}

void hand_over(const raftbus::Client& client, const std::string& name, std::uint64_t waiters) {
    std::latch served(static_cast<std::ptrdiff_t>(waiters));
    for (std::uint64_t waiter = 0; waiter < waiters; ++waiter)
        client.semaphore(name, 1, {.ttl = kLeaseTtl}).then([&](auto lock) {
            lock.value().release().then([&](auto released) {
                released.value();
                served.count_down();
            });
        });
    served.wait();
}

std::uint64_t call(const raftbus::Client& client, const Work& work, std::uint64_t number) {
    const auto& [feature, key, amount, revision] = work;
    if (feature == "get") return client.get(key).wait().value().value().value.size();
    if (feature == "delete")
        return client.erase_prefix(key + std::to_string(number) + "/").wait().value().count;
    if (feature == "scan") return count(client.scan(key), amount);
    if (feature == "watch")
        return count(client.watch_prefix(key, {.after = revision}).wait().value(), amount);
    if (feature == "history") return client.history(key, amount).wait().value().changes.size();
    if (feature == "leases") return count_leases(client);
    if (feature == "txn") {
        raftbus::Txn txn;
        for (std::uint64_t step = 0; step < amount; ++step)
            txn.then(raftbus::Op::set(key + std::to_string(step), std::string(kItemBytes, 'v')));
        return client.txn(txn).wait().value().results.size();
    }
    if (feature == "set") {
        client.set(key, std::string(amount, 'v')).wait().value();
    } else if (feature == "lease") {
        const raftbus::LeaseId lease = client.grant_lease(kLeaseTtl).wait().value();
        client.renew_lease(lease).wait().value();
        client.revoke_lease(lease).wait().value();
    } else if (feature == "lock") {
        client.lock(key).wait().value().release().wait().value();
    } else if (feature == "handover") {
        hand_over(client, key, amount);
    } else {
        throw std::invalid_argument("unknown work " + feature);
    }
    return amount;
}

}  // namespace

int main() {
    const auto client = raftbus::Client::open().value();
    Work work;
    std::uint64_t calls = 0;
    while (std::cin >> work.feature >> work.key >> work.amount >> work.revision >> calls) {
        std::uint64_t result = 0;
        for (std::uint64_t number = 0; number < calls; ++number)
            result = call(client, work, number);
        std::cout << result << '\n' << std::flush;
    }
}
