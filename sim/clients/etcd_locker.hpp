// SPDX-License-Identifier: MPL-2.0
// etcd_locker: a client that contends for a lock through the etcd port, with Lock and Campaign.
//
// It gives up calls at random times, and repeats them on other nodes with the same lease. While it
// holds the lock and its lease is alive, its key must exist and be the oldest one. So no other
// client can hold the lock too.
#pragma once

#include "etcd/api/messages.hpp"
#include "sim/clients/etcd_ports.hpp"

namespace raftbus::sim {

class EtcdLocker {
public:
    // The cluster and the ports must outlive the client.
    EtcdLocker(Cluster& cluster, EtcdPorts& ports, std::uint64_t seed)
        : cluster_(cluster), ports_(ports), random_(seed) {}

    // A second holder throws RuleBroken.
    void start() { grant(); }
    void stop() { stopped_ = true; }

private:
    // Calls `then` with the response, or with null if the call fails or takes longer than
    // `patience`.
    template <class Response, class Request>
    void call(std::string_view path, const Request& request, Duration patience,
              std::function<void(const Response*)> then);
    void after_pause(std::function<void()> step);

    void grant();
    void contend(int attempts_left);
    void check(int checks_left);
    void unlock();

    Cluster& cluster_;
    EtcdPorts& ports_;
    Random random_;
    std::int64_t lease_ = 0;  // Each lease is used for one acquisition.
    LogIndex incarnation_;    // The incarnation in which the lease was requested.
    std::string key_;         // The key with which the client holds the lock.
    bool stopped_ = false;
};

}  // namespace raftbus::sim
