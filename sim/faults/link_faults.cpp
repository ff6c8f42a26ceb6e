// SPDX-License-Identifier: MPL-2.0
#include "sim/faults/families.hpp"

namespace raftbus::sim {

void LinkFaults::start(const FaultEvent& event, Random& random) {
    if (event.fault == Fault::chase) {
        report(event, length(event));
        return chase(event.seed, cluster_.now() + event.lasts, 0);
    }
    const Nodes nodes = shuffled(random);
    const std::uint32_t a = victim(random);
    const std::uint32_t b = nodes.front() == a ? nodes.back() : nodes.front();
    if (a == b) return;
    const std::string pair = names({a, b}) + " " + length(event);
    const auto draw_cut = [&] {
        return random.below(3) == 0 ? Network::Cut::holds : Network::Cut::loses;
    };
    if (event.fault == Fault::disconnect) {
        report(event, pair);
        cluster_.network().disconnect(NodeId(a), NodeId(b));
        if (random.below(2) == 0) cluster_.network().disconnect(NodeId(b), NodeId(a));
    } else if (event.fault == Fault::clog) {
        report(event, pair);
        for (const std::uint32_t to : nodes)
            if (to == b || random.below(3) == 0)
                cluster_.network().clog(NodeId(a), NodeId(to), cluster_.now() + event.lasts);
    } else if (event.fault == Fault::cut) {
        const bool one_way = random.below(2) == 0;
        report(event, pair + (one_way ? ", one way" : ""));
        const Network::Cut how = draw_cut();
        cluster_.cut_one_way(a, b, how);
        if (!one_way) cluster_.cut_one_way(b, a, how);
        after(event.lasts, [=, this] { cluster_.heal(a, b); });
    } else {
        // The victim is in the first group, so the leader is often alone.
        const std::size_t others = random.below(nodes.size() - 1);
        Nodes some{a}, rest;
        for (const std::uint32_t n : nodes)
            if (n != a) (some.size() <= others ? some : rest).push_back(n);
        report(event, names(some) + " | " + names(rest) + " " + length(event));
        cluster_.part(some, rest, draw_cut());
        after(event.lasts, [=, this] { cluster_.reunite(some, rest); });
    }
}

// Isolates each leader, alone or with one follower, and reconnects the one that was `isolated`
// before. So logs diverge repeatedly, and entries of older terms come back (Raft, Figure 8).
void LinkFaults::chase(std::uint64_t seed, Moment until, std::uint32_t isolated) {
    Random random(seed);
    if (isolated != 0) cluster_.reunite({isolated}, shuffled(random, isolated));
    if (cluster_.now() >= until) return;
    const Duration timeout = plan_.node.raft.election_timeout_max;
    const std::uint32_t leader = cluster_.leader().value_or(NodeId()).value;
    if (leader != 0) {
        Nodes others = shuffled(random, leader);
        if (!others.empty() && random.below(2) == 0) others.pop_back();
        cluster_.part({leader}, others);
        if (has(plan_.faults, Fault::crash) && random.below(3) == 0) {
            cluster_.kill(leader);
            restart_later(leader, timeout);
        }
    }
    const Duration wait = between(random, Duration(1), 2 * timeout);
    after(wait, [=, this, next = random.next()] { chase(next, until, leader); });
}

void LinkFaults::heal() {
    Weather calm = plan_.weather;
    calm.lost = calm.doubled = calm.overtaken = calm.slow = 0;
    cluster_.network().set_weather(calm);
    cluster_.heal();
}

}  // namespace raftbus::sim
