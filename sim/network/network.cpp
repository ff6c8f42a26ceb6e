// SPDX-License-Identifier: MPL-2.0
#include "sim/network/network.hpp"

namespace raftbus::sim {

Network::Network(Schedule& schedule, NetworkEvents& events, std::size_t nodes, std::uint64_t seed)
    : schedule_(schedule),
      events_(events),
      random_(seed),
      up_(nodes),
      lives_(nodes),
      links_(nodes * nodes) {}

// ---- messages

Network::Fate Network::send(NodeId from, NodeId to, Moment sent) {
    Link& link = this->link(from, to);
    if (!link.connected || link.cut == Cut::loses || chance(random_, weather_.lost))
        return {Fate::What::lost, sent};
    if (link.cut == Cut::holds) {
        link.held.push_back(++last_parcel_);
        return {Fate::What::held, sent, {}, last_parcel_};
    }
    Fate fate{Fate::What::arrives, arrival(link, sent)};
    if (chance(random_, weather_.overtaken)) {
        fate.what = Fate::What::overtaken;
        fate.due += up_to(random_, weather_.slow_max);
    }
    if (chance(random_, weather_.doubled))
        fate.copy_due = fate.due + up_to(random_, weather_.slow_max);
    return fate;
}

Moment Network::arrival(const Link& link, Moment sent) {
    const Duration delay = chance(random_, weather_.slow)
                               ? up_to(random_, weather_.slow_max)
                               : between(random_, weather_.delay_min, weather_.delay_max);
    return std::max(sent, link.clogged_until) + delay;
}

// ---- connections

void Network::on_node_up(NodeId node) {
    up_[node.value - 1] = true;
    ++lives_[node.value - 1];
    for (std::uint32_t n = 1; n <= up_.size(); ++n) {
        maybe_connect(node, NodeId(n));
        maybe_connect(NodeId(n), node);
    }
}

void Network::on_node_down(NodeId node) {
    up_[node.value - 1] = false;
    for (std::uint32_t n = 1; n <= up_.size(); ++n) {
        const NodeId other(n);
        if (other == node) continue;
        link(node, other).connected = false;
        // Over a cut link the end of the connection cannot be announced: only silence shows it.
        const bool reachable = !cut(node, other) && !cut(other, node);
        // This ends the connection to the process that died. Its successor makes its own.
        if (reachable && link(other, node).connected)
            schedule_.add(schedule_.now() + up_to(random_, weather_.notice_max),
                          [=, this] { disconnect(other, node); });
    }
}

void Network::maybe_connect(NodeId from, NodeId to) {
    if (from == to || !up_[from.value - 1]) return;
    Link& link = this->link(from, to);
    if (link.connected || std::exchange(link.trying, true)) return;
    schedule_.add(schedule_.now() + up_to(random_, weather_.connect_max),
                  [=, this] { try_to_connect(from, to); });
}

void Network::try_to_connect(NodeId from, NodeId to) {
    Link& link = this->link(from, to);
    link.trying = false;
    const bool reachable = !cut(from, to) && !cut(to, from);
    if (link.connected || !up_[from.value - 1] || !up_[to.value - 1] || !reachable) return;
    link.connected = true;
    link.life = lives_[to.value - 1];
    events_.on_peer_up(from, to);
}

// The other end is not the process that the connection was made with.
bool Network::stale(NodeId from, NodeId to) const {
    const Link& link = this->link(from, to);
    return link.connected && (!up_[to.value - 1] || link.life != lives_[to.value - 1]);
}

void Network::disconnect(NodeId from, NodeId to) {
    Link& link = this->link(from, to);
    if (!std::exchange(link.connected, false)) return;
    link.held.clear();
    events_.on_link_broken(from, to);
    if (up_[from.value - 1]) events_.on_peer_lost(from, to);
    maybe_connect(from, to);
}

// ---- faults

void Network::cut(NodeId from, NodeId to, Cut how) {
    Link& link = this->link(from, to);
    link.cut = how;
    const std::uint32_t cuts = ++link.cuts;
    if (weather_.silence_max <= Duration::zero()) return;
    const Duration silence = weather_.silence_max / 2 + up_to(random_, weather_.silence_max / 2);
    schedule_.add(schedule_.now() + silence, [=, this, &link] {
        if (link.cut == Cut::none || link.cuts != cuts) return;
        disconnect(from, to);
        disconnect(to, from);
    });
}

void Network::mend(NodeId from, NodeId to) {
    Link& link = this->link(from, to);
    link.clogged_until = Moment();
    if (link.cut == Cut::none) return;
    link.cut = Cut::none;
    std::vector<std::uint64_t> held;
    held.swap(link.held);
    Moment due = schedule_.now();
    for (const std::uint64_t parcel : held) {
        due = std::max(due, arrival(link, schedule_.now()));
        events_.on_released(to, parcel, due);
    }
    // A process that died behind the cut is noticed now.
    if (stale(from, to)) disconnect(from, to);
    if (stale(to, from)) disconnect(to, from);
    maybe_connect(from, to);
    maybe_connect(to, from);
}

void Network::clog(NodeId from, NodeId to, Moment until) {
    Link& link = this->link(from, to);
    link.clogged_until = std::max(link.clogged_until, until);
}

}  // namespace raftbus::sim
