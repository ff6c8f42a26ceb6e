// SPDX-License-Identifier: MPL-2.0
#include "bus/client_port/receive_hook.hpp"

#include <sys/socket.h>

#include <mutex>
#include <vector>

#include "bus/descriptors.hpp"

namespace raftbus {
namespace {

// libzmq reads a connection's greeting in pieces of at most this size, and everything after the
// greeting in pieces of several KiB. A small read therefore marks a new connection.
constexpr std::size_t kGreetingBytes = 64;

struct BudgetedEndpoint {
    std::string endpoint;
    std::weak_ptr<ReceiveBudget> budget;
};

std::mutex budgeted_mutex;

// The list is never destroyed, because the I/O threads of a context that the program has not closed
// still read it while the process exits.
std::vector<BudgetedEndpoint>& budgeted_endpoints() {
    static auto& endpoints = *new std::vector<BudgetedEndpoint>;
    return endpoints;
}

// The budget of the client port that this thread serves. Only an I/O thread of libzmq has one.
thread_local std::shared_ptr<ReceiveBudget> budget_of_thread;

bool accepted_at(const SocketName& local, const std::string& endpoint) {
    if (local.host.empty()) return endpoint == "ipc://" + local.port;
    for (const std::string& host :
         {local.host, "[" + local.host + "]", std::string("0.0.0.0"), std::string("[::]")})
        if (endpoint == "tcp://" + host + ":" + local.port) return true;
    return false;
}

void on_greeting(int fd) {
    if (budget_of_thread) budget_of_thread->remove(fd);
    const SocketName local = local_name(fd);
    const std::lock_guard lock(budgeted_mutex);
    for (const BudgetedEndpoint& budgeted : budgeted_endpoints()) {
        auto budget = accepted_at(local, budgeted.endpoint) ? budgeted.budget.lock() : nullptr;
        if (!budget) continue;
        budget_of_thread = std::move(budget);
        return budget_of_thread->add(fd);
    }
}

}  // namespace

void bind_with_budget(const std::shared_ptr<ReceiveBudget>& budget,
                      const std::function<std::vector<std::string>()>& bind) {
    const std::lock_guard lock(budgeted_mutex);
    for (const std::string& endpoint : bind()) {
        std::erase_if(budgeted_endpoints(), [&](const BudgetedEndpoint& old) {
            return old.budget.expired() || old.endpoint == endpoint;
        });
        budgeted_endpoints().push_back({endpoint, budget});
    }
}

// The C++ name differs from the symbol, because <sys/socket.h> may define recv() inline.
[[gnu::visibility("default")]] ssize_t budgeted_recv(int fd, void* buffer, std::size_t size,
                                                     int flags) __asm__("recv");
ssize_t budgeted_recv(int fd, void* buffer, std::size_t size, int flags) {
    if (size <= kGreetingBytes)
        on_greeting(fd);
    else if (budget_of_thread && budget_of_thread->has(fd))
        return budget_of_thread->read(fd, {static_cast<char*>(buffer), size});
    return receive_bytes(fd, buffer, size, flags);
}

}  // namespace raftbus
