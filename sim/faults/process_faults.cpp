// SPDX-License-Identifier: MPL-2.0
#include <algorithm>

#include "sim/faults/families.hpp"
#include "sim/faults/forger.hpp"

namespace raftbus::sim {

void ProcessFaults::start(const FaultEvent& event, Random& random) {
    if (event.fault == Fault::crash || event.fault == Fault::power) return crash(event, random);
    const std::uint32_t node = victim(random);
    SimNode& machine = cluster_.node(node);
    if (event.fault == Fault::jump) {
        const Duration by = between(random, -1h, 1h - 1us);
        report(event, names({node}) + " by " + std::to_string(by / 1ms) + " ms");
        return machine.clock().jump(by);
    }
    if (event.fault == Fault::clock) {
        const std::int64_t rate = plan_.clock_rates[random.below(plan_.clock_rates.size())];
        report(event, names({node}) + " runs at " + std::to_string(rate) + " ppm");
        return machine.clock().set_rate(cluster_.now(), rate);
    }
    if (event.fault == Fault::forge) {
        report(event, names({node}) + " " + length(event));
        return forge(node, event.seed, cluster_.now() + event.lasts);
    }
    if (!machine.runs()) return;
    if (event.fault == Fault::suspend) return suspend(event, node, random);
    report(event, names({node}));
    if (event.fault == Fault::elect) return elect(event, node, random);
    if (event.fault == Fault::pause) {
        cluster_.pause(node);
        return after(event.lasts, [=, this] { cluster_.resume(node); });
    }
    cluster_.stop(node);
    restart_later(node, event.lasts + 1s);
}

// Stops all nodes, a majority, a minority or one node. Each stops at once or a moment later, when
// its storage may be in the middle of a sync.
void ProcessFaults::crash(const FaultEvent& event, Random& random) {
    Nodes nodes = shuffled(random);
    const std::uint64_t extent = random.below(6);
    if (extent == 1) nodes.resize(nodes.size() / 2 + 1);
    if (extent == 2) nodes.resize(std::max<std::size_t>(1, nodes.size() / 2));
    if (extent > 2) nodes = {victim(random)};
    report(event, names(nodes));
    for (const std::uint32_t node : nodes) {
        const Duration wait(random.below(2) == 0 ? 0 : random.below(20'000));
        const auto what = static_cast<Crash>(random.below(4));
        after(wait, [=, this] {
            if (event.fault == Fault::crash) return kill_if_alive(node);
            if (cluster_.node(node).alive()) cluster_.crash(node, what);
        });
        restart_later(node, wait + downtime(event, random));
    }
}

// Sometimes the old leader is the last node to learn of the election.
void ProcessFaults::elect(const FaultEvent& event, std::uint32_t node, Random& random) {
    cluster_.campaign(NodeId(node));
    const auto leader = cluster_.leader();
    if (!leader || *leader == NodeId(node) || random.below(2) == 0) return;
    after(Duration(random.below(5'000)), [this, old = *leader, lasts = event.lasts] {
        for (std::uint32_t n = 1; n <= cluster_.size(); ++n)
            if (NodeId(n) != old) cluster_.network().clog(NodeId(n), old, cluster_.now() + lasts);
    });
}

// Messages to a suspended machine wait at their senders. Its steady clock counts the time that it
// sleeps; its wall clock is read again afterwards, and is slightly off.
void ProcessFaults::suspend(const FaultEvent& event, std::uint32_t node, Random& random) {
    SimNode& machine = cluster_.node(node);
    report(event, names({node}) + " " + length(event));
    const Nodes others = shuffled(random, node);
    cluster_.part({node}, others, Network::Cut::holds);
    machine.pause();
    const Duration off = between(random, -1s, 1s - 1us);
    after(event.lasts, [=, this, &machine] {
        machine.clock().jump(off);
        machine.resume();
        cluster_.reunite({node}, others);
    });
}

void ProcessFaults::forge(std::uint32_t node, std::uint64_t seed, Moment until) {
    if (cluster_.now() >= until) return;
    Random random(seed);
    if (cluster_.node(node).runs()) send_forged(cluster_, NodeId(node), random);
    const Duration wait = between(random, 1us, 20ms);
    after(wait, [=, this, next = random.next()] { forge(node, next, until); });
}

void ProcessFaults::heal(std::uint32_t node) {
    cluster_.node(node).clock().set_rate(cluster_.now(), NodeClock::kTrueRate);
    cluster_.resume(node);
}

}  // namespace raftbus::sim
