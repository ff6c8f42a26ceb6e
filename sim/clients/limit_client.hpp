// SPDX-License-Identifier: MPL-2.0
// limit_client: a client that drives the store against its limits: many leases and quotas, renewals
// of several sessions at once, transactions on many ranges, and long runs of APPENDs.
//
// The rules on nodes judge what follows: equal digests, bounded memory and turns, and progress.
// Owns: its sessions, and the request under way. Must not know: the other clients.
#pragma once

#include <deque>

#include "base/value.hpp"
#include "sim/cluster.hpp"

namespace raftbus::sim {

class LimitClient {
public:
    LimitClient(Cluster& cluster, std::uint64_t seed) : cluster_(cluster), random_(seed) {}

    static constexpr std::string_view kRoute = "limits";

    // `bulky`: requests of several KiB can be committed in time.
    void start(bool bulky);
    void stop() { stopped_ = true; }
    bool idle() const { return !waits_; }
    void on_reply(const Value& reply);

private:
    void later();
    void ask();
    Value::Map draw_request();
    Value::Map draw_on_sessions();
    Value::Map draw_appends();
    std::string some_prefix();

    Cluster& cluster_;
    Random random_;
    std::deque<std::uint64_t> sessions_;  // the newest few; each is also a lease
    std::uint64_t id_ = 0;                // of the last request; it is also the request's `seq`
    bool waits_ = false;                  // for the reply to that request
    bool bulky_ = false;
    bool stopped_ = false;
};

}  // namespace raftbus::sim
