// SPDX-License-Identifier: MPL-2.0
#include "sim/faults/nemesis.hpp"

namespace raftbus::sim {

Nemesis::Nemesis(Cluster& cluster, const Plan& plan)
    : cluster_(cluster), base_(cluster, plan, state_) {
    for (std::uint32_t n = 1; n <= cluster.size(); ++n)
        cluster.node(n).clock().set_rate(cluster.now(), plan.clock_rates[n - 1]);
    for (const FaultEvent& event : plan.strikes)
        cluster.after(event.at, [this, &event] { start(event); });
}

void Nemesis::start(const FaultEvent& event) {
    if (state_.healed) return;
    Random random(event.seed);
    if (cluster_.identities()) (void)state_.all_are_bound(cluster_);
    // After a recovery few nodes are left, and none may lose data that the others need.
    const bool loses_data = event.fault == Fault::rot || event.fault == Fault::state_rot ||
                            event.fault == Fault::lost_disk;
    if (loses_data && survivor_.has_happened()) return;
    switch (event.fault) {
        case Fault::cut:
        case Fault::partition:
        case Fault::clog:
        case Fault::disconnect:
        case Fault::chase:
            return links_.start(event, random);
        case Fault::crash:
        case Fault::power:
        case Fault::pause:
        case Fault::elect:
        case Fault::stop:
        case Fault::suspend:
        case Fault::clock:
        case Fault::jump:
        case Fault::forge:
            return processes_.start(event, random);
        case Fault::slow_disk:
        case Fault::hang:
        case Fault::sync_error:
        case Fault::full_disk:
        case Fault::rot:
        case Fault::state_rot:
            return disks_.start(event, random);
        case Fault::lost_disk:
        case Fault::mixed_disks:
        case Fault::old_disk:
            if (directories_.start(event, random)) return;
            [[fallthrough]];
        case Fault::repair:
            return repairs_.start(event, random);
        case Fault::membership:
        case Fault::restore:
            return members_.start(event, random);
        case Fault::move:
            return addresses_.start(event, random);
        case Fault::recover:
            return survivor_.start(event, random);
        case Fault::delay:
        case Fault::loss:
        case Fault::duplicate:
        case Fault::reorder:
        case Fault::proxy:
        case Fault::keys:
        case Fault::store:
        case Fault::overload:
            return;  // These faults last for a whole run, and have no events.
    }
}

void Nemesis::heal() {
    state_.healed = true;
    // Without identities a rebuild can be abandoned: the node comes back with the data that it has.
    if (!cluster_.identities()) state_.rebuilding = NodeId();
    links_.heal();
    cluster_.end_read_stalls();
    for (std::uint32_t n = 1; n <= cluster_.size(); ++n) {
        disks_.heal(n);
        processes_.heal(n);
        directories_.heal(n);
    }
    revive();
}

// This repeats, because a process may still be stopping, or may end because of an earlier fault.
void Nemesis::revive() {
    for (std::uint32_t n = 1; n <= cluster_.size(); ++n)
        if (!cluster_.node(n).alive() && !is_lost(NodeId(n)) && !rebuilds(NodeId(n)))
            cluster_.start(n);
    members_.heal();
    repairs_.heal();
    addresses_.heal();
    cluster_.after(std::chrono::milliseconds(500), [this] { revive(); });
}

}  // namespace raftbus::sim
